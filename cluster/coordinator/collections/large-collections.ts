/**
 * Large collections that stay open at their lead, for the server's commands. A command works on the lead's own copy, once other replicas have
 * said that theirs is the same (`agreement.ts`).
 */
import type { Summary } from '../../census/collections.js';
import type { Failure } from '../../failure.js';
import { inParts } from '../../in-parts.js';
import type { CommandRequest, KeyHeld, OpenKey, OpenWith } from '../../ports/commands.js';
import { StoreError } from '../../ports/store.js';
import type { Element as Row } from '../../replica/elements.js';
import { whenKnown } from '../../replica/when-known.js';
import { type Address, elementsOf } from '../../ring/address.js';
import { decodeObject, encodeObject, type ObjectBytes } from '../../version/codec.js';
import { type Collection, type Element, encodeCollection, encodeSeen } from '../../version/collection.js';
import { newestKind, sameObject, type Written } from '../../version/encoded.js';
import { COLLECTION, LARGE } from '../../version/kinds.js';
import { decodeHead } from '../../version/large-collection.js';
import { joinClocks, type VersionVector } from '../../version/object.js';
import type { Peer } from '../../wire/peer.js';
import type { Coordination } from '../coordination.js';
import { putKnown, putTogether } from '../copies/put-together.js';
import type { RowPut } from '../copies/row-put.js';
import { SharedOutcome } from '../outcome.js';
import { Agreement, isSame } from './agreement.js';
import { ElementExpiries } from './element-expiries.js';
import { elementsIn, rowsOf, rowsOfRuns } from './element-rows.js';
import { allKnowRuns, byName, ElementRuns, type RowRead } from './element-runs.js';
import { mergedInto } from './growth.js';
import { LatelyGrown } from './lately-grown.js';
import {
  AGREE_TRIES_MAX,
  CHEAP_ELEMENTS_MAX,
  FOLLOWED_MAX,
  FULL_SHARE,
  HEAD_AGAIN_MS,
  HUGE_SHARE,
  NAMED_MAX,
  OPEN_ELEMENT_BYTES,
  OPEN_IDLE_MS,
  OPEN_SHARE_MAX,
  OPENED_AT_ONCE,
  ROWS_WRITTEN_AT_ONCE,
  RUN_ELEMENT_BYTES,
  SAMPLE_ROWS,
  TAKEN_BYTES_MAX,
} from './limits.js';
import { isSoonRead, readNamed, readSample } from './named-elements.js';

/** What a turn has found of the key's own row. */
export interface HeadHeld extends KeyHeld {
  /** All that it has seen of that row. What others write there meanwhile stays. */
  readonly clock: VersionVector;
}

export interface OpenCollection {
  readonly address: Address;
  readonly key: OpenKey;
  /** The value of the key's own row, which says what is hidden. */
  readonly head: Buffer;
  /** What the own replica has while nobody else has written. */
  summary: Summary;
  /** What was written to the key's own row last. */
  headAtMs: number;
  readonly expiries: ElementExpiries;
  /** Of a list or a stream. */
  readonly runs: ElementRuns | undefined;
  /** When `tidy` first saw that nobody used it. Undefined: somebody has since. */
  idleSinceMs: number | undefined;
  /** How many elements count as open. */
  count: number;
  /** The names of the rows that others have written since. */
  readonly changed: Set<string>;
  /** What the last turn has found. */
  found?: Found;
}

/** The key's own row, and what it says. */
interface Found {
  readonly object: ObjectBytes;
  readonly held: HeadHeld;
}

/** What has become of elements, by name. Undefined: deleted. */
type Changes = ReadonlyMap<string, Element | undefined>;

interface Joined {
  readonly open: OpenCollection;
  readonly changes: Changes;
}

/** A collection with all its elements. */
type Filled = Pick<OpenCollection, 'key' | 'runs' | 'expiries'>;

const NO_CHANGES: Changes = new Map();
const NO_HEAD = Buffer.alloc(0);
const UNLIKE_ANY: Summary = { count: -1, sum: 0 };
const TOO_LONG: Failure = {
  code: 'Refused',
  reason: `a collection is longer than ${TAKEN_BYTES_MAX} bytes, too long for a transaction`,
};
/** The collection can't be opened. Commands that name the elements that they need still work. */
export const TOO_MANY = {
  code: 'Refused',
  reason: 'this key has too many elements for the memory of its node: spread them over several keys',
} as const satisfies Failure;
const NOT_SOON: Failure = { code: 'Overloaded', reason: 'a collection keeps changing while it is read' };

