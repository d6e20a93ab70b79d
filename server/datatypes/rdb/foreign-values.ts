/**
 * Identifies and skips values of unsupported types: all module types but JSON.
 *
 * ```
 *   7    id of the module's type | part … | 0                                       part: code | data, see below
 * ```
 *
 * A module type ID consists of nine 6-bit characters and a 10-bit version.
 */
import { JSON_TYPE } from '../../../cluster/types/json.js';
import { isDocumentAt, MODULE } from '../../types/json/rdb.js';
import { MalformedData, RdbReader } from './rdb-reader.js';
import type { ValueForm } from './value-form.js';

const NAME_CHARS = 9;
const CHARS = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_';
const VERSION_BITS = 10n;
const UNSIGNED = 2;
const STRING = 5;
const LEADING_PARTS = 3;
/** The prefix of each description that covers several indexes. */
export const SEARCH_INDEXES = 'search indexes';

const skipLength = (reader: RdbReader): void => void reader.length();
const skipEight = (reader: RdbReader): void => reader.skip(8);
const skipString = (reader: RdbReader): void => reader.skipString();

/** Skip functions by opcode. Module data is a sequence of opcode-prefixed parts, ended by opcode 0. */
const MODULE_PARTS: ReadonlyMap<number, (reader: RdbReader) => void> = new Map([
  [1, skipLength],
  [UNSIGNED, skipLength],
  [3, (reader: RdbReader) => reader.skip(4)],
  [4, skipEight],
  [STRING, skipString],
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
  const name = readTypeName(reader);
  skipParts(reader);
  return name;
}

/**
 * Skips the data that a module stores outside keys, and describes it. Returns undefined if it holds only zeros, which
 * is what an unused module writes.
 */
export function skipModuleData(reader: RdbReader): string | undefined {
  const name = readTypeName(reader);
  const leading: { readonly code: number; readonly bytes: Buffer }[] = [];
  let hasContent = false;
  skipParts(reader, (code, start) => {
    const bytes = reader.bytes.subarray(start, reader.at);
    // The first part only says whether the data precedes the keys.
    hasContent ||= leading.length > 0 && bytes.some(Boolean);
    if (leading.length < LEADING_PARTS) leading.push({ code, bytes });
  });
  if (!hasContent) return undefined;
  const [, first, second] = leading;
  // valkey-search begins with its version and a count of sections, and RediSearch with a count of indexes.
  if (name === 'Vk-Search') return second?.bytes.some(Boolean) ? `${SEARCH_INDEXES} of valkey-search` : undefined;
  if (name !== 'ft_index0' || first.code !== UNSIGNED || second?.code !== STRING)
    return `data of the module type ${name}`;
  // Finding the other names would need the layout of an index, which changes with most releases.
  const others = new RdbReader(first.bytes).length() - 1;
  const index = new RdbReader(second.bytes).string().toString('latin1').replace(/\0$/, '');
  return `${SEARCH_INDEXES} of RediSearch: ${JSON.stringify(index)}${others > 0 ? ` and ${others} more` : ''}`;
}

function readTypeName(reader: RdbReader): string {
  let id = reader.long() >> VERSION_BITS;
  let name = '';
  for (let left = NAME_CHARS; left > 0; left--) {
    name = CHARS[Number(id & 63n)] + name;
    id >>= 6n;
  }
  return name;
}

/**
 * Skips the key metadata that modules can attach since Redis 8.6: count | (class u32 | part … | 0) … Returns whether
 * there was any.
 */
export function skipKeyMetadata(reader: RdbReader): boolean {
  const count = reader.length();
  for (let left = count; left > 0; left--) {
    reader.skip(4);
    skipParts(reader);
  }
  return count > 0;
}

/** `visit` receives each part's opcode and start, when the reader is at its end. */
function skipParts(reader: RdbReader, visit?: (code: number, start: number) => void): void {
  for (let code = reader.length(); code !== 0; code = reader.length()) {
    const skip = MODULE_PARTS.get(code);
    if (skip === undefined) throw new MalformedData(`module data has the unknown opcode ${code}`);
    const start = reader.at;
    skip(reader);
    visit?.(code, start);
  }
}
