/**
 * To open a million elements takes seconds. So long sorted sets, and long hashes and sets that commands look through, are open before anybody
 * needs them:
 *
 * ```
 *   the lead ── "I have it open" ──> the node that would lead next      opens it in the background
 *            └─────────────────────> a node that receives the partition  opens it before it says that it holds that, if it will lead
 *   each node that has one open                                         takes over what others write, ten times a second
 *   a node that stops                                                   saves it (`saved-collections.ts`); its next start reads that
 *   a lead that was killed                                              has only noted the keys, also of long ones that were not open.
 *                                                                       Others lead until it has read the rows, or counted them
 * ```
 *
 * Nothing depends on any of this. A command still compares the collection with the rows of the own replica, and these with other replicas.
 */
import { ask } from '../../background/peer-calls.js';
import { CHANGED_MAX, ChangedRows } from '../../census/changed-rows.js';
import type { Summary } from '../../census/tally.js';
import type { Failure } from '../../failure.js';
import type { KeyHeld } from '../../ports/commands.js';
import { type Store, StoreError } from '../../ports/store.js';
import type { Timer } from '../../ports/timers.js';
import type { Address } from '../../ring/address.js';
import type { Partition } from '../../ring/slots.js';
import { LARGE } from '../../version/kinds.js';
import { QUERY_KIND } from '../../wire/queries.js';
import { isLead, isPrimary } from '../coordinate.js';
import type { Coordination } from '../coordination.js';
import { headIn } from '../leading/key-view.js';
import type { KeepsOpen } from '../leading/runs-turns.js';
import { hide } from './agreed.js';
import { isSame } from './agreement.js';
import { OwnRows } from './collection-rows.js';
import { follow } from './follow.js';
import {
  AHEAD_PAUSE_MS,
  AHEAD_SHARE_MAX,
  KEPT_CHANGED_SHARE,
  KEPT_GROWN_MAX,
  KEPT_LOOK_MS,
  KEPT_TIMES_SMALL,
  KEPT_TOLD_LOOKS,
  OPEN_IDLE_MS,
} from './limits.js';
import { emptyCollection, NO_HEAD, type OpenCollection, type OpenCollections } from './open-collections.js';
import type { Opening } from './opening.js';
import {
  readList,
  readPieces,
  removeAll,
  SAVED_MAX,
  type SavedCollection,
  saveAll,
  unsaved,
  writeList,
} from './saved-collections.js';
import { encodeQuestion } from './summary-message.js';

const STOPPING: Failure = { code: 'Overloaded', reason: 'the node is stopping' };

interface Kept {
  readonly open: OpenCollection;
  /** How many elements it had when its lead could have told the next one last. */
  count: number;
}

/** A collection that is being opened, or waits for that. */
interface Coming {
  readonly isSaved: boolean;
  /** Whether somebody waits for it. */
  isHurried: boolean;
  /** Begins, unless it has. Resolves when the collection is open, or will not be. */
  readonly opened: () => Promise<void>;
}

type Empty = OpenCollection & { readonly opening: Opening };

export class KeptOpen implements KeepsOpen {
  isReopening = false;
  readonly #node: Coordination;
  readonly #open: OpenCollections;
  /** Both by the name of the address. */
  readonly #kept = new Map<string, Kept>();
  readonly #coming = new Map<string, Coming>();
  /** What this node will lead once it has received the partition. */
  readonly #due = new Map<Partition, Map<string, Address>>();
  /** Whether that is open by now, or will not be. */
  readonly #preparing = new Map<Partition, boolean>();
  /** Ends when all that was to be opened is: one comes after the other. */
  #opening = Promise.resolve();
  #store: Store | undefined;
  /** The heads in its list, by the name of the address. */
  #noted = new Map<string, Buffer>();
  /** The long collections that this node leads, as of the last `note`. */
  #long: readonly Address[] = [];
  /** A node that stops does not wait until a million rows are counted. */
  #leaveCount: (() => void) | undefined;
  #timer: Timer | undefined;
  #looking: Promise<void> | undefined;
  #looks = 0;
  #isStopped = false;

