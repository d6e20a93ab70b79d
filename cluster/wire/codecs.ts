/** Bytes that follow from the shape of a value: its fields one after the other, little-endian. A list has a u32 count before its items. */
import { type FieldReader, type FieldWriter, readEach } from './byte-fields.js';

/** `read` throws `MalformedFields`. What it gives may be a slice of the input. */
export interface Codec<T> {
  write(to: FieldWriter, value: T): void;
  read(from: FieldReader): T;
}

export const U8: Codec<number> = { write: (to, value) => to.u8(value), read: (from) => from.u8() };
export const U32: Codec<number> = { write: (to, value) => to.u32(value), read: (from) => from.u32() };
export const U64: Codec<number> = { write: (to, value) => to.u64(value), read: (from) => from.u64() };
export const FLAG: Codec<boolean> = { write: (to, value) => to.u8(Number(value)), read: (from) => from.u8() !== 0 };
/** A binary string, behind its length. */
export const TEXT: Codec<string> = { write: (to, value) => to.text(value), read: (from) => from.text() };
export const NO_FIELDS: Codec<null> = { write: () => undefined, read: () => null };

export function listOf<T>(item: Codec<T>): Codec<readonly T[]> {
  return {
    write(to, items) {
      to.u32(items.length);
      for (const each of items) item.write(to, each);
    },
    read: (from) => readEach(from, () => item.read(from)),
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

/** A u8 says whether the value follows. */
export function maybe<T>(codec: Codec<T>): Codec<T | undefined> {
  return {
    write(to, value) {
      to.u8(Number(value !== undefined));
      if (value !== undefined) codec.write(to, value);
    },
    read: (from) => (from.u8() === 0 ? undefined : codec.read(from)),
  };
}

/** The fields, in the order in which they stand here. */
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
