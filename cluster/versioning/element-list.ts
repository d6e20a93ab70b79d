/**
 * HOT PATH. An editable sequence of elements. Those of a stored collection stay encoded: a command decodes only the
 * ones that it touches, and a write copies the others as bytes.
 */
import { allocWithMargins } from '../bytes/margins.js';
import { binaryText, copyBytes, isTextOf, partOf } from '../bytes/short-bytes.js';
import { readU64, writeU32, writeU64 } from '../bytes/words.js';
import { ACTOR_BYTES, type ActorId, readActor } from './actor.js';
import {
  CLOCK_ENTRY_BYTES,
  CollectionReader,
  clockBytes,
  type Element,
  elementBytes,
  elementCount,
  elementsOffset,
  FLAGS_AT,
  HEADER_BYTES,
  hasRows,
  isBefore,
  writeElement,
} from './collection.js';
import type { VersionVector } from './object.js';

/** A decoded element, or the offsets `start | end << OFFSET_BITS` of one that has no flags and a short name. */
type Item = Element | number;

const OFFSET_BITS = 15;
const OFFSET_MAX = 2 ** OFFSET_BITS - 1;
const NAME_AT = FLAGS_AT + 2;
/** The longest length that is encoded in one byte. */
const SHORT_MAX = 127;
const DOUBLE_BYTES = 8;
/** After this many searches of a list with more elements than that, an index of the names pays off. */
const SEARCHES_MAX = 16;
const EMPTY = Buffer.alloc(0);

export type Elements = ElementList | readonly Element[];

export class ElementList implements Iterable<Element> {
  readonly #stored: Buffer;
  #items: Item[];
  #view: DataView | undefined;
  #byName: Map<string, Item> | undefined;
  #searches = 0;
  /** Where the last search has ended. A command often looks up a name and then writes it. */
  #foundAt = 0;
  #missingName: string | undefined;
  #contentBytes: number | undefined;
  /** This many items at each end are adjacent in `#stored`, so a write copies them without visiting them. */
  #intactHead = 0;
  #intactTail = 0;

  private constructor(stored: Buffer, items: Item[]) {
    this.#stored = stored;
    this.#items = items;
  }

  /** Copies an array, and returns a list as it is. */
  static of(elements: Elements): ElementList {
    return elements instanceof ElementList ? elements : new ElementList(EMPTY, elements.slice());
  }

  /**
   * Opens a valid collection, whose bytes must not change afterwards. `keeps` filters the elements. It sees at least
   * those with an expiry, and those with a counter up to `flushedUpTo`.
   */
  static open(stored: Buffer, flushedUpTo = 0, keeps?: (element: Element) => boolean): ElementList {
    const items = new Array<Item>(elementCount(stored));
    let reader: CollectionReader | undefined;
    let count = 0;
    for (let left = items.length, at = elementsOffset(stored); left > 0; left--) {
      const end = plainEnd(stored, at);
      if (end <= OFFSET_MAX && (flushedUpTo === 0 || readU64(stored, at + 1) > flushedUpTo)) {
        items[count++] = at | (end << OFFSET_BITS);
        at = end;
        continue;
      }
      reader ??= new CollectionReader(stored);
      reader.at = at;
      const element = reader.element();
      if (keeps?.(element) !== false) items[count++] = element;
      at = reader.at;
    }
    if (count < items.length) items.length = count;
    const list = new ElementList(stored, items);
    if (reader === undefined) list.#intactHead = list.#intactTail = count;
    return list;
  }

  get length(): number {
    return this.#items.length;
  }

  /** The approximate size of all names and values. */
  get contentBytes(): number {
    this.#contentBytes ??= this.#items.reduce<number>((sum, item) => sum + contentBytesOf(item), 0);
    return this.#contentBytes;
  }

  /** The index must exist, here and in the other accessors. */
  at(index: number): Element {
    return this.#elementOf(this.#items[index]);
  }

  nameAt(index: number): string {
    return this.#nameOf(this.#items[index]);
  }

  values(index: number, count: number): Buffer[] {
    return this.#items.slice(index, index + count).map((item) => this.#valueOf(item));
  }

  /** Only for the members of a sorted set. */
  scoreAt(index: number): number {
    return this.#scoreOf(this.#items[index]);
  }

  has(name: string): boolean {
    return this.#find(name) !== undefined;
  }

  get(name: string): Element | undefined {
    const item = this.#find(name);
    return item === undefined ? undefined : this.#elementOf(item, name);
  }

  value(name: string): Buffer | undefined {
    const item = this.#find(name);
    return item === undefined ? undefined : this.#valueOf(item);
  }

