import { BackgroundLoop } from '../../background/loop.js';
import type { Routes } from '../../placement/routes.js';
import { countReachable } from '../../placement/target.js';
import { StoreError } from '../../ports/store.js';
import type { World } from '../../ports/world.js';
import type { NodeId } from '../../ring/ring.js';
import type { Partition } from '../../ring/slots.js';
import type { GatedStore } from '../../storage/disk/gated-store.js';
import type { Identity } from '../../storage/disk/identity.js';
import { STORAGE_KIND } from '../../storage/disk/layout.js';
import type { HybridClock } from '../../versioning/hybrid-clock.js';
import type { Peer } from '../../wire/peer.js';
import { queryPeer } from '../../wire/peer-calls.js';
import { QUERY_KIND } from '../../wire/queries.js';
import {
  ALL_AWAITED_MS,
  VALIDATE_FAST_MS,
  VALIDATE_FAST_ROUNDS,
  VALIDATE_PERIOD_MS,
  WAITING_LOG_PERIOD_MS,
  WRITES_WAIT_MS,
} from './limits.js';
import { judge, type NodeState, readNodeState, type Verdict } from './node-state.js';
import { PartitionTimes } from './partition-times.js';
import { partitionsWith, quarantine } from './quarantine.js';
import { type QuarantineDependencies, QuarantinedRows } from './quarantined-rows.js';
import type { ReapTimes } from './reap-times.js';

export interface ValidatorDependencies extends QuarantineDependencies {
  readonly world: Pick<World, 'clock' | 'timers' | 'log'>;
  readonly hybridClock: HybridClock;
  /**
   * The replica's view of the store, which hides unvalidated partitions. Undefined if there are no possibly stale rows
   * to hide.
   */
  readonly heldBack: GatedStore | undefined;
  readonly identity: Identity;
  readonly routes: Routes;
  readonly reapTimes: ReapTimes;
}

const UNDECIDED = new StoreError(
  'after a long downtime, this node is waiting for its peers to report deletions it may have missed',
);

/** The peers' responses in one round. Peers that did not respond are omitted. */
type Responses = ReadonlyMap<Peer, Buffer>;

/** The states of a replication group's other primaries, and the resulting verdict. */
interface Judged {
  readonly verdict: Verdict;
  readonly peers: readonly Peer[];
  readonly states: readonly (NodeState | undefined)[];
}

export class PartitionValidator extends BackgroundLoop {
  readonly #validatedAt: PartitionTimes;
  readonly #releasedAt: PartitionTimes;
  readonly #currentUntil: PartitionTimes;
  /** Partitions that are not validated yet. */
  readonly #pending = new Set<Partition>();
  /** The pending partitions that have quarantined rows. */
  readonly #quarantined = new Set<Partition>();
  readonly #rows: QuarantinedRows;
  #responses: Responses = new Map();
  /** Set while quarantined rows are being resolved. */
  #working: Promise<void> | undefined;
  #initialPending = 0;
  #isServedElsewhere = false;
  #awaited: readonly NodeId[] = [];
  readonly #startedUs: number;
  #loggedUs: number | undefined;

  constructor(
    private readonly deps: ValidatorDependencies,
    private readonly graceMs: number,
  ) {
    super(deps.world.timers);
    this.#validatedAt = new PartitionTimes(deps.store, 'settled');
    this.#releasedAt = new PartitionTimes(deps.store, 'apart');
    this.#currentUntil = new PartitionTimes(deps.store, 'until');
    this.#rows = new QuarantinedRows(deps, () => this.pause.isStopped);
    this.#startedUs = deps.world.clock.monotonicUs();
  }

