import type { Failure } from '../../failure.js';
import type { KeyspaceRow } from '../../keyspaces/keyspaces.js';
import type { Placement } from '../../placement/placement.js';
import type { RowPut } from '../../quorum/row-put.js';
import type { HeldVersion } from '../../quorum/same-versions.js';
import type { ObjectBytes } from '../../version/codec.js';

/** What a turn writes, and what this node had before. */
export interface UnreadRow extends RowPut, HeldVersion {}

/** A turn that waits to write. Exactly one of the first two methods is called. */
export interface WritesUnread {
  /** Nobody else does. */
  writeAlone(): void;
  /** Undefined: it goes on by itself. */
  row(): UnreadRow | undefined;
  /** `isAgreed`: a read before would have found no more than this node had. */
  wrote(failure: Failure | undefined, object: ObjectBytes | undefined, isAgreed: boolean): void;
}

export interface GathersUnread {
  /** Has the turn write when this turn of the event loop ends, with others. False: its replicas take no such steps. */
  takes(turn: WritesUnread, placement: Placement, keyspace: KeyspaceRow): boolean;
}