export class LargeCollections {
  readonly #node: Coordination;
  /** By the name of the address. Those that were used last come last. */
  readonly #open = new Map<string, OpenCollection>();
  #elements = 0;
  /** Ends when the last huge one is open. Together they might not fit in memory, so they are opened one after the other. */
  #opening: Promise<unknown> = Promise.resolve();
  /** What requests that named elements have used last, by the same name. */
  readonly #named = new Map<string, Pick<OpenCollection, 'headAtMs'>>();
  readonly #agreement: Agreement;
  readonly grown: LatelyGrown;

  constructor(node: Coordination) {
    this.#node = node;
    this.grown = new LatelyGrown(node);
    this.#agreement = new Agreement(node);
  }

  /** The collection as R replicas have it. Only for whoever has the key's turn. */
  async current(address: Address, held: KeyHeld): Promise<OpenCollection | Failure> {
    this.#hide(address, held);
    return this.#agreed(address, async (own) => this.#openAs(address, held, own));
  }

  /**
   * The collection for requests that look at few of its elements: only with these, and not kept. Undefined: it is open already, or has to be opened
   * whole. Only for whoever has the key's turn.
   */
  async named(
    address: Address,
    held: KeyHeld,
    requests: readonly CommandRequest[],
  ): Promise<OpenCollection | Failure | undefined> {
    const { openWith, replica } = this.#node;
    const known = replica.elements.knownSummary(address);
    if (openWith?.namesIn === undefined) return undefined;
    if (requests.length > 0 && requests.every((request) => openWith.takesSample?.(request))) {
      return this.#sampled(address, held, openWith);
    }
    if (known !== undefined && isSoonRead(this.#node, known)) return undefined;
    const names = new Set<string>();
    let areCounted = false;
    for (const request of requests) {
      const some = openWith.takesSample?.(request) ? await this.#firstNames(address) : openWith.namesIn(request);
      if (some === undefined) return undefined;
      if (some.length === 0) areCounted = true;
      for (const name of some) names.add(name);
    }
    if (this.#open.has(address.name) && (await this.#isSameEverywhere(address, held))) return undefined;
    const open = await this.#withNamed(address, held, openWith, names, areCounted);
    return open === 'all' ? undefined : open;
  }

  /** With some of its elements, for requests that only read. Undefined: it is open, or has so few that it should be. */
  async #sampled(address: Address, held: KeyHeld, openWith: OpenWith): Promise<OpenCollection | Failure | undefined> {
    if (this.#open.has(address.name) && (await this.#isSameEverywhere(address, held))) return undefined;
    this.#hide(address, held);
    const open = await this.#agreed(address, async (own) => {
      const sample = await readSample(this.#node, address, held, own);
      return sample === 'all' ? sample : this.#openNamed(address, openWith({ ...held, ...sample }), own);
    });
    return open === 'all' || ('key' in open && open.key.isMissing) ? undefined : open;
  }

  /** Undefined: the store fails. Whoever opens the collection will say so. */
  #firstNames(address: Address): Promise<string[] | undefined> {
    return this.#node.replica.elements.read(address, { most: SAMPLE_ROWS, isShown: true }).then(
      (rows) => rows.map(({ name }) => name),
      () => undefined,
    );
  }

  /** Whether what is open here is what R replicas have, as long as nobody has been away. */
  async #isSameEverywhere(address: Address, held: KeyHeld): Promise<boolean> {
    this.#hide(address, held);
    const own = this.#node.replica.elements.knownSummary(address);
    return own !== undefined && (await this.#agreement.ofAll(address, own, false)) === undefined;
  }

