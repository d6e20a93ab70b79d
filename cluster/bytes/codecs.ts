/**
 * Composable binary codecs. Fields are written in sequence, little-endian. A list is a u32 count followed by its items.
 * Code that runs for each request uses `byte-fields.ts` directly instead, and is marked as a hot path.
 */
import { FieldReader, FieldWriter, MalformedFields, readEach } from './byte-fields.js';

/** `read` throws `MalformedFields`. Its result may be a slice of the input. */
export interface Codec<T> {
  write(to: FieldWriter, value: T): void;
  read(from: FieldReader): T;
}

export type ValueOf<C> = C extends Codec<infer T> ? T : never;

export function encode<T>(codec: Codec<T>, value: T): Buffer {
  const writer = new FieldWriter();
  codec.write(writer, value);
  return writer.finish();
}

/** Throws `MalformedFields`. */
export function decode<T>(codec: Codec<T>, bytes: Buffer): T {
  const reader = new FieldReader(bytes);
  const value = codec.read(reader);
  reader.end();
  return value;
}

export const U8: Codec<number> = { write: (to, value) => to.u8(value), read: (from) => from.u8() };
export const U16: Codec<number> = { write: (to, value) => to.u16(value), read: (from) => from.u16() };
export const U32: Codec<number> = { write: (to, value) => to.u32(value), read: (from) => from.u32() };
export const U64: Codec<number> = { write: (to, value) => to.u64(value), read: (from) => from.u64() };
export const FLAG: Codec<boolean> = { write: (to, value) => to.u8(Number(value)), read: (from) => from.u8() !== 0 };
/** A length-prefixed binary string. */
export const TEXT: Codec<string> = { write: (to, value) => to.text(value), read: (from) => from.text() };
export const UTF8: Codec<string> = {
  write: (to, value) => to.bytes(Buffer.from(value)),
  read: (from) => from.bytes().toString(),
};
export const BYTES: Codec<Buffer> = { write: (to, value) => to.bytes(value), read: (from) => from.bytes() };
/** The bytes up to the end of the message. */
export const REST: Codec<Buffer> = { write: (to, value) => to.raw(value), read: (from) => from.upTo(0) };
export const F64: Codec<number> = { write: (to, value) => to.f64(value), read: (from) => from.f64() };
export const NO_FIELDS: Codec<null> = { write: () => undefined, read: () => null };

export function rawOf(bytes: number): Codec<Buffer> {
  return { write: (to, value) => to.raw(value), read: (from) => from.raw(bytes) };
}

export function hexOf(bytes: number): Codec<string> {
  return { write: (to, value) => to.hex(value, bytes), read: (from) => from.hex(bytes) };
}

/** Codec for an enum, encoded as a u8 index into `values`. */
export function enumOf<const T>(values: readonly T[]): Codec<T> {
  const index = where(U8, (at) => at < values.length, 'unknown enum code');
  return { write: (to, value) => to.u8(values.indexOf(value)), read: (from) => values[index.read(from)] };
}

/** Adds validation to a codec: `read` throws `MalformedFields` if `isValid` fails. */
export function where<T>(codec: Codec<T>, isValid: (value: T) => boolean, reason: string): Codec<T> {
  return {
    write: codec.write,
    read(from) {
      const value = codec.read(from);
      if (!isValid(value)) throw new MalformedFields(reason);
      return value;
    },
  };
}

/** Codec for a value whose shape differs from that of its encoded fields. */
export function mapped<Fields, T>(
  codec: Codec<Fields>,
  { toValue, toFields }: { toValue: (fields: Fields) => T; toFields: (value: T) => NoInfer<Fields> },
): Codec<T> {
  return { write: (to, value) => codec.write(to, toFields(value)), read: (from) => toValue(codec.read(from)) };
}

/** Prefixes the value with a constant u8, such as a format version or a status. */
export function prefixed<T>(first: number, codec: Codec<T>): Codec<T> {
  return {
    write: (to, value) => codec.write(to.u8(first), value),
    read(from) {
      const found = from.u8();
      if (found !== first) throw new MalformedFields(`a message starts with ${found} instead of ${first}`);
      return codec.read(from);
    },
  };
}

