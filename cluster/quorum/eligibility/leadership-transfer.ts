import type { Timers } from '../../ports/timers.js';
import type { NodeId } from '../../ring/ring.js';
import type { WritesInFlight } from '../writes-in-flight.js';
import { LOCK_LEASE_MS, TRANSFER_MS_MAX, TRANSFER_REVOKE_MS } from './limits.js';

/** The in-flight work that a leader must drain before a leadership transfer. Keys are identified by address name. */
export interface LeaderWork {
  readonly writes: Pick<WritesInFlight, 'whenCompleted'>;
  /** Takes the locks on these keys away from their holders, which retry. */
  revoke(matches: (key: string) => boolean): void;
  /** Calls `done` once all current lock holders and waiters have unlocked these keys. */
  whenUnlocked(matches: (key: string) => boolean, done: () => void): void;
  /**
   * Resolves once the commits that the leader of these keys must find are written, in case their senders have failed.
   * Returns undefined if there are none.
   */
  whenCommitted(leads: (key: string) => boolean): Promise<unknown> | undefined;
  /** Resolves once the requests that were forwarded to that node have ended, or after a short time. */
  whenRecovered(leader: NodeId): Promise<void>;
}

/** Resolves when nothing is in flight here for the keys that another node leads now. */
export function whenTransferred(
  timers: Timers,
  work: LeaderWork,
  isTransferred: (key: string) => boolean,
): Promise<void> {
  return new Promise((resolve) => {
    let pauseMs = 0;
    const revocation = timers.after(TRANSFER_REVOKE_MS, () => {
      // A holder whose locks were just confirmed may be writing.
      pauseMs = 2 * LOCK_LEASE_MS;
      work.revoke(isTransferred);
    });
    const limit = timers.after(TRANSFER_MS_MAX, resolve);
    work.whenUnlocked(isTransferred, () => {
      revocation.stop();
      const finish = (): void => {
        limit.stop();
        resolve();
      };
      // The new leader's reads must include the writes in flight.
      const end = (): void => {
        const committed = work.whenCommitted(isTransferred);
        if (committed === undefined) work.writes.whenCompleted(finish);
        else void committed.then(() => work.writes.whenCompleted(finish));
      };
      if (pauseMs === 0) end();
      else timers.after(pauseMs, end);
    });
  });
}
