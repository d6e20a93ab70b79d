/** Provides many-row collections to batches, either from the cache or by loading the parts that their commands need. */

import assert from 'node:assert/strict';
import type { Failure } from '../failure.js';
import { endOfTick } from '../ports/timers.js';
import type { QuorumDependencies } from '../quorum/dependencies.js';
import type { Address } from '../ring/address.js';
import type { ChangedRows } from '../storage/counts/changed-rows.js';
import type { Summary } from '../storage/counts/tally.js';
import type { Element as StoredRow } from '../storage/replica/elements.js';
import { DISK_FULL } from '../storage/replica/write-health.js';
import { collectionTypeOf } from '../versioning/collection.js';
import { decodeHeader } from '../versioning/large-collection.js';
import type { VersionVector } from '../versioning/object.js';
import { CollectionDumps } from './collection-dumps.js';
import type { KeyState } from './data-type.js';
import type { Need } from './key-command.js';
import { dataTypeOf } from './key-command.js';
import { hideByHeader } from './key-state.js';
import { KnownHeads } from './known-heads.js';
import type { LargeKey } from './large-key.js';
import { APPLIED_PER_STEP, GROWN_KEPT_MAX, SYNC_TRIES_MAX } from './limits.js';
import { isWorthExtending, LoadPolicy } from './load-policy.js';
import type { CollectionOptions, Coverage } from './many-rows.js';
import { ManyRows } from './many-rows.js';
import { ManyRowsCache } from './many-rows-cache.js';
import { NeedLoader, namesIn } from './need-loader.js';
import { OneRow } from './one-row.js';
import type { Preloading } from './preloading.js';
import { isSameSummary, ReplicaSync } from './replica-sync.js';
import type { DotSource } from './rollback-log.js';
import { NO_DOTS } from './rollback-log.js';
import { isCounted } from './row-loader.js';
import type { LoaderOptions } from './row-reader.js';
import { KEEPS_CHANGING, LocalRows, loadRows, storeFailure } from './row-source.js';
import { ScansByName } from './scans-by-name.js';
import { type IndexOptions, ScoreIndexes } from './score-indexes.js';

export interface ClockAtPeers {
  /** The clock of the element rows on other nodes, if this node could not fetch the rows themselves. */
  clockAtPeers: VersionVector | undefined;
}

export class LargeCollections<P extends Preloading = Preloading> {
  readonly options: CollectionOptions;
  readonly sync: ReplicaSync;
  readonly cache: ManyRowsCache;
  readonly scores: ScoreIndexes;
  readonly preloader: P;
  readonly dumps: CollectionDumps;
  /** Deleted collections whose rows the sweep removes first, by address name and oldest first. */
  readonly pendingSweeps = new Map<string, Address>();
  readonly #quorum: QuorumDependencies;
  readonly #loader: NeedLoader;
  readonly #policy: LoadPolicy;
  readonly #heads: KnownHeads;
  /** What is kept of a collection that was unloaded for its size, until its next load. */
  readonly #findings = new Map<
    string,
    { readonly changed: ChangedRows; readonly header: Buffer; pass(to: unknown): void }
  >();
  /**
   * Row names of collections that were just converted to many rows. Loading by name avoids scanning rows left by
   * deleted collections.
   */
  readonly #grown = new Map<string, readonly string[]>();

  constructor(quorum: QuorumDependencies, options: IndexOptions, makePreloader: (large: LargeCollections) => P) {
    const { replica, world } = quorum;
    this.#quorum = quorum;
    this.options = options;
    this.sync = new ReplicaSync(quorum);
    this.cache = new ManyRowsCache(quorum, options);
    this.scores = new ScoreIndexes(quorum, options, this.cache);
    this.dumps = new CollectionDumps(quorum, options);
    this.preloader = makePreloader(this);
    const scans = new ScansByName(replica, world.random);
    this.#heads = new KnownHeads(replica.elements);
    this.#policy = new LoadPolicy(replica, this.cache, scans, options);
    this.#loader = new NeedLoader(replica, this, this.#policy, scans);
  }

