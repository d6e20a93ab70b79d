import type { Address } from '../ring/address.js';
import type { Summary } from '../storage/counts/tally.js';
import type { Peer } from '../wire/peer.js';
import type { KeyState } from './data-type.js';
import type { RowSource } from './row-source.js';

/** A locked key that holds a many-row collection. */
export interface LargeKey {
  /** How often the key's batch has lacked the order of any sorted set. */
  readonly orderLoads?: number;
  readonly address: Address;
  /** The key's state, whose newest value is the collection header. */
  readonly held: KeyState;
  /** The state before a batch's writes, if it has any. The replica counts the rows under that header. */
  readonly committed?: KeyState;
  /** The leader, if that is another node. */
  readonly remoteLeader: Peer | undefined;
  /** Reads rows from the leader. Set if this node is not a replica of the key. */
  readonly leaderRows: RowSource | undefined;
  /**
   * The count and checksum verified by the leader. Undefined if this node is the leader and has not verified them yet.
   */
  summary: Summary | undefined;
}
