/**
 * Loads large collections before a command needs them, since loading reads every element. This applies to
 * sorted sets, and to hashes and sets that commands iterate over (see `README.md`). It is only an
 * optimization: each command batch still validates the collection against the replica.
 */

import { encode } from '../../bytes/codecs.js';
import type { KeyState } from '../../collections/data-type.js';
import { hideByHeader, keyStateOf } from '../../collections/key-state.js';
import type { LargeCollections } from '../../collections/large-collections.js';
import { LOADED_IDLE_MS } from '../../collections/limits.js';
import type { ManyRows } from '../../collections/many-rows.js';
import type { Preloading } from '../../collections/preloading.js';
import { isSameSummary } from '../../collections/replica-sync.js';
import type { IndexedSet } from '../../collections/score-indexes.js';
import { isSavedIndex } from '../../collections/scores/score-index.js';
import { collectionQuery } from '../../collections/summary-message.js';
import type { Failure } from '../../failure.js';
import type { Store } from '../../ports/store.js';
import { StoreError } from '../../ports/store.js';
import type { Timer } from '../../ports/timers.js';
import { sleep } from '../../ports/timers.js';
import type { QuorumDependencies } from '../../quorum/dependencies.js';
import { isLeader, isPrimary, placementOf } from '../../quorum/key-placement.js';
import type { Address } from '../../ring/address.js';
import type { Partition } from '../../ring/slots.js';
import { CHANGED_MAX, ChangedRows } from '../../storage/counts/changed-rows.js';
import type { Summary } from '../../storage/counts/tally.js';
import { rowOf } from '../../types/table.js';
import type { ObjectBytes } from '../../versioning/codec.js';
import { collectionTypeOf } from '../../versioning/collection.js';
import { LARGE } from '../../versioning/kinds.js';
import { queryPeer } from '../../wire/peer-calls.js';
import { QUERY_KIND } from '../../wire/queries.js';
import {
  ANNOUNCE_GROWTH_MAX,
  PRELOAD_PAUSE_MS,
  PRELOAD_SHARE_MAX,
  PRELOAD_SIZE_FACTOR,
  REFRESH_MS,
  REFRESHES_PER_ANNOUNCEMENT,
  RELOAD_CHANGED_SHARE,
  SAVED_ROW_BYTES,
} from './limits.js';
import type { SavedCollection, Saving } from './saved-collections.js';
import {
  deletePiece,
  readList,
  readPiece,
  readPieces,
  removeAll,
  SAVED_MAX,
  saveAll,
  unsaved,
  writeList,
} from './saved-collections.js';

const STOPPING: Failure = { code: 'Overloaded', reason: 'the node is stopping' };

interface Preloaded {
  readonly rows: ManyRows;
  /** Collection size at the last announcement. */
  size: number;
}

/** A load that is queued or running. */
interface Load {
  /** Whether the load restores elements saved at a clean shutdown, which is fast. */
  readonly isRestore: boolean;
  isAwaited: boolean;
  /** Starts the load if necessary. Resolves when the collection is cached or the load is abandoned. */
  readonly finish: () => Promise<void>;
}

export class Preloader implements Preloading {
  /** True while reloading the collections that this node was leader of when it crashed. */
  isRecovering = false;
  readonly #node: QuorumDependencies;
  readonly #large: LargeCollections;
  /** Both maps are keyed by address name. */
  readonly #preloaded = new Map<string, Preloaded>();
  readonly #loads = new Map<string, Load>();
  /**
   * The collections that this node will lead once it has received their partition, and whether they are loaded by now.
   */
  readonly #due = new Map<Partition, Map<string, Address>>();
  readonly #prepared = new Map<Partition, boolean>();
  /** The end of the queue of background loads and list updates. */
  #queue = Promise.resolve();
  #store: Store | undefined;
  /** The collection headers in the persisted preload list, by address name. */
  #listed = new Map<string, Buffer>();
  /** Large collections that this node was leader of at the last `note`. */
  #ledLarge: Address[] = [];
  /** Cancels the wait for a collection's rows to be counted. Called at shutdown. */
  #abandonCount: (() => void) | undefined;
  #timer: Timer | undefined;
  #refreshing: Promise<void> | undefined;
  #ticks = 0;
  #isStopped = false;

