import { BackgroundLoop } from '../../background/loop.js';
import type { Routes } from '../../placement/routes.js';
import { countReachable } from '../../placement/target.js';
import { StoreError } from '../../ports/store.js';
import type { World } from '../../ports/world.js';
import type { NodeId } from '../../ring/ring.js';
import type { Partition } from '../../ring/slots.js';
import type { HeldBackStore } from '../../storage/disk/held-back-store.js';
import type { Identity } from '../../storage/disk/identity.js';
import { STORAGE_KIND } from '../../storage/disk/layout.js';
import type { HybridClock } from '../../versioning/hybrid-clock.js';
import type { Peer } from '../../wire/peer.js';
import { ask } from '../../wire/peer-calls.js';
import { QUERY_KIND } from '../../wire/queries.js';
import { type AsideParts, AsideRows } from './aside-rows.js';
import type { Forgotten } from './forgotten.js';
import {
  ALL_AWAITED_MS,
  SETTLE_PERIOD_MS,
  SETTLE_SOON_MS,
  SETTLE_SOON_ROUNDS,
  WAITING_LOG_PERIOD_MS,
  WRITES_WAIT_MS,
} from './limits.js';
import { judge, type NodeState, readNodeState, type Verdict } from './node-state.js';
import { PartitionTimes } from './partition-times.js';
import { partitionsWith, setAside } from './set-aside.js';

export interface SettlingParts extends AsideParts {
  readonly world: Pick<World, 'clock' | 'timers' | 'log'>;
  readonly hybridClock: HybridClock;
  /** What the replica reads. Without it nothing can be in its place that may not hold. */
  readonly heldBack: HeldBackStore | undefined;
  readonly identity: Identity;
  readonly routes: Routes;
  readonly forgotten: Forgotten;
}

const UNDECIDED = new StoreError('this node was away for long, and waits until others tell what was deleted meanwhile');

/** The answers of other nodes in one round. Nodes that did not answer are missing. */
type Answers = ReadonlyMap<Peer, Buffer>;

/** What the other primaries of some keys say, and what follows from it. */
interface Judged {
  readonly verdict: Verdict;
  readonly peers: readonly Peer[];
  readonly states: readonly (NodeState | undefined)[];
}

export class Settling extends BackgroundLoop {
  readonly #settledAt: PartitionTimes;
  readonly #apartAt: PartitionTimes;
  readonly #asideUntil: PartitionTimes;
  /** Those that are yet to be settled. */
  readonly #open = new Set<Partition>();
  /** Those of them that have rows set aside. */
  readonly #aside = new Set<Partition>();
  readonly #rows: AsideRows;
  #answers: Answers = new Map();
  /** Rows that are set aside are being seen to. */
  #working: Promise<void> | undefined;
  #hadOpen = 0;
  #isServedElsewhere = false;
  #awaited: readonly NodeId[] = [];
  readonly #startedUs: number;
  #loggedUs: number | undefined;

  constructor(
    private readonly parts: SettlingParts,
    private readonly graceMs: number,
  ) {
    super(parts.world.timers);
    this.#settledAt = new PartitionTimes(parts.store, 'settled');
    this.#apartAt = new PartitionTimes(parts.store, 'apart');
    this.#asideUntil = new PartitionTimes(parts.store, 'until');
    this.#rows = new AsideRows(parts, () => this.pause.isStopped);
    this.#startedUs = parts.world.clock.monotonicUs();
  }

