/**
 * Identifies and skips values of unsupported types: all module types but JSON.
 *
 * ```
 *   7    id of the module's type | part … | 0                                       part: code | data, see below
 * ```
 *
 * A module type ID consists of nine 6-bit characters and a 10-bit version.
 */
import { JSON_TYPE } from '../../../cluster/versioning/json-type.js';
import { isDocumentAt, MODULE } from './json-value.js';
import { MalformedData, type RdbReader } from './rdb-reader.js';
import type { ValueForm } from './value-form.js';

const NAME_CHARS = 9;
const CHARS = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_';
const VERSION_BITS = 10n;

const skipLength = (reader: RdbReader): void => void reader.length();
const skipEight = (reader: RdbReader): void => reader.skip(8);
const skipString = (reader: RdbReader): void => reader.skipString();

/** Skip functions by opcode. Module data is a sequence of opcode-prefixed parts, ended by opcode 0. */
const MODULE_PARTS: ReadonlyMap<number, (reader: RdbReader) => void> = new Map([
  [1, skipLength],
  [2, skipLength],
  [3, (reader: RdbReader) => reader.skip(4)],
  [4, skipEight],
  [5, skipString],
]);

export type ForeignKind = 'module';

/** Returns undefined for supported and unknown types. The value starts at `at`. */
export function foreignKind(form: ValueForm, bytes: Buffer, at: number): ForeignKind | undefined {
  return form.type === MODULE && !isDocumentAt(bytes, at) ? 'module' : undefined;
}

/** Skips a module value and returns a description of its type. */
export function skipForeign(reader: RdbReader): string {
  const name = skipModule(reader);
  return name === JSON_TYPE
    ? `${name}, in an encoding that only RedisJSON before 2.0 or after 8.8 writes`
    : `${name}, a module type`;
}

/** Skips a module's type ID and data. Returns the type name. */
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

/** Skips the key metadata that modules can attach since Redis 8.6: count | (class u32 | part … | 0) … */
export function skipKeyMetadata(reader: RdbReader): void {
  for (let left = reader.length(); left > 0; left--) {
    reader.skip(4);
    skipParts(reader);
  }
}

function skipParts(reader: RdbReader): void {
  for (let code = reader.length(); code !== 0; code = reader.length()) {
    const skip = MODULE_PARTS.get(code);
    if (skip === undefined) throw new MalformedData(`module data has the unknown opcode ${code}`);
    skip(reader);
  }
}
