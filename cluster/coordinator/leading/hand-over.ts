import type { Timers } from '../../ports/timers.js';
import type { WritesInFlight } from '../../quorum/writes-in-flight.js';
import { HELD_MS } from '../transaction/limits.js';
import type { GivesKeys } from '../transaction/taken.js';
import type { KeyLines } from './key-lines.js';
import { HAND_OVER_MS, HAND_OVER_MS_MAX } from './limits.js';

/** What a node has under way as the lead of keys. */
export interface Leading {
  readonly forwarding: { readonly withinMs: number };
  readonly takenKeys: Pick<GivesKeys, 'letGoAll' | 'whenWritten'>;
  readonly keyLines: Pick<KeyLines, 'mayLack' | 'whenEnded'>;
  readonly writes: Pick<WritesInFlight, 'whenAnswered'>;
}

/** Resolves when nothing is under way here of the keys that another node leads now. `isTheirs`: by the name of an address. */
export function whenHandedOver(
  timers: Timers,
  { takenKeys, keyLines, writes }: Leading,
  isTheirs: (key: string) => boolean,
): Promise<void> {
  return new Promise((resolve) => {
    let pauseMs = 0;
    const transactions = timers.after(HAND_OVER_MS, () => {
      // Who has just heard that it has the keys may be writing them.
      pauseMs = 2 * HELD_MS;
      takenKeys.letGoAll(isTheirs);
    });
    const limit = timers.after(HAND_OVER_MS_MAX, resolve);
    keyLines.whenEnded(isTheirs, () => {
      transactions.stop();
      const finish = (): void => {
        limit.stop();
        resolve();
      };
      // What others read from now on has to have what is under way.
      const end = (): void => {
        const written = takenKeys.whenWritten();
        if (written === undefined) writes.whenAnswered(finish);
        else void written.then(() => writes.whenAnswered(finish));
      };
      if (pauseMs === 0) end();
      else timers.after(pauseMs, end);
    });
  });
}
