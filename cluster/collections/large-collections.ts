/** Gives batches the many-row collections of their keys: from the cache, or loaded as far as their commands need them. */

import assert from 'node:assert/strict';
import type { Failure } from '../failure.js';
import { endOfTick } from '../ports/timers.js';
import type { QuorumDependencies } from '../quorum/dependencies.js';
import type { Address } from '../ring/address.js';
import type { ChangedRows } from '../storage/counts/changed-rows.js';
import type { Summary } from '../storage/counts/tally.js';
import type { ObjectBytes } from '../versioning/codec.js';
import { collectionTypeOf } from '../versioning/collection.js';
import { decodeHead } from '../versioning/large-collection.js';
import type { Peer } from '../wire/peer.js';
import { Agreement, isSameSummary } from './agreement.js';
import type { Preloading } from './background-work.js';
import type { KeyHeld } from './data-type.js';
import type { DotSource } from './element-log.js';
import { NO_DOTS } from './element-log.js';
import type { Need } from './key-command.js';
import { dataTypeOf } from './key-command.js';
import { hideUnder } from './key-held.js';
import {
  AGREE_TRIES_MAX,
  CHEAP_ELEMENTS_MAX,
  FULL_SHARE,
  GIVEN_AT_ONCE,
  GROWN_KEPT_MAX,
  HUGE_SHARE,
  NAMED_TIMES,
  SAMPLE_ROWS,
  SCANNED_WHOLE_MAX,
} from './limits.js';
import type { CollectionOptions } from './many-rows.js';
import { ManyRows } from './many-rows.js';
import { ManyRowsCache } from './many-rows-cache.js';
import { OneRow } from './one-row.js';
import type { LoaderOptions } from './row-loader.js';
import { isCounted, TOO_MANY } from './row-loader.js';
import type { RowSource } from './row-source.js';
import { LocalRows, loadRows, storeFailure } from './row-source.js';
import { ScansByName } from './scans-by-name.js';

/** Other nodes have written rows while they were loaded or used. Nothing was written, and the batch can be retried. */
export const KEEPS_CHANGING: Failure = { code: 'Overloaded', reason: 'a collection keeps changing while it is read' };

/** A locked key that holds a many-row collection. */
export interface LargeKey {
  readonly address: Address;
  /** Its newest value is the header. */
  readonly held: KeyHeld;
  /** The leader, if that is another node. */
  readonly remoteLeader: Peer | undefined;
  /** The leader's rows, if this node is no replica. */
  readonly leaderRows: RowSource | undefined;
  /** The count and checksum that the leader has verified. Undefined: this node is the leader, and has not done so yet. */
  summary: Summary | undefined;
}

export class LargeCollections<P extends Preloading = Preloading> {
  readonly options: CollectionOptions;
  readonly agreement: Agreement;
  readonly cache: ManyRowsCache;
  readonly preloader: P;
  /** Deleted collections whose rows the sweep removes first, by address name and oldest first. */
  readonly remains = new Map<string, Address>();
  readonly #quorum: QuorumDependencies;
  readonly #scans: ScansByName;
  /** The row names of collections that have just grown. Loading them by name skips the rows that deleted ones have left. */
  readonly #grown = new Map<string, readonly string[]>();
  /** Huge collections are loaded one after the other, because together they might not fit in memory. */
  #hugeLoads: Promise<unknown> = Promise.resolve();

  constructor(quorum: QuorumDependencies, options: CollectionOptions, makePreloader: (large: LargeCollections) => P) {
    const { replica, world } = quorum;
    this.#quorum = quorum;
    this.options = options;
    this.agreement = new Agreement(quorum);
    this.cache = new ManyRowsCache(replica, world.clock, options.loadedElementsMax);
    this.preloader = makePreloader(this);
    this.#scans = new ScansByName(replica, world.random);
  }

