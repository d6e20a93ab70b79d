/** Describes and skips what Cartwheel cannot hold: values of other module types, and the data of modules. */

import { withAdvice } from '../../types/refused-types.js';
import type { IndexArguments } from './index-aux.js';
import { MODULE, PART, readModuleId, skipParts } from './module-parts.js';
import { RdbReader } from './rdb-reader.js';
import { readRediSearchIndexes } from './redisearch-indexes.js';
import type { ValueForm } from './value-form.js';
import { moduleNamed } from './value-types.js';

const LEADING_PARTS = 3;
const REDISEARCH = 'ft_index0';
/** The prefix of each description that covers several indexes. */
export const SEARCH_INDEXES = 'search indexes';

/** Names the type of a value that starts at `at`, and says what to use instead. Undefined if it is not foreign. */
export function foreignType(form: ValueForm, bytes: Buffer, at: number): string | undefined {
  if (form.type !== MODULE) return undefined;
  const { name, version } = readModuleId(new RdbReader(bytes.subarray(at)));
  const known = moduleNamed(name)?.rdb.module;
  if (known === undefined) return withAdvice(`${name}, a module type`, name);
  if (known.versions.includes(version)) return undefined;
  const supported = known.versions.join(' and ');
  return `${name}, in ${known.otherVersions ?? `encoding ${version}; only encoding ${supported} is supported`}`;
}

/** What a module stores outside keys. */
interface ModuleData {
  readonly indexes: readonly IndexArguments[];
  /** Describes the rest. */
  readonly skipped: readonly string[];
}

export function readModuleData(reader: RdbReader): ModuleData {
  const { name, version } = readModuleId(reader);
  const start = reader.at;
  const description = skipModuleData(reader, name);
  const indexes = name === REDISEARCH && readRediSearchIndexes(reader.bytes.subarray(start, reader.at), version);
  if (!indexes) return { indexes: [], skipped: description === undefined ? [] : [description] };
  return {
    indexes: indexes.map(({ args }) => args),
    skipped: indexes.flatMap(({ args, additions }) =>
      additions.map((what) => `the ${what} of search index ${JSON.stringify(args[0].toString('latin1'))}`),
    ),
  };
}

/** Returns undefined if the data holds only zeros, which is what an unused module writes. */
function skipModuleData(reader: RdbReader, name: string): string | undefined {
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
  if (name !== REDISEARCH || first.code !== PART.unsigned || second?.code !== PART.string)
    return `data of the module type ${name}`;
  // Finding the other names would need the layout of an index, which is unknown for this release.
  const others = new RdbReader(first.bytes).length() - 1;
  const index = new RdbReader(second.bytes).string().toString('latin1').replace(/\0$/, '');
  return `${SEARCH_INDEXES} of RediSearch: ${JSON.stringify(index)}${others > 0 ? ` and ${others} more` : ''}`;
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
