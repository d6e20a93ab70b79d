/**
 * A leader starts a new epoch for many replication groups at once, in two phases:
 *
 * ```
 *   promise ──> voters     they reject lower epochs from now on, and report their configuration and prepared writes
 *   install ──> voters     the new configuration, with the prepared writes of the highest epoch that the majority reported
 * ```
 */

import { addTo } from '../bytes/add-to.js';
import type { NodeId } from '../ring/ring.js';
import {
  Agreements,
  type EpochConfig,
  idsOf,
  isMajority,
  nIn,
  type PreparedWrite,
  type PrepareId,
  type StrictGroup,
  type Voters,
} from './epoch-config.js';
import type { ByGroup, GroupState, GroupStates } from './queries.js';
import type { Reply } from './rpc.js';
import { placementOf, type StrictNode, writeTargetsOf } from './strict-node.js';

/** An epoch that a majority has installed. */
export interface Epoch {
  readonly config: EpochConfig;
  /** Prepared writes from earlier epochs whose outcome is still unknown. */
  readonly open: Map<PrepareId, PreparedWrite>;
  readonly committed: PrepareId[];
  /** The nodes that have installed the epoch, with their data directory ids. */
  readonly installed: Map<NodeId, number>;
}

/** A leader's input for starting an epoch in one replication group. */
export interface EpochRequest {
  readonly known: EpochConfig | undefined;
  /** New voters, applied only if `known` is still the latest epoch. */
  readonly voters?: Voters | undefined;
}

/** Controls when replication groups get their initial voters. */
export interface Bootstrap {
  /** Returns when keys with this N last became strict. Configurations with a lower epoch are obsolete. */
  bootstrappedAt(n: number): number;
  /** Whether groups without a configuration may be assigned initial voters. */
  isBootstrapping(n: number): boolean;
}

/** The merged promise responses for one replication group. */
interface VoterReports {
  config: EpochConfig | undefined;
  open: Set<PrepareId>;
  readonly committed: Set<PrepareId>;
  readonly queried: Set<NodeId>;
}

/** Returns the new epochs, omitting groups that reached no majority. Never rejects. */
export async function beginEpoch(
  node: StrictNode,
  bootstrap: Bootstrap,
  requests: ByGroup<EpochRequest>,
): Promise<ByGroup<Epoch>> {
  const promises = new Promises(node, bootstrap, requests);
  await promises.gather();
  const epochs = promises.epochs();
  const byNode = new Map<NodeId, StrictGroup[]>();
  for (const [group, { config }] of epochs) for (const id of idsOf(config.voters)) addTo(byNode, id, group);
  const isInstalled = ({ config, installed }: Epoch): boolean => isMajority(config.voters, installed);
  await node.rpc.gather(
    node.queries.install,
    Array.from(byNode, ([id, groups]) => [id, statesOf(epochs, groups)]),
    (reply) => {
      for (const group of reply?.answer ?? [])
        if (reply) epochs.get(group)?.installed.set(reply.from.id, reply.from.dirId);
    },
    () => [...epochs.values()].every(isInstalled),
  );
  return new Map([...epochs].filter(([, epoch]) => isInstalled(epoch)));
}

/** Builds the install request for these groups. */
export function statesOf(epochs: ByGroup<Epoch>, groups: readonly StrictGroup[]): GroupStates {
  const states = new Map<StrictGroup, GroupState>();
  const prepares = new Set<PreparedWrite>();
  for (const group of groups) {
    const epoch = epochs.get(group);
    if (epoch === undefined) continue;
    states.set(group, { config: epoch.config, open: [...epoch.open.keys()], committed: [...epoch.committed] });
    for (const prepare of epoch.open.values()) prepares.add(prepare);
  }
  return { groups: states, prepares: [...prepares] };
}

class Promises {
  readonly #epoch: number;
  readonly #reports = new Map<StrictGroup, VoterReports>();
  readonly #prepares = new Map<PrepareId, PreparedWrite>();
  readonly #promised = new Agreements();

