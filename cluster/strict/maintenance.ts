/**
 * Background work for strict keys. As a leader, a node starts epochs ahead of demand, installs them on voters that were
 * down, and changes the voters to match the ring:
 *
 * ```
 *   old voters ──> both lists, each needing a majority ──(a majority of the new voters has caught up)──> new voters
 * ```
 *
 * As a voter, it queries the outcome of writes that stay prepared too long.
 */

import { addTo } from '../bytes/add-to.js';
import type { NodeId } from '../ring/ring.js';
import { type Bootstrap, statesOf } from './begin-epoch.js';
import {
  idsOf,
  isMajority,
  isSameList,
  nIn,
  type PreparedWrite,
  type StrictGroup,
  strictGroup,
  type Voter,
} from './epoch-config.js';
import type { Epochs, OwnEpoch } from './epochs.js';
import { DOWN_MS_MAX, POLL_MS, POLLS_PER_RETRY, PREPARED_MS_MAX } from './limits.js';
import { queryOutcomes } from './outcome.js';
import { OUTCOME } from './queries.js';
import { leaderOfGroup, placementOf, type StrictNode, writeTargetsOf } from './strict-node.js';
import type { Voting } from './voting.js';

export class Maintenance {
  /** Monotonic time at which each node became unreachable. */
  readonly #downSinceUs = new Map<NodeId, number>();
  /** Names of the requests in flight, to avoid duplicates. */
  readonly #inFlight = new Set<string>();
  /** The new voters that have finished copying the data. */
  readonly #copied = new WeakMap<OwnEpoch, Map<NodeId, number>>();
  #polls = 0;

  constructor(
    private readonly node: StrictNode,
    private readonly epochs: Epochs,
    private readonly voting: Voting,
    private readonly bootstrap: Bootstrap,
  ) {
    node.peers.onAdded((peer) => peer.onReachableChange((isUp) => this.#linkChanged(peer.id, isUp)));
    node.peers.onRemoved(({ id }) => this.#linkChanged(id, false));
  }

  async run(): Promise<void> {
    while (await this.node.pause.sleep(POLL_MS)) this.#poll();
  }

  /** Returns the groups with this N whose leader should be this node. */
  led(n: number): StrictGroup[] {
    const { node } = this;
    const own = node.keyspaces.ns.includes(n) ? node.routes.own(n) : [];
    return own
      .map((partition) => strictGroup(partition, n))
      .filter((group) => leaderOfGroup(node, group) === node.self);
  }

  /**
   * Counts the groups led by this node that have a voter who is down, has a new data directory, or is still catching
   * up.
   */
  shortOfVoters(): number {
    const { epochs, node } = this;
    const hasAllVoters = (group: StrictGroup): boolean => {
      const epoch = epochs.own.get(group);
      const wanted = epoch && this.#targetVoters(group, epoch);
      if (epoch === undefined || wanted === undefined || epoch.config.voters.length > 1) return false;
      const isAvailable = ({ id, dirId }: Voter): boolean =>
        node.rpc.isReachable(id) && epoch.installed.get(id) === dirId;
      return isSameList(wanted, epoch.config.voters[0]) && wanted.every(isAvailable);
    };
    return this.#allLed().filter((group) => !hasAllVoters(group)).length;
  }

  /** Counts the groups led by this node that have no majority. */
  withoutMajority(): number {
    const { epochs, node } = this;
    const lacks = (group: StrictGroup): boolean => {
      const epoch = epochs.own.get(group);
      if (epoch === undefined) return epochs.failing.has(group);
      const isOther = ({ id, dirId }: Voter): boolean => (epoch.installed.get(id) ?? dirId) !== dirId;
      const isAvailable = (voter: Voter): boolean => node.rpc.isReachable(voter.id) && !isOther(voter);
      return epoch.config.voters.some((list) => 2 * list.filter(isAvailable).length <= list.length);
    };
    return this.#allLed().filter(lacks).length;
  }

  #allLed(): StrictGroup[] {
    return this.node.keyspaces.ns.flatMap((n) => (this.bootstrap.bootstrappedAt(n) > 0 ? this.led(n) : []));
  }

  #poll(): void {
    const { epochs, node } = this;
    const strict = node.keyspaces.ns.filter((n) => this.bootstrap.bootstrappedAt(n) > 0);
    const bootstrapped = strict.filter((n) => !this.bootstrap.isBootstrapping(n));
    for (const group of [...epochs.own.keys(), ...epochs.failing.keys()]) {
      const isNeeded = strict.includes(nIn(group)) || (epochs.own.get(group)?.open.size ?? 0) > 0;
      if (!isNeeded || leaderOfGroup(node, group) !== node.self) epochs.release(group);
    }
    for (const [group, epoch] of [...epochs.own]) this.#followRing(group, epoch);
    const shouldRetry = ++this.#polls % POLLS_PER_RETRY === 0;
    const due = bootstrapped.flatMap((n) => this.led(n)).filter((group) => shouldRetry || !epochs.failing.has(group));
    if (due.length > 0) void epochs.begin(due);
    this.#install();
    this.#requestCatchUp();
    const latestUs = node.world.clock.monotonicUs() - PREPARED_MS_MAX * 1000;
    for (const { prepare, sinceUs } of this.voting.prepares())
      if (sinceUs < latestUs) this.#once(prepare.id, () => this.#checkOutcome(prepare));
  }

  #linkChanged(id: NodeId, isUp: boolean): void {
    const wasDownTooLong = this.#isDownTooLong(id);
    if (isUp) this.#downSinceUs.delete(id);
    else if (!this.#downSinceUs.has(id)) this.#downSinceUs.set(id, this.node.world.clock.monotonicUs());
    if (!isUp) return;
    for (const [group, { installed, config }] of [...this.epochs.own]) {
      // Reinstall the epoch, because the node may have returned with a different data directory.
      if (installed.delete(id) && wasDownTooLong) this.epochs.end(group, config.epoch);
    }
  }

  #isDownTooLong(id: NodeId): boolean {
    return (
      this.node.world.clock.monotonicUs() - (this.#downSinceUs.get(id) ?? Number.POSITIVE_INFINITY) > DOWN_MS_MAX * 1000
    );
  }

  #followRing(group: StrictGroup, epoch: OwnEpoch): void {
    const { epochs, node } = this;
    const { installed, config } = epoch;
    const [old, next] = config.voters;
    if (config.voters.length > 1 && isMajority([next], this.#copied.get(epoch) ?? new Map())) {
      epochs.change(group, [next]);
      return;
    }
    const wanted = config.voters.length > 1 ? undefined : this.#targetVoters(group, epoch);
    const isGone = (id: NodeId): boolean => this.#isDownTooLong(id) && !node.rpc.isReachable(id);
    if (wanted !== undefined && !isSameList(wanted, old) && isMajority([wanted], installed))
      epochs.change(group, [old, wanted]);
    else if ([...installed.keys()].some(isGone)) epochs.end(group, config.epoch);
  }

  /**
   * Returns the group's primaries as voters. Returns undefined while the partition is moving, or a primary's directory
   * id is unknown.
   */
  #targetVoters(group: StrictGroup, { installed, config }: OwnEpoch): Voter[] | undefined {
    const { targets, n, receivers } = placementOf(this.node, group);
    const wanted = targets.slice(0, n).flatMap(({ id }) => {
      const dirId = installed.get(id) ?? config.voters[0].find((voter) => voter.id === id)?.dirId;
      return dirId === undefined ? [] : { id, dirId };
    });
    return receivers === 0 && wanted.length === n ? wanted : undefined;
  }

