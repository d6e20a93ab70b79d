/**
 * Releases the replication groups that are no longer assigned to this node, and removes their rows.
 *
 * ```
 *   held, not assigned ──(all new owners have held it for `retireAfterMs`)──> departing: the release is announced
 *       ──(DROP_AFTER_MS)──> cleanup.ts, until no row is left ──> done
 * ```
 *
 * A leaving node releases everything. It has left once it has no rows or hints, and other members know that.
 */
import { BackgroundLoop } from '../../background/loop.js';
import { StoreError } from '../../ports/store.js';
import type { NodeId } from '../../ring/ring.js';
import type { HintedHandoff } from '../handoff/hinted-handoff.js';
import { type Awaited, AwaitedNodes } from './awaited-nodes.js';
import { Cleanup } from './cleanup.js';
import { CLEANUP_CONCURRENCY, DROP_AFTER_MS, HINTS_WAIT_MS, RETIRE_BATCH_SIZE, RETIRE_PERIOD_MS } from './limits.js';
import { everyGroup, type RebalanceNode } from './rebalance-node.js';
import { awaitedFor, mustReceive, type ReplicationGroup } from './roles.js';
import { groupIdOf, type TransferRow, type TransferRows } from './transfer-rows.js';

export class PartitionRetirer extends BackgroundLoop {
  readonly #cleanup: Cleanup;
  readonly #awaited: AwaitedNodes;
  readonly #goneCallbacks: (() => void)[] = [];
  /** Groups that all new owners hold, by id, with the monotonic time since when. */
  #ready = new Map<number, { readonly group: ReplicationGroup; readonly sinceUs: number }>();
  /** Monotonic time at which each group was released, by id. */
  readonly #departedUs = new Map<number, number>();
  #changed = true;
  /** The time at which undelivered hints became the only thing keeping this node from leaving. */
  #onlyHintsUs: number | undefined;
  /**
   * Whether this process is carrying out a leave. False if it started on an empty data directory and found its node
   * already gone.
   */
  #isLeaving = false;
  #shouldLogWait = true;
  #isGone = false;

  /**
   * `retireAfterMs` is the time allowed for ownership changes to propagate. `graceMs` is the tombstone grace period.
   */
  constructor(
    private readonly node: RebalanceNode,
    private readonly rows: TransferRows,
    private readonly hints: HintedHandoff,
    private readonly retireAfterMs: number,
    graceMs: number,
  ) {
    super(node.world.timers);
    this.#cleanup = new Cleanup(node, hints, graceMs);
    this.#awaited = new AwaitedNodes(node);
    this.#updateLeaving();
    node.membership.onChange(() => {
      this.#changed = true;
      this.#updateLeaving();
    });
  }

  /** The number of groups that will be released once `retireAfterMs` has passed. */
  get retiring(): number {
    return this.#ready.size;
  }

  /** The number of released groups that still have rows here. */
  get departing(): number {
    return this.#departing().length;
  }

  /** Down nodes that have yet to take over groups from this one. */
  awaited(): ReadonlyMap<NodeId, Awaited> {
    return this.#awaited.all();
  }

  /** Calls `callback` once, when this node has left and is no longer needed. */
  onGone(callback: () => void): void {
    this.#goneCallbacks.push(callback);
  }

  override stop(): Promise<void> {
    this.#cleanup.stop();
    return super.stop();
  }

  protected async run(): Promise<void> {
    while (!this.#isGone && (await this.pause.sleep(RETIRE_PERIOD_MS))) {
      try {
        await this.#round();
      } catch (error) {
        if (!(error instanceof StoreError)) throw error;
        this.node.world.log.error({ reason: error.message }, 'a store error interrupted the release of partitions');
      }
    }
  }

  async #round(): Promise<void> {
    if (this.#changed) {
      this.#changed = false;
      this.#replan();
    }
    this.#awaited.check(this.node.membership.nodes());
    await this.#retire();
    if (this.#isLeaving) await this.#departAll();
    // Cleanup must skip hinted keys, so it waits until hints are loaded.
    if (this.hints.loaded) await this.#clearAll();
    if (this.#isLeaving) await this.#finishLeaving();
  }

  #updateLeaving(): void {
    const state = this.node.membership.state();
    this.#isLeaving = state === 'leaving' || (this.#isLeaving && state === 'gone');
  }

