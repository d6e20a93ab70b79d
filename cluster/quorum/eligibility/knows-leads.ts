import type { Placement } from '../../placement/placement.js';
import type { Target } from '../../placement/target.js';
import type { Address } from '../../ring/address.js';
import type { NodeId } from '../../ring/ring.js';
import type { Peer } from '../../wire/peer.js';

/** Work that starts once this node may act as the leader of a key. */
export interface LeaderWaiter {
  readonly address: Address;
  begin(): void;
  /** Another node leads the key. */
  goesElsewhere(): void;
}

export interface ProgramKey {
  readonly address: Address;
  /** The program does not declare it. */
  readonly isGuess?: boolean;
}

/** What the layers above use of leader eligibility (`leads.ts`). */
export interface KnowsLeads {
  /** How many of this node's peers, counted from the oldest, that node has confirmed to know. */
  peersKnownTo(id: NodeId): number;
  /** Whether a peer is not among the `known` oldest. */
  isNewerPeer(id: NodeId, known: number): boolean;
  readonly isStopped: boolean;
  /** HOT PATH. The leader of the key, or without one, of all unclaimed keys. Undefined: no primary is eligible. */
  leadOf(placement: Placement, address?: Address): Target | undefined;
  /** HOT PATH. A program on these keys is queued here. This node may claim their prefix later. */
  noteProgram(keys: readonly ProgramKey[]): void;
  /** HOT PATH. Whether that node is known to be ineligible. */
  isOut(id: NodeId): boolean;
  /** HOT PATH. Counts a job of an own client, or one that another origin has sent, towards prefix claims. */
  noteJob(address: Address, isReceived: boolean): void;
  /** This node's epoch: the number of its latest period of eligibility. */
  readonly lastIn: number;
  /** Whether this node is still eligible in that epoch. */
  isInEpoch(epoch: number): boolean;
  /** HOT PATH. Whether that epoch of another node is known to have ended. */
  hasEnded(id: NodeId, epoch: number): boolean;
  /** HOT PATH. Whether this node leads the key, and all reachable nodes know it. */
  leads(placement: Placement, address: Address): boolean;
  /** Calls one of the waiter's methods, at once or when the other nodes have confirmed who leads its key. */
  begin(waiter: LeaderWaiter): void;
  /** After a stall, resolves when the other nodes have confirmed who leads. Undefined: there was none. */
  whenBack(): Promise<void> | undefined;
  /** The relay to a node that this one cannot reach. Undefined: there is none, or none is needed. */
  via(id: NodeId): Peer | undefined;
  /** Whether that node is caught up. */
  hasAll(target: Target): boolean;
  /** HOT PATH. Notices a stall of this node, also before any timer has run again. */
  look(): void;
  /** The local store fails: other nodes lead this node's keys for a while. */
  stepBack(): void;
  /** HOT PATH. Whether this node and all reachable nodes are caught up. A read that includes a primary then needs only R responses. */
  readonly areAllWhole: boolean;
  /**
   * How many responses a read needs, besides R, to see every write acknowledged with W = `w`. It is 0 if one of `primaries`, which have
   * responded, is caught up.
   */
  readersOf(primaries: readonly Target[], w: number): number;
  /** A replica has rejected a write of this node as leader. It leads no key until all reachable nodes have confirmed who is eligible. */
  wasRefused(): void;
}
