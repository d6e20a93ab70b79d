/** RDB value types and their layouts. */

import { runToCompletion } from '../../../cluster/collections/key-command.js';
import { JSON_ROOT, JSON_TYPE } from '../../../cluster/types/json.js';
import type { CollectionType } from '../../../cluster/versioning/collection.js';
import { ARRAY_FORM, arrayElements, isArray, skipArray } from '../../types/array/rdb.js';
import { isTimedHash, skipTimedHash, timedFields } from '../../types/hash/timed-rdb.js';
import { MODULE, readDocument } from '../../types/json/rdb.js';
import { readStream, skipStream, streamVersion } from '../../types/stream/rdb-reader.js';
import { skipModule } from './foreign-values.js';
import { NameSet } from './name-set.js';
import { intsetElements, listpackElements, ziplistElements, zipmapElements } from './packed.js';
import { MalformedData, type RdbReader } from './rdb-reader.js';
import type { ValueForm } from './value-form.js';

/**
 * A decoded value. `words` holds a single string, list or set members, or alternating pairs: field and value (hash),
 * member and 8-byte score (sorted set), or element name and value (stream, array, JSON document).
 */
export interface RdbValue {
  readonly type: 'string' | CollectionType;
  readonly words: readonly Buffer[];
  /** The expiry of each hash field as Unix time in ms, or 0 for none. Undefined if no field expires. */
  readonly expiriesMs?: readonly number[];
}

interface Part {
  read(reader: RdbReader): Buffer;
  skip(reader: RdbReader): void;
}

interface Layout {
  readonly type: RdbValue['type'];
  /** The encoded fields of each item, in order. */
  readonly item: readonly Part[];
  /** Whether an item count precedes the items. If false, there is exactly one item. */
  readonly isCounted: boolean;
  /** Splits an item that packs several elements into one string, such as a listpack. */
  readonly unpack?: (parts: readonly Buffer[]) => Buffer[];
}

const STRING: Part = { read: (reader) => reader.string(), skip: (reader) => reader.skipString() };
const SCORE: Part = { read: (reader) => reader.take(8), skip: (reader) => reader.skip(8) };
/** A length-prefixed decimal score. Lengths 253 to 255 encode NaN, +inf and -inf. */
const SCORE_TEXT: Part = {
  read(reader) {
    const length = reader.byte();
    const special = { 253: Number.NaN, 254: Number.POSITIVE_INFINITY, 255: Number.NEGATIVE_INFINITY }[length];
    return score(special ?? Number(reader.take(length).toString('latin1')));
  },
  skip(reader) {
    const length = reader.byte();
    if (length < 253) reader.skip(length);
  },
};
/** The quicklist container tag: a single large element, or a listpack. */
const CONTAINER: Part = {
  read: (reader) => Buffer.of(reader.length()),
  skip: (reader) => void reader.length(),
};
const ONE_ELEMENT = 1;
const DOCUMENT: Part = { read: readDocument, skip: (reader) => void skipModule(reader) };

const packed = (type: CollectionType, elements: (bytes: Buffer) => Buffer[], isCounted = false): Layout => ({
  type,
  item: [STRING],
  isCounted,
  unpack: ([bytes = Buffer.alloc(0)]) => (type === 'zset' ? withScores(elements(bytes)) : elements(bytes)),
});

const TYPE_STRING = 0;
/**
 * The type bytes that Cartwheel writes. Redis 7.0 reads all except arrays and documents, and picks its own in-memory
 * encoding on load.
 */
export const WRITTEN_TYPES: Readonly<Record<RdbValue['type'], number>> = {
  string: 0,
  list: 1,
  set: 2,
  hash: 4,
  zset: 5,
  stream: 19,
  array: ARRAY_FORM.type,
  [JSON_TYPE]: MODULE,
};

const LAYOUTS: ReadonlyMap<number, Layout> = new Map([
  [TYPE_STRING, { type: 'string', item: [STRING], isCounted: false }],
  [1, { type: 'list', item: [STRING], isCounted: true }],
  [2, { type: 'set', item: [STRING], isCounted: true }],
  [3, { type: 'zset', item: [STRING, SCORE_TEXT], isCounted: true }],
  [4, { type: 'hash', item: [STRING, STRING], isCounted: true }],
  [5, { type: 'zset', item: [STRING, SCORE], isCounted: true }],
  [
    MODULE,
    { type: JSON_TYPE, item: [DOCUMENT], isCounted: false, unpack: (text) => [Buffer.from(JSON_ROOT), ...text] },
  ],
  [9, packed('hash', zipmapElements)],
  [10, packed('list', ziplistElements)],
  [11, packed('set', intsetElements)],
  [12, packed('zset', ziplistElements)],
  [13, packed('hash', ziplistElements)],
  [14, packed('list', ziplistElements, true)],
  [16, packed('hash', listpackElements)],
  [17, packed('zset', listpackElements)],
  [
    18,
    {
      type: 'list',
      item: [CONTAINER, STRING],
      isCounted: true,
      unpack: ([container, bytes = Buffer.alloc(0)]) =>
        container?.[0] === ONE_ELEMENT ? [bytes] : listpackElements(bytes),
    },
  ],
  [20, packed('set', listpackElements)],
]);

