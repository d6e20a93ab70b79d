/**
 * Keeps what a node holds within `maxmemory`: deletes keys, those first that were not used for long. Each key is left to the first node of
 * its preference list, which deletes it everywhere by a write.
 */
import { BackgroundLoop } from '../../background/loop.js';
import type { Failure } from '../../failure.js';
import { firstReachable } from '../../placement/target.js';
import { StoreError } from '../../ports/store.js';
import { replicate } from '../../quorum/replicate.js';
import { type Address, isElement } from '../../ring/address.js';
import type { Partition } from '../../ring/slots.js';
import { type EvictionPolicy, isVolatile } from '../../storage/cache/eviction-policy.js';
import { EXPIRING, isLiveRecord, standingOf } from '../../storage/cache/record.js';
import type { Victim } from '../../storage/cache/victims.js';
import type { Change } from '../../updates/change.js';
import { EXPIRE_IF_SOME } from '../../updates/expire.js';
import { decodeObject } from '../../versioning/codec.js';
import { highestCounter, newestKind } from '../../versioning/encoded.js';
import { HybridClock } from '../../versioning/hybrid-clock.js';
import { LARGE } from '../../versioning/kinds.js';
import type { EvictionDependencies } from './fullness.js';
import { Fullness } from './fullness.js';
import {
  EVICTED_A_TURN,
  EVICTIONS_MAX,
  EVICTS_ALL_FROM_SHARE,
  EVICTS_FROM_SHARE,
  GO_ON_MS,
  IDLE_MS,
  LOOK_MS,
  TIME_NOTED_MS,
} from './limits.js';

const DELETION: Change = { kind: 'delete', context: undefined };
/** Spares a key that has no expiry any more. */
const DELETION_OF_EXPIRING: Change = { kind: 'expire', condition: EXPIRE_IF_SOME, expiryMs: 1 };

/**
 * The progress of a scan for keys that only the store has. It runs while the node is at least `fromShare` full: first over the partitions
 * that this node evicts from, then, only if it is nearly full, over the others.
 */
const newScan = () => ({ fromShare: EVICTS_FROM_SHARE, done: new Set<Partition>() });

export class Evictor extends BackgroundLoop {
  /** Keys that this node has evicted. */
  evicted = 0;
  /** Is told of each of them. */
  heard: ((address: Address) => void) | undefined;
  readonly #node: EvictionDependencies;
  #policy: EvictionPolicy;
  #underWay = 0;
  readonly #fullness: Fullness;
  /** The names of the large collections whose eviction is under way. */
  readonly #leaving = new Set<string>();
  /** There is too much, and nothing that may go. */
  #isOut = false;
  #hasFailed = false;
  #scan = newScan();

  constructor(node: EvictionDependencies, policy: EvictionPolicy) {
    super(node.world.timers);
    this.#node = node;
    this.#fullness = new Fullness(node);
    this.#policy = policy;
    this.policy = policy;
  }

  get policy(): EvictionPolicy {
    return this.#policy;
  }

  /** Holds from now on. */
  set policy(policy: EvictionPolicy) {
    this.#policy = policy;
    this.#isOut = false;
    this.#scan = newScan();
    this.#node.replica.space.goesByFrequency = policy.endsWith('lfu');
    this.#node.replica.space.victims.trackSpilled(policy);
    this.#bound();
  }

  /** HOT PATH. Whether what takes more room is to be refused. Never where all keys may go: then only what is left of dead ones is there. */
  get isOutOfMemory(): boolean {
    return this.#isOut && isVolatile(this.#policy);
  }

