/**
 * Encodes a whole collection (any type but a string) as one sibling value. Each element carries
 * the dot of its last write, and the collection carries a clock of all writes it has seen. This lets concurrent
 * versions merge: an element missing on one side was removed if that side's clock covers it, and is new otherwise.
 *
 * ```
 *   sibling value:  0 u8 | type u8, plus 128 if the elements also have rows
 *                   V u8 | V × (actor 8 bytes | counter u64)               ordered by actor
 *                   count u32 | count × element                            order depends on the type
 *                   key expiry u64, if the elements expire first (`collection-expiry.ts`)
 *   element:        actor's index in the clock u8 | counter u64 | flags u8
 *                   expiry u64 if flags & 1 | length, name | length, value
 *                   length, sums if flags & 2 (`format-10/sums.ts`) | length, row if flags & 4
 *   length:         unsigned LEB128 varint
 * ```
 *
 * The leading 0 is the length of the text that a plain read returns (see `kinds.ts`). The tombstone of a collection
 * stores only the clock, in the same encoding, because a concurrent write on another node may still contain the deleted
 * elements.
 */

import { allocBytes, binaryText, copyBytes, partOf, textOf, writeText } from '../bytes/short-bytes.js';
import { readU32, readU64, writeU32, writeU64 } from '../bytes/words.js';
import { type CollectionType, rowOf, TYPE_ROWS } from '../types/table.js';
import type { TypeRow } from '../types/type-row.js';
import { ACTOR_BYTES, type ActorId, readActor, writeActor } from './actor.js';
import { decodeSums, type Sums, sumsBytes, writeSums } from './format-10/sums.js';
import type { Sibling } from './object.js';
import { type Dot, joinClocks, type VersionVector } from './object.js';

export type { CollectionType };

/** Width of the position that starts a list element's name. Each push advances the position by one. */
export const LIST_POSITION_BYTES = 6;

export interface Element {
  /** A binary string, unique within the collection. */
  readonly name: string;
  readonly value: Buffer;
  /** The dot of the element's last write. */
  readonly dot: Dot;
  /** Unix time in ms, or 0 if the element has no expiry of its own. */
  readonly expiryMs: number;
  /** The increments of the element's value, if it was written in format 10. */
  readonly sums?: Sums;
  /** Name of the row that this element shares with other elements. Only set if the collection has `hasRows`. */
  readonly row?: string;
}

export interface Collection {
  readonly type: CollectionType;
  readonly clock: VersionVector;
  readonly elements: readonly Element[];
  /** The key's own expiry (0 for never). Only set if all elements expire before the key. */
  readonly keyExpiryMs?: number;
  /**
   * Whether the elements are also stored in rows. Transactions see a large collection in this form
   * (`large-collection.ts`).
   */
  readonly hasRows?: boolean;
}

export const HEADER_BYTES = 3;
/** The offset of the flags in an element. */
export const FLAGS_AT = 9;
export const CLOCK_ENTRY_BYTES = ACTOR_BYTES + 8;
const ACTORS_MAX = 255;
const HAS_EXPIRY = 1;
const HAS_SUMS = 2;
const HAS_ROW = 4;
const FLAGS_MAX = HAS_EXPIRY + HAS_SUMS + HAS_ROW;
const EXPIRY_BYTES = 8;
const HAS_ROWS = 128;
const LENGTH_BYTES_MAX = 5;
const TRUNCATED = 'collection is truncated';
const EMPTY = Buffer.alloc(0);

