/** Reads the CBOR of RedisJSON 8.8, which packs numeric arrays as tagged little-endian bytes (RFC 8746). */

import { isUtf8 } from 'node:buffer';
import { type Token, Tokenizer, Type } from 'cborg';
import { FLOAT_WIDTHS, type FloatWidth, floatOf } from './float-widths.js';
import { JsonError } from './json-error.js';
import { DEPTH_MAX } from './limits.js';
import { arrayOf, integerOrDouble, type Json, objectOf } from './value.js';

type Packing = readonly [bytes: number, read: (from: Buffer, at: number) => Json];

const unsigned = (bytes: number): Packing => [bytes, (from, at) => BigInt(from.readUIntLE(at, bytes))];
const signed = (bytes: number): Packing => [bytes, (from, at) => BigInt(from.readIntLE(at, bytes))];
const float = (bytes: number, width: FloatWidth): Packing => [
  bytes,
  (from, at) => floatOf(from.readUIntLE(at, bytes), width),
];

const PACKINGS = new Map<unknown, Packing>([
  [64, unsigned(1)],
  [69, unsigned(2)],
  [70, unsigned(4)],
  [71, [8, (from, at) => from.readBigUInt64LE(at)]],
  [72, signed(1)],
  [77, signed(2)],
  [78, signed(4)],
  [79, [8, (from, at) => from.readBigInt64LE(at)]],
  [84, float(2, FLOAT_WIDTHS.FP16)],
  [85, float(4, FLOAT_WIDTHS.FP32)],
  [86, [8, (from, at) => from.readDoubleLE(at)]],
  [65536, float(2, FLOAT_WIDTHS.BF16)],
]);
const SCALARS: readonly Type[] = [Type.float, Type.true, Type.false, Type.null];

/** Throws `JsonError`. */
export function parseCbor(bytes: Buffer): Json {
  const reader = new CborReader(bytes);
  const value = reader.value(reader.next(), 0);
  return reader.isDone ? value : invalid('it has trailing bytes');
}

class CborReader {
  readonly #tokens: Tokenizer;

  constructor(bytes: Buffer) {
    this.#tokens = new Tokenizer(bytes, { allowBigInt: true, allowIndefinite: true, retainStringBytes: true });
  }

  next(): Token {
    if (this.#tokens.done()) invalid('it is truncated');
    try {
      return this.#tokens.next();
    } catch (error) {
      return invalid(error instanceof Error ? error.message : `${error}`);
    }
  }

  get isDone(): boolean {
    return this.#tokens.done();
  }

  /** `depth` is the number of containers around the value. */
  value(token: Token, depth: number): Json {
    const { type, value } = token;
    if (type === Type.uint || type === Type.negint) return integerOrDouble(BigInt(value));
    if (type !== Type.array && type !== Type.map && type !== Type.tag)
      return SCALARS.includes(type) ? finite(value) : textOf(token);
    if (depth >= DEPTH_MAX) invalid('it is nested too deeply');
    if (type !== Type.tag) return this.#container(type === Type.map, value, depth + 1);
    return unpacked(PACKINGS.get(value) ?? invalid(`the tag ${value} is unknown`), this.next());
  }

  /** `count` is infinite if a break ends the container. */
  #container(isObject: boolean, count: number, depth: number): Json {
    const names: string[] = [];
    const values: Json[] = [];
    for (let left = count; left > 0; left--) {
      const token = this.next();
      if (token.type === Type.break && count === Number.POSITIVE_INFINITY) break;
      if (isObject) names.push(textOf(token));
      values.push(this.value(isObject ? this.next() : token, depth));
    }
    return isObject ? objectOf(names, values) : arrayOf(values);
  }
}

function unpacked([size, read]: Packing, { type, value }: Token): Json {
  if (type !== Type.bytes || value.length % size !== 0) invalid('a packed array is damaged');
  const bytes = Buffer.from(value);
  return arrayOf(Array.from({ length: bytes.length / size }, (_, at) => finite(read(bytes, at * size))));
}

function finite(value: Json): Json {
  return typeof value === 'number' && !Number.isFinite(value) ? invalid('a number is not finite') : value;
}

function textOf({ type, byteValue = Buffer.alloc(0) }: Token): string {
  if (type !== Type.string) invalid(`a ${type.name} is in the wrong place`);
  return isUtf8(byteValue) ? Buffer.from(byteValue).toString() : invalid('a string is not UTF-8');
}

function invalid(reason: string): never {
  throw new JsonError(`${reason} (CBOR)`);
}
