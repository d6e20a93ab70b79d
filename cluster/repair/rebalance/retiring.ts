/**
 * Gives up the places that this node holds but should not, and removes their rows.
 *
 * ```
 *   holds, not wanted ──(all that are wanted hold it, for `retireAfterMs`)──> departing: says that it holds it no more
 *       ──(DROP_AFTER_MS)──> clearing.ts, until no row is left ──> forgotten
 * ```
 *
 * A node that leaves gives up everything. When it has no rows and no hints left, and others have heard so, it is gone.
 */
import { BackgroundLoop } from '../../background/loop.js';
import { StoreError } from '../../ports/store.js';
import type { NodeId } from '../../ring/ring.js';
import type { Hints } from '../handoff/hints.js';
import { type Awaited, AwaitedNodes } from './awaited.js';
import { Clearing } from './clearing.js';
import { CLEARINGS_MAX, DROP_AFTER_MS, HINTS_WAIT_MS, RETIRE_PERIOD_MS, RETIRE_PLACES } from './limits.js';
import { awaitedFor, isToReceive, type Place } from './roles.js';
import { everyPlace, type TransferNode } from './transfer-node.js';
import { numberOf, type TransferRow, type TransferRows } from './transfer-rows.js';

export class Retiring extends BackgroundLoop {
  readonly #clearing: Clearing;
  readonly #awaited: AwaitedNodes;
  readonly #goneCallbacks: (() => void)[] = [];
  /** Places that may be given up, by number, and since when (monotonic µs). */
  #ready = new Map<number, { readonly place: Place; readonly sinceUs: number }>();
  /** When this node gave up each place (monotonic µs), by number. */
  readonly #departedUs = new Map<number, number>();
  #changed = true;
  /** Since when a leaving node has waited only for its hints. */
  #onlyHintsUs: number | undefined;
  /** Whether this process leaves. One that finds its node gone as it starts on an empty folder does not. */
  #leaves = false;
  #saysUnheard = true;
  #isGone = false;

  /**
   * `retireAfterMs`: how long others may need to hear who holds what. `graceMs`: how long tombstones are remembered.
   */
  constructor(
    private readonly node: TransferNode,
    private readonly rows: TransferRows,
    private readonly hints: Hints,
    private readonly retireAfterMs: number,
    graceMs: number,
  ) {
    super(node.world.timers);
    this.#clearing = new Clearing(node, hints, graceMs);
    this.#awaited = new AwaitedNodes(node);
    this.#lookWhetherLeaving();
    node.membership.onChange(() => {
      this.#changed = true;
      this.#lookWhetherLeaving();
    });
  }

  /** How many places this node will give up when it is time. */
  get retiring(): number {
    return this.#ready.size;
  }

  /** How many places this node has given up, but still has rows of. */
  get departing(): number {
    return this.#departing().length;
  }

  /** Nodes that are down, while this node waits for them to take over places. */
  awaited(): ReadonlyMap<NodeId, Awaited> {
    return this.#awaited.all();
  }

  /** Calls `callback` once, when this node has left and is no longer needed. */
  onGone(callback: () => void): void {
    this.#goneCallbacks.push(callback);
  }

  override stop(): Promise<void> {
    this.#clearing.stop();
    return super.stop();
  }

  protected async run(): Promise<void> {
    while (!this.#isGone && (await this.pause.sleep(RETIRE_PERIOD_MS))) {
      try {
        await this.#round();
      } catch (error) {
        if (!(error instanceof StoreError)) throw error;
        this.node.world.log.error({ reason: error.message }, 'what is to depart could not be read or noted');
      }
    }
  }

  async #round(): Promise<void> {
    if (this.#changed) {
      this.#changed = false;
      this.#replan();
    }
    this.#awaited.look(this.node.membership.nodes());
    await this.#retire();
    if (this.#leaves) await this.#departWhole();
    // Before that it is not known which keys have hints.
    if (this.hints.loaded) await this.#clearAll();
    if (this.#leaves) await this.#end();
  }

  #lookWhetherLeaving(): void {
    const state = this.node.membership.state();
    this.#leaves = state === 'leaving' || (this.#leaves && state === 'gone');
  }