  /** As `named`, for a collection that is too large to be opened. Requests that look at other elements are refused. */
  async part(address: Address, held: KeyHeld, requests: readonly CommandRequest[]): Promise<OpenCollection | Failure> {
    const { openWith } = this.#node;
    const names = new Set(requests.flatMap((request) => openWith?.namesIn?.(request) ?? []));
    const open = openWith && (await this.#withNamed(address, held, openWith, names, true));
    if (open === undefined || open === 'all') return TOO_MANY;
    if (!('code' in open)) open.key.room = 'part';
    return open;
  }

  #withNamed(
    address: Address,
    held: KeyHeld,
    openWith: OpenWith,
    names: ReadonlySet<string>,
    areCounted: boolean,
  ): Promise<OpenCollection | Failure | 'all'> {
    this.#hide(address, held);
    // Others may have far more than this node, if it has been away. Who does not count them need not wait for that.
    const rows = areCounted ? undefined : Array.from(names, (name) => address.element(name));
    const use = async (own: Summary): Promise<OpenCollection | Failure | 'all' | undefined> => {
      const named = await readNamed(this.#node, address, held, own, [...names]);
      if (named === undefined || named === 'all') return named;
      return 'code' in named ? named : this.#openNamed(address, openWith({ ...held, ...named }), own);
    };
    return this.#agreed(address, use, rows);
  }

  #openNamed(address: Address, key: OpenKey, summary: Summary): OpenCollection {
    const { name } = address;
    const before = this.#named.get(name);
    if (this.#named.size >= NAMED_MAX) this.#named.clear();
    const headAtMs = before?.headAtMs ?? 0;
    const filled = { key, runs: undefined, expiries: new ElementExpiries() };
    const open: OpenCollection = { ...filled, ...unused(address, summary), head: NO_HEAD, headAtMs };
    this.#named.set(name, open);
    return open;
  }

  /** What R replicas have, without opening it. Only for whoever has the key's turn. */
  async summary(address: Address, held: KeyHeld): Promise<Summary | Failure> {
    this.#hide(address, held);
    return this.#agreed(address, async (own) => own);
  }

  /**
   * Takes the collection out, for a transaction of this node, with all that the lead had when it gave the key. `lead`: undefined if that is
   * this node. Unless it `isNeeded`, one that would have to be read first stays closed.
   */
  async lend(
    address: Address,
    held: KeyHeld,
    theirs: Summary,
    lead: Peer | undefined,
    isNeeded: boolean,
  ): Promise<OpenCollection | Failure | 'later'> {
    const { elements } = this.#node.replica;
    this.#hide(address, held);
    return this.#soon(async () => {
      const own = elements.knownSummary(address) ?? (await elements.summary(address));
      const isThere = lead === undefined || isSame(own, theirs) || (await this.#agreement.with(lead, address, own));
      const isLong = theirs.count > this.#node.smallElementsMax;
      if (isThere && isLong && !isNeeded && !this.#open.has(address.name)) return 'later';
      const open = isThere ? await this.#openAs(address, held, await elements.summary(address)) : undefined;
      if (open !== undefined) this.#remove(address);
      return open;
    });
  }

  /** Takes back what was lent. Before anybody uses it, these rows are read again. */
  giveBack(address: Address, open: OpenCollection, written: readonly string[]): void {
    if (this.#open.has(address.name) || open.key.changes() === null) return;
    for (const row of written) open.changed.add(row);
    if (written.length > 0) open.summary = UNLIKE_ANY;
    open.count = 0;
    this.#open.set(address.name, open);
    this.#count(open);
  }

  /** What deleted collections have left under the key does not count, so it does not matter how far which replica has been swept. */
  #hide(address: Address, { newest }: KeyHeld): void {
    if (newest?.kind === LARGE) this.#node.replica.elements.hide(address, decodeHead(newest.value).hidden);
  }

  /**
   * Resolves to what `use` makes of the own replica once R replicas have the same, or the same of these `rows`. `use` gives undefined: it has changed
   * meanwhile.
   */
  #agreed<T>(
    address: Address,
    use: (own: Summary) => Promise<T | undefined>,
    rows?: readonly Address[],
  ): Promise<T | Failure> {
    const { elements } = this.#node.replica;
    return this.#soon(async () => {
      if (rows !== undefined && (await this.#agreement.ofRows(address, rows)))
        return use(await elements.summary(address));
      const own = elements.knownSummary(address) ?? (await elements.summary(address));
      const failure = await this.#agreement.ofAll(address, own);
      return failure === 'changed' ? undefined : (failure ?? use(own));
    });
  }