export class UnknownType extends MalformedData {
  constructor({ type }: ValueForm) {
    super(`values of type ${type} are not known: neither Redis up to 8.8 nor Valkey up to 9.1 writes them`);
  }
}

/** Whether Cartwheel can decode this type. */
export function isKnown(form: ValueForm): boolean {
  return streamVersion(form) > 0 || isTimedHash(form) || isArray(form) || LAYOUTS.has(form.type);
}

export function readValue(reader: RdbReader, form: ValueForm): RdbValue {
  const version = streamVersion(form);
  if (version > 0) {
    const elements = runToCompletion(readStream(reader, version)).elements();
    return { type: 'stream', words: elements.flatMap(({ name, value }) => [Buffer.from(name, 'latin1'), value]) };
  }
  const type = typeOf(form);
  const check = new ValueValidator(type);
  const words: Buffer[] = [];
  const expiriesMs: number[] = [];
  for (const batch of partsOf(reader, form)) {
    check.add(batch.words);
    for (const word of batch.words) words.push(word);
    for (const expiryMs of batch.expiriesMs ?? []) expiriesMs.push(expiryMs);
  }
  check.end();
  return expiriesMs.some((expiryMs) => expiryMs > 0) ? { type, words, expiriesMs } : { type, words };
}

/** Yields the words of a non-stream value in small batches as they are read. */
export function* partsOf(reader: RdbReader, form: ValueForm): Generator<Omit<RdbValue, 'type'>, void> {
  if (isTimedHash(form)) {
    for (const fields of timedFields(reader, form)) {
      yield {
        words: fields.flatMap(({ name, value }) => [name, value]),
        expiriesMs: fields.map(({ expiryMs }) => expiryMs),
      };
    }
    return;
  }
  if (isArray(form)) {
    for (const words of arrayElements(reader)) yield { words };
    return;
  }
  const { item, isCounted, unpack } = layoutOf(form);
  for (let left = isCounted ? reader.length() : 1; left > 0; left--) {
    const parts = item.map((part) => part.read(reader));
    yield { words: unpack?.(parts) ?? parts };
  }
}

export function typeOf(form: ValueForm): RdbValue['type'] {
  if (streamVersion(form) > 0) return 'stream';
  if (isArray(form)) return 'array';
  return isTimedHash(form) ? 'hash' : layoutOf(form).type;
}

export function skipValue(reader: RdbReader, form: ValueForm): void {
  const version = streamVersion(form);
  if (version > 0) {
    skipStream(reader, version);
  } else if (isTimedHash(form)) {
    skipTimedHash(reader, form);
  } else if (isArray(form)) {
    skipArray(reader);
  } else {
    const { item, isCounted } = layoutOf(form);
    for (let left = isCounted ? reader.length() : 1; left > 0; left--) for (const part of item) part.skip(reader);
  }
}

function layoutOf(form: ValueForm): Layout {
  const layout = LAYOUTS.get(form.type);
  if (layout === undefined) throw new UnknownType(form);
  return layout;
}

/** Validates the batches that `partsOf` yields. Throws `MalformedData`. */
export class ValueValidator {
  readonly #type: RdbValue['type'];
  readonly #names = new NameSet();
  #isEmpty = true;

  constructor(type: RdbValue['type']) {
    this.#type = type;
  }

  add(words: readonly Buffer[]): void {
    const type = this.#type;
    this.#isEmpty &&= words.length === 0;
    if (type !== 'hash' && type !== 'zset' && type !== 'array') return;
    if (words.length % 2 !== 0) throw new MalformedData('an element has no value');
    for (let at = 0; at < words.length; at += 2) {
      if (!this.#names.add(words[at])) throw new MalformedData('duplicate element');
      if (type === 'zset' && Number.isNaN(words[at + 1].readDoubleLE()))
        throw new MalformedData('a score is not a number');
    }
  }

  end(): void {
    if (this.#isEmpty) throw new MalformedData('a collection is empty');
  }
}

/** Converts the decimal scores of a compact sorted set to doubles. */
function withScores(elements: readonly Buffer[]): Buffer[] {
  return elements.map((element, at) => (at % 2 === 0 ? element : score(scoreIn(element.toString('latin1')))));
}

function scoreIn(text: string): number {
  const infinite = /^([+-]?)inf$/i.exec(text);
  if (infinite !== null) return infinite[1] === '-' ? Number.NEGATIVE_INFINITY : Number.POSITIVE_INFINITY;
  return text === '' ? Number.NaN : Number(text);
}

function score(value: number): Buffer {
  const bytes = Buffer.alloc(8);
  bytes.writeDoubleLE(value);
  return bytes;
}
