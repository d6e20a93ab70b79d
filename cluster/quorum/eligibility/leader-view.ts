import type { Placement } from '../../placement/placement.js';
import type { Target } from '../../placement/target.js';
import type { Address } from '../../ring/address.js';
import type { NodeId } from '../../ring/ring.js';
import type { Peer } from '../../wire/peer.js';
import type { ClaimIndex, LiveClaim } from './claims.js';

/** Work that starts once this node may act as the leader of a key. */
export interface LeaderWaiter {
  readonly address: Address;
  begin(): void;
  /** Called if this node cannot act as the key's leader. */
  redirect(): void;
}

export interface ProgramKey {
  readonly address: Address;
  /** The key is predicted, not declared by the program. */
  readonly isGuess?: boolean;
}

/** The interface of leader selection (`leader-selection.ts`) for higher layers. */
export interface LeaderView {
  /** Returns how many of this node's peers, in discovery order, node `id` is confirmed to know about. */
  peersKnownTo(id: NodeId): number;
  /** Whether peer `id` was discovered after the first `known` peers. */
  isNewerPeer(id: NodeId, known: number): boolean;
  readonly isStopped: boolean;
  /**
   * HOT PATH. Returns the leader of the key, or of the placement's strict keys if `address` is omitted. Returns
   * undefined if no primary is eligible.
   */
  leaderOf(placement: Placement, address?: Address): Target | undefined;
  /** Replaced whenever a claim changes. */
  readonly claims: ClaimIndex;
  claimOn(placement: Placement, address: Address): LiveClaim | undefined;
  /**
   * HOT PATH. Records that a transaction or script on these keys was queued here. This node may later claim leadership
   * of their prefix.
   */
  noteProgram(keys: readonly ProgramKey[]): void;
  /** The same for a program that has run with remote locks, and has `used` keys beyond those that it `named`. */
  noteUndeclared(named: readonly ProgramKey[], used: readonly ProgramKey[]): void;
  /** HOT PATH. Whether node `id` is known to be ineligible for leadership. */
  isIneligible(id: NodeId): boolean;
  /** False while node `id` is slow, is taking over its keys step by step, or is about to stop. */
  hasFullShare(id: NodeId): boolean;
  /** Adds a listener for each change of eligibility, claims, shares or membership. */
  onChange(listener: () => void): void;
  /** HOT PATH. Counts a job towards prefix claims. `isReceived` means that another node forwarded it. */
  noteJob(address: Address, isReceived: boolean): void;
  /** This node's epoch: the number of its latest period of eligibility. */
  readonly epoch: number;
  /** Whether this node is still eligible in that epoch. */
  isInEpoch(epoch: number): boolean;
  /** HOT PATH. Whether that epoch of another node is known to have ended. */
  hasEnded(id: NodeId, epoch: number): boolean;
  /**
   * A number that changes whenever the node becomes eligible or ineligible, and so loses the locks that it has granted.
   */
  termOf(id: NodeId): number;
  /** How many stalls `checkStall` has detected. */
  readonly stalls: number;
  /** HOT PATH. Whether this node leads the key, and all reachable nodes know it. */
  canLead(placement: Placement, address: Address): boolean;
  /** Calls one of the waiter's methods, at once or when the other nodes have confirmed who leads its key. */
  begin(waiter: LeaderWaiter): void;
  /**
   * After a stall, resolves once the other nodes have confirmed this node's view of the leaders. Returns undefined if
   * there was no stall.
   */
  whenReconfirmed(): Promise<void> | undefined;
  /** Returns the relay for a node that is not directly reachable, or undefined if none exists or none is needed. */
  via(id: NodeId): Peer | undefined;
  /** Whether a node that is not directly reachable has a relay, or the search for one has only just begun. */
  mayReach(id: NodeId): boolean;
  isNodeCaughtUp(target: Target): boolean;
  /** HOT PATH. Detects that this node has stalled, even before timers have run again. */
  checkStall(): void;
  /** Makes this node ineligible for a while, for example because its store is failing. */
  stepDown(): void;
  /**
   * HOT PATH. Whether this node and all reachable nodes are caught up. A read that includes a primary then needs only R
   * responses.
   */
  readonly areAllCaughtUp: boolean;
  /**
   * Whether a write that was acknowledged with W = `w` may be on none of the `responders`, which are among the
   * placement's targets. False if one of them is a caught-up primary.
   */
  mayMissWrites(placement: Placement, w: number, responders: readonly Target[]): boolean;
  /**
   * Reports that a replica rejected a write this node made as leader. This node then leads no keys until all reachable
   * nodes have confirmed which nodes are eligible.
   */
  writeRejected(): void;
}