  constructor(
    private readonly node: StrictNode,
    private readonly bootstrap: Bootstrap,
    private readonly requests: ByGroup<EpochRequest>,
  ) {
    this.#epoch = node.hybridClock.next();
    for (const group of requests.keys()) {
      this.#reports.set(group, { config: undefined, open: new Set(), committed: new Set(), queried: new Set() });
    }
  }

  /** Collects promises in rounds, because responses may name voters that have not been queried yet. */
  async gather(): Promise<void> {
    const { rpc, queries } = this.node;
    const areEnough = (): boolean => [...this.#reports.keys()].every((group) => this.#votersOf(group) !== undefined);
    for (;;) {
      const byNode = new Map<NodeId, StrictGroup[]>();
      for (const [group, { queried }] of this.#reports) {
        for (const id of this.#nodesToQuery(group)) if (queried.size < queried.add(id).size) addTo(byNode, id, group);
      }
      if (byNode.size === 0) return;
      const queried = Array.from(byNode, ([id, groups]) => [id, { epoch: this.#epoch, groups }] as const);
      await rpc.gather(queries.promise, queried, (reply) => reply && this.#addReply(reply), areEnough);
    }
  }

  /** Returns the epochs to install. */
  epochs(): Map<StrictGroup, Epoch> {
    const epochs = new Map<StrictGroup, Epoch>();
    for (const [group, { open, committed }] of this.#reports) {
      const found = this.#votersOf(group);
      if (found === undefined) continue;
      const [before, request] = [this.#configOf(group), this.requests.get(group)];
      const isAsKnown = before !== undefined && before.epoch === request?.known?.epoch;
      const voters = (isAsKnown ? request.voters : undefined) ?? found;
      const prepares = [...open].flatMap((id) => (committed.has(id) ? [] : (this.#prepares.get(id) ?? [])));
      epochs.set(group, {
        config: { epoch: this.#epoch, voters },
        open: new Map(prepares.map((prepare) => [prepare.id, prepare])),
        committed: [...committed],
        installed: new Map(),
      });
    }
    return epochs;
  }

  #addReply({ from, answer }: Reply<GroupStates>): void {
    for (const prepare of answer.prepares) this.#prepares.set(prepare.id, prepare);
    for (const [group, { config, open, committed }] of answer.groups) {
      const report = this.#reports.get(group);
      if (report === undefined) continue;
      this.#promised.add(group, from);
      for (const id of committed) report.committed.add(id);
      if (config === undefined || config.epoch < (report.config?.epoch ?? 0)) continue;
      // A higher epoch replaces the set. Its leader may have discarded writes that only a minority had prepared, and
      // relied on their absence.
      report.open = new Set(config.epoch === report.config?.epoch ? [...report.open, ...open] : open);
      report.config = config;
    }
  }

  #nodesToQuery(group: StrictGroup): NodeId[] {
    if (this.#votersOf(group) !== undefined) return [];
    const config = this.#configOf(group);
    if (config !== undefined) return idsOf(config.voters);
    const isFirst = this.#reports.get(group)?.queried.size === 0;
    if (!isFirst) return this.node.membership.nodes().map(({ id }) => id);
    return [...writeTargetsOf(this.node, group), ...idsOf(this.requests.get(group)?.known?.voters ?? [])];
  }

  #configOf(group: StrictGroup): EpochConfig | undefined {
    const config = this.#reports.get(group)?.config;
    return config !== undefined && config.epoch >= this.bootstrap.bootstrappedAt(nIn(group)) ? config : undefined;
  }

  /** Returns undefined if too few voters have promised. */
  #votersOf(group: StrictGroup): Voters | undefined {
    const promised = this.#promised.of(group);
    const config = this.#configOf(group);
    if (config !== undefined) return isMajority(config.voters, promised) ? config.voters : undefined;
    // Proving that a group has no voters yet takes a response from every node.
    const areAll = this.node.membership.nodes().every(({ id }) => promised.has(id));
    if (!areAll || !this.bootstrap.isBootstrapping(nIn(group))) return undefined;
    const { targets, n } = placementOf(this.node, group);
    return [targets.slice(0, n).map(({ id }) => ({ id, dirId: promised.get(id) ?? 0 }))];
  }
}