  constructor(node: Coordination, open: OpenCollections) {
    this.#node = node;
    this.#open = open;
  }

  get #elementsMin(): number {
    return this.#node.smallElementsMax * KEPT_TIMES_SMALL;
  }

  /** HOT PATH. A collection was opened, or has changed. */
  consider(open: OpenCollection): void {
    const { address, changed, count, key, opening, runs } = open;
    if (runs !== undefined || count < this.#elementsMin || opening?.unreadCount !== 0) return;
    if (key.type === 'array' || !(key.type === 'zset' || key.isUsedWhole || open.isAhead)) return;
    changed.most = changedMax(count);
    if (this.#kept.get(address.name)?.open === open) return;
    this.#forget(address);
    this.#kept.set(address.name, { open, count });
    if (!this.#isStopped) this.#timer ??= this.#node.world.timers.every(KEPT_LOOK_MS, () => this.#look());
  }

  /** For who needs all elements. Undefined: they are not being opened here. */
  whenOpen({ name }: Address): Promise<void> | undefined {
    const coming = this.#coming.get(name);
    if (coming !== undefined) coming.isHurried = true;
    return coming?.opened();
  }

  /** As `whenOpen`, if that is soon. */
  whenLoaded(address: Address): Promise<void> | undefined {
    return this.#coming.get(address.name)?.isSaved === true ? this.whenOpen(address) : undefined;
  }

  openAhead(address: Address): void {
    const open = this.#open.get(address);
    if (open !== undefined) open.idleSinceMs = undefined;
    const { name, partition } = address;
    // A transaction may have one that is kept.
    if (open !== undefined || this.#coming.has(name) || this.#kept.has(name)) return;
    if (isPrimary(this.#node, address)) this.#expect(address, false, (coming) => this.#readRows(address, coming));
    else if (this.#node.routes.isFirst(partition) && !this.#preparing.has(partition)) {
      this.#due.set(partition, (this.#due.get(partition) ?? new Map()).set(name, address));
    }
  }

  isReadyFor(partition: Partition): boolean {
    const due = this.#due.get(partition);
    if (due !== undefined) {
      this.#due.delete(partition);
      for (const address of due.values()) this.#openSoon(address);
      this.#preparing.set(partition, false);
      void this.#opening.then(() => this.#preparing.set(partition, true));
    }
    if (this.#preparing.get(partition) === false) return false;
    this.#preparing.delete(partition);
    return true;
  }

  async recall(store: Store): Promise<void> {
    const { identity, replica, routes } = this.#node;
    this.#store = store;
    const all = (await this.#logged(readList(store))) ?? [];
    for (const saved of all) {
      const { address, head, pieces, summary } = saved;
      // Only counts that an orderly stop has left tell that no row has changed since.
      if (pieces > 0 && identity.left !== undefined && isSame(summary, replica.elements.knownSummary(address))) {
        const changed = this.#followed(address, summary);
        this.#expect(address, true, () => this.#readSaved(store, saved, changed));
      } else if (routes.isFirst(address.partition)) {
        if (head.length > 0) this.#openSoon(address);
        else this.#opening = this.#opening.then(() => this.#logged(this.#count(address)));
        this.isReopening = true;
      }
    }
    void this.#opening.then(() => {
      this.isReopening = false;
    });
    if (all.length > 0) this.#opening = this.#opening.then(() => this.#logged(removeAll(store)));
  }

  #openSoon(address: Address): void {
    this.#expect(address, false, async (coming) => {
      coming.isHurried = true;
      await this.#count(address);
      return this.#readRows(address, coming);
    });
  }

  async #count(address: Address): Promise<void> {
    const held = await this.#head(address);
    if (held === undefined || this.#isStopped) return;
    hide(this.#node, address, held);
    await new Promise((resolve, reject) => {
      this.#leaveCount = () => resolve(undefined);
      this.#node.replica.elements.summary(address).then(resolve, reject);
    });
  }

  async stop(): Promise<() => Promise<void>> {
    this.#isStopped = true;
    this.#timer?.stop();
    this.#leaveCount?.();
    await Promise.all([this.#opening, this.#looking]);
    const current: OpenCollection[] = [];
    for (const { open } of [...this.#kept.values()].slice(0, SAVED_MAX)) {
      // When its fields expire is not saved.
      if (!(await this.#followUnused(open)) || Number.isFinite(open.expiries.firstMs) || !this.#isUnused(open))
        continue;
      this.#open.remove(open.address);
      current.push(open);
    }
    return async () => {
      const store = this.#store;
      const areSome = current.length > 0 || this.#noted.size > 0;
      if (areSome && store?.room.isShort === false) await this.#logged(saveAll(store, this.#node.world.clock, current));
    };
  }

  /** Lists the long collections, in case this node is killed: those that it keeps open, and those that it would only have to count. */
  note(): void {
    const { replica, routes } = this.#node;
    const isLong = (owner: Address): boolean => (replica.elements.knownSummary(owner)?.count ?? 0) >= this.#elementsMin;
    this.#long = replica.elements.owners().filter((owner) => routes.isFirst(owner.partition) && isLong(owner));
    this.#note();
  }

  #note(): void {
    const store = this.#store;
    if (store?.room.isShort !== false || this.#isStopped) return;
    const closed = this.#long.filter(({ name }) => !this.#kept.has(name));
    const all = [
      ...Array.from(this.#kept.values(), ({ open: { address, head } }) => ({ address, head })),
      ...closed.map((address) => ({ address, head: NO_HEAD })),
    ];
    if (all.every(({ address, head }) => this.#noted.get(address.name)?.equals(head) === true)) return;
    this.#noted = new Map(all.map(({ address, head }) => [address.name, head]));
    this.#opening = this.#opening.then(() => this.#logged(writeList(store, all.map(unsaved))));
  }

  #expect(address: Address, isSaved: boolean, read: (coming: Coming) => Promise<OpenCollection | undefined>): void {
    let opened: Promise<void> | undefined;
    const open = async (): Promise<void> => {
      const made = await this.#logged(read(coming));
      const held = made && (await this.#head(address));
      const isCurrent = made !== undefined && held !== undefined && (await follow(this.#node, made, held)) === true;
      this.#coming.delete(address.name);
      if (!isCurrent || this.#open.has(address) || !this.#node.replica.elements.isFollowed(address, made.changed))
        return;
      this.#node.replica.elements.follow(address, made.changed);
      made.isAhead = true;
      this.#open.add(made);
    };
    const coming: Coming = { isSaved, isHurried: false, opened: () => (opened ??= open()) };
    this.#coming.set(address.name, coming);
    this.#opening = this.#opening.then(coming.opened);
  }

  async #readRows(address: Address, coming: Coming): Promise<OpenCollection | undefined> {
    const { openElementsMax, replica, world } = this.#node;
    const held = this.#isStopped ? undefined : await this.#head(address);
    if (held !== undefined) hide(this.#node, address, held);
    // If it is not counted yet, it will be when the lead asks again.
    const own = replica.elements.knownSummary(address);
    if (held === undefined || own === undefined || own.count < this.#elementsMin) return undefined;
    if (this.#open.elements + own.count > openElementsMax * AHEAD_SHARE_MAX) return undefined;
    const open = this.#empty(address, held, own, this.#followed(address, own));
    if (open === undefined || open.runs !== undefined) return undefined;
    const { opening } = open;
    const hurried = opening.pause;
    opening.pause = async () => {
      if (coming.isHurried) await hurried();
      else await new Promise<void>((resolve) => void world.timers.after(AHEAD_PAUSE_MS, resolve));
      return this.#isStopped ? STOPPING : undefined;
    };
    return (await opening.readAll()) === undefined ? open : undefined;
  }

  async #readSaved(store: Store, saved: SavedCollection, changed: ChangedRows): Promise<OpenCollection | undefined> {
    const { address, head, summary } = saved;
    const held = await this.#head(address);
    const isRoom = this.#open.elements + summary.count <= this.#node.openElementsMax;
    if (held?.newest?.value.equals(head) !== true || !isRoom) return undefined;
    const open = this.#empty(address, held, summary, changed);
    const packed = open?.key.packed();
    return packed !== undefined && (await readPieces(store, saved, packed)) ? open : undefined;
  }

  /** `changed` has the rows that were written since the replica had `summary`. */
  #empty(address: Address, held: KeyHeld, summary: Summary, changed: ChangedRows): Empty | undefined {
    const open = emptyCollection(this.#node, address, held, summary, new OwnRows(this.#node, address));
    return open && { ...open, changed };
  }

  #followed(address: Address, { count }: Summary): ChangedRows {
    const changed = new ChangedRows();
    changed.most = changedMax(count);
    this.#node.replica.elements.follow(address, changed, true);
    return changed;
  }

  /** What the own replica has of the key. Undefined: no large collection. */
  #head(address: Address): Promise<KeyHeld | undefined> {
    const node = this.#node;
    return new Promise((resolve) => {
      node.replica.glance(address, {
        loaded: (_failure, object) => {
          const held = object && node.replica.serves(address.partition) ? headIn(node, address, object) : undefined;
          resolve(held?.newest?.kind === LARGE ? held : undefined);
        },
      });
    });
  }

  #look(): void {
    for (const { open } of this.#kept.values()) if (this.#open.get(open.address) !== open) this.#forget(open.address);
    if (++this.#looks % KEPT_TOLD_LOOKS === 0) {
      this.#note();
      for (const kept of this.#kept.values()) this.#tellNext(kept);
    }
    this.#looking ??= this.#followAll().then(() => {
      this.#looking = undefined;
    });
    if (this.#kept.size > 0) return;
    this.#timer?.stop();
    this.#timer = undefined;
  }

  /** It is closed, or a transaction has it. */
  #forget({ name }: Address): void {
    const kept = this.#kept.get(name);
    if (kept !== undefined) kept.open.changed.most = CHANGED_MAX;
    this.#kept.delete(name);
  }

  async #followAll(): Promise<void> {
    const { elements } = this.#node.replica;
    for (const { open } of [...this.#kept.values()]) {
      const { address, changed, summary } = open;
      // Rows that come with a new head are not among the changed ones.
      const isStill = changed.size === 0 && isSame(summary, elements.knownSummary(address));
      if (!isStill || !elements.isFollowed(address, changed)) await this.#followUnused(open);
    }
  }

  /** Resolves to whether it is what the own replica has. One that can't be made that is closed. */
  async #followUnused(open: OpenCollection): Promise<boolean> {
    const isUnused = (): boolean => this.#isUnused(open);
    const held = await this.#head(open.address);
    if (!isUnused()) return false;
    const isCurrent = held !== undefined && (await follow(this.#node, open, held, isUnused));
    if (!isUnused()) return false;
    if (isCurrent === true) this.#open.count(open);
    if (isCurrent === false) this.#open.remove(open.address);
    return isCurrent === true;
  }

  #isUnused(open: OpenCollection): boolean {
    return this.#open.get(open.address) === open && this.#node.keyLines.isFree(open.address.name);
  }

  #tellNext(kept: Kept): void {
    const node = this.#node;
    const { address, count, idleSinceMs } = kept.open;
    // The next one could not keep up, and would only begin anew.
    const isFilled = count - kept.count > KEPT_GROWN_MAX;
    kept.count = count;
    const nowMs = node.world.clock.nowMs();
    if (isFilled || nowMs - (idleSinceMs ?? nowMs) > OPEN_IDLE_MS || !isLead(node, address)) return;
    const { targets, n, receivers } = node.routes.placement(address.partition, node.keyspaces.ofRow(address).n);
    const next = targets.slice(0, n).find(({ peer }) => peer?.reachable() === true);
    const question = encodeQuestion({ kind: 'ahead', owner: address }, node.routes.partitionCount);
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