export function encodeCollection(collection: Collection): Buffer {
  const { type, clock, elements, keyExpiryMs, hasRows = false } = pruneActors(collection);
  const actors = sortedEntries(clock);
  let size = HEADER_BYTES + actors.length * CLOCK_ENTRY_BYTES + 4 + (keyExpiryMs === undefined ? 0 : EXPIRY_BYTES);
  for (let index = 0; index < elements.length; index++) size += elementBytes(elements[index], hasRows);
  const bytes = allocBytes(size);
  bytes[0] = 0;
  bytes[1] = rowOf(type).code + (hasRows ? HAS_ROWS : 0);
  let at = writeClock(bytes, 2, actors);
  writeU32(bytes, at, elements.length);
  at += 4;
  const actorIndexes = actors.length > 1 ? new Map(actors.map(([actor], position) => [actor, position])) : undefined;
  for (let index = 0; index < elements.length; index++) {
    const element = elements[index];
    at = writeElement(element, actorIndexes?.get(element.dot.actor) ?? 0, bytes, at, hasRows);
  }
  if (keyExpiryMs !== undefined) writeU64(bytes, at, keyExpiryMs);
  return bytes;
}

/** The number of bytes that `writeElement` writes. */
export function elementBytes({ name, value, expiryMs, sums, row }: Element, hasRows = false): number {
  const size = FLAGS_AT + 1 + (expiryMs === 0 ? 0 : EXPIRY_BYTES) + withLength(name.length) + withLength(value.length);
  return (
    size +
    (sums === undefined ? 0 : withLength(sumsBytes(sums))) +
    (hasRows && row !== undefined ? withLength(row.length) : 0)
  );
}

/** Returns the offset after the element. */
export function writeElement(
  element: Element,
  actorIndex: number,
  bytes: Buffer,
  start: number,
  hasRows = false,
): number {
  const { name, value, dot, expiryMs, sums } = element;
  const row = hasRows ? element.row : undefined;
  bytes[start] = actorIndex;
  writeU64(bytes, start + 1, dot.counter);
  let at = start + FLAGS_AT;
  bytes[at++] =
    (expiryMs === 0 ? 0 : HAS_EXPIRY) + (sums === undefined ? 0 : HAS_SUMS) + (row === undefined ? 0 : HAS_ROW);
  if (expiryMs !== 0) {
    writeU64(bytes, at, expiryMs);
    at += EXPIRY_BYTES;
  }
  at = writeText(name, bytes, writeLength(bytes, at, name.length));
  at = copyBytes(value, 0, value.length, bytes, writeLength(bytes, at, value.length));
  if (sums !== undefined) at = writeSums(sums, bytes, writeLength(bytes, at, sumsBytes(sums)));
  return row === undefined ? at : writeText(row, bytes, writeLength(bytes, at, row.length));
}

/**
 * Decodes a value validated by `collectionError`. Element values are slices of the input. Throws if it is truncated.
 */
export function decodeCollection(value: Buffer): Collection {
  const reader = new CollectionReader(value);
  const type = collectionTypeOf(value);
  const elements: Element[] = [];
  for (let left = elementCount(value); left > 0; left--) elements.push(reader.element());
  if (!(reader.at <= value.length)) throw new RangeError(TRUNCATED);
  const collection = { type, clock: collectionClock(value), elements };
  if (reader.at === value.length && !hasRows(value)) return collection;
  const rest = reader.at < value.length ? { keyExpiryMs: readU64(value, reader.at) } : {};
  return { ...collection, ...rest, ...(hasRows(value) && { hasRows: true }) };
}

/** Decodes only the clock of a validated collection. */
export function collectionClock(value: Buffer): Map<ActorId, number> {
  const clock = new Map<ActorId, number>();
  for (let at = HEADER_BYTES; at < HEADER_BYTES + clockBytes(value); at += CLOCK_ENTRY_BYTES) {
    clock.set(readActor(value, at), readU64(value, at + ACTOR_BYTES));
  }
  return clock;
}

export function elementCount(value: Uint8Array): number {
  return readU32(value, HEADER_BYTES + value[2] * CLOCK_ENTRY_BYTES);
}

export function elementsOffset(value: Uint8Array): number {
  return HEADER_BYTES + clockBytes(value) + 4;
}

/** False if the collection has no `keyExpiryMs`, which its first element usually shows. */
export function mayHaveKeyExpiry(value: Uint8Array): boolean {
  return elementCount(value) === 0 || (value[elementsOffset(value) + FLAGS_AT] & HAS_EXPIRY) !== 0;
}

