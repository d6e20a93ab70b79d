/**
 * Reads the rows of a large collection into a key: all of them, or some, and more later. Of a list or a stream these are at both ends. Of a hash, a
 * set or a sorted set they are those that commands name.
 *
 * ```
 *   rows       │ read │ unread                        │ read           │
 *   elements   │ here │ gap: so many, not all are here        │ here   │       a run that is unread may reach beyond the last unread row
 * ```
 */
import assert from 'node:assert/strict';
import { beyond } from '../../census/runs.js';
import type { Summary } from '../../census/tally.js';
import type { Failure } from '../../failure.js';
import type { KeyHeld, OpenKey, Side } from '../../ports/commands.js';
import type { ElementRange } from '../../replica/elements.js';
import type { Address } from '../../ring/address.js';
import { type CollectionType, type Element, STREAM_ENTRY } from '../../version/collection.js';
import { decodeHead, type LargeHead } from '../../version/large-collection.js';
import type { Coordination } from '../coordination.js';
import type { RowsToRead } from './collection-rows.js';
import { ElementExpiries } from './element-expiries.js';
import { elementsIn } from './element-rows.js';
import { ElementRuns, type RowRead } from './element-runs.js';
import { GIVEN_AT_ONCE, OPENED_AT_ONCE } from './limits.js';
import { isCounted, someWait } from './named-elements.js';

/** The collection can't be opened. Commands that name the elements that they need still work. */
export const TOO_MANY = {
  code: 'Refused',
  reason: 'this key has too many elements for the memory of its node: spread them over several keys',
} as const satisfies Failure;

const ALL = Number.POSITIVE_INFINITY;
const KEYED: readonly CollectionType[] = ['hash', 'set', 'zset'];
const BEHIND_ENTRIES = String.fromCharCode(STREAM_ENTRY.charCodeAt(0) + 1);

/** Rows that nobody has read yet. */
interface Unread {
  from: string;
  /** Undefined: up to the last one. */
  to: string | undefined;
  /** Of their elements. */
  count: number;
  /** See `census/runs.ts`. */
  readonly reach: number;
  /** How many rows an element takes on average. */
  readonly rowShare: number;
}

/** What was read of a range. `last`: the row at which it has stopped; undefined: there are no more. */
interface Read {
  readonly count: number;
  readonly last: string | undefined;
}

/** All methods that read give others their turn between. After a failure the key can't be used. */
export class Opening {
  readonly expiries = new ElementExpiries();
  readonly runs: ElementRuns | undefined;
  /** Lets others have their turn. Resolves to why nothing more is to be read. */
  pause = (): Promise<Failure | undefined> =>
    new Promise((resolve) => this.node.world.timers.endOfTurn(() => resolve(undefined)));
  readonly #head: LargeHead;
  #unread: Unread | undefined;
  /** The rows that were read by their names. Undefined: it does not go by names, or has read all. */
  #named: Set<string> | undefined;
  /** What the key gets next. */
  readonly #some = new Map<string, Element>();

