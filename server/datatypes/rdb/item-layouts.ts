/** Building blocks for the layouts and encoders of `item-codec.ts`. */

import type { Element } from '../../../cluster/versioning/collection.js';
import type { Layout } from './item-codec.js';
import { RDB_VERSION, type RdbEncoder } from './rdb-codec.js';
import type { RdbReader } from './rdb-reader.js';

export interface Part {
  read(reader: RdbReader): Buffer;
  skip(reader: RdbReader): void;
}

export const STRING: Part = { read: (reader) => reader.string(), skip: (reader) => reader.skipString() };

/** A count, and as many items of these parts. `unpack` splits an item that holds several elements. */
export function counted(item: readonly Part[], unpack = (parts: Buffer[]): Buffer[] => parts): Layout {
  return {
    *batches(reader) {
      for (let left = reader.length(); left > 0; left--) yield { words: unpack(item.map((part) => part.read(reader))) };
    },
    skip(reader) {
      for (let left = reader.length(); left > 0; left--) for (const part of item) part.skip(reader);
    },
  };
}

/** One string that holds all elements, such as a listpack. */
export function packed(unpack: (bytes: Buffer) => Buffer[]): Layout {
  return { batches: (reader) => [{ words: unpack(reader.string()) }], skip: STRING.skip };
}

/** Writes the type byte, the count and the elements, which Redis 7.0 reads. It picks its own encoding on load. */
export function countedEncoder(type: number, write: RdbEncoder['write']): RdbEncoder {
  let count = 0;
  return {
    survey: () => void count++,
    begin(to) {
      to.raw(Buffer.of(type));
      to.length(count);
      return [];
    },
    write,
    end: () => RDB_VERSION.redis70,
  };
}

/** Returns an element's name as a command argument. */
export function nameWord({ name }: Pick<Element, 'name'>): Buffer {
  return Buffer.from(name, 'latin1');
}
