/**
 * JSON documents, which Redis stores as the module type `ReJSON-RL` (`module-parts.ts`).
 *
 * ```
 *   7    129 | module type ID u64, of which 10 bits are the encoding | 5 | document, a string | 0
 * ```
 *
 * The document is JSON text in encoding 3, which RedisJSON from 2.0 on and valkey-json load, and CBOR in encoding 4.
 */

import { COST_MS, expectWork } from '../../../cluster/ports/long-work.js';
import { JSON_ROOT, JSON_TYPE } from '../../../cluster/types/json.js';
import type { Element } from '../../../cluster/versioning/collection.js';
import { newElement } from '../../datatypes/new-element.js';
import { moduleCodec } from '../../datatypes/rdb/module-codec.js';
import type { ModuleReader } from '../../datatypes/rdb/module-parts.js';
import type { RdbCodec } from '../../datatypes/rdb/rdb-codec.js';
import { MalformedData, TooLong } from '../../datatypes/rdb/rdb-reader.js';
import { parseCbor } from './cbor.js';
import { flattened } from './document.js';
import { JsonError } from './json-error.js';
import { RESTORED_FACTOR } from './limits.js';
import { parseJson, printJson } from './text.js';

const [TEXT, CBOR] = [3, 4];

export const jsonRdb: RdbCodec = {
  ...moduleCodec({
    name: JSON_TYPE,
    versions: [TEXT, CBOR],
    otherVersions: 'an encoding that only RedisJSON before 2.0 or after 8.8 writes',
    plural: 'JSON documents',
    module: 'a JSON module',
    read: (parts) => [newElement(JSON_ROOT, readDocument(parts))],
    encoder() {
      const elements: Element[] = [];
      return {
        survey: (element) => void elements.push(element),
        begin: (to) => to.string(flattened(elements).value),
        write: () => undefined,
        end: () => undefined,
      };
    },
  }),
  isDumpedWhole: true,
};

/** Returns the document as compact text. It may be longer than a string, because a merge can make it so. */
function readDocument(parts: ModuleReader): Buffer {
  const bytesMax = RESTORED_FACTOR * parts.stringBytesMax;
  const bytes = parts.string(bytesMax);
  expectWork(bytes.length * COST_MS.jsonByte);
  try {
    const text = printJson(parts.version === CBOR ? parseCbor(bytes) : parseJson(bytes));
    if (text.length > bytesMax) throw new TooLong();
    return text;
  } catch (error) {
    throw error instanceof JsonError ? new MalformedData(`invalid JSON document: ${error.message}`) : error;
  }
}