  /** What `look` finds, which is called again as long as that is nothing. */
  async #soon<T>(look: () => Promise<T | undefined>): Promise<T | Failure> {
    try {
      for (let tries = 0; tries < AGREE_TRIES_MAX; tries++) {
        const found = await look();
        if (found !== undefined) return found;
      }
      return NOT_SOON;
    } catch (error) {
      if (!(error instanceof StoreError)) throw error;
      return { code: 'StoreFailed', reason: error.message };
    }
  }

  /**
   * What is open already, if others have agreed lately and the key's own row is still this one. For whoever has the key's turn, and knows that
   * R replicas have no other row.
   */
  ready(address: Address, object: ObjectBytes): (Found & { readonly open: OpenCollection }) | undefined {
    const open = this.#open.get(address.name);
    const { clock } = this.#node.world;
    if (open?.found === undefined || !this.#agreement.holds(address)) return undefined;
    const { found } = open;
    const nowMs = clock.nowMs();
    const { expiryMs = 0 } = found.held.newest ?? {};
    if (open.expiries.firstMs <= nowMs || (expiryMs !== 0 && expiryMs <= nowMs)) return undefined;
    const own = this.#node.replica.elements.knownSummary(address);
    if (own === undefined || !isSame(own, open.summary) || !sameObject(found.object, object)) return undefined;
    open.idleSinceMs = undefined;
    return { ...found, open };
  }

  /** The collection as the own replica has it. Undefined: that has changed since `own`. */
  async #openAs(address: Address, held: KeyHeld, own: Summary): Promise<OpenCollection | Failure | undefined> {
    const open = this.#open.get(address.name);
    if (open !== undefined && (isStill(open, own, held) || (await this.#follow(address, open, held)))) {
      this.#open.delete(address.name);
      this.#open.set(address.name, open);
      open.idleSinceMs = undefined;
      open.key.goOn(held);
      return open;
    }
    this.#remove(address);
    const { openWith, replica } = this.#node;
    if (openWith === undefined) return { code: 'Refused', reason: 'this node runs no commands on keys' };
    if (own.count > this.#node.openElementsMax) return TOO_MANY;
    const fill = (): Promise<Filled | Failure> => {
      this.#makeRoom(own.count);
      return this.#filled(address, held, own, openWith({ ...held, elements: [] }));
    };
    const isHuge = own.count > this.#node.openElementsMax * HUGE_SHARE;
    const filling = isHuge ? this.#opening.then(fill) : fill();
    if (isHuge) this.#opening = filling.catch(() => undefined);
    const filled = await filling;
    if ('code' in filled) return filled;
    const now = replica.elements.knownSummary(address);
    return now !== undefined && isSame(now, own) ? this.#keep(address, held, filled, own) : undefined;
  }

  /** Takes over what others have written since the collection was opened, and what has expired. False: it has to be opened anew. */
  async #follow(address: Address, open: OpenCollection, { newest, nowMs }: KeyHeld): Promise<boolean> {
    const { replica } = this.#node;
    const { changed, expiries, runs } = open;
    if (newest === undefined || !newest.value.equals(open.head)) return false;
    for (const name of expiries.over(nowMs)) changed.add(name);
    if (changed.size > FOLLOWED_MAX) return false;
    const rows = Array.from(changed, (name): readonly [string, Address] => [name, address.element(name)]);
    if ((await this.#known(rows.map(([, row]) => row))) !== undefined) return false;
    const summary = replica.elements.knownSummary(address);
    const isWhole = changed.size === rows.length && replica.elements.isFollowed(address, changed);
    if (summary === undefined || !isWhole) return false;
    const head = decodeHead(newest.value);
    const changes = new Map<string, Element | undefined>();
    for (const [name, row] of rows) {
      const object = replica.peek(row);
      if (object === undefined) return false;
      const read = object === null ? { elements: [] } : elementsIn(name, Buffer.from(object), head, nowMs);
      if (runs === undefined) changes.set(name, read.elements[0]);
      else for (const [each, element] of runs.change(name, read)) changes.set(each, element);
    }
    if (!open.key.take(changes)) return false;
    changed.clear();
    expiries.add(changes.values());
    open.summary = summary;
    this.#count(open);
    return true;
  }

  /** What has been written comes from somewhere else, or was not written after all. */
  close(address: Address): void {
    this.#remove(address);
    this.#agreement.ends(address);
  }

  #remove({ name }: Address): void {
    const open = this.#open.get(name);
    if (open === undefined) return;
    this.#elements -= open.count;
    this.#open.delete(name);
  }

  /**
   * Gives a key the elements that readers see, as the own replica has them. Others have their turn between. Rejects with `StoreError`.
   */
  async #filled(
    address: Address,
    { newest, nowMs, flushedUpTo }: KeyHeld,
    own: Summary,
    key: OpenKey,
  ): Promise<Filled | Failure> {
    const expiries = new ElementExpiries();
    if (newest === undefined) return { key, runs: undefined, expiries };
    const { openElementsMax, replica, world } = this.#node;
    const head = decodeHead(newest.value);
    let count = 0;
    const runs = ElementRuns.of(head.type);
    const some = new Map<string, Element>();
    const take = (): void => {
      key.take(some);
      expiries.add(some.values());
      some.clear();
    };
    const add = (row: string, read: RowRead): void => {
      count += read.elements.length;
      runs?.add(row, read);
      // Of a run, a flush may have left some.
      for (const element of read.elements) if (element.dot.counter > flushedUpTo) some.set(element.name, element);
    };
    const grown = this.grown.take(address, newest.value, own);
    for (const element of grown ?? []) add(element.name, { elements: [element] });
    for (let from = grown === undefined ? '' : undefined; from !== undefined; ) {
      const rows: readonly Row[] = await replica.elements.read(address, { from, most: OPENED_AT_ONCE });
      for (const { name, object } of rows) {
        add(name, elementsIn(name, object, head, nowMs));
        if (some.size < OPENED_AT_ONCE) continue;
        if (count > openElementsMax) return TOO_MANY;
        take();
        await new Promise<void>((resolve) => void world.timers.after(0, resolve));
      }
      from = rows.length < OPENED_AT_ONCE ? undefined : `${rows.at(-1)?.name}\0`;
    }
    take();
    return { key, runs, expiries };
  }

  /** All writes of the collection's elements that this node knows, by actor. */
  seen(address: Address, hidden: VersionVector): VersionVector {
    return joinClocks(hidden, this.#node.replica.elements.clock(address));
  }

  /**
   * Writes what commands have changed. Resolves once the own replica has it, so that the next turn may begin. `done` hears of the others.
   * False: another node's writes came in between. Then nothing is written, and the commands have to run on what is there now. It has happened
   * when this returns, unless rows have to be loaded first. `joins`: new elements may share rows.
   */
  write(
    address: Address,
    open: OpenCollection,
    { newest, nowMs, clock }: HeadHeld,
    changes: Changes,
    done: (failure: Failure | undefined) => void,
    joins: boolean,
  ): boolean | Promise<boolean> {
    const isLong = changes.size > ROWS_WRITTEN_AT_ONCE;
    // It comes first: many rows are written in steps, and somebody may put something else in its place meanwhile.
    const first: RowPut[] = [];
    let left = changes;
    if (newest !== undefined) {
      const head = { address, context: clock };
      const { value, expiryMs } = newest;
      if (open.key.isMissing) {
        const seen = encodeSeen(this.seen(address, decodeHead(value).hidden));
        first.push({ ...head, written: [{ tombstone: true, expiryMs: 0, value: seen }] });
        // It hides all rows. The sweep deletes them.
        if (isLong) left = NO_CHANGES;
        if (isLong) this.#node.remains.add(address);
      } else if (nowMs - open.headAtMs > HEAD_AGAIN_MS) {
        first.push({ ...head, written: [{ tombstone: false, kind: LARGE, expiryMs, value }] });
        open.headAtMs = nowMs;
      }
    }
    open.expiries.add(left.values());
    const ended = (failure: Failure | undefined): void => {
      // Nobody knows which rows have it.
      if (failure !== undefined) this.close(address);
      done(failure);
    };
    return left.size > ROWS_WRITTEN_AT_ONCE
      ? this.#writeMany(address, open, first, left, ended, joins)
      : this.#write(address, open, [...first, ...this.rowsOf(address, open, left, joins)], ended);
  }

  /** Other requests have their turn between. */
  async #writeMany(
    address: Address,
    open: OpenCollection,
    first: readonly RowPut[],
    changes: Changes,
    ended: (failure: Failure | undefined) => void,
    joins: boolean,
  ): Promise<boolean> {
    const outcome = new SharedOutcome();
    let missing = Math.ceil(changes.size / ROWS_WRITTEN_AT_ONCE);
    const stepEnded = (failure: Failure | undefined): void => {
      outcome.add(failure);
      if (--missing === 0) ended(outcome.failure);
    };
    let before = first;
    for (const some of inParts(changes, ROWS_WRITTEN_AT_ONCE)) {
      const step = [...before, ...this.rowsOf(address, open, new Map(some), joins)];
      const isWritten = await this.#write(address, open, step, stepEnded);
      if (!isWritten && before === first) return false;
      before = [];
      // Somebody else has written since. What has begun goes on beside that.
      if (!isWritten) putTogether(this.#node, step, stepEnded);
      await new Promise<void>((resolve) => void this.#node.world.timers.after(0, resolve));
    }
    return true;
  }

  /** As `write`. */
  #write(
    address: Address,
    open: OpenCollection,
    rows: readonly RowPut[],
    ended: (failure: Failure | undefined) => void,
  ): boolean | Promise<boolean> {
    return this.#writeKnown(address, open, rows, ended) ?? this.#writeLoaded(address, open, rows, ended);
  }

  /** Undefined: some rows have to be loaded. */
  #writeKnown(
    address: Address,
    open: OpenCollection,
    rows: readonly RowPut[],
    ended: (failure: Failure | undefined) => void,
  ): boolean | undefined {
    const { elements } = this.#node.replica;
    const now = elements.knownSummary(address);
    if (now === undefined || !isSame(now, open.summary)) {
      this.close(address);
      return false;
    }
    if (!putKnown(this.#node, rows, ended)) return undefined;
    const summary = elements.knownSummary(address);
    if (summary === undefined || open.key.isMissing) this.close(address);
    if (summary === undefined || this.#open.get(address.name) !== open) return true;
    open.summary = summary;
    open.changed.clear();
    this.#count(open);
    // From now on only the elements that commands name are read.
    if (open.count > this.#node.openElementsMax) this.#remove(address);
    return true;
  }

  async #writeLoaded(
    address: Address,
    open: OpenCollection,
    rows: readonly RowPut[],
    ended: (failure: Failure | undefined) => void,
  ): Promise<boolean> {
    for (;;) {
      const failure = await this.#known(rows.map((row) => row.address));
      if (failure !== undefined) {
        ended(failure);
        return true;
      }
      // Otherwise a row has left memory again.
      const isWritten = this.#writeKnown(address, open, rows, ended);
      if (isWritten !== undefined) return isWritten;
    }
  }

  /** The rows that changes of elements change. They count as written from then on. `joins`: as for `write`. */
  rowsOf(address: Address, { runs }: OpenCollection, changes: Changes, joins = true): RowPut[] {
    return runs === undefined
      ? rowsOf(address, changes)
      : rowsOfRuns(address, runs, changes, joins && allKnowRuns(this.#node.routes, address, runs.type));
  }

  /**
   * The open collection with all that a small one has too, for one turn: it has to be closed then. `changes`: what that changes in its rows.
   */
  joined(open: OpenCollection, held: HeadHeld, small: Collection): Joined | undefined {
    const { openWith } = this.#node;
    if (openWith === undefined || held.newest === undefined) return undefined;
    const rows = open.key.elements();
    const changes = mergedInto(rows, decodeHead(held.newest.value), small);
    const elements = [...rows.filter(({ name }) => !changes.has(name)), ...changes.values()]
      .filter((element) => element !== undefined)
      .sort(byName);
    return { open: { ...open, key: openWith({ ...held, elements }) }, changes };
  }

  /** Adds what a small collection has that was written elsewhere meanwhile. Returns why that was not possible. */
  async absorb(address: Address, held: HeadHeld, small: Collection): Promise<Failure | undefined> {
    const open = await this.current(address, held);
    if ('code' in open) return open;
    if (held.newest === undefined) return undefined;
    const changes = mergedInto(open.key.elements(), decodeHead(held.newest.value), small);
    // The key's own row is written in any case: it takes the place of both.
    open.headAtMs = 0;
    const failure = await new Promise<Failure | undefined>((resolve) => {
      // Another lead may begin anew, and must find each of them in the same row.
      void Promise.resolve(this.write(address, open, held, changes, resolve, false)).then((isWritten) => {
        if (!isWritten) resolve(undefined);
      });
    });
    this.close(address);
    return failure;
  }

  /** Writes something else in place of the whole collection. Its rows are hidden if it becomes large again. */
  replace(address: Address, { newest, clock }: HeadHeld, written: Written): Promise<Failure | undefined> {
    this.close(address);
    const hidden = newest === undefined ? new Map() : decodeHead(newest.value).hidden;
    const value = written.tombstone ? encodeSeen(this.seen(address, hidden)) : written.value;
    return this.#put([{ address, context: clock, written: [{ ...written, value }] }]);
  }

  /** A node in the cluster that does not know collections. */
  unknownTo({ db }: Address): string | undefined {
    return this.#node.databases.missingAt(elementsOf(db));
  }

  /**
   * The object of a key with a large collection, as a transaction sees it: with all elements. Any other object stays as it is. Only for
   * whoever has the key's turn.
   */
  async whole(address: Address, object: ObjectBytes, held: KeyHeld): Promise<ObjectBytes | Failure> {
    const { newest } = held;
    if (newest?.kind !== LARGE) return object;
    const open = await this.current(address, held);
    if ('code' in open) return open;
    if (open.count * RUN_ELEMENT_BYTES > TAKEN_BYTES_MAX) return TOO_LONG;
    const { type, hidden } = decodeHead(newest.value);
    const { clock } = decodeObject(object);
    const seen = joinClocks(clock, this.seen(address, hidden));
    const { key, runs } = open;
    const elements = runs === undefined ? key.elements() : key.elements().map((element) => runs.placed(element));
    const value = encodeCollection({ type, clock: seen, elements, hasRows: true });
    if (value.length > TAKEN_BYTES_MAX) return TOO_LONG;
    const { counter, tombstone, ...sibling } = { ...newest, counter: undefined };
    return encodeObject({ clock, siblings: [{ ...sibling, tombstone, kind: COLLECTION, value }] });
  }

  #known(rows: readonly Address[]): Promise<Failure | undefined> {
    return new Promise((resolve) => whenKnown(this.#node.replica, rows, resolve));
  }

  #put(rows: readonly RowPut[]): Promise<Failure | undefined> {
    return new Promise((resolve) => putTogether(this.#node, rows, resolve));
  }

  #keep(address: Address, held: KeyHeld, filled: Filled, summary: Summary): OpenCollection {
    const open: OpenCollection = { ...filled, ...unused(address, summary), head: held.newest?.value ?? NO_HEAD };
    this.#node.replica.elements.follow(address, open.changed);
    this.#open.set(address.name, open);
    this.#count(open);
    return open;
  }

  /** Closes collections that were not used for longest until so many more elements can be open. */
  #makeRoom(count: number): void {
    const { openElementsMax, replica, world } = this.#node;
    const idleMax = (replica.memoryBytesMax * OPEN_SHARE_MAX) / OPEN_ELEMENT_BYTES;
    const nowMs = world.clock.nowMs();
    for (const [name, old] of this.#open) {
      const isIdle = nowMs - (old.idleSinceMs ?? nowMs) > OPEN_IDLE_MS;
      // To close a long one that is in use would only have it read again.
      const mayGo = isIdle || old.count < CHEAP_ELEMENTS_MAX;
      if (this.#elements + count <= Math.min(idleMax, openElementsMax)) break;
      if (!mayGo && this.#elements + count <= openElementsMax) continue;
      this.#open.delete(name);
      this.#elements -= old.count;
    }
  }

  /** Gives back the memory of collections that are no more, or that nobody uses. To be called now and then. */
  tidy(): void {
    const { replica, world } = this.#node;
    for (const open of this.#open.values()) {
      const { address } = open;
      const head = replica.peek(address);
      const isGone = head === null || (head !== undefined && newestKind(head) !== LARGE);
      if (isGone || replica.elements.knownSummary(address)?.count === 0) this.#remove(address);
      open.idleSinceMs ??= world.clock.nowMs();
    }
    this.#makeRoom(0);
  }

  #count(open: OpenCollection): void {
    const count = open.runs?.size ?? Math.max(0, open.summary.count);
    this.#elements += count - open.count;
    open.count = count;
    open.key.room = count > this.#node.openElementsMax * FULL_SHARE ? 'full' : 'enough';
  }
}

function unused(address: Address, summary: Summary): Omit<OpenCollection, 'head' | 'key' | 'runs' | 'expiries'> {
  return { address, summary, headAtMs: 0, idleSinceMs: undefined, count: 0, changed: new Set() };
}

/** Whether the elements that are open are those of the key. */
function isStill({ expiries, head, summary }: OpenCollection, own: Summary, { newest, nowMs }: KeyHeld): boolean {
  return newest?.value.equals(head) === true && isSame(summary, own) && expiries.firstMs > nowMs;
}