/**
 * HOT PATH. Returns the latest expiry of a field that is not after `upToMs`, or 0 if there is none. The validated
 * collection begins at `start`, and may have any type.
 */
export function lastFieldExpiryMs(bytes: Buffer, start: number, upToMs: number): number {
  if (TYPE_ROWS[bytes[start + 1] % HAS_ROWS]?.hasElementTtls !== true) return 0;
  let lastMs = 0;
  let at = start + HEADER_BYTES + bytes[start + 2] * CLOCK_ENTRY_BYTES + 4;
  for (let left = readU32(bytes, at - 4); left > 0; left--) {
    const flags = bytes[at + FLAGS_AT];
    at += FLAGS_AT + 1;
    if ((flags & HAS_EXPIRY) !== 0) {
      const expiryMs = readU64(bytes, at);
      if (expiryMs > lastMs && expiryMs <= upToMs) lastMs = expiryMs;
      at += EXPIRY_BYTES;
    }
    at = skipBytes(bytes, skipBytes(bytes, at));
    if ((flags & HAS_SUMS) !== 0) at = skipBytes(bytes, at);
    if ((flags & HAS_ROW) !== 0) at = skipBytes(bytes, at);
  }
  return lastMs;
}

/** Returns the greatest element name and each actor's oldest element write. Much faster than `decodeCollection`. */
export function outlineOf(value: Buffer): { readonly last: string; readonly oldest: readonly Dot[] } {
  const reader = new CollectionReader(value);
  const oldest = reader.actors.map(([actor]) => ({ actor, counter: Number.POSITIVE_INFINITY }));
  let [lastAt, lastEnd] = [0, 0];
  for (let left = elementCount(value); left > 0; left--) {
    const { at } = reader;
    const [dot, flags] = [oldest[value[at]], value[at + 9]];
    dot.counter = Math.min(dot.counter, readU64(value, at + 1));
    reader.at += (flags & HAS_EXPIRY) === 0 ? 10 : 18;
    const nameAt = reader.skip();
    if (isBefore(value, lastAt, lastEnd, nameAt, reader.at)) [lastAt, lastEnd] = [nameAt, reader.at];
    reader.skip();
    if ((flags & HAS_SUMS) !== 0) reader.skip();
    if ((flags & HAS_ROW) !== 0) reader.skip();
  }
  return { last: binaryText(value, lastAt, lastEnd), oldest: oldest.filter(({ counter }) => Number.isFinite(counter)) };
}

/** Whether the first byte range sorts before the second. */
export function isBefore(bytes: Buffer, from: number, end: number, otherFrom: number, otherEnd: number): boolean {
  let [at, other] = [from, otherFrom];
  for (; at < end && other < otherEnd; at++, other++) if (bytes[at] !== bytes[other]) return bytes[at] < bytes[other];
  return other < otherEnd;
}

/** Returns the size of the clock entries in an encoded collection. */
export function clockBytes(value: Uint8Array): number {
  return value[2] * CLOCK_ENTRY_BYTES;
}

/** See `Collection.hasRows`. */
export function hasRows(value: Uint8Array): boolean {
  return value[1] >= HAS_ROWS;
}

/** Decodes only the type of a validated collection. */
export function collectionTypeOf(value: Buffer): CollectionType {
  return typeRowOf(value).name;
}

/** The row of a validated collection or header. */
export function typeRowOf(value: Uint8Array): TypeRow<CollectionType> {
  return TYPE_ROWS[value[1] % HAS_ROWS] ?? TYPE_ROWS[0];
}

