/**
 * Keeps a node's data within `maxmemory` by evicting keys according to the eviction policy. The first node in a key's
 * preference list evicts the key, with a replicated delete.
 */
import { BackgroundLoop } from '../../background/loop.js';
import { keyStateOf, mayHaveRows } from '../../collections/key-state.js';
import type { Keys } from '../../executor/keys.js';
import type { LockTable } from '../../executor/lock-table.js';
import type { StrictKeys } from '../../executor/strict-keys.js';
import type { Failure } from '../../failure.js';
import { firstReachable } from '../../placement/target.js';
import { StoreError } from '../../ports/store.js';
import type { WriteDependencies } from '../../quorum/dependencies.js';
import { replicate } from '../../quorum/replicate.js';
import type { Databases } from '../../replicated-config/databases/databases.js';
import { type Address, isElement } from '../../ring/address.js';
import type { Partition } from '../../ring/slots.js';
import { type EvictionPolicy, isVolatile } from '../../storage/cache/eviction-policy.js';
import { EXPIRING, isLiveRecord, livenessOf } from '../../storage/cache/record.js';
import type { Victim } from '../../storage/cache/victims.js';
import { EXPIRE_IF_SOME } from '../../updates/expire.js';
import type { Update } from '../../updates/update.js';
import { decodeObject } from '../../versioning/codec.js';
import { highestCounter } from '../../versioning/encoded.js';
import { HybridClock } from '../../versioning/hybrid-clock.js';
import { LARGE } from '../../versioning/kinds.js';
import {
  BUSY_POLL_MS,
  CLOCK_UPDATE_MS,
  EVICTIONS_MAX,
  EVICTIONS_PER_TICK,
  EVICTS_ALL_FROM_SHARE,
  EVICTS_FROM_SHARE,
  IDLE_MS,
  POLL_MS,
} from './limits.js';
import { MemoryPressure } from './memory-pressure.js';

export interface EvictionDependencies extends WriteDependencies {
  readonly databases: Pick<Databases, 'stored' | 'unswept'>;
  readonly strict: Pick<StrictKeys, 'covers' | 'isOn'>;
  readonly table: Pick<LockTable, 'isFree'>;
  openSession(): Keys;
}

const DELETION: Update = { kind: 'delete', context: undefined };
/** Deletes the key only if it still has an expiry. */
const DELETION_OF_EXPIRING: Update = { kind: 'expire', condition: EXPIRE_IF_SOME, expiryMs: 1 };

/**
 * Progress of a scan for keys that are on disk but not cached. The scan runs while memory usage is at least
 * `fromShare`. It covers the partitions this node is responsible for evicting, and the others only if memory is nearly
 * full.
 */
const newScan = () => ({ fromShare: EVICTS_FROM_SHARE, done: new Set<Partition>() });

export class Evictor extends BackgroundLoop {
  /** Number of keys this node has evicted. */
  evicted = 0;
  onEvicted: ((address: Address) => void) | undefined;
  readonly pressure: MemoryPressure;
  readonly #node: EvictionDependencies;
  #inFlight = 0;
  /** Address names of the large collections that are being evicted. */
  readonly #evictingLarge = new Set<string>();
  #hasFailed = false;
  #scan = newScan();

  constructor(node: EvictionDependencies, policy: EvictionPolicy) {
    super(node.world.timers);
    this.#node = node;
    this.pressure = new MemoryPressure(node);
    this.policy = policy;
  }

  get policy(): EvictionPolicy {
    return this.#node.replica.space.policy;
  }

  set policy(policy: EvictionPolicy) {
    this.#node.replica.space.policy = policy;
    this.pressure.isExhausted = false;
    this.#scan = newScan();
    this.#node.replica.space.isLfu = policy.endsWith('lfu');
    this.#node.replica.space.victims.trackSpilled(policy);
    this.pressure.poll();
  }

