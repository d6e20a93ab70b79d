/** The `OBJECT ENCODING` that Redis 7.0 would report. Cartwheel does not use these encodings itself. */
import { type Collection, decodeCollection } from '../../../cluster/versioning/collection.js';
import { type ForeignValues, numericOption } from '../../config/redis-options.js';
import type { StoredValue } from '../../datatypes/rdb/stored-value.js';
import { parseInt64 } from '../arguments/words.js';

/** The maximum length of a string with Redis's `embstr` encoding. */
const EMBEDDED_BYTES_MAX = 44;

/** Returns the encoding's name. `options` holds Redis's size thresholds, such as `hash-max-listpack-entries`. */
export function encodingOf(stored: StoredValue & { readonly count?: number }, options: ForeignValues): string {
  const { value, isCollection, count = 0 } = stored;
  if (isCollection) return collectionEncoding(decodeCollection(value), count, options);
  if (parseInt64(value) !== undefined) return 'int';
  return value.length <= EMBEDDED_BYTES_MAX ? 'embstr' : 'raw';
}

function collectionEncoding(
  { type, elements }: Pick<Collection, 'type' | 'elements'>,
  count: number,
  options: ForeignValues,
): 'sliced-array' | 'stream' | 'quicklist' | 'intset' | 'listpack' | 'hashtable' | 'skiplist' {
  const fits = (entries: string, bytes = Number.POSITIVE_INFINITY): boolean =>
    Math.max(count, elements.length) <= numericOption(options, entries) &&
    elements.every(({ name, value }) => name.length <= bytes && value.length <= bytes);
  switch (type) {
    case 'stream':
      return 'stream';
    case 'array':
      return 'sliced-array';
    case 'list':
      return 'quicklist';
    case 'set': {
      const areIntegers = fits('set-max-intset-entries') && elements.every(({ name }) => isInteger(name));
      return areIntegers ? 'intset' : 'hashtable';
    }
    case 'hash':
      return fits('hash-max-listpack-entries', numericOption(options, 'hash-max-listpack-value'))
        ? 'listpack'
        : 'hashtable';
    case 'zset':
      return fits('zset-max-listpack-entries', numericOption(options, 'zset-max-listpack-value'))
        ? 'listpack'
        : 'skiplist';
  }
}

function isInteger(text: string): boolean {
  return parseInt64(Buffer.from(text, 'latin1')) !== undefined;
}