  constructor(quorum: QuorumDependencies, large: LargeCollections) {
    this.#node = quorum;
    this.#large = large;
  }

  get #elementsMin(): number {
    return this.#large.options.oneRowElementsMax * PRELOAD_SIZE_FACTOR;
  }

  /** HOT PATH. Called when a collection is cached or changed. Keeps it preloaded if it qualifies. */
  consider(rows: ManyRows): void {
    const { address, changed, charged, header } = rows;
    if (charged < this.#elementsMin) return;
    const { preloading } = rowOf(header.type);
    if (preloading === 'never' || (preloading === 'if fully used' && !rows.isFullyUsed)) return;
    changed.limit = changedMax(charged);
    if (this.#preloaded.get(address.name)?.rows === rows) return;
    this.#preloaded.set(address.name, { rows, size: charged });
    if (!this.#isStopped) this.#timer ??= this.#node.world.timers.every(REFRESH_MS, () => this.#tick());
  }

  isRestoring({ name }: Address): boolean {
    return this.#loads.size > 0 && this.#loads.get(name)?.isRestore === true;
  }

  whenRestored(address: Address): Promise<void> | undefined {
    return this.isRestoring(address) ? this.whenLoaded(address) : undefined;
  }

  /** Unthrottles the key's background load and waits for it. Returns undefined if there is no such load. */
  whenLoaded({ name }: Address): Promise<void> | undefined {
    const load = this.#loads.get(name);
    if (load !== undefined) load.isAwaited = true;
    return load?.finish();
  }

  /** Preloads a collection for which this node would be the next leader. */
  preload(address: Address): void {
    const { name, partition } = address;
    const cached = this.#large.cache.get(address);
    if (cached !== undefined && !this.#large.cache.isOutgrown(cached, cached.chargedBytes)) {
      cached.idleSinceMs = undefined;
      cached.noteTraversal();
      return;
    }
    if (this.#loads.has(name)) return;
    if (isPrimary(this.#node, address)) this.#enqueue(address, false, (load) => this.#loadRows(address, load));
    else if (this.#node.routes.isFirst(partition) && !this.#prepared.has(partition)) {
      this.#due.set(partition, (this.#due.get(partition) ?? new Map()).set(name, address));
    }
  }

  /**
   * Called once all rows of a partition have arrived. Returns false while its collections are still being preloaded;
   * the caller must retry.
   */
  isReadyFor(partition: Partition): boolean {
    const due = this.#due.get(partition);
    if (due !== undefined) {
      this.#due.delete(partition);
      for (const address of due.values()) this.#loadSoon(address);
      this.#prepared.set(partition, false);
      void this.#queue.then(() => this.#prepared.set(partition, true));
    }
    if (this.#prepared.get(partition) === false) return false;
    this.#prepared.delete(partition);
    return true;
  }

  /** Reads the preload list saved before the restart. Must be called before any row is written. */
  async recover(store: Store): Promise<void> {
    const { identity, replica, routes } = this.#node;
    this.#store = store;
    const all = (await this.#logStoreError(readList(store))) ?? [];
    // Only the counts saved at a clean shutdown prove that no row has changed since.
    const isCurrent = ({ address, pieces, summary }: SavedCollection): boolean =>
      pieces > 0 &&
      identity.shutdownState !== undefined &&
      isSameSummary(summary, replica.elements.knownSummary(address));
    // Indexes come first, because a build would overwrite or delete the blocks of those that are not restored yet.
    const others: SavedCollection[] = [];
    for (const saved of all) if (!(isCurrent(saved) && (await this.#restoreIndex(store, saved)))) others.push(saved);
    for (const saved of others) {
      const { address, header, summary } = saved;
      if (isCurrent(saved)) {
        const changed = this.#follow(address, summary);
        this.#enqueue(address, true, () => this.#restore(store, saved, changed));
      } else if (routes.isFirst(address.partition)) {
        if (header.length > 0) this.#loadSoon(address);
        else this.#queue = this.#queue.then(() => this.#logStoreError(this.#count(address)));
        this.isRecovering = true;
      }
    }
    void this.#queue.then(() => {
      this.isRecovering = false;
    });
    if (all.length > 0) this.#queue = this.#queue.then(() => this.#logStoreError(removeAll(store)));
  }

  /** Resolves to a function that saves the collections. Saving can be slow, and skipping it loses no data. */
  async stop(): Promise<() => Promise<void>> {
    this.#isStopped = true;
    this.#timer?.stop();
    this.#abandonCount?.();
    const [indexed] = await Promise.all([this.#large.scores.stop(this.#elementsMin), this.#queue, this.#refreshing]);
    const saving = indexed.map(({ directory, ...set }): Saving => ({ ...set, pieces: directory && [directory] }));
    for (const { rows } of [...this.#preloaded.values()].slice(0, SAVED_MAX - saving.length)) {
      const { address, expiries, headerValue, type, value } = rows;
      const summary = (await this.#refresh(rows)) ? this.#node.replica.elements.knownSummary(address) : undefined;
      // Field expiries are not saved.
      if (summary === undefined || Number.isFinite(expiries.firstMs) || rows.changed.size > 0) continue;
      this.#large.cache.remove(address);
      saving.push({ address, header: headerValue, summary, pieces: type.packed?.(value)?.pieces(SAVED_ROW_BYTES) });
    }
    return async () => {
      const store = this.#store;
      const hasAny = saving.length > 0 || this.#listed.size > 0;
      if (hasAny && store?.diskSpace.isLow === false)
        await this.#logStoreError(saveAll(store, this.#node.world.clock, saving));
    };
  }

  /**
   * Persists the list of large collections for crash recovery: the preloaded ones, and those that only need their
   * elements counted.
   */
  note(): void {
    const { replica, routes } = this.#node;
    const isLarge = (owner: Address): boolean =>
      (replica.elements.knownSummary(owner)?.count ?? 0) >= this.#elementsMin;
    this.#ledLarge = replica.elements
      .owners(this.#elementsMin)
      .filter((owner) => routes.isFirst(owner.partition) && isLarge(owner));
    this.#updateList();
    for (const { address, usedMs } of this.#indexed()) this.#announce(address, usedMs);
  }

  /** The sorted sets whose score index takes the place of preloading. */
  #indexed(): IndexedSet[] {
    return this.#large.scores.largest(this.#elementsMin).filter(({ address }) => !this.#preloaded.has(address.name));
  }

  #updateList(): void {
    const store = this.#store;
    if (store?.diskSpace.isLow !== false || this.#isStopped) return;
    const indexed = new Map(this.#indexed().map(({ address, header }) => [address.name, header]));
    const all = [
      ...Array.from(this.#preloaded.values(), ({ rows }) => ({ address: rows.address, header: rows.headerValue })),
      ...this.#ledLarge
        .filter(({ name }) => !this.#preloaded.has(name))
        .map((address) => ({ address, header: indexed.get(address.name) ?? Buffer.alloc(0) })),
    ];
    if (all.every(({ address, header }) => this.#listed.get(address.name)?.equals(header) === true)) return;
    this.#listed = new Map(all.map(({ address, header }) => [address.name, header]));
    this.#queue = this.#queue.then(() => this.#logStoreError(writeList(store, all.map(unsaved))));
  }

  #loadSoon(address: Address): void {
    this.#enqueue(address, false, (load) => {
      load.isAwaited = true;
      return this.#loadRows(address, load);
    });
  }

  async #count(address: Address): Promise<void> {
    if ((await this.#header(address)) === undefined || this.#isStopped) return;
    await new Promise((resolve, reject) => {
      this.#abandonCount = () => resolve(undefined);
      this.#node.replica.elements.summary(address).then(resolve, reject);
    });
  }

  #enqueue(address: Address, isRestore: boolean, read: (load: Load) => Promise<ManyRows | undefined>): void {
    const { cache } = this.#large;
    let running: Promise<void> | undefined;
    const run = async (): Promise<void> => {
      const rows = await this.#logStoreError(read(load));
      const held = rows && (await this.#header(address));
      const isCurrent = rows !== undefined && held !== undefined && (await this.#large.catchUp(rows, held)) === true;
      this.#loads.delete(address.name);
      if (!isCurrent || cache.get(address) !== undefined || !rows.belongsTo(held, this.#node.replica.elements)) return;
      this.#node.replica.elements.follow(address, rows.changed);
      rows.noteTraversal();
      this.#large.checkIn(rows, true);
    };
    const load: Load = { isRestore, isAwaited: false, finish: () => (running ??= run()) };
    this.#loads.set(address.name, load);
    this.#queue = this.#queue.then(load.finish);
  }

  async #loadRows(address: Address, load: Load): Promise<ManyRows | undefined> {
    const { replica, world } = this.#node;
    await this.#count(address);
    const held = this.#isStopped ? undefined : await this.#header(address);
    const own = replica.elements.knownSummary(address);
    if (held === undefined || own === undefined || own.count < this.#elementsMin) return undefined;
    if (held.newest && collectionTypeOf(held.newest.value) === 'zset' && this.#large.cache.isTooLarge(address)) {
      await this.#large.scores.prepare(address, held.newest.value);
      return undefined;
    }
    const { loadedElementsMax, loadedBytesMax } = this.#large.options;
    if (this.#large.cache.elements + own.count > loadedElementsMax * PRELOAD_SHARE_MAX) return undefined;
    if (replica.elements.bytesOf(address) > loadedBytesMax * PRELOAD_SHARE_MAX) return undefined;
    const pause = async (): Promise<Failure | undefined> => {
      if (load.isAwaited) await new Promise<void>((resolve) => world.timers.endOfTick(resolve));
      else await sleep(world.timers, PRELOAD_PAUSE_MS);
      return this.#isStopped ? STOPPING : undefined;
    };
    const rows = this.#large.create({ address, held }, pause, this.#follow(address, own));
    return rows.runs === undefined && (await rows.loader.loadAll()) === undefined ? rows : undefined;
  }

  async #restoreIndex(store: Store, saved: SavedCollection): Promise<boolean> {
    if (saved.pieces !== 1 || collectionTypeOf(saved.header) !== 'zset') return false;
    const piece = await this.#logStoreError(readPiece(store, saved, 0));
    if (piece === undefined || !isSavedIndex(piece)) return false;
    // The blocks are about to change, so no later start may find this directory.
    const isTaken = await this.#logStoreError(deletePiece(store, saved, 0).then(() => true));
    return isTaken === true && this.#large.scores.restore(saved.address, saved.header, piece);
  }

  async #restore(store: Store, saved: SavedCollection, changed: ChangedRows): Promise<ManyRows | undefined> {
    const { address, header, summary } = saved;
    const held = await this.#header(address);
    const fits = this.#large.cache.elements + summary.count <= this.#large.options.loadedElementsMax;
    if (held?.newest?.value.equals(header) !== true || !fits) return undefined;
    const rows = this.#large.create({ address, held }, undefined, changed);
    const packed = rows.type.packed?.(rows.value);
    return packed !== undefined && (await readPieces(store, saved, packed)) ? rows : undefined;
  }

  #follow(address: Address, { count }: Summary): ChangedRows {
    const changed = new ChangedRows();
    changed.limit = changedMax(count);
    this.#node.replica.elements.follow(address, changed, true);
    return changed;
  }

  /** Reads the key from the local replica. Resolves to undefined unless it is a many-row collection. */
  #header(address: Address): Promise<KeyState | undefined> {
    const { replica, world } = this.#node;
    return new Promise((resolve) => {
      const loaded = (_failure: Failure | undefined, object: ObjectBytes | undefined): void => {
        const served = object && replica.serves(address.partition) ? Buffer.from(object) : null;
        const held = keyStateOf(this.#node, address, served, world.clock.nowMs());
        hideByHeader(replica.elements, address, held);
        resolve(held.newest?.kind === LARGE ? held : undefined);
      };
      replica.readWithoutCaching(address, { loaded });
    });
  }

  #tick(): void {
    for (const [name, { rows }] of this.#preloaded)
      if (this.#large.cache.get(rows.address) !== rows) this.#preloaded.delete(name);
    if (++this.#ticks % REFRESHES_PER_ANNOUNCEMENT === 0) {
      this.#updateList();
      for (const preloaded of this.#preloaded.values()) this.#announceLoaded(preloaded);
    }
    this.#refreshing ??= this.#refreshAll().then(() => {
      this.#refreshing = undefined;
    });
    if (this.#preloaded.size > 0) return;
    this.#timer?.stop();
    this.#timer = undefined;
  }

  async #refreshAll(): Promise<void> {
    const { elements } = this.#node.replica;
    for (const { rows } of [...this.#preloaded.values()]) {
      const { address, changed, size } = rows;
      // `changed` does not include rows that arrive with a new header, so compare the count too.
      const isCurrent = changed.size === 0 && elements.knownSummary(address)?.count === size;
      if (!isCurrent || !elements.isFollowed(address, changed)) await this.#refresh(rows);
    }
  }

  /** Resolves to whether the collection matches the replica. One that cannot be brought up to date is dropped. */
  async #refresh(rows: ManyRows): Promise<boolean> {
    const { cache } = this.#large;
    const isUnused = (): boolean => cache.get(rows.address) === rows && !rows.isInUse;
    const held = await this.#header(rows.address);
    const isCurrent = held !== undefined && (await this.#large.catchUp(rows, held, isUnused));
    if (!isUnused()) return false;
    if (isCurrent === true) cache.charge(rows);
    if (isCurrent === false) cache.remove(rows.address);
    return isCurrent === true;
  }

  #announceLoaded(preloaded: Preloaded): void {
    const { address, charged, idleSinceMs } = preloaded.rows;
    // Other nodes could not keep up with a collection that is growing fast.
    const isFilling = charged - preloaded.size > ANNOUNCE_GROWTH_MAX;
    preloaded.size = charged;
    if (!isFilling) this.#announce(address, idleSinceMs);
  }

  /** Asks the next leader, and any nodes receiving the partition, to preload the collection. */
  #announce(address: Address, idleSinceMs: number | undefined): void {
    const node = this.#node;
    const nowMs = node.world.clock.nowMs();
    if (nowMs - (idleSinceMs ?? nowMs) > LOADED_IDLE_MS || !isLeader(node, address)) return;
    const { targets, n, receivers } = placementOf(node, address);
    const others = targets.slice(0, n).filter(({ peer }) => peer?.reachable() === true);
    // A node without its full share may be passed over.
    const next = new Set([others[0], others.find(({ id }) => node.leaders.hasFullShare(id))]);
    const query = encode(collectionQuery(node.routes.partitionCount), { kind: 'ahead', owner: address });
    for (const target of [...next, ...targets.slice(n, n + receivers)]) {
      if (target?.peer?.reachable() === true) void queryPeer(target.peer, QUERY_KIND.collection, query);
    }
  }

  /** Resolves to undefined if the store fails. */
  #logStoreError<T>(work: Promise<T>): Promise<T | undefined> {
    return work.catch((error: unknown) => {
      if (!(error instanceof StoreError)) throw error;
      this.#node.world.log.warn(
        { reason: error.message },
        'preloading failed: a large collection will be loaded from its rows',
      );
      return undefined;
    });
  }
}

function changedMax(count: number): number {
  return Math.max(CHANGED_MAX, count * RELOAD_CHANGED_SHARE);
}