  localRows(address: Address): LocalRows {
    return new LocalRows(
      this.#quorum,
      address,
      this.options.oneRowElementsMax,
      () => this.#clockAtPeers(address),
      this.scores,
    );
  }

  /** Creates the in-memory form of a many-row collection, with no elements loaded yet. */
  create(
    { address, held, leaderRows }: Pick<LargeKey, 'address' | 'held'> & Partial<Pick<LargeKey, 'leaderRows'>>,
    pause: LoaderOptions['pause'] = () => endOfTick(this.#quorum.world.timers),
    changed?: ChangedRows,
  ): ManyRows {
    const { commands, loadedElementsMax: elementsMax, loadedBytesMax: bytesMax } = this.options;
    assert(commands !== undefined && held.newest !== undefined, 'a collection cannot be loaded');
    const type = dataTypeOf(commands, decodeHeader(held.newest.value).type);
    return new ManyRows(
      type,
      address,
      held,
      leaderRows ?? this.localRows(address),
      { elementsMax, bytesMax, pause },
      changed,
    );
  }

  /** Decodes a one-row collection. */
  decode(held: KeyState, dots: DotSource): OneRow {
    const { commands } = this.options;
    const live =
      commands && held.newest && OneRow.open(dataTypeOf(commands, collectionTypeOf(held.newest.value)), held, dots);
    assert(live !== undefined, 'a collection cannot be decoded');
    return live;
  }

  /** Whether the clock of the element rows is as complete as a deletion requires. */
  hasRowClock(key: LargeKey & ClockAtPeers): boolean {
    if (this.verifiedSummary(key) !== undefined) return true;
    return key.clockAtPeers !== undefined && this.#quorum.replica.elements.knownSummary(key.address) !== undefined;
  }

  /**
   * Makes `hasRowClock` true, normally by syncing the rows. A leader with a nearly full disk cannot store the rows that
   * it lacks, and only a deletion frees space. It asks for their clock instead.
   */
  async completeRowClock(key: LargeKey & ClockAtPeers): Promise<Failure | undefined> {
    const { elements, health } = this.#quorum.replica;
    if (health.isDiskShort && key.remoteLeader === undefined)
      key.clockAtPeers = await this.sync.clockAtPeers(key.address);
    const summary = await (key.clockAtPeers ? elements.summary(key.address).catch(storeFailure) : this.verify(key));
    return 'code' in summary ? summary : undefined;
  }

  /**
   * Called on the leader before a conversion, whose header must hide the rows of the key's earlier collections. Even a
   * node that is caught up may lack some, after a lost link or a full disk. Rejects with `StoreError`.
   */
  async #clockAtPeers(address: Address): Promise<VersionVector | Failure> {
    const { sync } = this;
    if (sync.isCurrent(address)) return new Map();
    const clock = this.#quorum.leaders.areAllCaughtUp ? await sync.clockAtPeers(address) : undefined;
    if (clock !== undefined) return clock;
    if (await sync.syncWithReplicas(address)) return new Map();
    // Equal rows can have different summaries: a restarted replica does not know what an overwritten header has hidden.
    return (await sync.clockAtPeers(address)) ?? KEEPS_CHANGING;
  }

