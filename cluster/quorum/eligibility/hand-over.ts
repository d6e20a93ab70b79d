import type { Timers } from '../../ports/timers.js';
import type { WritesInFlight } from '../writes-in-flight.js';
import { HAND_OVER_MS, HAND_OVER_MS_MAX, HELD_MS } from './limits.js';

/** What a node has in flight as the leader of keys. Keys are given by their address names. */
export interface Leading {
  readonly writes: Pick<WritesInFlight, 'whenAnswered'>;
  /** Takes the locks on these keys away from their holders, which retry. */
  revoke(isMeant: (key: string) => boolean): void;
  /** Calls `done` once all present holders and waiters have unlocked these keys. */
  whenUnlocked(isMeant: (key: string) => boolean, done: () => void): void;
  /** Resolves when the commits that this node knows of are written: their leader may have failed. Undefined: there are none. */
  whenCommitted(): Promise<unknown> | undefined;
}

/** Resolves when nothing is in flight here for the keys that another node leads now. */
export function whenHandedOver(timers: Timers, leading: Leading, isTheirs: (key: string) => boolean): Promise<void> {
  return new Promise((resolve) => {
    let pauseMs = 0;
    const revocation = timers.after(HAND_OVER_MS, () => {
      // A holder whose locks were just confirmed may be writing.
      pauseMs = 2 * HELD_MS;
      leading.revoke(isTheirs);
    });
    const limit = timers.after(HAND_OVER_MS_MAX, resolve);
    leading.whenUnlocked(isTheirs, () => {
      revocation.stop();
      const finish = (): void => {
        limit.stop();
        resolve();
      };
      // The new leader's reads must include the writes in flight.
      const end = (): void => {
        const committed = leading.whenCommitted();
        if (committed === undefined) leading.writes.whenAnswered(finish);
        else void committed.then(() => leading.writes.whenAnswered(finish));
      };
      if (pauseMs === 0) end();
      else timers.after(pauseMs, end);
    });
  });
}