  protected async run(): Promise<void> {
    await Promise.all([this.#look(), this.#tick()]);
  }

  async #tick(): Promise<void> {
    do {
      this.#node.replica.noteTime();
      this.#fullness.tick();
    } while (await this.pause.sleep(TIME_NOTED_MS));
  }

  async #look(): Promise<void> {
    await this.#node.replica.whenWarm();
    for (let pauseMs = LOOK_MS; await this.pause.sleep(pauseMs); ) {
      this.#bound();
      if (this.#policy === 'noeviction') pauseMs = IDLE_MS;
      else if (this.#fullness.share >= this.#scan.fromShare) await this.#evictStored();
      else pauseMs = (this.#evictSome() ?? (await this.#evictRare())) ? GO_ON_MS : LOOK_MS;
      // With too few nodes in reach, or a store that can't write, the next ones would fail too.
      if (this.#hasFailed) pauseMs = IDLE_MS;
      this.#hasFailed = false;
    }
  }

  /** Goes through the store for keys that were not used for so long that they have left memory, or never came into it. */
  async #evictStored(): Promise<void> {
    const { keyspaces, routes, world } = this.#node;
    const scan = this.#scan;
    const all = scan.fromShare === EVICTS_ALL_FROM_SHARE;
    const mayGo = this.#chooser(all);
    try {
      for (const partition of routes.own(keyspaces.ns[0] ?? 1)) {
        if (scan.done.has(partition) || !mayGo(partition) || this.#hasNone(partition)) continue;
        if (this.#fullness.share < scan.fromShare || !(await this.#evictStoredOf(partition))) return;
        scan.done.add(partition);
      }
      scan.fromShare = all ? Number.POSITIVE_INFINITY : EVICTS_ALL_FROM_SHARE;
    } catch (error) {
      if (!(error instanceof StoreError)) throw error;
      world.log.error({ reason: error.message }, 'keys that should be evicted could not be read');
    }
  }

  #hasNone(partition: Partition): boolean {
    const { counts } = this.#node.replica;
    for (let db = 0; db < counts.dbEnd; db++) if (!counts.hasNone(db, partition)) return false;
    return true;
  }

  /** Returns whether it reached the end of the partition before there was enough room. */
  async #evictStoredOf(partition: Partition): Promise<boolean> {
    const { replica } = this.#node;
    let hasRoom = false;
    await replica.scans.scanPartition(partition, async (rows) => {
      this.#bound();
      for (const { address, record } of rows) {
        // Elements come behind all owners.
        if (isElement(address)) return false;
        if (!this.#policyCovers(record) || replica.space.remembers(address)) continue;
        hasRoom = this.#fullness.share < EVICTS_FROM_SHARE;
        if (hasRoom) return false;
        this.#evictUnread(address, record.length);
        while (this.#underWay >= EVICTIONS_MAX) if (!(await this.pause.sleep(GO_ON_MS))) return false;
      }
      return true;
    });
    return !hasRoom;
  }

  #policyCovers(record: Buffer): boolean {
    return isVolatile(this.#policy) ? standingOf(record) === EXPIRING : isLiveRecord(record);
  }

  /** Writes wait at the bound. */
  #bound(): void {
    const { replica } = this.#node;
    const isBounded = this.#policy !== 'noeviction' && !this.#isOut;
    replica.space.bytesMax = isBounded
      ? replica.memoryBytesMax + this.#fullness.forgivenBytes
      : Number.POSITIVE_INFINITY;
    this.#fullness.look();
  }

  /** Reads the key first: it is evicted as it is now. */
  #evictUnread(address: Address, headBytes: number): void {
    const bytes = headBytes + this.#node.replica.elements.bytesOf(address);
    this.#underWay++;
    this.#fullness.leavingBytes += bytes;
    this.#node.replica.load(address, {
      loaded: (_failure, record) => {
        this.#underWay--;
        this.#fullness.leavingBytes -= bytes;
        if (record !== undefined && this.#policyCovers(record)) this.evict({ address, record, bytes: record.length });
      },
    });
  }

  /** Answers whether there is more to do at once. Undefined: chance has found no key. */
  #evictSome(): boolean | undefined {
    const { replica } = this.#node;
    const { share } = this.#fullness;
    if (share < EVICTS_FROM_SHARE) {
      this.#isOut = false;
      return false;
    }
    const mayGo = this.#chooser(share >= EVICTS_ALL_FROM_SHARE);
    for (let count = 0; count < EVICTED_A_TURN && this.#underWay < EVICTIONS_MAX; count++) {
      const victim = replica.space.victims.choose(this.#policy);
      if (victim === undefined) return undefined;
      const spilled = replica.space.victims.takeSpilled(this.#policy, victim.address);
      if (spilled !== undefined && mayGo(spilled.address.partition)) {
        this.#evictUnread(spilled.address, spilled.bytes);
        if (this.#fullness.share < EVICTS_FROM_SHARE) break;
        continue;
      }
      // Others leave what is this node's to it: if it took younger ones of its own instead, it would evict for all of them.
      if (mayGo(victim.address.partition) && !this.#sweep(victim)) this.evict(victim);
      if (this.#leaving.has(victim.address.name) && this.#fullness.share < EVICTS_FROM_SHARE) break;
    }
    this.#isOut = false;
    return true;
  }

  /** Looks at all that is in memory: a few keys may be lost among a million elements. Answers whether there is more to do at once. */
  async #evictRare(): Promise<boolean> {
    const { victims } = this.#node.replica.space;
    if (!this.#hasVictims()) return this.#foundNone(false);
    const found = await victims.search(this.#policy, EVICTED_A_TURN, () => this.pause.sleep(0));
    if (found.length === 0) return this.#foundNone(true);
    this.#isOut = false;
    const mayGo = this.#chooser(this.#fullness.share >= EVICTS_ALL_FROM_SHARE);
    for (const address of found) {
      if (this.#fullness.share < EVICTS_FROM_SHARE) break;
      const victim = victims.at(address, this.#policy);
      if (victim !== undefined && mayGo(address.partition) && !this.#sweep(victim)) this.evict(victim);
    }
    return this.#underWay > 0;
  }

  /** No key in memory may go. `hasVictims`: some in the store may. Answers whether there is more to do at once. */
  #foundNone(hasVictims: boolean): boolean {
    const { databases, replica, world } = this.#node;
    const { isStuck, isSwept, share } = this.#fullness;
    const isAllDone = this.#underWay === 0 && !hasVictims && databases.unswept().length === 0;
    const isInVain = isVolatile(this.#policy) ? !isSwept : this.#isOut || isStuck;
    const isOut = isAllDone && share >= 1 && isInVain;
    if (isOut && !this.#isOut && isVolatile(this.#policy))
      world.log.warn({ bytes: replica.space.bytes }, 'memory is full, and no key may be evicted: writes are refused');
    this.#isOut = isOut;
    if (hasVictims && this.#underWay === 0) this.#scan = newScan();
    return this.#underWay > 0;
  }

  /** Whether the key was flushed. It then leaves this node as it would a little later, and no other one hears of it. */
  #sweep({ address, record, bytes }: Victim): boolean {
    const { counters, databases, replica } = this.#node;
    if (replica.survivorsOf(address.db, record) !== undefined) return false;
    // Not before the flush is on the disk.
    if (!databases.unswept().some(({ db }) => db === address.db)) return true;
    const stored = (failure: Failure | undefined): void => {
      this.#underWay--;
      this.#fullness.leavingBytes -= bytes;
      if (failure === undefined) counters.flushed_keys++;
      else this.#hasFailed = true;
    };
    if (replica.flushedRows().sweep(address, { stored }) !== 'going') return true;
    this.#underWay++;
    this.#fullness.leavingBytes += bytes;
    return true;
  }

  /** Whether any key that this node holds may go, be it by another one. */
  #hasVictims(): boolean {
    const { keyspaces, replica, routes } = this.#node;
    const own = routes.own(keyspaces.ns[0] ?? 1);
    const figure = isVolatile(this.#policy) ? 'expiring' : 'live';
    return Array.from({ length: replica.counts.dbEnd }, (_, db) => db).some(
      (db) => replica.counts[figure](db, own) > 0,
    );
  }

  /** `all`: also those of whose partitions another node is the first. */
  #chooser(all: boolean): (partition: Partition) => boolean {
    const { keyspaces, routes } = this.#node;
    const [leastN = 1] = keyspaces.ns;
    const known = new Map<Partition, boolean>();
    return (partition) => {
      let may = known.get(partition);
      if (may === undefined) {
        const placement = routes.placement(partition, leastN);
        may = all ? placement.isPrimary : firstReachable(placement.targets, placement.n)?.peer === undefined;
        known.set(partition, may);
      }
      return may;
    };
  }

  /**
   * The deletion has seen exactly the version that is here, and is dated right behind it: whatever value is written meanwhile, through any
   * node, is newer and stays. When it was made is in its place for an expiry, by which the reaper goes.
   */
  evict({ address, record, bytes }: Victim): void {
    if (this.#node.strict.covers(address)) return;
    if (newestKind(record) === LARGE) {
      this.#evictLarge(address, bytes);
      return;
    }
    const node = this.#node;
    const { clock } = node.world;
    const dated = new HybridClock(clock, { floor: highestCounter(record), atUs: 0 });
    const written = { tombstone: true, expiryMs: clock.nowMs(), value: Buffer.alloc(0) };
    const context = decodeObject(record).clock;
    this.#underWay++;
    this.#fullness.leavingBytes += bytes;
    replicate({ ...node, hybridClock: dated }, [{ address, context, written: [written] }], {}, (failure) => {
      this.#underWay--;
      this.#fullness.leavingBytes -= bytes;
      this.#hasFailed ||= failure !== undefined;
      if (failure === undefined) this.#hasEvicted(address);
    });
  }

  /** The lead deletes it in the key's turn, as for `DEL`. Commands write the head again and again, and only the lead knows all rows to hide. */
  #evictLarge(address: Address, headBytes: number): void {
    if (this.#leaving.has(address.name)) return;
    const bytes = headBytes + this.#node.replica.elements.bytesOf(address);
    this.#leaving.add(address.name);
    this.#underWay++;
    this.#fullness.leavingBytes += bytes;
    const change = isVolatile(this.#policy) ? DELETION_OF_EXPIRING : DELETION;
    this.#node.openSession().modify(address, change, undefined, (_, failure, isApplied) => {
      this.#leaving.delete(address.name);
      this.#underWay--;
      this.#fullness.leavingBytes -= bytes;
      this.#hasFailed ||= failure !== undefined;
      if (failure === undefined && isApplied) this.#hasEvicted(address);
    });
  }

  #hasEvicted(address: Address): void {
    this.evicted++;
    this.heard?.(address);
    this.#fullness.evicted();
  }
}