  /** Returns -1 if the name is missing. */
  indexOf(name: string): number {
    const item = this.#find(name);
    if (item === undefined) return -1;
    return this.#byName === undefined ? this.#foundAt : this.#items.indexOf(item);
  }

  /** The name must be new. */
  insert(index: number, element: Element): void {
    this.#touch(index, index);
    if (index === this.length) this.#items.push(element);
    else this.#items.splice(index, 0, element);
    this.#missingName = undefined;
    this.#byName?.set(element.name, element);
    if (this.#contentBytes !== undefined) this.#contentBytes += contentBytesOf(element);
  }

  /** The name must stay the same. */
  replace(index: number, element: Element): void {
    if (this.#contentBytes !== undefined)
      this.#contentBytes += contentBytesOf(element) - contentBytesOf(this.#items[index]);
    this.#touch(index, index + 1);
    this.#items[index] = element;
    this.#byName?.set(element.name, element);
  }

  remove(index: number): void {
    if (this.#contentBytes !== undefined) this.#contentBytes -= contentBytesOf(this.#items[index]);
    this.#byName?.delete(this.nameAt(index));
    this.#touch(index, index + 1);
    if (index === 0) this.#items.shift();
    else if (index === this.length - 1) this.#items.pop();
    else this.#items.splice(index, 1);
  }

  /** Sorted sets are stored in this order, unless a merge or a release before 1.2.0 has written them. */
  sortByScore(): void {
    const items = this.#items;
    for (let at = 1; at < items.length; at++) {
      if (this.#ranksBefore(items[at - 1], items[at])) continue;
      this.#touch(0, items.length);
      this.#items = items.toSorted((a, b) => (this.#ranksBefore(a, b) ? -1 : 1));
      return;
    }
  }

  names(): string[] {
    return this.#items.map((item) => this.#nameOf(item));
  }

  all(): Element[] {
    return this.#items.map((item) => this.#elementOf(item));
  }

  *[Symbol.iterator](): Generator<Element, void> {
    for (const item of this.#items) yield this.#elementOf(item);
  }

  /** The latest expiry of an element, or 0 if one never expires. */
  get lastExpiryMs(): number {
    let lastMs = 0;
    for (const item of this.#items) {
      if (typeof item === 'number' || item.expiryMs === 0) return 0;
      lastMs = Math.max(lastMs, item.expiryMs);
    }
    return lastMs;
  }

  /** Gives the bytes of `encodeCollection`. Undefined unless `clock` has the actors of the stored collection. */
  reencode(clock: VersionVector): Buffer | undefined {
    const stored = this.#stored;
    if (stored.length === 0 || hasRows(stored) || clockBytes(stored) !== clock.size * CLOCK_ENTRY_BYTES)
      return undefined;
    const start = elementsOffset(stored);
    const pieces = this.#pieces();
    let size = start;
    for (const piece of pieces) size += typeof piece === 'number' ? endOf(piece) - startOf(piece) : elementBytes(piece);
    const bytes = allocWithMargins(size);
    const actors: ActorId[] = [];
    copyBytes(stored, 0, start, bytes, 0);
    for (let at = HEADER_BYTES; actors.length < clock.size; at += CLOCK_ENTRY_BYTES) {
      const actor = readActor(stored, at);
      const counter = clock.get(actor);
      if (counter === undefined) return undefined;
      writeU64(bytes, at + ACTOR_BYTES, counter);
      actors.push(actor);
    }
    writeU32(bytes, start - 4, this.length);
    let at = start;
    for (const piece of pieces) {
      at =
        typeof piece === 'number'
          ? copyBytes(stored, startOf(piece), endOf(piece), bytes, at)
          : writeElement(piece, Math.max(0, actors.indexOf(piece.dot.actor)), bytes, at);
    }
    return bytes;
  }

  /** Must be called before the items from `from` up to `to` are replaced. */
  #touch(from: number, to: number): void {
    this.#intactHead = Math.min(this.#intactHead, from);
    this.#intactTail = Math.min(this.#intactTail, this.#items.length - to);
  }

  /** The items, with those that are adjacent in `#stored` joined into one. */
  #pieces(): Item[] {
    const items = this.#items;
    const pieces: Item[] = [];
    const tailAt = items.length - this.#intactTail;
    for (let index = 0; index < items.length; index++) {
      const first = items[index];
      if (typeof first !== 'number') {
        pieces.push(first);
        continue;
      }
      index = index >= tailAt ? items.length - 1 : Math.max(index, this.#intactHead - 1);
      let end = endOf(items[index] as number);
      for (; index + 1 < tailAt; index++) {
        const next = items[index + 1];
        if (typeof next !== 'number' || startOf(next) !== end) break;
        end = endOf(next);
      }
      pieces.push(startOf(first) | (end << OFFSET_BITS));
    }
    return pieces;
  }

  #find(name: string): Item | undefined {
    if (this.#byName !== undefined) return this.#byName.get(name);
    const items = this.#items;
    if (name === this.#missingName) return undefined;
    if (this.#foundAt < items.length && this.#hasName(items[this.#foundAt], name)) return items[this.#foundAt];
    // A command that visits all elements asks for them in order.
    if (++this.#foundAt < items.length && this.#hasName(items[this.#foundAt], name)) return items[this.#foundAt];
    if (items.length > SEARCHES_MAX && ++this.#searches > SEARCHES_MAX) {
      this.#byName = new Map();
      for (const item of items) this.#byName.set(this.#nameOf(item), item);
      return this.#byName.get(name);
    }
    const stored = this.#stored;
    // Names tend to differ in their last byte. For the empty name, that byte is its length.
    const lastAt = NAME_AT + name.length - 1;
    const last = name.length === 0 ? 0 : name.charCodeAt(name.length - 1);
    for (let at = 0; at < items.length; at++) {
      const item = items[at];
      if (typeof item === 'number' ? stored[(item & OFFSET_MAX) + lastAt] !== last : item.name !== name) continue;
      if (!this.#hasName(item, name)) continue;
      this.#foundAt = at;
      return items[at];
    }
    this.#missingName = name;
    return undefined;
  }

  #hasName(item: Item, name: string): boolean {
    return typeof item === 'number'
      ? isTextOf(name, this.#stored, startOf(item) + NAME_AT, this.#nameEnd(item))
      : item.name === name;
  }

  #nameEnd(item: number): number {
    const at = startOf(item) + NAME_AT;
    return at + this.#stored[at - 1];
  }

  #nameOf(item: Item): string {
    return typeof item === 'number'
      ? binaryText(this.#stored, startOf(item) + NAME_AT, this.#nameEnd(item))
      : item.name;
  }

  #valueOf(item: Item): Buffer {
    if (typeof item !== 'number') return item.value;
    const at = this.#nameEnd(item);
    const first = this.#stored[at];
    return first === 0 ? EMPTY : partOf(this.#stored, at + (first > SHORT_MAX ? 2 : 1), endOf(item));
  }

  #scoreOf(item: Item): number {
    if (typeof item !== 'number') return item.value.readDoubleLE(0);
    this.#view ??= new DataView(this.#stored.buffer, this.#stored.byteOffset, this.#stored.length);
    return this.#view.getFloat64(endOf(item) - DOUBLE_BYTES, true);
  }

  #ranksBefore(a: Item, b: Item): boolean {
    const score = this.#scoreOf(a);
    const other = this.#scoreOf(b);
    if (score !== other) return score < other;
    if (typeof a !== 'number' || typeof b !== 'number') return this.#nameOf(a) < this.#nameOf(b);
    return isBefore(this.#stored, startOf(a) + NAME_AT, this.#nameEnd(a), startOf(b) + NAME_AT, this.#nameEnd(b));
  }

  #elementOf(item: Item, name?: string): Element {
    if (typeof item !== 'number') return item;
    const stored = this.#stored;
    const at = startOf(item);
    const actor = readActor(stored, HEADER_BYTES + stored[at] * CLOCK_ENTRY_BYTES);
    const dot = { actor, counter: readU64(stored, at + 1) };
    return { name: name ?? this.#nameOf(item), value: this.#valueOf(item), dot, expiryMs: 0 };
  }
}

/** The end of the element at `start`, or more than `OFFSET_MAX` if it must be decoded. */
function plainEnd(stored: Buffer, start: number): number {
  const nameBytes = stored[start + NAME_AT - 1];
  if (stored[start + FLAGS_AT] !== 0 || nameBytes > SHORT_MAX) return OFFSET_MAX + 1;
  const at = start + NAME_AT + nameBytes;
  const first = stored[at];
  if (first <= SHORT_MAX) return at + 1 + first;
  return stored[at + 1] > SHORT_MAX ? OFFSET_MAX + 1 : at + 2 + (first & SHORT_MAX) + (stored[at + 1] << 7);
}

function startOf(item: number): number {
  return item & OFFSET_MAX;
}

function endOf(item: number): number {
  return item >> OFFSET_BITS;
}

function contentBytesOf(item: Item): number {
  return typeof item === 'number' ? endOf(item) - startOf(item) - NAME_AT - 1 : item.name.length + item.value.length;
}
