/** The encoding and memory that Redis 8.8 would report. Cartwheel does not use these encodings itself. */

import { decodeCollection } from '../../../cluster/versioning/collection.js';
import { type ForeignValues, numericOption } from '../../config/redis-options.js';
import { type CollectionSample, scaled } from '../../datatypes/collection-memory.js';
import type { StoredValue } from '../../datatypes/rdb/stored-value.js';
import { typeModule } from '../../types/table.js';
import type { TypeModule } from '../../types/type-module.js';
import { parseInt64 } from '../arguments/words.js';

/** The maximum combined length of a key and a string with Redis's `embstr` encoding. */
const EMBEDDED_BYTES_MAX = 41;

/** `count` is the full element count if `value` is only a sample. */
type Sampled = StoredValue & { readonly count?: number };

/** Returns the encoding's name. `options` holds Redis's size thresholds, such as `hash-max-listpack-entries`. */
export function encodingOf(key: Buffer, stored: Sampled, options: ForeignValues): string {
  const { value, isCollection } = stored;
  if (isCollection) {
    const { type, sample } = sampleOf(stored);
    return type.encoding?.(sample, (name) => numericOption(options, name)) ?? 'raw';
  }
  if (parseInt64(value) !== undefined) return 'int';
  return key.length + value.length <= EMBEDDED_BYTES_MAX ? 'embstr' : 'raw';
}

/** Returns the `MEMORY USAGE` of a collection, excluding its key. */
export function collectionUsage(stored: Sampled, encoding: string): number {
  const { type, sample } = sampleOf(stored);
  return type.memory?.(sample, encoding) ?? scaled(sample, sample.storedBytes);
}

function sampleOf({ value, count = 0 }: Sampled): { readonly type: TypeModule; readonly sample: CollectionSample } {
  const { type, elements } = decodeCollection(value);
  return {
    type: typeModule(type),
    sample: { elements, count: Math.max(count, elements.length), storedBytes: value.length },
  };
}
