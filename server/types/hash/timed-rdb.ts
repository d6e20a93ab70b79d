/**
 * RDB encodings of hashes with field TTLs, by type byte. Times are Unix time in ms.
 *
 * ```
 *   22   count | (expiry, a length; 0: never | field | value) …                           Redis 7.4 release candidates
 *   23   listpack of (field, value, expiry) triples                                       Redis 7.4 release candidates
 *   24   lowest expiry u64 | count | (expiry - lowest + 1; 0: never | field | value) …    Redis 7.4+
 *   25   lowest expiry u64 | listpack as in 23                                            Redis 7.4+
 *   22   count | (field | value | expiry i64; -1: never) …                                Valkey 9.0+
 * ```
 */
import type { Element } from '../../../cluster/versioning/collection.js';
import { listpackElements } from '../../datatypes/rdb/packed.js';
import type { PayloadWriter } from '../../datatypes/rdb/payload-writer.js';
import { MalformedData, type RdbReader } from '../../datatypes/rdb/rdb-reader.js';
import { encodeLength, longLength } from '../../datatypes/rdb/rdb-writer.js';
import { isValkey, type ValueForm } from '../../datatypes/rdb/value-form.js';

interface TimedField {
  readonly name: Buffer;
  readonly value: Buffer;
  /** Unix time in ms, or 0 for no expiry. */
  readonly expiryMs: number;
}

interface Shape {
  /** Whether the fields are preceded by their earliest expiry. */
  readonly hasLowest: boolean;
  readonly isPacked: boolean;
}

const SHAPES: ReadonlyMap<number, Shape> = new Map([
  [22, { hasLowest: false, isPacked: false }],
  [23, { hasLowest: false, isPacked: true }],
  [24, { hasLowest: true, isPacked: false }],
  [25, { hasLowest: true, isPacked: true }],
]);
const VALKEY_HASH = 22;
/** The RDB type written for hashes with field TTLs, and the RDB version that introduced it. */
export const TIMED_HASH: ValueForm = { type: 24, version: 12 };
const TIME_BYTES = 8;
/** The latest field expiry that Redis supports. */
const EXPIRY_MS_MAX = 2 ** 48 - 1;

export function isTimedHash(form: ValueForm): boolean {
  return isValkey(form) ? form.type === VALKEY_HASH : SHAPES.has(form.type);
}

/** Yields the fields in small batches as they are read. */
export function* timedFields(reader: RdbReader, form: ValueForm): Generator<readonly TimedField[], void> {
  if (isValkey(form)) {
    for (let left = reader.length(); left > 0; left--) {
      const [name, value] = [reader.string(), reader.string()];
      const expiryMs = Number(reader.take(TIME_BYTES).readBigInt64LE());
      yield [{ name, value, expiryMs: expiryMs < 0 ? 0 : checkExpiry(Math.max(1, expiryMs)) }];
    }
    return;
  }
  const { hasLowest, isPacked } = SHAPES.get(form.type) as Shape;
  const lowestMs = hasLowest ? Number(reader.take(TIME_BYTES).readBigUInt64LE()) : 1;
  if (isPacked) {
    yield triplets(listpackElements(reader.string()));
    return;
  }
  for (let left = reader.length(); left > 0; left--) {
    const ttl = reader.length();
    const expiryMs = ttl === 0 ? 0 : checkExpiry(lowestMs + ttl - 1);
    yield [{ name: reader.string(), value: reader.string(), expiryMs }];
  }
}

export function skipTimedHash(reader: RdbReader, form: ValueForm): void {
  const shape = isValkey(form) ? undefined : SHAPES.get(form.type);
  if (shape?.hasLowest === true) reader.skip(TIME_BYTES);
  if (shape?.isPacked === true) {
    reader.skipString();
    return;
  }
  for (let left = reader.length(); left > 0; left--) {
    if (shape !== undefined) reader.length();
    reader.skipString();
    reader.skipString();
    if (shape === undefined) reader.skip(TIME_BYTES);
  }
}

/** Encodes the type byte and header. `lowestMs` is the earliest field expiry. */
export function timedHashHeader(count: number, lowestMs: number): Buffer[] {
  const lowest = Buffer.alloc(TIME_BYTES);
  lowest.writeBigUInt64LE(BigInt(lowestMs));
  return [Buffer.of(TIMED_HASH.type), lowest, encodeLength(count)];
}

export function writeTimedField(to: PayloadWriter, { name, value, expiryMs }: Element, lowestMs: number): void {
  to.raw(longLength(BigInt(expiryMs === 0 ? 0 : expiryMs - lowestMs + 1)));
  to.text(name);
  to.string(value);
}

function triplets(elements: readonly Buffer[]): TimedField[] {
  if (elements.length % 3 !== 0) throw new MalformedData('a field has no expiry');
  const fields: TimedField[] = [];
  for (let at = 0; at < elements.length; at += 3) {
    const expiryMs = checkExpiry(Number(elements[at + 2].toString('latin1')));
    fields.push({ name: elements[at], value: elements[at + 1], expiryMs });
  }
  return fields;
}

function checkExpiry(expiryMs: number): number {
  if (!Number.isInteger(expiryMs) || expiryMs < 0) throw new MalformedData('a field has an invalid expiry');
  return Math.min(expiryMs, EXPIRY_MS_MAX);
}