  localRows(address: Address): LocalRows {
    return new LocalRows(this.#quorum, address, this.options.oneRowElementsMax);
  }

  /** A collection with nothing loaded yet. */
  create(
    { address, held, leaderRows }: Pick<LargeKey, 'address' | 'held'> & Partial<Pick<LargeKey, 'leaderRows'>>,
    pause: LoaderOptions['pause'] = () => endOfTick(this.#quorum.world.timers),
    changed?: ChangedRows,
  ): ManyRows {
    const { commands, loadedElementsMax: elementsMax } = this.options;
    assert(commands !== undefined && held.newest !== undefined, 'a collection cannot be loaded');
    const type = dataTypeOf(commands, decodeHead(held.newest.value).type);
    return new ManyRows(type, address, held, leaderRows ?? this.localRows(address), { elementsMax, pause }, changed);
  }

  /** Decodes a one-row collection. */
  decode(held: KeyHeld, dots: DotSource): OneRow {
    const { commands } = this.options;
    const live =
      commands && held.newest && OneRow.open(dataTypeOf(commands, collectionTypeOf(held.newest.value)), held, dots);
    assert(live !== undefined, 'a collection cannot be decoded');
    return live;
  }

  /** Whether the clock of the rows is complete. A node that is not the leader must have the leader's rows for that. */
  isCounted(key: LargeKey): boolean {
    if (key.remoteLeader !== undefined) return this.verifiedSummary(key) !== undefined;
    return this.#quorum.replica.elements.knownSummary(key.address) !== undefined;
  }

  /** Makes `isCounted` true. */
  async count(key: LargeKey): Promise<Failure | undefined> {
    const { elements } = this.#quorum.replica;
    const summary = await (key.remoteLeader ? this.verify(key) : elements.summary(key.address).catch(storeFailure));
    return 'code' in summary ? summary : undefined;
  }

  noteGrown({ name }: Address, rowNames: readonly string[]): void {
    if (this.#grown.size >= GROWN_KEPT_MAX) this.#grown.clear();
    this.#grown.set(name, rowNames);
  }

  /** Other nodes may have written rows that this one lacks. The collection is compared again before its next use. */
  invalidate(address: Address): void {
    this.cache.remove(address);
    this.agreement.forget(address);
  }

  /** Called periodically. */
  tidy(): void {
    this.cache.tidy();
    this.preloader.note();
  }

  /** HOT PATH. Checks out the collection if that needs no I/O. It may not cover the command at hand. */
  checkOut(key: LargeKey & DotSource): ManyRows | undefined {
    const { address, held } = key;
    const { elements } = this.#quorum.replica;
    const cached = key.leaderRows === undefined ? this.cache.get(address) : undefined;
    if (cached !== undefined) {
      if (cached.isInUse || !cached.belongsTo(held, elements) || !this.#isVerified(key)) return undefined;
      const state = cached.refresh(held.nowMs);
      if (state === 'lost') this.cache.remove(address);
      return state === 'current' ? this.#use(key, cached) : undefined;
    }
    const summary = this.verifiedSummary(key);
    if (summary === undefined || this.preloader.isRestoring(address)) return undefined;
    const rows = this.#follow(this.create(key));
    return this.#takeGrown(rows, summary) || rows.loader.beginByName(summary.count) ? this.#use(key, rows) : undefined;
  }

  /** Ends a batch's use. `isIntact`: its log is empty, and every row that it assumes written is written or marked as changed. */
  checkIn(rows: ManyRows, isIntact: boolean): void {
    const { address } = rows;
    rows.isInUse = false;
    rows.log.source = NO_DOTS;
    // Beyond that size, only the elements that commands name are loaded.
    const fits = (rows.runs?.size ?? rows.size) <= this.options.loadedElementsMax;
    if (isIntact && fits && rows.isCacheable && this.#quorum.replica.elements.isFollowed(address, rows.changed)) {
      this.cache.put(rows);
      this.preloader.consider(rows);
    } else if (this.cache.get(address) === rows) this.cache.remove(address);
  }

  /** The count and checksum, if the rows that this node reads are known to be complete. */
  verifiedSummary(key: LargeKey): Summary | undefined {
    if (key.leaderRows !== undefined) return key.summary;
    const { elements } = this.#quorum.replica;
    hideUnder(elements, key.address, key.held);
    return this.#isVerified(key) ? elements.knownSummary(key.address) : undefined;
  }

  #isVerified({ address, summary }: LargeKey): boolean {
    if (summary === undefined) return this.agreement.isCurrent(address);
    return isSameSummary(summary, this.#quorum.replica.elements.knownSummary(address));
  }

  /** Counts the local rows, and compares them with the leader's, or at the leader with the other replicas'. */
  async verify(key: LargeKey): Promise<Summary | Failure> {
    const { address, remoteLeader } = key;
    const known = this.verifiedSummary(key);
    if (known !== undefined) return known;
    try {
      const isAgreed = await (remoteLeader
        ? this.agreement.withPeer(address, remoteLeader)
        : this.agreement.withReplicas(address));
      if (!isAgreed) return KEEPS_CHANGING;
      hideUnder(this.#quorum.replica.elements, address, key.held);
      const own = await this.#quorum.replica.elements.summary(address);
      if (key.summary !== undefined) key.summary = own;
      return own;
    } catch (error) {
      return storeFailure(error);
    }
  }

  /**
   * Loads what commands have missed. `current` is what the batch has checked out. Resolves to the collection that the batch uses from now
   * on, which is `current` if that has uncommitted writes. After a failure other than `TOO_MANY`, `current` must be discarded.
   */
  async load(
    key: LargeKey & DotSource,
    current: ManyRows | undefined,
    needs: readonly Need[],
  ): Promise<ManyRows | Failure> {
    if (current !== undefined && current.estimatedSize === undefined && isWorthExtending(current, needs)) {
      return (await this.#extend(key, current, needs)) ?? current;
    }
    await this.preloader.whenRestored(key.address);
    const rows = (await this.#loadUnverified(key, needs)) ?? (await this.#loadVerified(key, needs));
    if (current !== undefined && !('code' in rows)) current.isInUse = false;
    return 'code' in rows ? rows : this.#use(key, rows);
  }

  /** After a restart or an outage, counting or comparing a million rows takes seconds. Commands that name their elements need neither. */
  async #loadUnverified(key: LargeKey, needs: readonly Need[]): Promise<ManyRows | Failure | undefined> {
    const { address } = key;
    const namesElements = needs.every((need) => need.kind === 'names' && need.names.length > 0);
    if (!namesElements || key.summary !== undefined || this.verifiedSummary(key) !== undefined) return undefined;
    const own = this.#quorum.replica.elements.knownSummary(address);
    if (own === undefined && !needs.every((need) => need.kind === 'names' && need.isLookup)) return undefined;
    const rows = this.create(key);
    if (own !== undefined && (own.count < rows.source.wholeBelow || (await this.agreement.confirm(address))))
      return undefined;
    if (!rows.loader.beginByName(own?.count ?? Number.MAX_SAFE_INTEGER)) return undefined;
    rows.onlyServes = own === undefined ? 'lookups' : 'names';
    const failure = await this.#loadNamed(rows, namesIn(needs));
    return failure === KEEPS_CHANGING ? undefined : (failure ?? this.#follow(rows));
  }

  async #loadVerified(key: LargeKey, needs: readonly Need[]): Promise<ManyRows | Failure> {
    const { address, held } = key;
    const summary = await this.verify(key);
    if ('code' in summary) return summary;
    const isPartial = needs.every((need) => need.kind === 'sample' || this.#goesByName(address, need, summary));
    if (!isPartial) await this.preloader.whenLoaded(address);
    const cached = key.leaderRows === undefined ? this.cache.get(address) : undefined;
    if (cached !== undefined && !cached.isInUse) {
      cached.isInUse = true;
      if ((await this.catchUp(cached, held)) === true) return this.#extended(key, cached, needs);
      this.cache.remove(address);
    }
    const rows = this.#follow(this.create(key));
    const { loader } = rows;
    if (this.#takeGrown(rows, summary)) return rows;
    // Near its limits `OBJECT ENCODING` needs the exact count.
    const isSampled = summary.count > Math.max(2 * this.options.oneRowElementsMax, SAMPLE_ROWS);
    if (isSampled && needs.every(({ kind }) => kind === 'sample')) {
      const hasSample = await loader.loadSample(summary.count);
      if (hasSample !== false) return hasSample === true ? rows : hasSample;
    }
    if (isPartial && loader.beginByName(summary.count)) return this.#extended(key, rows, needs);
    const ends = needs.some(({ kind }) => kind === 'all') ? undefined : loader.loadEnds();
    const failure = await (ends ?? this.#loadAll(rows, summary.count));
    if (failure !== undefined || !rows.source.isLocal) return failure ?? rows;
    if (ends !== undefined && rows.changed.size > 0) return KEEPS_CHANGING;
    return (await this.catchUp(rows, held)) === true ? rows : KEEPS_CHANGING;
  }

  #goesByName(address: Address, need: Need, { count }: Summary): boolean {
    if (need.kind === 'scan') return count > SCANNED_WHOLE_MAX && this.#scans.takes(address, need);
    return need.kind === 'names' && need.names.length * NAMED_TIMES < count;
  }

  async #extended(key: LargeKey, rows: ManyRows, needs: readonly Need[]): Promise<ManyRows | Failure> {
    const failure = await this.#extend(key, rows, needs);
    if (failure !== undefined) this.checkIn(rows, false);
    return failure ?? rows;
  }

  /** Loads more into a collection, and keeps its uncommitted writes. */
  async #extend(key: LargeKey, rows: ManyRows, needs: readonly Need[]): Promise<Failure | undefined> {
    const { address, loader, source } = rows;
    if (rows.isComplete) return undefined;
    if (!loader.isByName) return this.#narrowGap(rows, needs);
    const summary = { count: loader.unloadedCount, sum: 0 };
    const isByName = (need: Need): boolean =>
      rows.onlyServes === undefined
        ? this.#goesByName(address, need, summary) && (need.kind === 'names' || source.isLocal)
        : need.kind === 'names' && need.names.length > 0;
    if (needs.every(isByName)) {
      const scans = needs.filter((need) => need.kind === 'scan');
      const scanned = await this.#scans.read(address, scans).catch(storeFailure);
      if (scanned !== undefined && 'code' in scanned) return scanned;
      if (scanned !== undefined && scans.length > 0) rows.scans = new Map([...(rows.scans ?? []), ...scanned.steps]);
      if (scanned !== undefined) return this.#loadNamed(rows, [...namesIn(needs), ...scanned.names]);
    }
    if (rows.onlyServes === undefined) return this.#loadAll(rows, loader.unloadedCount);
    // The comparison changes the count that the batch has built on.
    const verified = await this.verify(key);
    return 'code' in verified ? verified : KEEPS_CHANGING;
  }

  async #loadNamed(rows: ManyRows, names: readonly string[]): Promise<Failure | undefined> {
    const { address, loader, source } = rows;
    const addresses = names.map((name) => address.element(name));
    if (rows.onlyServes !== undefined && !(await this.agreement.onRows(address, addresses))) return KEEPS_CHANGING;
    const failure = await source.load(addresses);
    if (failure === undefined) loader.takeNamed(names);
    return failure;
  }

  async #narrowGap(rows: ManyRows, needs: readonly Need[]): Promise<Failure | undefined> {
    const { address, changed, loader, source } = rows;
    const wasUnloaded = loader.unloadedTest();
    for (const need of needs) {
      if (need.kind !== 'gap' && need.kind !== 'all') continue;
      const count = need.kind === 'all' ? Number.POSITIVE_INFINITY : rows.nextGapLoad();
      if (count >= CHEAP_ELEMENTS_MAX) this.cache.makeRoom(Math.min(count, loader.unloadedCount));
      const failure = await loader.loadMore(need.kind === 'all' ? 'front' : need.side, count);
      if (failure !== undefined) return failure;
    }
    if (!source.isLocal) return undefined;
    const isExact = this.#quorum.replica.elements.isFollowed(address, changed) && ![...changed.names].some(wasUnloaded);
    return isExact ? undefined : KEEPS_CHANGING;
  }

  async #loadAll(rows: ManyRows, count: number): Promise<Failure | undefined> {
    const { loadedElementsMax } = this.options;
    if (count > loadedElementsMax) return TOO_MANY;
    const load = (): Promise<Failure | undefined> => {
      this.cache.makeRoom(count);
      return rows.loader.loadAll();
    };
    if (count <= loadedElementsMax * HUGE_SHARE) return load();
    const loading = this.#hugeLoads.then(load);
    this.#hugeLoads = loading.catch(() => undefined);
    return loading;
  }

  /**
   * Takes over all changed rows, and lets other requests run in between. False: the collection must be discarded. `later`: `mayChange`
   * has stopped it, or rows change faster than they are taken over.
   */
  async catchUp(rows: ManyRows, held: KeyHeld, mayChange: () => boolean = () => true): Promise<boolean | 'later'> {
    const { replica } = this.#quorum;
    let loaded: Address[] = [];
    for (let steps = rows.changed.size / GIVEN_AT_ONCE + AGREE_TRIES_MAX; steps > 0 && mayChange(); steps--) {
      const state = rows.belongsTo(held, replica.elements) ? rows.refresh(held.nowMs) : 'lost';
      replica.lots.letGo(loaded);
      if (state !== 'more') return state === 'current';
      if (rows.changed.size >= GIVEN_AT_ONCE) await endOfTick(this.#quorum.world.timers);
      loaded = rows
        .nextChanged()
        .map((name) => rows.address.element(name))
        .filter((row) => replica.peek(row) === undefined);
      if ((await loadRows(replica, loaded)) !== undefined) return false;
    }
    return 'later';
  }

  /** Loads a collection that has just grown from the replica's memory, if no other row has appeared since. */
  #takeGrown(rows: ManyRows, { count }: Summary): boolean {
    const { address, head, loader, source } = rows;
    const names = this.#grown.get(address.name);
    if (names === undefined) return false;
    this.#grown.delete(address.name);
    const objects: [string, ObjectBytes][] = [];
    for (const name of names) {
      const object = source.peek(address.element(name));
      if (object && isCounted(object, head)) objects.push([name, Buffer.from(object)]);
    }
    if (objects.length !== count) return false;
    loader.add(objects.sort(([a], [b]) => (a < b ? -1 : 1)));
    return true;
  }

  #follow(rows: ManyRows): ManyRows {
    if (rows.source.isLocal) this.#quorum.replica.elements.follow(rows.address, rows.changed);
    return rows;
  }

  #use(key: DotSource, rows: ManyRows): ManyRows {
    rows.isInUse = true;
    rows.log.source = key;
    const count = rows.runs === undefined ? rows.size : rows.runs.size + rows.loader.unloadedCount;
    rows.isFull = count > this.options.loadedElementsMax * FULL_SHARE;
    return rows;
  }
}

/** Uncommitted writes must stay. Otherwise a new load may find the collection cached, or verify it first. */
function isWorthExtending({ log, onlyServes, runs }: ManyRows, needs: readonly Need[]): boolean {
  const isServed = (need: Need): boolean =>
    need.kind === 'names' && need.names.length > 0 && (need.isLookup || onlyServes !== 'lookups');
  return log.length > 0 || runs !== undefined || needs.every(isServed);
}

function namesIn(needs: readonly Need[]): string[] {
  return needs.flatMap((need) => (need.kind === 'names' ? need.names : []));
}