/** Validates an encoded collection. Returns an error message, or undefined if it is valid. */
export function collectionError(value: Buffer): string | undefined {
  if (value.length < HEADER_BYTES || value[0] !== 0) return TRUNCATED;
  if (value[1] % HAS_ROWS >= TYPE_ROWS.length) return `unknown collection type ${value[1]}`;
  const actors = value[2];
  let at = HEADER_BYTES + actors * CLOCK_ENTRY_BYTES;
  if (value.length < at + 4) return TRUNCATED;
  for (let left = readU32(value, at), next = at + 4; ; left--) {
    at = next;
    if (left === 0) {
      return at === value.length || at + EXPIRY_BYTES === value.length
        ? undefined
        : 'trailing bytes after the collection';
    }
    if (at + 10 > value.length) return 'element is truncated';
    if (value[at] >= actors) return 'element has an unknown actor';
    const flags = value[at + 9];
    if (flags > FLAGS_MAX) return 'element has unknown flags';
    next = skipBytes(value, at + ((flags & HAS_EXPIRY) === 0 ? 10 : 18));
    next = next < 0 ? next : skipBytes(value, next);
    if ((flags & HAS_SUMS) !== 0 && next >= 0) next = skipBytes(value, next);
    if ((flags & HAS_ROW) !== 0 && next >= 0) next = skipBytes(value, next);
    if (next < 0) return 'element is truncated';
  }
}

/** Encodes a clock as the value of a collection's tombstone. */
export function encodeSeen(clock: VersionVector): Buffer {
  const actors = sortedEntries(clock);
  const bytes = allocBytes(1 + actors.length * CLOCK_ENTRY_BYTES);
  writeClock(bytes, 0, actors);
  return bytes;
}

/** Decodes the clock in a collection's tombstone. Returns an empty clock for other tombstones. */
export function decodeSeen(value: Buffer): VersionVector {
  if (value.length === 0 || value.length !== 1 + value[0] * CLOCK_ENTRY_BYTES) return new Map();
  return new Map(readClock(value, 0));
}

/** See `TypeRow.isEmpty`. */
export function isEmptyCollection({ type, elements }: Pick<Collection, 'type' | 'elements'>): boolean {
  return elements.length === 0 || rowOf(type).isEmpty?.(elements) === true;
}

/** Returns the joined clocks of all collection tombstones in `values`. */
export function tombstoneClock(values: readonly Sibling[]): VersionVector {
  let seen: VersionVector = new Map();
  for (const { tombstone, value } of values) {
    if (tombstone && value.length > 0) seen = joinClocks(seen, decodeSeen(value));
  }
  return seen;
}

/** Decodes the elements of a collection, starting with the first. */
export class CollectionReader {
  at: number;
  readonly actors: readonly [ActorId, number][];

  constructor(readonly bytes: Buffer) {
    this.actors = readClock(bytes, 2);
    this.at = elementsOffset(bytes);
  }