  /** `head`: the value of the key's own row. */
  constructor(
    private readonly node: Coordination,
    private readonly address: Address,
    readonly rows: RowsToRead,
    private readonly held: Pick<KeyHeld, 'nowMs' | 'flushedUpTo'>,
    head: Buffer,
    readonly key: OpenKey,
  ) {
    this.#head = decodeHead(head);
    this.runs = ElementRuns.of(this.#head.type);
  }

  /** How many elements the key lacks. */
  get unreadCount(): number {
    return this.#unread?.count ?? 0;
  }

  /** Tells whether a row is among those that are unread now. */
  get isUnread(): (row: string) => boolean {
    if (this.#unread === undefined) return () => false;
    const { from, to } = this.#unread;
    return (row) => row >= from && (to === undefined || row < to);
  }

  /** In place of reading: these are all elements, and each has a row of its own. */
  take(elements: readonly Element[]): void {
    for (const element of elements) this.#add(element.name, { elements: [element] });
    this.#give();
  }

  /** What was read by name stays as it is: commands may have changed it. */
  async readAll(): Promise<Failure | undefined> {
    const read = await this.#read({ most: ALL });
    if ('code' in read) return read;
    if (this.#named !== undefined) this.key.lacks(undefined);
    this.#named = undefined;
    this.#unread = undefined;
    return undefined;
  }

  /** Whether it has only the elements that were named. */
  get goesByNames(): boolean {
    return this.#named !== undefined;
  }

  /** From now on it goes by names, and has none of its elements. False: it has to be read whole, or is so short that it should be. */
  readNone({ count }: Summary): boolean {
    const isKeyed = KEYED.includes(this.#head.type);
    if (!isKeyed || count < this.rows.wholeBelow || someWait(this.rows.clock(), this.#head)) return false;
    this.#named = new Set();
    this.#unread = { from: '', to: undefined, count, reach: 0, rowShare: 1 };
    this.takeNamed([]);
    return true;
  }

  /** Gives the key those of these elements whose rows are in memory. Returns the others. Only while it goes by names. */
  takeNamed(names: Iterable<string>): string[] {
    const [named, unread] = [this.#named, this.#unread];
    assert(named !== undefined && unread !== undefined, 'elements are taken by name beside others');
    const lacking: string[] = [];
    for (const name of names) {
      if (named.has(name)) continue;
      const object = this.rows.peek(this.address.element(name));
      if (object === undefined) {
        lacking.push(name);
        continue;
      }
      named.add(name);
      if (object === null) continue;
      if (isCounted(object, this.#head)) unread.count--;
      this.#add(name, elementsIn(name, Buffer.from(object), this.#head, this.held.nowMs));
    }
    this.#give();
    this.key.lacks({ from: '', to: '', count: unread.count });
    return lacking;
  }

  /** Undefined: it has to be read whole, or is so short that it should be. The rows must not change until that has ended. */
  readEnds(): Promise<Failure | undefined> | undefined {
    const extent = this.runs && this.rows.extent(this.held.flushedUpTo);
    if (extent === undefined || extent.elements < this.rows.wholeBelow) return undefined;
    const { elements, rows, reach } = extent;
    const unread: Unread = { from: '', to: undefined, count: elements, reach, rowShare: rows / elements };
    this.#unread = unread;
    return this.#readEnds(unread, this.rows.atEachEnd);
  }

  async #readEnds(unread: Unread, count: number): Promise<Failure | undefined> {
    if (this.#head.type === 'stream') {
      // All that a stream has beside its entries.
      for (const range of [{ to: STREAM_ENTRY }, { from: BEHIND_ENTRIES }]) {
        const read = await this.#read({ ...range, most: ALL, isShown: true });
        if ('code' in read) return read;
        unread.count -= read.count;
      }
      [unread.from, unread.to] = [STREAM_ENTRY, BEHIND_ENTRIES];
    }
    return this.readMore('both', count);
  }

  /** Reads about so many more elements at a side of the gap. */
  async readMore(side: Side, count: number): Promise<Failure | undefined> {
    for (const isBack of side === 'both' ? [false, true] : [side === 'back']) {
      const unread = this.#unread;
      if (unread === undefined) break;
      const { from, to, rowShare } = unread;
      const most = count >= unread.count ? ALL : Math.max(1, Math.ceil(count * rowShare));
      const read = await this.#read({ from, ...(to !== undefined && { to }), isBack, isShown: true, most });
      if ('code' in read) return read;
      unread.count -= read.count;
      if (read.last === undefined) this.#unread = undefined;
      else if (isBack) unread.to = read.last;
      else unread.from = `${read.last}\0`;
    }
    const unread = this.#unread;
    // Only the rows say that there is no more.
    if (unread !== undefined && unread.count <= 0) return this.readMore('front', ALL);
    this.key.lacks(unread && { from: unread.from, to: beyond(unread.to ?? '', unread.reach), count: unread.count });
    return undefined;
  }

  async #read(range: ElementRange): Promise<Read | Failure> {
    const { openElementsMax } = this.node;
    let [rest, count] = [range, 0];
    for (;;) {
      const most = Math.min(rest.most, OPENED_AT_ONCE);
      const rows = await this.rows.read({ ...rest, most });
      if ('code' in rows) return rows;
      for (const { name, object } of rows) {
        if (this.#named?.has(name) === true) continue;
        count += this.#add(name, elementsIn(name, object, this.#head, this.held.nowMs));
        if (this.#some.size < GIVEN_AT_ONCE) continue;
        if ((this.runs?.size ?? count) > openElementsMax) return TOO_MANY;
        this.#give();
        const ended = await this.pause();
        if (ended !== undefined) return ended;
      }
      const last = rows.length < most ? undefined : rows[most - 1].name;
      if (last === undefined || rest.most === most) {
        this.#give();
        return { count, last };
      }
      rest = { ...rest, most: rest.most - most, ...(range.isBack === true ? { to: last } : { from: `${last}\0` }) };
    }
  }

  /** Returns how many elements the row has. */
  #add(row: string, read: RowRead): number {
    this.runs?.add(row, read);
    // Of a run, a flush may have left some.
    for (const element of read.elements) {
      if (element.dot.counter > this.held.flushedUpTo) this.#some.set(element.name, element);
    }
    return read.elements.length;
  }

  #give(): void {
    this.key.take(this.#some);
    this.expiries.add(this.#some.values());
    this.#some.clear();
  }
}
