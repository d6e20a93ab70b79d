import { arrangeCycle } from '../ring/cycle.js';
import { type NodeId, Ring, type RingNode } from '../ring/ring.js';
import type { Partition } from '../ring/slots.js';

/** A node of the cluster, as all nodes know it. */
export interface Member {
  readonly id: NodeId;
  /** Host name or IP address, without brackets. Used by both clients and peers. */
  readonly host: string;
  /** The client (RESP) port. */
  readonly port: number;
  readonly peerPort: number;
  /** The failure domain, such as a rack or data centre. '' if none is configured. */
  readonly zone: string;
  /** The node's relative share of the partitions. */
  readonly weight: number;
  /** The `machine` option that the node has last announced, if any. See `machineOf`. */
  readonly machine?: string | undefined;
  /** Its `machine` at the last `spread` event. The ring uses it in place of `host`. */
  readonly ringMachine?: string | undefined;
}

/** The machine on which the node runs. Nodes on one machine fail together. */
export function machineOf({ machine, host }: Member): string {
  return machine ?? host;
}

/** The node as the ring sees it. A node that moves to another machine keeps its partitions. */
export function ringNodeOf({ id, zone, weight, host, ringMachine }: Member): RingNode {
  return { id, zone, weight, host: ringMachine ?? host };
}

/**
 * Which nodes are in the cluster, which partitions they hold, and the ring. It does not say which nodes can be reached.
 */
export interface Membership {
  readonly self: Member;
  /** The nodes with tokens, including this one if it has any. All nodes have them in the same order. */
  members(): readonly Member[];
  /** The members, then the leaving nodes, which may still hold partitions. This node keeps a link to all of them. */
  nodes(): readonly Member[];
  /** HOT PATH. Returns the same object until the members change. */
  ring(): Ring;
  /**
   * Whether the node is known to hold all keys of the partition, for keyspaces with N = `n`. This reflects the data
   * that the node itself has declared, not its assignment on the ring.
   */
  holds(id: NodeId, partition: Partition, n: number): boolean;
  /** Calls `callback` after the nodes, the ring or partition ownership change, at most once per tick. */
  onChange(callback: () => void): void;
}

/** The ring that a `neighbours` event would give now. */
export function neighbourRingOf(membership: Membership): Ring {
  const { owners, cycle } = membership.ring();
  const nodes = membership.members().map(ringNodeOf);
  return new Ring(owners, nodes, arrangeCycle(nodes, cycle));
}

/** In order: not on the ring yet; on the ring; off the ring and handing off data; finished leaving; declared dead. */
export type MemberState = 'joining' | 'member' | 'leaving' | 'gone' | 'forgotten';

/** A declaration that a node holds partitions, or no longer does. */
export interface OwnershipChange {
  readonly partition: Partition;
  /** The replication factor of the affected keyspaces. */
  readonly n: number;
  readonly holds: boolean;
}

/** Where a node can be reached. */
export interface MemberAddress {
  readonly host: string;
  /** The client (RESP) port. */
  readonly port: number;
  readonly peerPort: number;
}

/** A membership that changes while nodes run. */
export interface ElasticMembership extends Membership {
  /**
   * Declares which partitions this node holds. Resolves once the declaration is synced to disk. It is gossiped only
   * after that.
   */
  declare(changes: readonly OwnershipChange[]): Promise<void>;
  /** Takes this node off the ring, so that it hands off its data. Resolves to an error message if it can't leave. */
  leave(): Promise<string | undefined>;
  /**
   * Declares a node dead, so that no node waits for it or hands off data to it. Resolves to an error message on
   * failure.
   */
  forget(id: NodeId): Promise<string | undefined>;
  /** Makes the ring follow the machines that the nodes are on now. Resolves to an error message on failure. */
  spread(): Promise<string | undefined>;
  /** Changes the ring to `neighbourRingOf`, unless it is that already. Resolves to an error message on failure. */
  useNeighbours(): Promise<string | undefined>;
  /** Joins the cluster of the node at that address. Resolves with the reason if that is not possible. */
  meet(address: MemberAddress): Promise<string | undefined>;
  /** Calls `callback` if another process runs with this node's id and the cluster is using that process. */
  onDuplicate(callback: () => void): void;
  /**
   * Announces that this node has finished leaving, so that peers close their links to it. Resolves to whether members
   * received the announcement. After false, or a rejection with `StoreError`, the process must keep running and retry.
   */
  gone(): Promise<boolean>;
  /** Monotonic time of the last known change to the nodes, the ring or partition ownership. */
  unchangedSinceUs(): number;
  state(): MemberState;
  stats(): GossipStats;
}

/** Gossip state for operators. Nodes with equal digests have the same view. */
export interface GossipStats {
  /** The number of events in the membership log. */
  readonly events: number;
  /** Digest of the membership log, in hex. */
  readonly historyDigest: string;
  /** Digest of the ownership records, in hex. */
  readonly ownershipDigest: string;
  /** Time since this node last started a gossip exchange. Undefined before the first one. */
  readonly lastGossipMsAgo: number | undefined;
}

/** Whether both have the same host and peer port. */
export function isSameAddress(a: Omit<MemberAddress, 'port'>, b: Omit<MemberAddress, 'port'>): boolean {
  return a.host === b.host && a.peerPort === b.peerPort;
}

/** Whether the members can change while the node runs. */
export function isElastic(membership: Membership): membership is ElasticMembership {
  return 'declare' in membership;
}