  #replan(): void {
    const { membership, world } = this.node;
    const nowUs = world.clock.monotonicUs();
    const before = this.#ready;
    this.#ready = new Map();
    const awaited = new Map<NodeId, Set<number>>();
    for (const place of everyPlace(this.node)) {
      const others = awaitedFor(membership, place);
      const number = numberOf(place);
      for (const id of others ?? []) awaited.set(id, (awaited.get(id) ?? new Set()).add(number));
      if (others?.length === 0) this.#ready.set(number, { place, sinceUs: before.get(number)?.sinceUs ?? nowUs });
    }
    this.#awaited.plan(awaited);
  }

  /**
   * Declares that this node no longer holds the places that it has not had to hold for long enough. Rejects with
   * `StoreError`.
   */
  async #retire(): Promise<void> {
    const { membership, counters, world } = this.node;
    const latestUs = world.clock.monotonicUs() - this.retireAfterMs * 1000;
    const places = [...this.#ready.values()]
      .filter(({ place, sinceUs }) => sinceUs <= latestUs && this.node.votesOn?.(place) !== true)
      .map(({ place }) => place)
      .slice(0, RETIRE_PLACES);
    if (places.length === 0) return;
    await this.#depart(places);
    await membership.declare(places.map(({ partition, n }) => ({ partition, n, holds: false })));
    counters.transfer_partitions_retired += places.length;
    for (const place of places) this.#ready.delete(numberOf(place));
    world.log.info({ partitions: places.length }, 'this node has given up partitions, which others hold now');
  }

  /** A leaving node gives up everything, for whatever reason it had it. Rejects with `StoreError`. */
  async #departWhole(): Promise<void> {
    const { forest, membership } = this.node;
    const { id } = membership.self;
    const places = [...everyPlace(this.node)].filter(
      (place) =>
        this.rows.of(place)?.state !== 'departing' &&
        forest.tree(place.n, place.partition).keys > 0 &&
        !membership.holds(id, place.partition, place.n),
    );
    await this.#depart(places);
  }

  async #depart(places: readonly Place[]): Promise<void> {
    const beganMs = this.node.world.clock.nowMs();
    await this.rows.put(
      ...places.map(
        (place): TransferRow => ({
          ...place,
          state: 'departing',
          keys: 0,
          bytes: 0,
          beganMs,
          source: '',
          mark: undefined,
        }),
      ),
    );
  }

  #departing(): Place[] {
    return this.rows.all().filter(({ state }) => state === 'departing');
  }

  async #clearAll(): Promise<void> {
    const { membership, world, routes } = this.node;
    const nowUs = world.clock.monotonicUs();
    const departing = this.#departing();
    const numbers = new Set(departing.map(numberOf));
    for (const number of this.#departedUs.keys()) if (!numbers.has(number)) this.#departedUs.delete(number);
    const kept = departing.filter(({ partition, n }) => membership.holds(membership.self.id, partition, n));
    // These were not declared, or this node holds them again.
    await this.rows.delete(kept.filter((place) => !this.#ready.has(numberOf(place))));
    const due: Place[] = [];
    for (const place of departing) {
      const { isOwn, inMotion } = routes.placement(place.partition, place.n);
      const sinceUs = this.#departedUs.get(numberOf(place)) ?? nowUs;
      if (isOwn || isToReceive(membership, place)) this.#departedUs.delete(numberOf(place));
      else this.#departedUs.set(numberOf(place), sinceUs);
      if (!isOwn && !inMotion && nowUs - sinceUs >= DROP_AFTER_MS * 1000) due.push(place);
    }
    await Promise.all(Array.from({ length: CLEARINGS_MAX }, () => this.#clearSome(due)));
  }

  async #clearSome(due: Place[]): Promise<void> {
    const cleared: Place[] = [];
    for (let place = due.pop(); place !== undefined && !this.pause.isStopped; place = due.pop()) {
      if (await this.#clearing.clear(place)) cleared.push(place);
    }
    const { routes } = this.node;
    await this.rows.delete(cleared.filter(({ partition, n }) => !routes.placement(partition, n).isOwn));
  }

  /** If a leaving node has nothing left, it is gone. */
  async #end(): Promise<void> {
    const { membership, forest, replica, world } = this.node;
    const { id } = membership.self;
    const places = [...everyPlace(this.node)];
    if (places.some(({ partition, n }) => membership.holds(id, partition, n))) return;
    if (this.hints.count > 0) this.#giveUpHints();
    const isEmpty = places.every(
      ({ partition, n }) =>
        forest.isBuilt(partition) && replica.serves(partition) && forest.tree(n, partition).keys === 0,
    );
    if (!isEmpty || !this.hints.loaded || this.hints.count > 0) return;
    if (!(await membership.gone())) {
      if (this.#saysUnheard) world.log.info({}, 'this node has nothing left, and stays until other members know that');
      this.#saysUnheard = false;
      return;
    }
    this.#isGone = true;
    world.log.info({}, 'this node has left: it has handed over all that it held');
    for (const callback of this.#goneCallbacks.splice(0)) callback();
  }

  /**
   * Drops the hints for nodes that were away for too long. Anti-entropy will bring them what they miss, from the nodes
   * that take over.
   */
  #giveUpHints(): void {
    const nowUs = this.node.world.clock.monotonicUs();
    this.#onlyHintsUs ??= nowUs;
    if (nowUs - this.#onlyHintsUs < HINTS_WAIT_MS * 1000) return;
    const dropped = this.hints.giveUp();
    if (dropped > 0)
      this.node.world.log.warn({ dropped }, 'hints were dropped: this node leaves, and their nodes are away');
  }
}