  /** Finds the partitions that need validation. Must complete before the replica is read. Rejects with `StoreError`. */
  async prepare(): Promise<void> {
    const { reapTimes, heldBack, identity, replica, routes, store, world } = this.deps;
    const { partitionCount } = routes;
    await Promise.all([this.#validatedAt.load(partitionCount), reapTimes.load(partitionCount)]);
    const { quarantine } = identity;
    if (quarantine === undefined) return;
    await Promise.all([this.#releasedAt.load(partitionCount), this.#currentUntil.load(partitionCount)]);
    for (const partition of await partitionsWith(store, STORAGE_KIND.aside, partitionCount)) {
      this.#quarantined.add(partition);
      this.#pending.add(partition);
    }
    if (quarantine.moving) {
      for (const partition of await partitionsWith(store, STORAGE_KIND.data, partitionCount)) {
        if (Math.max(this.#validatedAt.of(partition), this.#releasedAt.of(partition)) >= quarantine.foundMs) continue;
        heldBack?.hold(partition);
        this.#pending.add(partition);
      }
    }
    for (const partition of this.#pending) replica.setServes(partition, false);
    this.#initialPending = this.#pending.size;
    const fields = { since: new Date(quarantine.sinceMs).toISOString(), partitions: this.#pending.size };
    world.log.warn(
      fields,
      'this node was down for longer than the tombstone grace period: validating its partitions with its peers',
    );
  }

  override start(): void {
    if (this.deps.identity.quarantine !== undefined) super.start();
  }

  /** The number of partitions that cannot serve reads yet. */
  get pendingCount(): number {
    return this.#pending.size;
  }

  /** Whether no key can be read through this node: it has validated no partition, and too few peers serve them. */
  get isNothingServed(): boolean {
    return this.#pending.size > 0 && this.#pending.size === this.#initialPending && !this.#isServedElsewhere;
  }

  /** The nodes that validation is waiting for, because they have not responded or are still validating themselves. */
  get awaited(): readonly NodeId[] {
    return this.#pending.size > 0 ? this.#awaited : [];
  }

  /** The state that this node reports to its peers. */
  readonly stateOf = (partition: Partition): NodeState => {
    const { reapTimes, identity } = this.deps;
    const { quarantine, bornMs, gap } = identity;
    const reapedMs = reapTimes.lastMs(partition);
    if (!this.#pending.has(partition)) {
      const servesSinceMs = Math.max(gap.toMs, this.#validatedAt.of(partition));
      return { bornMs, downSinceMs: gap.fromMs, servesSinceMs, reapedMs };
    }
    // Unvalidated data dates from the earliest outage, so report that one. A node then waits only for nodes that went
    // down later, which prevents deadlock.
    const downSinceMs = Math.min(gap.fromMs, quarantine?.sinceMs ?? gap.fromMs);
    return { bornMs, downSinceMs, servesSinceMs: undefined, reapedMs };
  };

  protected async run(): Promise<void> {
    const { heldBack, identity, world } = this.deps;
    for (let rounds = 1; !this.pause.isStopped && this.#pending.size > 0; rounds++) {
      try {
        await this.#round();
        if (identity.quarantine?.moving === true && !heldBack?.heldCount) await identity.markQuarantined();
      } catch (error) {
        this.#report(error);
      }
      if (this.#pending.size > 0)
        await this.pause.sleep(rounds < VALIDATE_FAST_ROUNDS ? VALIDATE_FAST_MS : VALIDATE_PERIOD_MS);
    }
    await this.#working;
    if (this.pause.isStopped) return;
    world.log.info(this.#rows.totals, 'validation finished; this node serves all its partitions');
    // A failure is harmless: the next start finds nothing to validate.
    await identity.endQuarantine().catch((error) => this.#report(error));
  }

  #report(error: unknown): void {
    if (!(error instanceof StoreError)) throw error;
    this.deps.world.log.error({ reason: error.message }, 'partitions could not be validated');
  }

  /**
   * Queries the peers, accepts the valid partitions, and unblocks requests that wait for the others. Rejects with
   * `StoreError`.
   */
  async #round(): Promise<void> {
    this.#responses = await this.#queryAll();
    // Mark all valid partitions in one store write. Usually that is all of them.
    await this.#markValidated(
      [...this.#pending].filter((partition) => !this.#quarantined.has(partition) && this.#isValid(partition)),
    );
    this.#updateStatus();
    for (const partition of this.deps.heldBack?.held() ?? []) {
      if (this.pause.isStopped) return;
      await this.#release(partition);
    }
    // Not awaited, because it is slow with many keys.
    if (this.#quarantined.size > 0) {
      this.#working ??= this.#resolveQuarantined()
        .catch((error) => this.#report(error))
        .finally(() => {
          this.#working = undefined;
        });
    }
    if (this.#pending.size > 0) this.#logWaiting();
  }

  #isValid(partition: Partition): boolean {
    return this.deps.keyspaces.ns.every((n) => this.#judge(partition, n).verdict === 'valid');
  }

  /**
   * Makes a hidden partition accessible: with its rows if they are valid, otherwise empty after quarantining them.
   * Leaves the rows in place while there is no verdict and no write could succeed. Rejects with `StoreError`.
   */
  async #release(partition: Partition): Promise<void> {
    const { heldBack, hybridClock, keyspaces, store } = this.deps;
    if (heldBack === undefined) return;
    if (!this.#isValid(partition)) {
      const isKnown = keyspaces.ns.some((n) => typeof this.#judge(partition, n).verdict === 'number');
      if (!isKnown && (!heldBack.hasWaiters(partition) || this.#ranForMs() < WRITES_WAIT_MS)) return;
      if (!isKnown && !this.#isWritable(partition)) {
        heldBack.failWaiters(partition, UNDECIDED);
        return;
      }
      // Keep the timestamp of an existing quarantine, which may be older.
      if (!this.#quarantined.has(partition))
        await this.#currentUntil.record([partition], this.#sinceMs(partition), true);
      this.#quarantined.add(partition);
      await quarantine(store, partition);
    }
    await this.#releasedAt.record([partition], hybridClock.nowMs(), true);
    heldBack.release(partition);
  }

  /** Rejects with `StoreError`. */
  async #resolveQuarantined(): Promise<void> {
    const { heldBack, keyspaces } = this.deps;
    for (const partition of [...this.#quarantined]) {
      if (heldBack?.isHeld(partition) === true) continue;
      let isResolved = true;
      for (const n of keyspaces.ns) {
        if (this.pause.isStopped) return;
        if (!(await this.#resolveGroup(partition, n))) isResolved = false;
      }
      if (isResolved) await this.#markValidated([partition]);
    }
  }

  #isWritable(partition: Partition): boolean {
    const { keyspaces, routes } = this.deps;
    return keyspaces.rows().some(({ n, w, sloppy }) => {
      const { targets } = routes.placement(partition, n);
      return countReachable(targets, 0, sloppy ? targets.length : n) >= w;
    });
  }

  /** The time up to which the partition's unvalidated rows were current. */
  #sinceMs(partition: Partition): number {
    const { reapTimes, identity } = this.deps;
    const downMs = identity.quarantine?.sinceMs ?? 0;
    if (this.#quarantined.has(partition)) return this.#currentUntil.of(partition) || downMs;
    // This node cannot have missed deletions whose tombstones it reaped itself.
    return Math.max(downMs, reapTimes.lastMs(partition));
  }

  #ranForMs(): number {
    return (this.deps.world.clock.monotonicUs() - this.#startedUs) / 1000;
  }

  async #queryAll(): Promise<Responses> {
    const { keyspaces, routes } = this.deps;
    const peers = new Set<Peer>();
    for (const partition of this.#pending) {
      for (const n of keyspaces.ns) {
        for (const { peer } of routes.placement(partition, n).targets) if (peer?.reachable()) peers.add(peer);
      }
    }
    const responses = new Map<Peer, Buffer>();
    await Promise.all(
      [...peers].map(async (peer) => {
        const response = await queryPeer(peer, QUERY_KIND.nodeState, Buffer.alloc(0));
        if (typeof response !== 'string') responses.set(peer, response);
      }),
    );
    return responses;
  }

  /** Recomputes the status behind `awaited` and `isNothingServed`. */
  #updateStatus(): void {
    const awaited = new Set<NodeId>();
    let isServed = false;
    for (const partition of this.#pending) {
      for (const { n, r } of this.deps.keyspaces.rows()) {
        const { verdict, peers, states } = this.#judge(partition, n);
        const idle = peers.filter((_, at) => states[at]?.servesSinceMs === undefined);
        if (peers.length - idle.length >= r) isServed = true;
        if (verdict === 'wait') for (const { id } of idle) awaited.add(id);
      }
    }
    this.#isServedElsewhere = isServed;
    this.#awaited = [...awaited];
  }

  /** Computes the verdict for the partition's keys with N = `n`, which share their primaries. */
  #judge(partition: Partition, n: number): Judged {
    const { hybridClock, routes } = this.deps;
    const placement = routes.placement(partition, n);
    const primaries = placement.targets.slice(0, placement.n);
    const peers = primaries.flatMap(({ peer }) => (peer === undefined ? [] : [peer]));
    const states = peers.map((peer) =>
      readNodeState(this.#responses.get(peer) ?? Buffer.alloc(0), partition, routes.partitionCount),
    );
    const acceptsMajority = this.#ranForMs() > ALL_AWAITED_MS;
    const downtime = { sinceMs: this.#sinceMs(partition), graceMs: this.graceMs, acceptsMajority };
    return { verdict: judge(states, downtime, hybridClock), peers, states };
  }

  /** Merges back or replaces the quarantined rows with this N. Returns whether that is complete. */
  async #resolveGroup(partition: Partition, n: number): Promise<boolean> {
    const { reapTimes, routes } = this.deps;
    const { verdict, peers } = this.#judge(partition, n);
    if (verdict === 'wait') return false;
    if (verdict === 'valid') return this.#rows.drain(partition, n, 'merge back');
    const source = peers[verdict];
    if (source === undefined) return false;
    if (routes.placement(partition, n).isOwn) {
      // The source may have reaped tombstones, so adopting its data counts as reaping here too.
      await reapTimes.record(partition);
      if (!(await this.#rows.fetch(source, partition, n))) return false;
    }
    return this.#rows.drain(partition, n, 'throw away');
  }

  async #markValidated(partitions: readonly Partition[]): Promise<void> {
    const { heldBack, hybridClock, replica } = this.deps;
    if (partitions.length === 0) return;
    await this.#validatedAt.record(partitions, hybridClock.nowMs(), true);
    for (const partition of partitions) {
      this.#pending.delete(partition);
      this.#quarantined.delete(partition);
      replica.setServes(partition, true);
      if (heldBack?.isHeld(partition) === true) heldBack.release(partition);
    }
  }

  #logWaiting(): void {
    const { log, clock } = this.deps.world;
    const nowUs = clock.monotonicUs();
    if (this.#loggedUs !== undefined && nowUs - this.#loggedUs < WAITING_LOG_PERIOD_MS * 1000) return;
    this.#loggedUs = nowUs;
    const fields = { partitions: this.#pending.size, answered: this.#responses.size };
    log.warn(
      fields,
      'partitions are not served yet: too few peers have reported whether they reaped tombstones while this node was down',
    );
  }
}