  recordGrown({ name }: Address, rowNames: readonly string[]): void {
    if (this.#grown.size >= GROWN_KEPT_MAX) this.#grown.clear();
    this.#grown.set(name, rowNames);
  }

  /**
   * Call when other nodes may have written rows that this node lacks. Forces a sync with the other replicas before the
   * collection's next use.
   */
  invalidate(address: Address): void {
    this.cache.remove(address);
    this.sync.invalidate(address);
  }

  /** Called periodically. */
  prune(): void {
    this.cache.prune();
    this.scores.prune();
    this.#policy.prune();
    this.dumps.prune();
    this.#findings.clear();
    this.preloader.note();
  }

  /**
   * HOT PATH. Checks out the collection if that needs no I/O. The result may still lack elements that the command
   * needs.
   */
  checkOut(key: LargeKey & DotSource): ManyRows | undefined {
    const { address, held } = key;
    const { elements } = this.#quorum.replica;
    const cached = key.leaderRows === undefined ? this.cache.get(address) : undefined;
    if (cached !== undefined) {
      if (cached.isInUse || !cached.belongsTo(held, elements) || !this.#isVerified(key)) return undefined;
      const state = cached.refresh(held.nowMs);
      if (state === 'current' && !this.cache.isOversized(cached)) return this.#use(key, cached);
      if (state === 'current') this.#keepFindings(cached);
      if (state !== 'more') this.cache.remove(address);
      return undefined;
    }
    const summary = this.verifiedSummary(key);
    if (summary === undefined || this.preloader.isRestoring(address)) return undefined;
    const rows = this.create(key);
    const isReady =
      this.#loadGrown(rows, summary) || (rows.runs === undefined && this.#policy.beginByName(rows, summary.count));
    return isReady ? this.#use(key, this.#trackChanges(rows)) : undefined;
  }

  /** HOT PATH. Like `ManyRows.covers`, but a sorted set may first turn to its score index, or find it unfinished. */
  covers(key: LargeKey, rows: ManyRows, need: Need): Coverage | 'building' {
    const { blocks, isByName } = rows.loader;
    if (need.kind === 'order' && isByName && blocks === undefined && this.#policy.staysPartial(key, rows, [need])) {
      if (rows.source.isLocal && this.scores.isBuilding(rows.address, rows.headerValue)) return 'building';
      this.#loader.beginIndexed(rows);
    }
    return rows.covers(need);
  }

  /**
   * Returns a collection after a batch. `isIntact`: its rollback log is empty, and every row that it assumes to be
   * written is either stored or marked as changed.
   */
  checkIn(rows: ManyRows, isIntact: boolean): void {
    const { address } = rows;
    rows.isInUse = false;
    rows.log.source = NO_DOTS;
    if (isIntact && !rows.isCacheable) this.#heads.keep(rows);
    // A collection over the limit is not cached. Commands then load only the elements that they name.
    const fits = (rows.runs?.size ?? rows.size) <= this.options.loadedElementsMax;
    if (isIntact && fits && rows.isCacheable && this.#quorum.replica.elements.isFollowed(address, rows.changed)) {
      this.cache.put(rows);
      if (rows.charged > 0) this.preloader.consider(rows);
      if (rows.index === 'wanted' && this.cache.isOutgrown(rows, rows.chargedBytes)) void this.#buildIndex(rows);
    } else if (this.cache.get(address) === rows) this.cache.remove(address);
  }

  /**
   * The count and checksum, if the rows that this node reads are known to be complete. Commands need that to count the
   * elements, and deletions to hide all of them.
   */
  verifiedSummary(key: LargeKey): Summary | undefined {
    if (key.leaderRows !== undefined) return key.summary;
    const { elements } = this.#quorum.replica;
    hideByHeader(elements, key.address, key.committed ?? key.held);
    return this.#isVerified(key) ? elements.knownSummary(key.address) : undefined;
  }

  #isVerified({ address, summary }: LargeKey): boolean {
    if (summary === undefined) return this.sync.isCurrent(address);
    return isSameSummary(summary, this.#quorum.replica.elements.knownSummary(address));
  }

  /** Counts the local rows and syncs them with the leader or, on the leader, with the other replicas. */
  async verify(key: LargeKey): Promise<Summary | Failure> {
    const { address, remoteLeader } = key;
    const known = this.verifiedSummary(key);
    if (known !== undefined) return known;
    try {
      const isAgreed = await (remoteLeader
        ? this.sync.syncWithPeer(address, remoteLeader)
        : this.sync.syncWithReplicas(address));
      // A leader without space cannot store the rows that it lacks, so a retry would fail too.
      if (!isAgreed)
        return remoteLeader === undefined && this.#quorum.replica.health.isDiskShort ? DISK_FULL : KEEPS_CHANGING;
      hideByHeader(this.#quorum.replica.elements, address, key.committed ?? key.held);
      const own = await this.#quorum.replica.elements.summary(address);
      if (key.summary !== undefined) key.summary = own;
      return own;
    } catch (error) {
      return storeFailure(error);
    }
  }

  /**
   * Loads the elements in `needs`. `current` is the collection that the batch has checked out. Resolves to the
   * collection to use from now on, which is `current` if that has uncommitted writes. After any failure except
   * `TOO_MANY`, `current` must be discarded.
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
    if ('code' in rows) return rows;
    // An addition and its removal may both be late here. The rows then matched the leader's only before the first
    // arrived.
    const isChecked = key.remoteLeader !== undefined && key.summary !== undefined;
    if (!isChecked || this.verifiedSummary(key) !== undefined) return this.#use(key, rows);
    this.checkIn(rows, false);
    return KEEPS_CHANGING;
  }

  /**
   * Loads elements without first counting the rows or comparing them across replicas, which reads every row
   * after a restart or outage. Commands that access elements by name need neither step.
   */
  async #loadUnverified(key: LargeKey, needs: readonly Need[]): Promise<ManyRows | Failure | undefined> {
    const { address } = key;
    const namesElements = needs.every((need) => need.kind === 'names' && need.names.length > 0);
    if (!namesElements || key.summary !== undefined || this.verifiedSummary(key) !== undefined) return undefined;
    const own = this.#quorum.replica.elements.knownSummary(address);
    if (own === undefined && !needs.every((need) => need.kind === 'names' && need.isLookup)) return undefined;
    const rows = this.create(key);
    if (own !== undefined && (own.count < rows.source.fullLoadBelow || (await this.sync.confirm(address))))
      return undefined;
    if (!rows.loader.beginByName(own?.count ?? Number.MAX_SAFE_INTEGER)) return undefined;
    rows.onlyServes = own === undefined ? 'lookups' : 'names';
    const failure = await this.#loader.loadNamed(rows, namesIn(needs));
    return failure?.code === 'RowsChanged' ? undefined : (failure ?? this.#trackChanges(rows));
  }

  async #loadVerified(key: LargeKey, needs: readonly Need[]): Promise<ManyRows | Failure> {
    const { address, held } = key;
    const summary = await this.verify(key);
    if ('code' in summary) return summary;
    const isPartial = this.#policy.isPartial(key, needs, summary.count);
    if (!isPartial) await this.preloader.whenLoaded(address);
    const cached = key.leaderRows === undefined ? this.cache.get(address) : undefined;
    if (cached !== undefined && !cached.isInUse) {
      cached.isInUse = true;
      if ((await this.catchUp(cached, held)) === true) return this.#extended(key, cached, needs);
      this.cache.remove(address);
    }
    const rows = this.create(key);
    const passFindings = this.#takeFindings(rows);
    const { loader } = this.#trackChanges(rows);
    if (this.#loadGrown(rows, summary)) return rows;
    if (this.#policy.isSampled(needs, summary.count)) {
      const hasSample = await loader.loadSample(summary.count);
      if (hasSample !== false) return hasSample === true ? rows : hasSample;
    }
    const miscounted = isPartial && rows.runs === undefined ? (loader.miscountedRows ?? []) : [];
    const unread =
      miscounted.length === 0 ? undefined : await rows.source.load(miscounted.map((name) => address.element(name)));
    if (unread !== undefined) return unread;
    if (isPartial && rows.runs === undefined && this.#policy.beginByName(rows, summary.count))
      return this.#extended(key, rows, needs);
    const ends = needs.some(({ kind }) => kind === 'all') ? undefined : loader.loadEnds();
    const failure = await (ends ?? this.#loader.loadAll(rows, summary.count));
    if (failure !== undefined || !rows.source.isLocal) return failure ?? rows;
    if (ends !== undefined && rows.changed.size > 0) return KEEPS_CHANGING;
    if (ends !== undefined) passFindings?.(rows.value);
    if (ends !== undefined) rows.noteNeed(rows.bytes);
    return (await this.catchUp(rows, held)) === true ? rows : KEEPS_CHANGING;
  }

  async #buildIndex(rows: ManyRows): Promise<void> {
    rows.index = 'building';
    rows.index = (await this.scores.prepare(rows.address, rows.headerValue)) ? 'built' : 'wanted';
  }

  #keepFindings({ address, changed, headerValue, type, value }: ManyRows): void {
    const pass = type.findings?.(value);
    if (pass !== undefined) this.#findings.set(address.name, { changed, header: headerValue, pass });
  }

  /** Returns undefined unless the collection is as it was. Call before tracking its changes anew. */
  #takeFindings({ address, headerValue }: ManyRows): ((to: unknown) => void) | undefined {
    const kept = this.#findings.get(address.name);
    this.#findings.delete(address.name);
    const isSame = kept?.changed.size === 0 && kept.header.equals(headerValue);
    return isSame && this.#quorum.replica.elements.isFollowed(address, kept.changed) ? kept.pass : undefined;
  }

  async #extended(key: LargeKey, rows: ManyRows, needs: readonly Need[]): Promise<ManyRows | Failure> {
    const failure = await this.#extend(key, rows, needs);
    if (failure !== undefined) this.checkIn(rows, false);
    return failure ?? rows;
  }

  /** Loads more elements into a collection, preserving its uncommitted writes. */
  async #extend(key: LargeKey, rows: ManyRows, needs: readonly Need[]): Promise<Failure | undefined> {
    const { loader } = rows;
    if (rows.isComplete) return undefined;
    if (!loader.isByName) return this.#loader.narrowGap(rows, needs);
    rows.loadsByName++;
    const isLoaded = this.#policy.staysPartial(key, rows, needs) && (await this.#loader.loadParts(rows, needs));
    if (isLoaded !== false) return isLoaded === true ? undefined : isLoaded;
    // A rerun must not begin a scan in one order and continue it in the other.
    rows.scans = undefined;
    if (rows.onlyServes === undefined) return this.#loader.loadAll(rows, loader.unloadedCount);
    // Syncing may change the count that the batch relied on, so the batch must be retried.
    const verified = await this.verify(key);
    return 'code' in verified ? verified : KEEPS_CHANGING;
  }