  #replan(): void {
    const { membership, world } = this.node;
    const nowUs = world.clock.monotonicUs();
    const before = this.#ready;
    this.#ready = new Map();
    const awaited = new Map<NodeId, Set<number>>();
    for (const group of everyGroup(this.node)) {
      const others = awaitedFor(membership, group);
      const groupId = groupIdOf(group);
      for (const id of others ?? []) awaited.set(id, (awaited.get(id) ?? new Set()).add(groupId));
      if (others?.length === 0) this.#ready.set(groupId, { group, sinceUs: before.get(groupId)?.sinceUs ?? nowUs });
    }
    this.#awaited.plan(awaited);
  }

  /** Announces the release of groups that their new owners have held for long enough. Rejects with `StoreError`. */
  async #retire(): Promise<void> {
    const { membership, counters, world } = this.node;
    const latestUs = world.clock.monotonicUs() - this.retireAfterMs * 1000;
    const groups = [...this.#ready.values()]
      .filter(({ group, sinceUs }) => sinceUs <= latestUs && this.node.votesOn?.(group) !== true)
      .map(({ group }) => group)
      .slice(0, RETIRE_BATCH_SIZE);
    if (groups.length === 0) return;
    await this.#depart(groups);
    await membership.declare(groups.map(({ partition, n }) => ({ partition, n, holds: false })));
    counters.transfer_partitions_retired += groups.length;
    for (const group of groups) this.#ready.delete(groupIdOf(group));
    world.log.info({ partitions: groups.length }, 'released partitions to their new owners');
  }

  /**
   * On a leaving node, schedules cleanup of all rows in groups that it does not hold, such as fallback data. Rejects
   * with `StoreError`.
   */
  async #departAll(): Promise<void> {
    const { membership } = this.node;
    const { id } = membership.self;
    const groups = [...everyGroup(this.node)].filter(
      (group) =>
        this.rows.of(group)?.state !== 'departing' &&
        !this.#cleanup.isEmpty(group) &&
        !membership.holds(id, group.partition, group.n),
    );
    await this.#depart(groups);
  }

  async #depart(groups: readonly ReplicationGroup[]): Promise<void> {
    const beganMs = this.node.world.clock.nowMs();
    await this.rows.put(
      ...groups.map(
        (group): TransferRow => ({
          ...group,
          state: 'departing',
          keys: 0,
          bytes: 0,
          beganMs,
          source: '',
          cursor: undefined,
        }),
      ),
    );
  }

  #departing(): ReplicationGroup[] {
    return this.rows.all().filter(({ state }) => state === 'departing');
  }

  async #clearAll(): Promise<void> {
    const { membership, world, routes } = this.node;
    const nowUs = world.clock.monotonicUs();
    const departing = this.#departing();
    const groupIds = new Set(departing.map(groupIdOf));
    for (const groupId of this.#departedUs.keys()) if (!groupIds.has(groupId)) this.#departedUs.delete(groupId);
    const kept = departing.filter(({ partition, n }) => membership.holds(membership.self.id, partition, n));
    // Cancel cleanup if the release was never announced, or this node holds the group again.
    await this.rows.delete(kept.filter((group) => !this.#ready.has(groupIdOf(group))));
    const due: ReplicationGroup[] = [];
    for (const group of departing) {
      const { isOwn, isMoving } = routes.placement(group.partition, group.n);
      const sinceUs = this.#departedUs.get(groupIdOf(group)) ?? nowUs;
      if (isOwn || mustReceive(membership, group)) this.#departedUs.delete(groupIdOf(group));
      else this.#departedUs.set(groupIdOf(group), sinceUs);
      if (!isOwn && !isMoving && nowUs - sinceUs >= DROP_AFTER_MS * 1000) due.push(group);
    }
    await Promise.all(Array.from({ length: CLEANUP_CONCURRENCY }, () => this.#clearSome(due)));
  }

  async #clearSome(due: ReplicationGroup[]): Promise<void> {
    const cleared: ReplicationGroup[] = [];
    for (let group = due.pop(); group !== undefined && !this.pause.isStopped; group = due.pop()) {
      if (await this.#cleanup.clear(group)) cleared.push(group);
    }
    const { routes } = this.node;
    await this.rows.delete(cleared.filter(({ partition, n }) => !routes.placement(partition, n).isOwn));
  }

  /** Completes the leave once this node has no partitions, rows or hints. */
  async #finishLeaving(): Promise<void> {
    const { membership, forest, replica, world } = this.node;
    const { id } = membership.self;
    const groups = [...everyGroup(this.node)];
    if (groups.some(({ partition, n }) => membership.holds(id, partition, n))) return;
    if (this.hints.count > 0) this.#dropUndeliverableHints();
    const isEmpty = groups.every(
      ({ partition, n }) =>
        forest.isBuilt(partition) && replica.serves(partition) && this.#cleanup.isEmpty({ partition, n }),
    );
    if (!isEmpty || !this.hints.loaded || this.hints.count > 0) return;
    if (!(await membership.gone())) {
      if (this.#shouldLogWait)
        world.log.info({}, 'this node has no data left, and is waiting for other members to acknowledge that');
      this.#shouldLogWait = false;
      return;
    }
    this.#isGone = true;
    world.log.info({}, 'this node has left: it has handed over all its data');
    for (const callback of this.#goneCallbacks.splice(0)) callback();
  }

  /**
   * Drops hints for nodes that are still down after `HINTS_WAIT_MS`. Anti-entropy with the new owners will repair them.
   */
  #dropUndeliverableHints(): void {
    const nowUs = this.node.world.clock.monotonicUs();
    this.#onlyHintsUs ??= nowUs;
    if (nowUs - this.#onlyHintsUs < HINTS_WAIT_MS * 1000) return;
    const dropped = this.hints.dropUnreachable();
    if (dropped > 0)
      this.node.world.log.warn(
        { dropped },
        'hints were dropped: this node is leaving, and their target nodes are down',
      );
  }
}
