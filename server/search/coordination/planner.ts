/** Ranks the nodes by what this node knows of them, and remembers each index's plan. */

import type { ClusterNode } from '../../../cluster/node.js';
import { isReachable, type Target } from '../../../cluster/placement/target.js';
import type { NodeId } from '../../../cluster/ring/ring.js';
import type { Partition } from '../../../cluster/ring/slots.js';
import { missingResponses, type ScanQuorum, scanQuorumOf } from '../../../cluster/services/scan/scan-quorum.js';
import type { Peer } from '../../../cluster/wire/peer.js';
import type { IndexDefinition } from '../definition/definition.js';
import type { RegisteredIndex } from '../registry/index-registry.js';
import type { Shards } from '../registry/shards.js';
import { LAGGING_US, LATE_MS, LATE_ROUND_TRIPS } from './limits.js';
import { hasStrictKeys } from './ownership.js';
import { type Plan, planSearch, type Shortfall } from './plan.js';

/** What one search has learned about the nodes. */
export interface Experience {
  /** Nodes that have declined these shards, or all if the set is empty. */
  readonly declined: Map<NodeId, ReadonlySet<number>>;
  readonly late: Set<NodeId>;
}

interface IndexState {
  /** As the last search has estimated. */
  documents: number;
  lagging: { readonly ids: ReadonlySet<NodeId>; readonly untilUs: number } | undefined;
  /** Plans for a healthy cluster, by whether they spread. Each is valid while the signature is the same. */
  readonly plans: Map<boolean, { readonly signature: string; readonly plan: Plan }>;
}

/** The rank of a node is the sum of its defects. */
const DEFECT = { slow: 1, behind: 2, relayed: 4, late: 8 } as const;

export function lateMs(peer: Peer): number {
  return LATE_MS + (LATE_ROUND_TRIPS * peer.roundTripUs()) / 1000;
}

export class Planner {
  readonly #states = new WeakMap<IndexDefinition, IndexState>();
  #membershipChanges = 0;

  constructor(
    private readonly node: Pick<ClusterNode, 'clock' | 'keyspaces' | 'leaders' | 'membership' | 'routes' | 'strict'>,
  ) {
    node.membership.onChange(() => this.#membershipChanges++);
  }

  documentsOf(definition: IndexDefinition): number {
    return this.#stateOf(definition).documents;
  }

  noteDocuments(definition: IndexDefinition, documents: number): void {
    this.#stateOf(definition).documents = documents;
  }

  noteLagging(definition: IndexDefinition, ids: ReadonlySet<NodeId>): void {
    this.#stateOf(definition).lagging = { ids, untilUs: this.node.clock.monotonicUs() + LAGGING_US };
  }

  plan({ definition, shards }: RegisteredIndex, spreads: boolean, { declined, late }: Experience): Plan | Shortfall {
    const { leaders } = this.node;
    const state = this.#stateOf(definition);
    const ranks = this.#ranks(state, late);
    const isStrict = hasStrictKeys(this.node, definition);
    const isUsual = declined.size === 0 && leaders.areAllCaughtUp;
    const signature = `${this.#membershipChanges} ${isStrict} ${[...ranks.values()]}`;
    const known = state.plans.get(spreads);
    if (isUsual && known?.signature === signature) return known.plan;
    const plan = planSearch({
      shards: Array.from({ length: shards.count }, (_, shard) => shard),
      spreads,
      quorumOf: (shard) => this.#quorumOf(shards, shard, isStrict),
      rankOf: (target) => ranks.get(target),
      declines: ({ id }, shard) => declined.get(id)?.size === 0 || declined.get(id)?.has(shard) === true,
      missing: (quorum, responders) => missingResponses(leaders, quorum, responders, false),
    });
    if (isUsual && 'teams' in plan) state.plans.set(spreads, { signature, plan });
    return plan;
  }

  /** The reachable primaries of each shard that has more of them than a quorum needs. */
  spareQuorums({ definition, shards }: RegisteredIndex): Map<number, Pick<ScanQuorum, 'primaries' | 'needed'>> {
    const quorums = new Map<number, Pick<ScanQuorum, 'primaries' | 'needed'>>();
    const isStrict = hasStrictKeys(this.node, definition);
    for (let shard = 0; shard < shards.count; shard++) {
      const { primaries, needed } = this.#quorumOf(shards, shard, isStrict);
      const reachable = primaries.filter(isReachable);
      if (needed > 1 && reachable.length > needed) quorums.set(shard, { primaries: reachable, needed });
    }
    return quorums;
  }

  #quorumOf(shards: Shards, shard: number, isStrict: boolean): ScanQuorum {
    const { node } = this;
    const kind = shards.classOf(shard);
    const partition = shards.partitionOf(shard);
    const quorum = scanQuorumOf(kind, node.routes.placement(partition, kind.n));
    if (!isStrict || !node.strict.hasKeysWith(kind.n)) return quorum;
    // Strict writes go to a majority of the primaries, whatever R and W are.
    return { ...quorum, fallbacks: [], needed: Math.max(quorum.needed, (quorum.primaries.length >> 1) + 1) };
  }

  #ranks({ lagging }: IndexState, late: ReadonlySet<NodeId>): Map<Target, number | undefined> {
    const { clock, keyspaces, leaders, routes } = this.node;
    const nowUs = clock.monotonicUs();
    const laggards = lagging !== undefined && nowUs < lagging.untilUs ? lagging.ids : undefined;
    const rankOf = (target: Target): number | undefined => {
      const { id, peer } = target;
      const isDirect = isReachable(target);
      if (!isDirect && leaders.via(id) === undefined) return undefined;
      const isLate = late.has(id) || (peer !== undefined && peer.unansweredUs(nowUs) > 1000 * lateMs(peer));
      return (
        (leaders.hasFullShare(id) ? 0 : DEFECT.slow) +
        (leaders.isNodeCaughtUp(target) && laggards?.has(id) !== true ? 0 : DEFECT.behind) +
        (isDirect ? 0 : DEFECT.relayed) +
        (isLate ? DEFECT.late : 0)
      );
    };
    // Every placement lists all nodes.
    const { targets } = routes.placement(0 as Partition, keyspaces.ns[0]);
    return new Map(targets.map((target) => [target, rankOf(target)]));
  }

  #stateOf(definition: IndexDefinition): IndexState {
    const known = this.#states.get(definition);
    if (known !== undefined) return known;
    const state = { documents: 0, lagging: undefined, plans: new Map() };
    this.#states.set(definition, state);
    return state;
  }
}
