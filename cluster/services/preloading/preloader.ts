/**
 * Loading a million elements takes seconds. So long sorted sets, and long hashes and sets that commands iterate over, are loaded before a
 * command needs them (see the table in `README.md`). No reply depends on this: a batch still checks a collection against the replica.
 */

import { encode } from '../../bytes/codecs.js';
import { isSameSummary } from '../../collections/agreement.js';
import type { Preloading } from '../../collections/background-work.js';
import type { KeyHeld } from '../../collections/data-type.js';
import { hideUnder, keyHeld } from '../../collections/key-held.js';
import type { LargeCollections } from '../../collections/large-collections.js';
import { OPEN_IDLE_MS } from '../../collections/limits.js';
import type { ManyRows } from '../../collections/many-rows.js';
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
import type { ObjectBytes } from '../../versioning/codec.js';
import { LARGE } from '../../versioning/kinds.js';
import { ask } from '../../wire/peer-calls.js';
import { QUERY_KIND } from '../../wire/queries.js';
import {
  AHEAD_PAUSE_MS,
  AHEAD_SHARE_MAX,
  KEPT_CHANGED_SHARE,
  KEPT_GROWN_MAX,
  KEPT_LOOK_MS,
  KEPT_TIMES_SMALL,
  KEPT_TOLD_LOOKS,
} from './limits.js';
import type { SavedCollection, Saving } from './saved-collections.js';
import { readList, readPieces, removeAll, SAVED_MAX, saveAll, unsaved, writeList } from './saved-collections.js';

const STOPPING: Failure = { code: 'Overloaded', reason: 'the node is stopping' };

interface Kept {
  readonly rows: ManyRows;
  /** Its size at the last announcement. */
  size: number;
}

/** A load that is queued or running. */
interface Load {
  /** Whether it restores the elements that an orderly stop has saved, which is fast. */
  readonly isRestore: boolean;
  isAwaited: boolean;
  /** Starts it if necessary. Resolves when the collection is cached, or will not be. */
  readonly finish: () => Promise<void>;
}

