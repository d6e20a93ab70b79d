/**
 * Values of types that there are not here: how they are named, and where they end.
 *
 * ```
 *   7    id of the module's type | part … | 0                                       part: code | data, see below
 * ```
 *
 * An id of a type has nine characters of six bits, and a version of ten.
 */
import { MalformedData, type RdbReader } from './rdb-reader.js';
import type { ValueForm } from './value-form.js';

const MODULE = 7;
const NAME_CHARS = 9;
const CHARS = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_';
const VERSION_BITS = 10n;

const skipLength = (reader: RdbReader): void => void reader.length();
const skipEight = (reader: RdbReader): void => reader.skip(8);
const skipString = (reader: RdbReader): void => reader.skipString();

/** What a module writes: a code before each part, until 0. */
const MODULE_PARTS: ReadonlyMap<number, (reader: RdbReader) => void> = new Map([
  [1, skipLength],
  [2, skipLength],
  [3, (reader: RdbReader) => reader.skip(4)],
  [4, skipEight],
  [5, skipString],
]);

export type ForeignKind = 'module';

/** Undefined: the value is of a type of Redis itself, or of an unknown one. */
export function foreignKind(form: ValueForm): ForeignKind | undefined {
  return form.type === MODULE ? 'module' : undefined;
}

/** Returns what people call the type of such a value. */
export function skipForeign(reader: RdbReader): string {
  return `${skipModule(reader)}, which a module brings`;
}

/** The id of a module's type, and what it has written. Returns the name of the type. */
export function skipModule(reader: RdbReader): string {
  let id = reader.long() >> VERSION_BITS;
  skipParts(reader);
  let name = '';
  for (let left = NAME_CHARS; left > 0; left--) {
    name = CHARS[Number(id & 63n)] + name;
    id >>= 6n;
  }
  return name;
}

/** What modules of Redis from 8.6 on have attached to a key: count | (class u32 | part … | 0) … */
export function skipKeyMetadata(reader: RdbReader): void {
  for (let left = reader.length(); left > 0; left--) {
    reader.skip(4);
    skipParts(reader);
  }
}

function skipParts(reader: RdbReader): void {
  for (let code = reader.length(); code !== 0; code = reader.length()) {
    const skip = MODULE_PARTS.get(code);
    if (skip === undefined) throw new MalformedData(`a module has written ${code}, which is no type of data`);
    skip(reader);
  }
}
