/** How a batch reaches other leaders. `remote-locks/` implements this. No method rejects. */

import type { RowSource } from '../collections/row-source.js';
import type { Failure } from '../failure.js';
import type { Target } from '../placement/target.js';
import type { Address } from '../ring/address.js';
import type { Peer } from '../wire/peer.js';
import type { LockSet } from './lock-set.js';
import type { Granted, LockedKey, LockRequest } from './locked-key.js';

export interface RemoteLeaders {
  /** `local` holds the batch's locks on this node. From now on they must be released through the returned object. */
  begin(local: LockSet): RemoteLocks;
}

export interface RemoteLocks {
  /** The batch id. Unique on this node, even across restarts. */
  readonly id: number;
  /** Resolves to undefined if the peer does not lead all these keys or, with 'try', if they are not free. */
  lock(leader: Peer, wanted: readonly LockRequest[], mode: 'wait' | 'try'): Promise<Granted | Failure | undefined>;
  /** The address name of the key for which a `lock` with 'wait' is queued, if its leader reports one. */
  awaitedKey(): Promise<string | undefined>;
  /** Returns access to the element rows of a locked key that this node does not replicate. */
  rowsAt(leader: Peer, key: LockedKey): RowSource;
  /** Renews all locks, and resolves to whether they are still granted. */
  areHeld(): Promise<boolean>;
  /** False once a leader has restarted, lost its eligibility or fenced the batch. */
  readonly areIntact: boolean;
  /**
   * After a commit record, releases the locks of the leaders that have not stored it. `relay` must send a leader its
   * rows, and resolve to whether it responded.
   */
  finish(
    leaders: readonly Target[],
    hasRows: (leader: Target) => boolean,
    relay: (peer: Peer) => Promise<boolean>,
  ): void;
  /** Lets the leaders release the locks that a record has kept. */
  announceQuorum(leaders: readonly Peer[]): void;
  /** The outcome of the commit is unknown. The leaders must determine it before they release their locks. */
  disown(leaders: readonly Target[]): void;
  /** `mayLackRows`: the keys were written, and this leader may have missed the write. */
  unlock(leader: Target, mayLackRows: boolean): void;
  /** Releases all locks of a batch that has written nothing. */
  abort(leaders: readonly Target[]): void;
  /** See `ExpiryVerdicts.notePassed`. */
  reportPassed(leader: Peer, address: Address, passedMs: number): void;
}
