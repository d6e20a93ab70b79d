/** Reads the CBOR of RedisJSON 8.8, which packs numeric arrays as tagged little-endian bytes (RFC 8746). */

import { isUtf8 } from 'node:buffer';
import { type Token, Tokenizer, Type } from 'cborg';
import { FLOAT_WIDTHS, type FloatWidth, floatOf, narrowed } from '../json/float-widths.js';
import { JsonError } from '../json/json-error.js';
import { integerOrDouble, type Json, JsonBuilder } from '../json/value.js';

type Packing = readonly [bytes: number, read: (from: Buffer, at: number) => Json];

const unsigned = (bytes: number): Packing => [bytes, (from, at) => BigInt(from.readUIntLE(at, bytes))];
const signed = (bytes: number): Packing => [bytes, (from, at) => BigInt(from.readIntLE(at, bytes))];
const float = (bytes: number, width: FloatWidth): Packing => [
  bytes,
  (from, at) => narrowed(floatOf(from.readUIntLE(at, bytes), width), width),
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
  reader.value(reader.next());
  return reader.end();
}

class CborReader {
  readonly #builder = new JsonBuilder();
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

  value(token: Token): void {
    const { type, value } = token;
    if (type === Type.array || type === Type.map) this.#container(type === Type.map ? 'object' : 'array', value);
    else if (type === Type.tag)
      this.#packed(PACKINGS.get(value) ?? invalid(`the tag ${value} is unknown`), this.next());
    else if (type === Type.uint || type === Type.negint) this.#builder.add(integerOrDouble(BigInt(value)));
    else this.#builder.add(SCALARS.includes(type) ? value : textOf(token));
  }

  end(): Json {
    return this.#tokens.done() ? this.#builder.result : invalid('it has trailing bytes');
  }

  /** `count` is infinite if a break ends the container. */
  #container(kind: 'array' | 'object', count: number): void {
    this.#builder.begin(kind);
    for (let left = count; left > 0; left--) {
      const token = this.next();
      if (token.type === Type.break && count === Number.POSITIVE_INFINITY) break;
      if (kind === 'object') this.#builder.name(textOf(token));
      this.value(kind === 'object' ? this.next() : token);
    }
    this.#builder.end();
  }

  #packed([size, read]: Packing, { type, value }: Token): void {
    if (type !== Type.bytes || value.length % size !== 0) invalid('a packed array is damaged');
    const bytes = Buffer.from(value);
    this.#builder.begin('array');
    for (let at = 0; at < bytes.length; at += size) this.#builder.add(read(bytes, at));
    this.#builder.end();
  }
}

function textOf({ type, byteValue = Buffer.alloc(0) }: Token): string {
  if (type !== Type.string) invalid(`a ${type.name} is in the wrong place`);
  return isUtf8(byteValue) ? Buffer.from(byteValue).toString() : invalid('a string is not UTF-8');
}

function invalid(reason: string): never {
  throw new JsonError(`ERR invalid CBOR: ${reason}`);
}