export class Preloader implements Preloading {
  /** Whether it still loads collections that this node led when it crashed. */
  isRecovering = false;
  readonly #node: QuorumDependencies;
  readonly #large: LargeCollections;
  /** Both by address name. */
  readonly #kept = new Map<string, Kept>();
  readonly #loads = new Map<string, Load>();
  /** The collections that this node will lead once it has received their partition, and whether they are loaded by now. */
  readonly #due = new Map<Partition, Map<string, Address>>();
  readonly #prepared = new Map<Partition, boolean>();
  /** The end of the queue of background loads and list updates. */
  #queue = Promise.resolve();
  #store: Store | undefined;
  /** The headers in the stored list, by address name. */
  #listed = new Map<string, Buffer>();
  /** The long collections that this node leads, as of the last `note`. */
  #long: Address[] = [];
  /** Lets a stopping node skip the wait for a count. */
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
    return this.#large.options.oneRowElementsMax * KEPT_TIMES_SMALL;
  }

  /** HOT PATH. A collection was cached, or has changed. */
  consider(rows: ManyRows): void {
    const { address, changed, charged, head, runs } = rows;
    if (runs !== undefined || charged < this.#elementsMin || head.type === 'array') return;
    if (head.type !== 'zset' && !rows.isUsedWhole) return;
    changed.most = changedMax(charged);
    if (this.#kept.get(address.name)?.rows === rows) return;
    this.#kept.set(address.name, { rows, size: charged });
    if (!this.#isStopped) this.#timer ??= this.#node.world.timers.every(KEPT_LOOK_MS, () => this.#tick());
  }

  isRestoring({ name }: Address): boolean {
    return this.#loads.size > 0 && this.#loads.get(name)?.isRestore === true;
  }

  whenRestored(address: Address): Promise<void> | undefined {
    return this.isRestoring(address) ? this.whenLoaded(address) : undefined;
  }

  /** Hurries a background load. Undefined: there is none. */
  whenLoaded({ name }: Address): Promise<void> | undefined {
    const load = this.#loads.get(name);
    if (load !== undefined) load.isAwaited = true;
    return load?.finish();
  }

  /** This node would lead the key next. */
  preload(address: Address): void {
    const { name, partition } = address;
    const cached = this.#large.cache.get(address);
    if (cached !== undefined) cached.idleSinceMs = undefined;
    if (cached !== undefined || this.#loads.has(name)) return;
    if (isPrimary(this.#node, address)) this.#enqueue(address, false, (load) => this.#loadRows(address, load));
    else if (this.#node.routes.isFirst(partition) && !this.#prepared.has(partition)) {
      this.#due.set(partition, (this.#due.get(partition) ?? new Map()).set(name, address));
    }
  }

  /** This node has received all rows of a partition. False: it is loading what it will lead there, and must be asked again. */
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

  /** Reads the list that the previous run has left. Must be called before any row is written. */
  async recover(store: Store): Promise<void> {
    const { identity, replica, routes } = this.#node;
    this.#store = store;
    const all = (await this.#logged(readList(store))) ?? [];
    for (const saved of all) {
      const { address, head, pieces, summary } = saved;
      // Only the counts of an orderly stop prove that no row has changed since.
      if (pieces > 0 && identity.left !== undefined && isSameSummary(summary, replica.elements.knownSummary(address))) {
        const changed = this.#follow(address, summary);
        this.#enqueue(address, true, () => this.#restore(store, saved, changed));
      } else if (routes.isFirst(address.partition)) {
        if (head.length > 0) this.#loadSoon(address);
        else this.#queue = this.#queue.then(() => this.#logged(this.#count(address)));
        this.isRecovering = true;
      }
    }
    void this.#queue.then(() => {
      this.isRecovering = false;
    });
    if (all.length > 0) this.#queue = this.#queue.then(() => this.#logged(removeAll(store)));
  }

  /** Resolves to the function that saves the collections. That may take long, and nothing is lost without it. */
  async stop(): Promise<() => Promise<void>> {
    this.#isStopped = true;
    this.#timer?.stop();
    this.#abandonCount?.();
    await Promise.all([this.#queue, this.#refreshing]);
    const saving: Saving[] = [];
    for (const { rows } of [...this.#kept.values()].slice(0, SAVED_MAX)) {
      const { address, expiries, headValue, type, value } = rows;
      const summary = (await this.#refresh(rows)) ? this.#node.replica.elements.knownSummary(address) : undefined;
      // Field expiries are not saved.
      if (summary === undefined || Number.isFinite(expiries.firstMs) || rows.changed.size > 0) continue;
      this.#large.cache.remove(address);
      saving.push({ address, head: headValue, summary, packed: type.packed?.(value) });
    }
    return async () => {
      const store = this.#store;
      const areSome = saving.length > 0 || this.#listed.size > 0;
      if (areSome && store?.room.isShort === false) await this.#logged(saveAll(store, this.#node.world.clock, saving));
    };
  }

  /** Lists the long collections in case this node crashes: those that it keeps loaded, and those that it would only have to count. */
  note(): void {
    const { replica, routes } = this.#node;
    const isLong = (owner: Address): boolean => (replica.elements.knownSummary(owner)?.count ?? 0) >= this.#elementsMin;
    this.#long = replica.elements.owners().filter((owner) => routes.isFirst(owner.partition) && isLong(owner));
    this.#updateList();
  }

  #updateList(): void {
    const store = this.#store;
    if (store?.room.isShort !== false || this.#isStopped) return;
    const all = [
      ...Array.from(this.#kept.values(), ({ rows }) => ({ address: rows.address, head: rows.headValue })),
      ...this.#long.filter(({ name }) => !this.#kept.has(name)).map((address) => ({ address, head: Buffer.alloc(0) })),
    ];
    if (all.every(({ address, head }) => this.#listed.get(address.name)?.equals(head) === true)) return;
    this.#listed = new Map(all.map(({ address, head }) => [address.name, head]));
    this.#queue = this.#queue.then(() => this.#logged(writeList(store, all.map(unsaved))));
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
      const rows = await this.#logged(read(load));
      const held = rows && (await this.#header(address));
      const isCurrent = rows !== undefined && held !== undefined && (await this.#large.catchUp(rows, held)) === true;
      this.#loads.delete(address.name);
      if (!isCurrent || cache.get(address) !== undefined || !rows.belongsTo(held, this.#node.replica.elements)) return;
      this.#node.replica.elements.follow(address, rows.changed);
      rows.isUsedWhole = true;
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
    if (this.#large.cache.elements + own.count > this.#large.options.loadedElementsMax * AHEAD_SHARE_MAX)
      return undefined;
    const pause = async (): Promise<Failure | undefined> => {
      if (load.isAwaited) await new Promise<void>((resolve) => world.timers.endOfTurn(resolve));
      else await sleep(world.timers, AHEAD_PAUSE_MS);
      return this.#isStopped ? STOPPING : undefined;
    };
    const rows = this.#large.create({ address, held }, pause, this.#follow(address, own));
    return rows.runs === undefined && (await rows.loader.loadAll()) === undefined ? rows : undefined;
  }

  async #restore(store: Store, saved: SavedCollection, changed: ChangedRows): Promise<ManyRows | undefined> {
    const { address, head, summary } = saved;
    const held = await this.#header(address);
    const fits = this.#large.cache.elements + summary.count <= this.#large.options.loadedElementsMax;
    if (held?.newest?.value.equals(head) !== true || !fits) return undefined;
    const rows = this.#large.create({ address, held }, undefined, changed);
    const packed = rows.type.packed?.(rows.value);
    return packed !== undefined && (await readPieces(store, saved, packed)) ? rows : undefined;
  }

  #follow(address: Address, { count }: Summary): ChangedRows {
    const changed = new ChangedRows();
    changed.most = changedMax(count);
    this.#node.replica.elements.follow(address, changed, true);
    return changed;
  }

  /** The key at the local replica. Undefined: it holds no many-row collection. */
  #header(address: Address): Promise<KeyHeld | undefined> {
    const { replica, world } = this.#node;
    return new Promise((resolve) => {
      const loaded = (_failure: Failure | undefined, object: ObjectBytes | undefined): void => {
        const served = object && replica.serves(address.partition) ? Buffer.from(object) : null;
        const held = keyHeld(this.#node, address, served, world.clock.nowMs());
        hideUnder(replica.elements, address, held);
        resolve(held.newest?.kind === LARGE ? held : undefined);
      };
      replica.glance(address, { loaded });
    });
  }

  #tick(): void {
    for (const [name, { rows }] of this.#kept)
      if (this.#large.cache.get(rows.address) !== rows) this.#kept.delete(name);
    if (++this.#ticks % KEPT_TOLD_LOOKS === 0) {
      this.#updateList();
      for (const kept of this.#kept.values()) this.#announce(kept);
    }
    this.#refreshing ??= this.#refreshAll().then(() => {
      this.#refreshing = undefined;
    });
    if (this.#kept.size > 0) return;
    this.#timer?.stop();
    this.#timer = undefined;
  }

  async #refreshAll(): Promise<void> {
    const { elements } = this.#node.replica;
    for (const { rows } of [...this.#kept.values()]) {
      const { address, changed, size } = rows;
      // Rows that arrive with a new header are not among the changed ones.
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

  /** Has the next leader, and the nodes that receive the partition, preload the collection. */
  #announce(kept: Kept): void {
    const node = this.#node;
    const { address, charged, idleSinceMs } = kept.rows;
    // They could not keep up with a collection that is being filled.
    const isFilling = charged - kept.size > KEPT_GROWN_MAX;
    kept.size = charged;
    const nowMs = node.world.clock.nowMs();
    if (isFilling || nowMs - (idleSinceMs ?? nowMs) > OPEN_IDLE_MS || !isLeader(node, address)) return;
    const { targets, n, receivers } = placementOf(node, address);
    const next = targets.slice(0, n).find(({ peer }) => peer?.reachable() === true);
    const question = encode(collectionQuery(node.routes.partitionCount), { kind: 'ahead', owner: address });
    for (const target of [next, ...targets.slice(n, n + receivers)]) {
      if (target?.peer?.reachable() === true) void ask(target.peer, QUERY_KIND.collection, question);
    }
  }

  /** Resolves to undefined if the store fails. */
  #logged<T>(work: Promise<T>): Promise<T | undefined> {
    return work.catch((error: unknown) => {
      if (!(error instanceof StoreError)) throw error;
      this.#node.world.log.warn({ reason: error.message }, 'a long collection will be opened from its rows');
      return undefined;
    });
  }
}

function changedMax(count: number): number {
  return Math.max(CHANGED_MAX, count * KEPT_CHANGED_SHARE);
}