export function listOf<T>(item: Codec<T>, count = U32): Codec<readonly T[]> {
  return {
    write(to, items) {
      count.write(to, items.length);
      for (const each of items) item.write(to, each);
    },
    read: (from) => readEach(from, () => item.read(from), count.read(from)),
  };
}

/** Codec for a list of exactly `length` items, without a count prefix. */
export function arrayOf<T>(item: Codec<T>, length: number): Codec<readonly T[]> {
  return listOf(item, { write: () => undefined, read: () => length });
}

/** Codec for a list that has no count prefix and extends to the end of the message. */
export function restOf<T>(item: Codec<T>): Codec<readonly T[]> {
  return {
    write(to, items) {
      for (const each of items) item.write(to, each);
    },
    read(from) {
      const items: T[] = [];
      while (!from.isAtEnd()) items.push(item.read(from));
      return items;
    },
  };
}

export function mapOf<K, V>(key: Codec<K>, value: Codec<V>): Codec<ReadonlyMap<K, V>> {
  return {
    write(to, map) {
      to.u32(map.size);
      for (const [name, each] of map) {
        key.write(to, name);
        value.write(to, each);
      }
    },
    read: (from) => new Map(readEach(from, () => [key.read(from), value.read(from)] as const)),
  };
}

/** Codec for an optional value, prefixed with a u8 presence flag. By default, the flag must be 0 or 1. */
export function maybe<T>(codec: Codec<T>, isPresent = enumOf([false, true])): Codec<T | undefined> {
  return {
    write(to, value) {
      to.u8(Number(value !== undefined));
      if (value !== undefined) codec.write(to, value);
    },
    read: (from) => (isPresent.read(from) ? codec.read(from) : undefined),
  };
}

/** Codec for an optional value that is absent if the message ends before it. */
export function trailing<T>(codec: Codec<T>): Codec<T | undefined> {
  return {
    write(to, value) {
      if (value !== undefined) codec.write(to, value);
    },
    read: (from) => (from.isAtEnd() ? undefined : codec.read(from)),
  };
}

/** A struct whose fields are encoded in the order in which `codecs` lists them. */
export function fieldsOf<T>(codecs: { readonly [K in keyof T]-?: Codec<T[K]> }): Codec<T> {
  const names = Object.keys(codecs) as (keyof T)[];
  return {
    write(to, value) {
      for (const name of names) codecs[name].write(to, value[name]);
    },
    read(from) {
      const value = {} as T;
      for (const name of names) value[name] = codecs[name].read(from);
      return value;
    },
  };
}

/** The code and the fields of each variant, by its name. */
type Variants = Record<string, readonly [code: number, fields: Record<string, Codec<unknown>>]>;
type Variant<Tag extends string, V extends Variants> = {
  [Name in keyof V]: Record<Tag, Name> & { readonly [Field in keyof V[Name][1]]: ValueOf<V[Name][1][Field]> };
}[keyof V];

/** Codec for a union discriminated by the property `tag`. Encodes the variant's code as a u8, then its fields. */
export function oneOf<Tag extends string, V extends Variants>(tag: Tag, variants: V): Codec<Variant<Tag, V>> {
  const byCode = new Map<number, Codec<unknown>>();
  for (const [name, [code, fields]] of Object.entries(variants)) {
    byCode.set(code, fieldsOf({ [tag]: { write: (to: FieldWriter) => to.u8(code), read: () => name }, ...fields }));
  }
  const variant = (code: number): Codec<Variant<Tag, V>> => {
    const codec = byCode.get(code);
    if (codec === undefined) throw new MalformedFields(`unknown ${tag} ${code}`);
    return codec as Codec<Variant<Tag, V>>;
  };
  return {
    write: (to, value) => variant(variants[value[tag]][0]).write(to, value),
    read: (from) => variant(from.u8()).read(from),
  };
}
