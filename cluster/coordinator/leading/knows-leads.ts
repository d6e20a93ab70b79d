import type { Placement } from '../../placement/placement.js';
import type { Target } from '../../placement/target.js';
import type { CaughtUpNodes, LeaderFencing } from '../../quorum/dependencies.js';
import type { NodeId } from '../../ring/ring.js';
import type { Peer } from '../../wire/peer.js';
import type { QueuedChange } from './key-lines.js';

/** Tells who leads, and has changes begin once this node may lead their keys. */
export interface KnowsLeads extends CaughtUpNodes, LeaderFencing {
  /** HOT PATH. The lead of these keys. Undefined: none of their primaries is in. */
  leadOf(placement: Placement): Target | undefined;
  /** HOT PATH. Whether others lead the keys of that node, as far as this one knows. */
  isOut(id: NodeId): boolean;
  /** HOT PATH. Whether this node leads these keys, and all others in reach know it. */
  leads(placement: Placement): boolean;
  /** Begins a change at once, or when this node may lead its key; or tells it that another one does. */
  begin(change: QueuedChange): void;
  /** Undefined: this node leads its keys. Whoever takes keys at several leads would hold up all others meanwhile. */
  whenBack(): Promise<void> | undefined;
  /** Who can pass something on to a node that this one can't reach. Undefined: nobody, or nobody need. */
  via(id: NodeId): Peer | undefined;
  /** Whether that node has missed nothing. */
  hasAll(target: Target): boolean;
  /** HOT PATH. Whether enough others have just answered this node, so that nobody can have taken its place. */
  isFresh(placement: Placement, w: number): boolean;
  /**
   * HOT PATH. Whether what another primary has seen of a key counts as a read of it, if that node has asked at `askedUs` (monotonic) at the earliest:
   * it must have been lately, and this node must have led the key ever since.
   */
  countsSeen(placement: Placement, askedUs: number): boolean;
  /** HOT PATH. Notices that this node has stood still, also before any timer has run again. */
  look(): void;
  /** This node's store fails: others lead its keys for a while. */
  stepBack(): void;
}