  /**
   * Applies all changed rows to a loaded collection, yielding to other requests between steps. Resolves to false if the
   * collection must be discarded, or to 'later' if `mayChange` returned false or rows change faster than they are
   * applied.
   */
  async catchUp(rows: ManyRows, held: KeyState, mayChange: () => boolean = () => true): Promise<boolean | 'later'> {
    const { replica } = this.#quorum;
    let loaded: Address[] = [];
    for (let steps = rows.changed.size / APPLIED_PER_STEP + SYNC_TRIES_MAX; steps > 0 && mayChange(); steps--) {
      const state = rows.belongsTo(held, replica.elements) ? rows.refresh(held.nowMs) : 'lost';
      replica.bulk.uncache(loaded);
      if (state !== 'more') return state === 'current';
      if (rows.changed.size >= APPLIED_PER_STEP) await endOfTick(this.#quorum.world.timers);
      loaded = rows
        .nextChanged()
        .map((name) => rows.address.element(name))
        .filter((row) => replica.peek(row) === undefined);
      if ((await loadRows(replica, loaded)) !== undefined) return false;
    }
    return 'later';
  }

  /**
   * Fast path for a collection that was just converted to many rows: loads it from the replica's cache, provided that
   * no rows were added since.
   */
  #loadGrown(rows: ManyRows, { count }: Summary): boolean {
    const { address, header, loader, source } = rows;
    const names = this.#grown.get(address.name);
    if (names === undefined) return false;
    this.#grown.delete(address.name);
    const objects: StoredRow[] = [];
    for (const name of names) {
      const object = source.peek(address.element(name));
      if (object && isCounted(object, header)) objects.push({ name, object: Buffer.from(object) });
    }
    if (objects.length !== count) return false;
    loader.add(objects.sort((a, b) => (a.name < b.name ? -1 : 1)));
    return true;
  }

  #trackChanges(rows: ManyRows): ManyRows {
    this.#heads.passTo(rows);
    if (rows.source.isLocal) this.#quorum.replica.elements.follow(rows.address, rows.changed);
    return rows;
  }

  #use(key: DotSource, rows: ManyRows): ManyRows {
    rows.isInUse = true;
    rows.log.source = key;
    return rows;
  }
}
