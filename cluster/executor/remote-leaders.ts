/** How a batch reaches other leaders. `compat/` implements this with the messages of protocol 11. No method rejects. */

import type { RowSource } from '../collections/row-source.js';
import type { Failure } from '../failure.js';
import type { Target } from '../placement/target.js';
import type { FinalRow } from '../quorum/write-all.js';
import type { Peer } from '../wire/peer.js';
import type { LockSet } from './lock-set.js';
import type { Granted, LockedKey, LockRequest } from './locked-key.js';

export interface RemoteLeaders {
  /** `local` holds the batch's locks at this node. From now on they are released through the result. */
  begin(local: LockSet): RemoteLocks;
}

/** The rows that a batch has written of one leader's keys. */
export interface CommitPart {
  readonly leader: Target;
  readonly rows: FinalRow[];
}

export interface RemoteLocks {
  /** No other batch of this node has it, even after a restart. */
  readonly id: number;
  /** Undefined: the node is not the leader of all these keys, or, with `try`, they are not free. */
  lock(leader: Peer, wanted: readonly LockRequest[], mode: 'wait' | 'try'): Promise<Granted | Failure | undefined>;
  /** The element rows of a locked key of which this node is no replica. */
  rowsAt(leader: Peer, key: LockedKey): RowSource;
  /** Renews all locks, and resolves to whether they are still granted. */
  areHeld(): Promise<boolean>;
  /** Writes the rows and releases all locks. `parts` has every leader, also those without rows. */
  commit(parts: readonly CommitPart[]): Promise<Failure | undefined>;
  /** `mayLackRows`: the keys were written, and that leader may have missed it. */
  unlock(leader: Target, mayLackRows: boolean): void;
  /** Releases all locks of a batch that has written nothing. */
  abort(leaders: readonly Target[]): void;
}