  /** HOT PATH. See `MemoryPressure.isOutOfMemory`. */
  get isOutOfMemory(): boolean {
    return this.pressure.isOutOfMemory;
  }

  protected async run(): Promise<void> {
    await Promise.all([this.#poll(), this.#tick()]);
  }

  async #tick(): Promise<void> {
    do {
      this.#node.replica.updateTime();
      this.pressure.tick();
      // The other loop pauses while the store is counted or scanned, and after a failure.
      this.pressure.poll();
    } while (await this.pause.sleep(CLOCK_UPDATE_MS));
  }

  async #poll(): Promise<void> {
    await this.#node.replica.whenWarm();
    for (let pauseMs = POLL_MS; await this.pause.sleep(pauseMs);) {
      this.pressure.poll();
      if (this.policy === 'noeviction') pauseMs = Number.isFinite(this.pressure.limitBytes) ? POLL_MS : IDLE_MS;
      else if (this.pressure.share >= this.#scan.fromShare) await this.#evictStored();
      else pauseMs = (this.#evictSampled() ?? (await this.#evictBySearch())) ? BUSY_POLL_MS : POLL_MS;
      // Back off: with too few reachable nodes or a failing store, further evictions would fail too.
      if (this.#hasFailed) pauseMs = IDLE_MS;
      this.#hasFailed = false;
    }
  }

  /** Scans the store and evicts cold keys, which were dropped from the cache or never loaded. */
  async #evictStored(): Promise<void> {
    const { keyspaces, routes, world } = this.#node;
    const scan = this.#scan;
    const all = scan.fromShare === EVICTS_ALL_FROM_SHARE;
    const mayEvict = this.#partitionFilter(all);
    try {
      for (const partition of routes.own(keyspaces.ns[0] ?? 1)) {
        if (scan.done.has(partition) || !mayEvict(partition) || this.#isEmpty(partition)) continue;
        if (this.pressure.share < scan.fromShare || !(await this.#evictStoredOf(partition))) return;
        scan.done.add(partition);
      }
      scan.fromShare = all ? Number.POSITIVE_INFINITY : EVICTS_ALL_FROM_SHARE;
    } catch (error) {
      if (!(error instanceof StoreError)) throw error;
      world.log.error({ reason: error.message }, 'keys that should be evicted could not be read');
    }
  }

  #isEmpty(partition: Partition): boolean {
    const { counts } = this.#node.replica;
    for (let db = 0; db < counts.dbEnd; db++) if (!counts.hasNoLiveKeys(db, partition)) return false;
    return true;
  }

  /** Returns true if the whole partition was scanned, false if enough memory was freed first. */
  async #evictStoredOf(partition: Partition): Promise<boolean> {
    const { replica } = this.#node;
    let isBelowLimit = false;
    await replica.scans.scanPartition(partition, async (rows) => {
      this.pressure.poll();
      for (const { address, record } of rows) {
        // Element rows sort after all top-level keys, so the scan can stop here.
        if (isElement(address)) return false;
        if (!this.#policyCovers(record) || replica.space.isCached(address)) continue;
        isBelowLimit = this.pressure.share < EVICTS_FROM_SHARE;
        if (isBelowLimit) return false;
        this.#loadAndEvict(address, record.length);
        while (this.#inFlight >= EVICTIONS_MAX) if (!(await this.pause.sleep(BUSY_POLL_MS))) return false;
      }
      return true;
    });
    return !isBelowLimit;
  }

  #policyCovers(record: Buffer): boolean {
    return isVolatile(this.policy) ? livenessOf(record) === EXPIRING : isLiveRecord(record);
  }

  /** Loads the key first, so that its current version is evicted. */
  #loadAndEvict(address: Address, headerBytes: number): void {
    const bytes = headerBytes + this.#node.replica.elements.bytesOf(address);
    this.#inFlight++;
    this.pressure.evictingBytes += bytes;
    this.#node.replica.load(address, {
      loaded: (_failure, record) => {
        this.#inFlight--;
        this.pressure.evictingBytes -= bytes;
        if (record !== undefined && this.#policyCovers(record)) this.evict({ address, record, bytes: record.length });
      },
    });
  }

  /** Returns whether to continue immediately, or undefined if random sampling found no victim. */
  #evictSampled(): boolean | undefined {
    const { replica } = this.#node;
    const { share } = this.pressure;
    if (share < EVICTS_FROM_SHARE) {
      this.pressure.isExhausted = false;
      return false;
    }
    const mayEvict = this.#partitionFilter(share >= EVICTS_ALL_FROM_SHARE);
    for (let count = 0; count < EVICTIONS_PER_TICK && this.#inFlight < EVICTIONS_MAX; count++) {
      const victim = replica.space.victims.choose(this.policy);
      if (victim === undefined) return undefined;
      const spilled = replica.space.victims.takeSpilled(this.policy, victim.address);
      if (spilled !== undefined && mayEvict(spilled.address.partition)) {
        this.#loadAndEvict(spilled.address, spilled.bytes);
        if (this.pressure.share < EVICTS_FROM_SHARE) break;
        continue;
      }
      // Skip a victim that another node is responsible for. Replacing it with a more recently used key would make this
      // node do every node's share of eviction.
      if (mayEvict(victim.address.partition) && !this.#sweep(victim)) this.evict(victim);
      if (this.#evictingLarge.has(victim.address.name) && this.pressure.share < EVICTS_FROM_SHARE) break;
    }
    this.pressure.isExhausted = false;
    return true;
  }

  /**
   * Searches the whole cache, because sampling can miss a few keys among a million elements. Returns whether to
   * continue immediately.
   */
  async #evictBySearch(): Promise<boolean> {
    const { victims } = this.#node.replica.space;
    if (!this.#hasVictims()) return this.#foundNone(false);
    const found = await victims.search(this.policy, EVICTIONS_PER_TICK, () => this.pause.sleep(0));
    if (found.length === 0) return this.#foundNone(true);
    this.pressure.isExhausted = false;
    const mayEvict = this.#partitionFilter(this.pressure.share >= EVICTS_ALL_FROM_SHARE);
    for (const address of found) {
      if (this.pressure.share < EVICTS_FROM_SHARE) break;
      const victim = victims.at(address, this.policy);
      if (victim !== undefined && mayEvict(address.partition) && !this.#sweep(victim)) this.evict(victim);
    }
    return this.#inFlight > 0;
  }

  /**
   * Handles the case where no cached key is evictable. `hasVictims` is true if some keys on disk are. Returns whether
   * to continue immediately.
   */
  #foundNone(hasVictims: boolean): boolean {
    const { databases, replica, world } = this.#node;
    const { isStuck, isSweeping, share } = this.pressure;
    const isAllDone = this.#inFlight === 0 && !hasVictims && databases.unswept().length === 0;
    const isWaitFutile = isVolatile(this.policy) ? !isSweeping : this.pressure.isExhausted || isStuck;
    const isExhausted = isAllDone && share >= 1 && isWaitFutile;
    if (isExhausted && !this.pressure.isExhausted && isVolatile(this.policy))
      world.log.warn({ bytes: replica.space.bytes }, 'memory is full, and no key may be evicted: writes are refused');
    this.pressure.isExhausted = isExhausted;
    if (hasVictims && this.#inFlight === 0) this.#scan = newScan();
    return this.#inFlight > 0;
  }

  /**
   * Returns true if a database flush already covers the key. Such a key is removed locally, ahead of the regular sweep,
   * without replication.
   */
  #sweep({ address, record, bytes }: Victim): boolean {
    const { counters, databases, replica } = this.#node;
    if (replica.survivorsOf(address.db, record) !== undefined) return false;
    // The key must stay until the flush is durable.
    if (!databases.unswept().some(({ db }) => db === address.db)) return true;
    const stored = (failure: Failure | undefined): void => {
      this.#inFlight--;
      this.pressure.evictingBytes -= bytes;
      if (failure === undefined) counters.flushed_keys++;
      else this.#hasFailed = true;
    };
    if (replica.flushedRows().sweep(address, { stored }) !== 'going') return true;
    this.#inFlight++;
    this.pressure.evictingBytes += bytes;
    return true;
  }

  /** Whether this node holds any evictable key, including keys that another node would evict. */
  #hasVictims(): boolean {
    const { keyspaces, replica, routes } = this.#node;
    const own = routes.own(keyspaces.ns[0] ?? 1);
    const stat = isVolatile(this.policy) ? 'expiring' : 'live';
    return Array.from({ length: replica.counts.dbEnd }, (_, db) => db).some((db) => replica.counts[stat](db, own) > 0);
  }

  /**
   * Returns a predicate for the partitions to evict from. With `all`, it also accepts those where another node is first
   * in the preference list.
   */
  #partitionFilter(all: boolean): (partition: Partition) => boolean {
    const { keyspaces, routes } = this.#node;
    const [leastN = 1] = keyspaces.ns;
    const known = new Map<Partition, boolean>();
    return (partition) => {
      let may = known.get(partition);
      if (may === undefined) {
        const placement = routes.placement(partition, leastN);
        // Without a reachable primary, only the fallbacks can evict the keys that they hold.
        may = (all && placement.isPrimary) || firstReachable(placement.targets, placement.n)?.peer === undefined;
        known.set(partition, may);
      }
      return may;
    };
  }

  /**
   * Writes a tombstone that supersedes exactly the local version and is timestamped just after it, so a concurrent
   * write through any node wins. The tombstone's expiry field carries the real deletion time, which the reaper uses.
   */
  evict({ address, record, bytes }: Victim): void {
    if (this.#node.strict.covers(address)) return;
    const node = this.#node;
    const { clock } = node.world;
    if (mayHaveRows(record) && keyStateOf(node, address, record, clock.nowMs()).newest?.kind === LARGE) {
      this.#evictLarge(address, bytes);
      return;
    }
    // The lock's holder writes as the same actor, so one of the two writes would replace the other without having seen
    // it.
    if (!node.table.isFree(address.name)) return;
    const dated = new HybridClock(clock, { floor: highestCounter(record), atUs: 0 });
    const written = { tombstone: true, expiryMs: clock.nowMs(), value: Buffer.alloc(0) };
    const context = decodeObject(record).clock;
    this.#inFlight++;
    this.pressure.evictingBytes += bytes;
    replicate({ ...node, hybridClock: dated }, [{ address, context, written: [written] }], {}, (failure) => {
      this.#inFlight--;
      this.pressure.evictingBytes -= bytes;
      this.#hasFailed ||= failure !== undefined;
      if (failure === undefined) this.#recordEviction(address);
    });
  }

  /**
   * Deletes a large collection through the key's leader, as `DEL` does. Commands keep rewriting the header, and only
   * the leader knows all the rows to hide.
   */
  #evictLarge(address: Address, headerBytes: number): void {
    if (this.#evictingLarge.has(address.name)) return;
    const bytes = headerBytes + this.#node.replica.elements.bytesOf(address);
    this.#evictingLarge.add(address.name);
    this.#inFlight++;
    this.pressure.evictingBytes += bytes;
    const change = isVolatile(this.policy) ? DELETION_OF_EXPIRING : DELETION;
    this.#node.openSession().modify(address, change, undefined, (_, failure, isApplied) => {
      this.#evictingLarge.delete(address.name);
      this.#inFlight--;
      this.pressure.evictingBytes -= bytes;
      this.#hasFailed ||= failure !== undefined;
      if (failure === undefined && isApplied) this.#recordEviction(address);
    });
  }

  #recordEviction(address: Address): void {
    this.evicted++;
    this.onEvicted?.(address);
    this.pressure.recordEviction(address.key.length);
  }
}