  element(): Element {
    const { actors, bytes, at } = this;
    const actor = actors[bytes[at]]?.[0] as ActorId;
    const counter = readU64(bytes, at + 1);
    const flags = bytes[at + 9];
    const hasExpiry = (flags & HAS_EXPIRY) !== 0;
    const expiryMs = hasExpiry ? readU64(bytes, at + 10) : 0;
    this.at += hasExpiry ? 18 : 10;
    const nameBytes = this.#length();
    const name = binaryText(bytes, this.at, this.at + nameBytes);
    this.at += nameBytes;
    const valueBytes = this.#length();
    // Share one empty buffer: a set can have hundreds of thousands of members, none with a value.
    const value = valueBytes === 0 ? EMPTY : partOf(bytes, this.at, this.at + valueBytes);
    this.at += valueBytes;
    const element = { name, value, dot: { actor, counter }, expiryMs };
    if ((flags & (HAS_SUMS | HAS_ROW)) === 0) return element;
    const sums = (flags & HAS_SUMS) === 0 ? undefined : decodeSums(this.#part());
    const summed = sums === undefined ? element : { name, value, dot: element.dot, expiryMs, sums };
    return (flags & HAS_ROW) === 0 ? summed : { ...summed, row: textOf(this.#part()) };
  }

  /** Skips a length-prefixed field and returns the offset of its contents. */
  skip(): number {
    const length = this.#length();
    this.at += length;
    return this.at - length;
  }

  #part(): Buffer {
    return partOf(this.bytes, this.skip(), this.at);
  }

  #length(): number {
    const { bytes } = this;
    let length = 0;
    for (let scale = 1; this.at < bytes.length; scale *= 128) {
      const byte = bytes[this.at++];
      length += (byte & 127) * scale;
      if (byte < 128) return length;
    }
    throw new RangeError(TRUNCATED);
  }
}

function readClock(bytes: Buffer, start: number): [ActorId, number][] {
  const actors: [ActorId, number][] = [];
  for (let left = bytes[start], at = start + 1; left > 0; left--, at += CLOCK_ENTRY_BYTES)
    actors.push([readActor(bytes, at), readU64(bytes, at + ACTOR_BYTES)]);
  return actors;
}

function writeClock(bytes: Buffer, start: number, actors: readonly (readonly [ActorId, number])[]): number {
  bytes[start] = actors.length;
  let at = start + 1;
  for (const [actor, counter] of actors) {
    writeActor(bytes, at, actor);
    writeU64(bytes, at + ACTOR_BYTES, counter);
    at += CLOCK_ENTRY_BYTES;
  }
  return at;
}

function withLength(length: number): number {
  let size = length + 1;
  for (let rest = length; rest >= 128; rest >>>= 7) size++;
  return size;
}

function writeLength(bytes: Buffer, start: number, length: number): number {
  let at = start;
  let rest = length;
  for (; rest >= 128; rest = Math.floor(rest / 128)) bytes[at++] = 128 + (rest % 128);
  bytes[at++] = rest;
  return at;
}

/** Returns the end offset of the length-prefixed field at `start`, or -1 if it is truncated. */
function skipBytes(value: Buffer, start: number): number {
  let length = 0;
  let scale = 1;
  for (let at = start; at < Math.min(value.length, start + LENGTH_BYTES_MAX); at++) {
    const byte = value[at];
    length += (byte & 127) * scale;
    scale *= 128;
    if (byte < 128) return at + 1 + length <= value.length ? at + 1 + length : -1;
  }
  return -1;
}

/**
 * Prunes the clock to `ACTORS_MAX` entries, starting with the oldest actors that no element refers to. Elements whose
 * actor is pruned take the dot of the newest write.
 */
function pruneActors(collection: Collection): Collection {
  const { clock, elements } = collection;
  if (clock.size <= ACTORS_MAX) return collection;
  const left = newestActors(clock, new Set(elements.map(({ dot }) => dot.actor)));
  const [newest] = [...left].sort(([, a], [, b]) => b - a);
  if (newest === undefined) return collection;
  const [actor, counter] = newest;
  return {
    ...collection,
    clock: left,
    elements: elements.map((element) =>
      left.has(element.dot.actor) ? element : { ...element, dot: { actor, counter } },
    ),
  };
}

/** Keeps `ACTORS_MAX` entries, preferring the newest write, then `referenced` actors, then higher counters. */
function newestActors(clock: VersionVector, referenced: ReadonlySet<ActorId>): VersionVector {
  const last = Math.max(...clock.values());
  const rank = ([actor, counter]: readonly [ActorId, number]): number =>
    counter === last ? 2 : Number(referenced.has(actor));
  const actors = [...clock].sort((a, b) => rank(b) - rank(a) || b[1] - a[1] || (a[0] < b[0] ? 1 : -1));
  return new Map(actors.slice(0, ACTORS_MAX));
}

function sortedEntries(clock: VersionVector): (readonly [ActorId, number])[] {
  const actors: [ActorId, number][] = [];
  for (const entry of clock.size <= ACTORS_MAX ? clock : newestActors(clock, new Set())) actors.push(entry);
  return actors.length === 1 ? actors : actors.sort(([a], [b]) => (a < b ? -1 : 1));
}