  /**
   * Installs epochs on nodes that lack them, including non-voters. That is how a former voter learns that it may drop
   * its rows.
   */
  #install(): void {
    const { epochs, node } = this;
    const { rpc, dirIds, queries, self } = node;
    const byNode = new Map<NodeId, StrictGroup[]>();
    for (const [group, { installed, config }] of epochs.own) {
      for (const id of new Set([...idsOf(config.voters), ...writeTargetsOf(node, group)])) {
        const dirId = id === self ? dirIds.own.dirId : dirIds.of(id);
        if ((dirId === undefined || installed.get(id) !== dirId) && rpc.isReachable(id)) addTo(byNode, id, group);
      }
    }
    for (const [id, groups] of byNode) {
      this.#once(`install ${id}`, async () => {
        const sent = groups.map((group) => [group, epochs.own.get(group)] as const);
        const reply = await rpc.call(id, queries.install, statesOf(epochs.own, groups));
        const taken = new Set(reply?.answer);
        for (const [group, epoch] of sent) {
          if (reply === undefined || epoch === undefined) continue;
          if (taken.has(group)) epoch.installed.set(id, reply.from.dirId);
          else epochs.end(group, epoch.config.epoch);
        }
      });
    }
  }

  /**
   * Asks new voters to copy the data, once writes from earlier epochs are resolved. Only a majority of the old voters
   * is sure to have those rows.
   */
  #requestCatchUp(): void {
    const { rpc, queries } = this.node;
    const byNode = new Map<NodeId, (readonly [StrictGroup, OwnEpoch])[]>();
    for (const [group, epoch] of this.epochs.own) {
      if (epoch.config.voters.length === 1 || epoch.open.size > 0) continue;
      for (const { id } of epoch.config.voters[1]) addTo(byNode, id, [group, epoch]);
    }
    for (const [id, subset] of byNode) {
      this.#once(`copy ${id}`, async () => {
        const reply = await rpc.call(id, queries.copy, new Map(subset.map(([group, { config }]) => [group, config])));
        const copied = new Set(reply?.answer);
        for (const [group, epoch] of subset) {
          if (reply === undefined || !copied.has(group)) continue;
          this.#copied.set(epoch, (this.#copied.get(epoch) ?? new Map()).set(id, reply.from.dirId));
        }
      });
    }
  }

  async #checkOutcome(prepare: PreparedWrite): Promise<void> {
    const epochs = new Map([...prepare.epochs].filter(([group]) => this.voting.counts(group, prepare)));
    const outcomes = await queryOutcomes(this.node, { id: prepare.id, epochs }, () => false);
    const isOver =
      outcomes.size === epochs.size && [...outcomes.values()].every(({ outcome }) => outcome !== OUTCOME.open);
    if (isOver) this.voting.missedEnd(prepare.id, outcomes);
  }

  #once(name: string, request: () => Promise<void>): void {
    if (this.#inFlight.has(name)) return;
    this.#inFlight.add(name);
    void request().then(() => this.#inFlight.delete(name));
  }
}