  /**
   * Finds out which partitions have to be settled. Must be awaited before anybody reads the replica. Rejects with
   * `StoreError`.
   */
  async prepare(): Promise<void> {
    const { forgotten, heldBack, identity, replica, routes, store, world } = this.parts;
    const { partitionCount } = routes;
    await Promise.all([this.#settledAt.load(partitionCount), forgotten.load(partitionCount)]);
    const { aside } = identity;
    if (aside === undefined) return;
    await Promise.all([this.#apartAt.load(partitionCount), this.#asideUntil.load(partitionCount)]);
    for (const partition of await partitionsWith(store, STORAGE_KIND.aside, partitionCount)) {
      this.#aside.add(partition);
      this.#open.add(partition);
    }
    if (aside.moving) {
      for (const partition of await partitionsWith(store, STORAGE_KIND.data, partitionCount)) {
        if (Math.max(this.#settledAt.of(partition), this.#apartAt.of(partition)) >= aside.foundMs) continue;
        heldBack?.hold(partition);
        this.#open.add(partition);
      }
    }
    for (const partition of this.#open) replica.setServes(partition, false);
    this.#hadOpen = this.#open.size;
    const fields = { since: new Date(aside.sinceMs).toISOString(), partitions: this.#open.size };
    world.log.warn(fields, 'this node was away for longer than deletions are remembered: it asks what was forgotten');
  }

  override start(): void {
    if (this.parts.identity.aside !== undefined) super.start();
  }

  /** Partitions for which this node may not be read yet. */
  get unsettled(): number {
    return this.#open.size;
  }

  /** Whether no key can be read through this node: it has settled none of what it had, and not enough others serve that. */
  get isNothingServed(): boolean {
    return this.#open.size > 0 && this.#open.size === this.#hadOpen && !this.#isServedElsewhere;
  }

  /** The nodes that have yet to tell what they have forgotten, or to settle partitions themselves. */
  get awaited(): readonly NodeId[] {
    return this.#open.size > 0 ? this.#awaited : [];
  }

  /** What this node tells others about itself. */
  readonly stateOf = (partition: Partition): NodeState => {
    const { forgotten, identity } = this.parts;
    const { aside, bornMs, gap } = identity;
    const forgotMs = forgotten.lastMs(partition);
    if (!this.#open.has(partition)) {
      const servesSinceMs = Math.max(gap.toMs, this.#settledAt.of(partition));
      return { bornMs, awayFromMs: gap.fromMs, servesSinceMs, forgotMs };
    }
    // What is not settled is from the time before that, however often the node was away since. So each waiting
    // node waits only for nodes that went away later, and two never wait for each other.
    const awayFromMs = Math.min(gap.fromMs, aside?.sinceMs ?? gap.fromMs);
    return { bornMs, awayFromMs, servesSinceMs: undefined, forgotMs };
  };

  protected async run(): Promise<void> {
    const { heldBack, identity, world } = this.parts;
    for (let rounds = 1; !this.pause.isStopped && this.#open.size > 0; rounds++) {
      try {
        await this.#round();
        if (identity.aside?.moving === true && !heldBack?.heldCount) await identity.asideMoved();
      } catch (error) {
        this.#report(error);
      }
      if (this.#open.size > 0) await this.pause.sleep(rounds < SETTLE_SOON_ROUNDS ? SETTLE_SOON_MS : SETTLE_PERIOD_MS);
    }
    await this.#working;
    if (this.pause.isStopped) return;
    world.log.info(this.#rows.totals, 'nothing has to be settled any more; this node serves all its partitions');
    // If that fails, the next start finds nothing to settle.
    await identity.asideGone().catch((error) => this.#report(error));
  }

  #report(error: unknown): void {
    if (!(error instanceof StoreError)) throw error;
    this.parts.world.log.error({ reason: error.message }, 'partitions could not be settled');
  }

  /** Settles what holds, and sees to it that nobody waits for the rest. Rejects with `StoreError`. */
  async #round(): Promise<void> {
    this.#answers = await this.#askAll();
    // Together, so that one write of the store is enough. Most often these are all.
    await this.#settled([...this.#open].filter((partition) => !this.#aside.has(partition) && this.#isValid(partition)));
    this.#look();
    for (const partition of this.parts.heldBack?.held() ?? []) {
      if (this.pause.isStopped) return;
      await this.#clear(partition);
    }
    // Takes long where there are many keys.
    if (this.#aside.size > 0) {
      this.#working ??= this.#settleAside()
        .catch((error) => this.#report(error))
        .finally(() => {
          this.#working = undefined;
        });
    }
    if (this.#open.size > 0) this.#logWaiting();
  }

  #isValid(partition: Partition): boolean {
    return this.parts.keyspaces.ns.every((n) => this.#judge(partition, n).verdict === 'valid');
  }

  /**
   * Lets others have a partition that was held back: with what is there, if that holds, else with nothing. As long as nobody can tell, and no
   * write can succeed, all stays in its place. Rejects with `StoreError`.
   */
  async #clear(partition: Partition): Promise<void> {
    const { heldBack, hybridClock, keyspaces, store } = this.parts;
    if (heldBack === undefined) return;
    if (!this.#isValid(partition)) {
      const isKnown = keyspaces.ns.some((n) => typeof this.#judge(partition, n).verdict === 'number');
      if (!isKnown && (!heldBack.isWanted(partition) || this.#ranForMs() < WRITES_WAIT_MS)) return;
      if (!isKnown && !this.#isWritable(partition)) {
        heldBack.refuse(partition, UNDECIDED);
        return;
      }
      // What is there already may be older.
      if (!this.#aside.has(partition)) await this.#asideUntil.note([partition], this.#sinceMs(partition), true);
      this.#aside.add(partition);
      await setAside(store, partition);
    }
    await this.#apartAt.note([partition], hybridClock.nowMs(), true);
    heldBack.letGo(partition);
  }

  /** Rejects with `StoreError`. */
  async #settleAside(): Promise<void> {
    const { heldBack, keyspaces } = this.parts;
    for (const partition of [...this.#aside]) {
      if (heldBack?.isHeld(partition) === true) continue;
      let settled = true;
      for (const n of keyspaces.ns) {
        if (this.pause.isStopped) return;
        if (!(await this.#settleClass(partition, n))) settled = false;
      }
      if (settled) await this.#settled([partition]);
    }
  }

  #isWritable(partition: Partition): boolean {
    const { keyspaces, routes } = this.parts;
    return keyspaces.rows().some(({ n, w, sloppy }) => {
      const { targets } = routes.placement(partition, n);
      return countReachable(targets, 0, sloppy ? targets.length : n) >= w;
    });
  }

  /** Until when this node has kept up to date what it has to settle. */
  #sinceMs(partition: Partition): number {
    const { forgotten, identity } = this.parts;
    const awayMs = identity.aside?.sinceMs ?? 0;
    if (this.#aside.has(partition)) return this.#asideUntil.of(partition) || awayMs;
    // What it has forgotten itself it does not have.
    return Math.max(awayMs, forgotten.lastMs(partition));
  }

  #ranForMs(): number {
    return (this.parts.world.clock.monotonicUs() - this.#startedUs) / 1000;
  }

  async #askAll(): Promise<Answers> {
    const { keyspaces, routes } = this.parts;
    const peers = new Set<Peer>();
    for (const partition of this.#open) {
      for (const n of keyspaces.ns) {
        for (const { peer } of routes.placement(partition, n).targets) if (peer?.reachable()) peers.add(peer);
      }
    }
    const answers = new Map<Peer, Buffer>();
    await Promise.all(
      [...peers].map(async (peer) => {
        const answer = await ask(peer, QUERY_KIND.nodeState, Buffer.alloc(0));
        if (typeof answer !== 'string') answers.set(peer, answer);
      }),
    );
    return answers;
  }

  /** Sees what is left to wait for, for those who ask. */
  #look(): void {
    const awaited = new Set<NodeId>();
    let isServed = false;
    for (const partition of this.#open) {
      for (const { n, r } of this.parts.keyspaces.rows()) {
        const { verdict, peers, states } = this.#judge(partition, n);
        const idle = peers.filter((_, at) => states[at]?.servesSinceMs === undefined);
        if (peers.length - idle.length >= r) isServed = true;
        if (verdict === 'wait') for (const { id } of idle) awaited.add(id);
      }
    }
    this.#isServedElsewhere = isServed;
    this.#awaited = [...awaited];
  }

  /** For the keys of the partition in keyspaces with N = `n`, which have the same primaries. */
  #judge(partition: Partition, n: number): Judged {
    const { hybridClock, routes } = this.parts;
    const placement = routes.placement(partition, n);
    const primaries = placement.targets.slice(0, placement.n);
    const peers = primaries.flatMap(({ peer }) => (peer === undefined ? [] : [peer]));
    const states = peers.map((peer) =>
      readNodeState(this.#answers.get(peer) ?? Buffer.alloc(0), partition, routes.partitionCount),
    );
    const isOver = this.#ranForMs() > ALL_AWAITED_MS;
    const absence = { sinceMs: this.#sinceMs(partition), graceMs: this.graceMs, isOver };
    return { verdict: judge(states, absence, hybridClock), peers, states };
  }

  /** Settles these keys. Returns whether that is done. */
  async #settleClass(partition: Partition, n: number): Promise<boolean> {
    const { forgotten, routes } = this.parts;
    const { verdict, peers } = this.#judge(partition, n);
    if (verdict === 'wait') return false;
    if (verdict === 'valid') return this.#rows.empty(partition, n, 'merge back');
    const source = peers[verdict];
    if (source === undefined) return false;
    if (routes.placement(partition, n).isOwn) {
      // The source may have forgotten deletions, and so has this node then.
      await forgotten.note(partition);
      if (!(await this.#rows.fetch(source, partition, n))) return false;
    }
    return this.#rows.empty(partition, n, 'throw away');
  }

  async #settled(partitions: readonly Partition[]): Promise<void> {
    const { heldBack, hybridClock, replica } = this.parts;
    if (partitions.length === 0) return;
    await this.#settledAt.note(partitions, hybridClock.nowMs(), true);
    for (const partition of partitions) {
      this.#open.delete(partition);
      this.#aside.delete(partition);
      replica.setServes(partition, true);
      if (heldBack?.isHeld(partition) === true) heldBack.letGo(partition);
    }
  }

  #logWaiting(): void {
    const { log, clock } = this.parts.world;
    const nowUs = clock.monotonicUs();
    if (this.#loggedUs !== undefined && nowUs - this.#loggedUs < WAITING_LOG_PERIOD_MS * 1000) return;
    this.#loggedUs = nowUs;
    const fields = { partitions: this.#open.size, answered: this.#answers.size };
    log.warn(fields, 'partitions are not served yet: too few nodes tell what was forgotten while this one was away');
  }
}
