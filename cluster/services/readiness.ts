/**
 * Decides whether clients should be sent to this node. Only the default keyspace's quorums count: otherwise a keyspace
 * with one replica would make all nodes unready whenever one is down. A node that can serve only some requests stays
 * ready, because the other nodes are then usually no better off, and a load balancer would drop them all.
 */

import { isElastic, type MemberState, type Membership } from '../membership/membership.js';
import type { PeerSet } from '../membership/peers.js';
import type { KeyspaceRow } from '../placement/keyspaces/keyspaces.js';
import type { Placement } from '../placement/placement.js';
import { countReachable, isReachable } from '../placement/target.js';
import { majoritiesSpan } from '../placement/zones.js';
import type { Clock } from '../ports/clock.js';
import type { ReadDependencies } from '../quorum/dependencies.js';
import type { LeaderSelection } from '../quorum/eligibility/leader-selection.js';
import { missingWriters } from '../quorum/key-placement.js';
import { writeQuorumCounts } from '../quorum/outcome.js';
import { canAcknowledge } from '../quorum/write-rule.js';
import type { CatchUp } from '../repair/anti-entropy/catch-up.js';
import type { RefillProgress } from '../repair/rebalance/refill.js';
import type { Partition } from '../ring/slots.js';
import type { DerivedData } from './derived-data.js';
import { FOUNDING_MS_MAX } from './limits.js';

export interface Unready {
  readonly state: 'starting' | 'refilling' | 'draining' | 'no quorum';
  readonly reason: string;
}

interface ReadinessDependencies extends Pick<ReadDependencies, 'keyspaces' | 'routes'> {
  readonly leaders: Pick<
    LeaderSelection,
    | 'isCaughtUp'
    | 'isIneligible'
    | 'isKnownToLag'
    | 'isNodeCaughtUp'
    | 'isLinkExpected'
    | 'mayMissWrites'
    | 'via'
    | 'yieldsForDisk'
  >;
  readonly membership: Membership;
  readonly derived: DerivedData;
  readonly peers: Pick<PeerSet, 'values'>;
  readonly clock: Clock;
  readonly isFirstStart: boolean;
  /** Whether a peer responded during startup, before any link was connected. */
  readonly hasReachedPeers: boolean;
  readonly hasGossiped: () => boolean;
  readonly catchUp: Pick<CatchUp, 'awaits' | 'canFinishWith'>;
  readonly refill: () => RefillProgress | undefined;
  /** Whether the default keyspace is strict. */
  readonly strictness: () => 'no' | 'pending' | 'yes';
}

/** Why a node cannot read, and why it cannot write, the keys of a partition. */
interface Obstacles {
  readonly toRead: string | undefined;
  readonly toWrite: string | undefined;
}

const BY_MEMBER_STATE: Readonly<Partial<Record<MemberState, Unready>>> = {
  joining: { state: 'starting', reason: 'this node is joining the cluster' },
  leaving: { state: 'draining', reason: 'this node is leaving the cluster' },
  gone: { state: 'draining', reason: 'this node has left the cluster' },
  forgotten: { state: 'draining', reason: 'this node was removed from the cluster' },
};
const STOPPING: Unready = { state: 'draining', reason: 'this node is shutting down' };
const CATCHING_UP: Unready = { state: 'starting', reason: 'this node is catching up on missed writes' };
const FOUNDING: Unready = { state: 'starting', reason: 'this new node is waiting for all nodes to catch up' };
const INDEXING: Unready = { state: 'starting', reason: 'this node is rebuilding its search indexes' };
const BECOMING_STRICT: Unready = { state: 'starting', reason: 'the default keyspace is not strict yet' };

export class Readiness {
  /** Set when the process begins to shut down. */
  isStopping = false;
  #hasBeenReady = false;
  readonly #startedUs: number;

  constructor(private readonly deps: ReadinessDependencies) {
    this.#startedUs = deps.clock.monotonicUs();
  }

