/** The `OBJECT ENCODING` that Redis 8.8 would report. Cartwheel does not use these encodings itself. */

import { JSON_TYPE } from '../../../cluster/types/json.js';
import { type Collection, decodeCollection } from '../../../cluster/versioning/collection.js';
import { type ForeignValues, numericOption } from '../../config/redis-options.js';
import type { StoredValue } from '../../datatypes/rdb/stored-value.js';
import { parseInt64 } from '../arguments/words.js';

/** The maximum combined length of a key and a string with Redis's `embstr` encoding. */
const EMBEDDED_BYTES_MAX = 41;
/** The default size limit of a list in one listpack, and the typical overhead of an element. */
const LIST_BYTES_MAX = 8192;
const LIST_ELEMENT_BYTES = 2;

/** Returns the encoding's name. `options` holds Redis's size thresholds, such as `hash-max-listpack-entries`. */
export function encodingOf(
  key: Buffer,
  stored: StoredValue & { readonly count?: number },
  options: ForeignValues,
): string {
  const { value, isCollection, count = 0 } = stored;
  if (isCollection) return collectionEncoding(decodeCollection(value), count, options);
  if (parseInt64(value) !== undefined) return 'int';
  return key.length + value.length <= EMBEDDED_BYTES_MAX ? 'embstr' : 'raw';
}

function collectionEncoding(
  { type, elements }: Pick<Collection, 'type' | 'elements'>,
  count: number,
  options: ForeignValues,
): 'raw' | 'sliced-array' | 'stream' | 'quicklist' | 'intset' | 'listpack' | 'listpackex' | 'hashtable' | 'skiplist' {
  const fits = (entries: string, bytes = Number.POSITIVE_INFINITY): boolean =>
    Math.max(count, elements.length) <= numericOption(options, entries) &&
    elements.every(({ name, value }) => name.length <= bytes && value.length <= bytes);
  switch (type) {
    case JSON_TYPE:
      return 'raw';
    case 'stream':
      return 'stream';
    case 'array':
      return 'sliced-array';
    case 'list': {
      const limit = numericOption(options, 'list-max-listpack-size');
      const length = Math.max(count, elements.length);
      const bytes =
        (elements.reduce((sum, { value }) => sum + value.length + LIST_ELEMENT_BYTES, 0) * length) / elements.length;
      // A negative limit selects a size: -1 is 4 KiB, -2 is 8 KiB, and so on.
      const isSmall =
        limit < 0 ? bytes <= LIST_BYTES_MAX * 2 ** (-limit - 2) : length <= limit && bytes <= LIST_BYTES_MAX;
      return isSmall ? 'listpack' : 'quicklist';
    }
    case 'set': {
      const areIntegers = fits('set-max-intset-entries') && elements.every(({ name }) => isInteger(name));
      if (areIntegers) return 'intset';
      return fits('set-max-listpack-entries', numericOption(options, 'set-max-listpack-value'))
        ? 'listpack'
        : 'hashtable';
    }
    case 'hash':
      if (!fits('hash-max-listpack-entries', numericOption(options, 'hash-max-listpack-value'))) return 'hashtable';
      return elements.some(({ expiryMs }) => expiryMs !== 0) ? 'listpackex' : 'listpack';
    case 'zset':
      return fits('zset-max-listpack-entries', numericOption(options, 'zset-max-listpack-value'))
        ? 'listpack'
        : 'skiplist';
  }
}

function isInteger(text: string): boolean {
  return parseInt64(Buffer.from(text, 'latin1')) !== undefined;
}
