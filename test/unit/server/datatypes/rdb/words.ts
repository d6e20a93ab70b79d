/** `DUMP` payloads as flat lists of words, which tests can write and compare. */

import { runToCompletion } from '../../../../../cluster/collections/key-command.js';
import type { CollectionType } from '../../../../../cluster/versioning/collection.js';
import { newElement } from '../../../../../server/datatypes/new-element.js';
import { decodeForRestore, type PayloadError } from '../../../../../server/datatypes/rdb/restored-value.js';
import { dumpedElements, stringPayload } from '../../../../../server/datatypes/rdb/value-payload.js';

/**
 * `words` holds a single string, the members of a list or set, or alternating names and values of elements. `expiriesMs`
 * is set if a field of a hash expires.
 */
export interface RdbValue {
  readonly type: 'string' | CollectionType;
  readonly words: readonly Buffer[];
  readonly expiriesMs?: readonly number[];
}

/** Omits the TTLs of fields. */
export function dumped({ type, words }: RdbValue): Buffer {
  if (type === 'string') return stringPayload(words[0]);
  if (type === 'list')
    return dumpedElements(
      type,
      words.map((word) => newElement('', word)),
    );
  const step = type === 'set' ? 1 : 2;
  const element = (at: number) => newElement(words[at].toString('latin1'), words[at + step - 1]);
  return dumpedElements(
    type,
    Array.from({ length: words.length / step }, (_, at) => element(at * step)),
  );
}

export function restored(payload: Buffer, stringBytesMax: number): RdbValue | PayloadError {
  const value = runToCompletion(decodeForRestore(payload, stringBytesMax, 0));
  if (typeof value === 'string') return value;
  if (value.type === 'string') return { type: 'string', words: [value.text] };
  const { type } = value;
  const elements = [...value.each()];
  const words = elements.flatMap((element) => {
    const name = Buffer.from(element.name, 'latin1');
    return type === 'list' ? [element.value] : type === 'set' ? [name] : [name, element.value];
  });
  const expiriesMs = elements.map(({ expiryMs }) => expiryMs);
  return expiriesMs.some(Boolean) ? { type, words, expiriesMs } : { type, words };
}