  /** Returns undefined if this node has its data, and should serve the default keyspace. */
  check(): Unready | undefined {
    if (this.isStopping) return STOPPING;
    const { membership, refill } = this.deps;
    const unready =
      (isElastic(membership) ? BY_MEMBER_STATE[membership.state()] : undefined) ??
      this.#checkQuorums() ??
      refilling(refill()) ??
      (this.#awaitsCatchUp() ? CATCHING_UP : undefined) ??
      (this.#awaitsFounders() ? FOUNDING : undefined) ??
      (this.deps.derived.isRebuilding() ? INDEXING : undefined);
    this.#hasBeenReady ||= unready === undefined;
    return unready;
  }

  /**
   * A rolling restart should wait until this node has caught up. Waiting is pointless if too many nodes are down for
   * that, if all others have restarted too, or if this node has no space for the missed writes.
   */
  #awaitsCatchUp(): boolean {
    const { catchUp, hasGossiped, hasReachedPeers, leaders, peers } = this.deps;
    if (this.#hasBeenReady || leaders.yieldsForDisk) return false;
    const others = [...peers.values()];
    const up = others.filter((peer) => peer.reachable() || leaders.isLinkExpected(peer.id));
    // Only gossip tells a node that its data directory is not the one that the cluster knows.
    if ((hasReachedPeers || up.length > 0) && !hasGossiped()) return true;
    if (leaders.isCaughtUp) return up.length === others.length && up.some(({ id }) => catchUp.awaits(id));
    return catchUp.canFinishWith(up) && up.some(({ id }) => !leaders.isKnownToLag(id));
  }

  /** Until all its nodes have caught up once, a new cluster may refuse reads if it loses a zone or W nodes. */
  #awaitsFounders(): boolean {
    const { clock, isFirstStart, leaders, membership } = this.deps;
    if (this.#hasBeenReady || !isFirstStart) return false;
    const nodes = membership.nodes();
    const isEarly = clock.monotonicUs() - this.#startedUs < FOUNDING_MS_MAX * 1000;
    return (
      isEarly &&
      nodes.length > 1 &&
      !nodes.every((node) => leaders.isNodeCaughtUp(node) || leaders.isIneligible(node.id))
    );
  }

  #checkQuorums(): Unready | undefined {
    const { keyspaces, routes } = this.deps;
    const keyspace = keyspaces.of('');
    const strictness = this.deps.strictness();
    const groups = new Map<number, Obstacles>();
    for (let partition = 0 as Partition; partition < routes.partitionCount; partition++) {
      const placement = routes.placement(partition, keyspace.n);
      if (groups.has(placement.group)) continue;
      const obstacles =
        strictness === 'no' ? this.#obstacles(placement, keyspace) : strictObstacles(placement, keyspace);
      groups.set(placement.group, obstacles);
    }
    const all = [...groups.values()];
    const [reason] = all.flatMap(({ toRead, toWrite }) => toWrite ?? toRead ?? []);
    if (reason !== undefined && !this.#servesDespite(all, keyspace)) return { state: 'no quorum', reason };
    return strictness === 'pending' ? BECOMING_STRICT : undefined;
  }

  /** Whether this node should get clients although it must reject some of their requests. */
  #servesDespite(all: readonly Obstacles[], keyspace: KeyspaceRow): boolean {
    const { leaders, membership, peers } = this.deps;
    const unreachable = new Set([...peers.values()].flatMap((peer) => (peer.reachable() ? [] : peer.id)));
    if (!this.#hasBeenReady && [...unreachable].some((id) => leaders.isLinkExpected(id))) return false;
    const nodes = membership.nodes();
    // A relay proves that the others are up, and that this node's own links are at fault.
    if (2 * [...unreachable].filter((id) => leaders.via(id) !== undefined).length >= nodes.length) return false;
    if (all.some(({ toRead, toWrite }) => toRead === undefined && toWrite === undefined)) return true;
    if (all.every(({ toRead, toWrite }) => toRead !== undefined && toWrite !== undefined)) return false;
    // This node can only read, or only write. It yields to what may be the larger side of a network partition.
    const absent = nodes.filter(({ id }) => unreachable.has(id));
    const toServe = { ...keyspace, w: Math.max(keyspace.r, keyspace.w) };
    return 2 * absent.length <= nodes.length || !canAcknowledge(absent, toServe);
  }

  #obstacles(placement: Placement, keyspace: KeyspaceRow): Obstacles {
    const missing = missingWriters(placement, keyspace);
    const toWrite = missing && `${writeQuorumCounts(missing)} can be reached for writes`;
    return { toRead: this.#missingReaders(placement, keyspace), toWrite };
  }

  #missingReaders(placement: Placement, keyspace: KeyspaceRow): string | undefined {
    const { targets, n } = placement;
    const { r, w, sloppy } = keyspace;
    const readers = (sloppy ? targets : targets.slice(0, n)).filter(isReachable);
    const needed = Math.min(r, n);
    if (readers.length < needed) return `${readers.length} of ${needed} required replicas can be reached for reads`;
    const mayMissWrites = sloppy && r + w > keyspace.n && this.deps.leaders.mayMissWrites(placement, w, readers);
    return mayMissWrites ? 'no replica that has caught up can be reached for reads' : undefined;
  }
}

function refilling(progress: RefillProgress | undefined): Unready | undefined {
  if (progress === undefined) return undefined;
  const { received, total, isBlocked } = progress;
  const wait = isBlocked ? ' and may need a node that is down to finish' : '';
  const next = received < total ? wait : ' and is becoming a voter for strict keys';
  return { state: 'refilling', reason: `this node has received ${received} of ${total} partitions${next}` };
}

function strictObstacles(placement: Placement, keyspace: KeyspaceRow): Obstacles {
  const { targets, n } = placement;
  const reachable = countReachable(targets, 0, n);
  if (2 * reachable > n) return { toRead: undefined, toWrite: missingZones(placement, keyspace) };
  const reason = `strict keys need a majority, and ${reachable} of ${n} replicas can be reached`;
  return { toRead: reason, toWrite: reason };
}

function missingZones({ targets, n, receivers }: Placement, { writeZones }: KeyspaceRow): string | undefined {
  const zones = targets.slice(0, n).map(({ zone }) => zone);
  // The voters do not follow the primaries until all receivers have their data.
  if (writeZones === undefined || receivers > 0 || majoritiesSpan(writeZones, n, zones)) return undefined;
  return `a majority of the replicas of some strict keys is in fewer than ${writeZones} zones`;
}
