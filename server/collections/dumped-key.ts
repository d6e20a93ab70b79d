/**
 * `DUMP` of a collection that is open. The node that has it open makes the payload, and answers:
 *
 * ```
 *   `$` | length of the payload u32 | payload | (expiry f64 | length u32 | name) …          the fields that expire
 * ```
 */
import type { CollectionType, Element } from '../../cluster/version/collection.js';
import { elementsPayload, streamPayload } from '../rdb/collection-payload.js';
import type { Stream } from './stream.js';
import type { Work } from './work.js';

/** No encoded collection and no error reply begins so. */
export const DUMPED = 36;
const HEADER_BYTES = 5;
const FIELD_HEADER_BYTES = 12;

export interface DumpedKey {
  readonly payload: Buffer;
  /** The fields of a hash that expire, by the time when they do. The payload leaves these times out. */
  expiringFields(): ReadonlyMap<number, readonly Buffer[]>;
}

/** The answer, in pieces. `collection` is that of the type, and has these elements. */
export function* dumpOpen(type: CollectionType, collection: unknown, elements: Iterable<Element>): Work<Buffer[]> {
  const fields: Buffer[] = [];
  function* noting(): Generator<Element, void> {
    for (const element of elements) {
      if (element.expiryMs !== 0) fields.push(encodeField(element));
      yield element;
    }
  }
  const payload = yield* type === 'stream'
    ? streamPayload(collection as Stream)
    : elementsPayload(type, type === 'hash' ? noting() : elements);
  const header = Buffer.alloc(HEADER_BYTES, DUMPED);
  header.writeUInt32LE(
    payload.reduce((bytes, { length }) => bytes + length, 0),
    1,
  );
  return [header, ...payload, ...fields];
}

function encodeField({ name, expiryMs }: Element): Buffer {
  const bytes = Buffer.allocUnsafe(FIELD_HEADER_BYTES + name.length);
  bytes.write(name, bytes.writeUInt32LE(name.length, bytes.writeDoubleLE(expiryMs)), 'latin1');
  return bytes;
}

/** Its parts are slices of the answer. */
export function decodeDumped(answer: Buffer): DumpedKey {
  const end = HEADER_BYTES + answer.readUInt32LE(1);
  const expiringFields = (): Map<number, Buffer[]> => {
    const byTime = new Map<number, Buffer[]>();
    for (let at = end; at < answer.length; ) {
      const expiryMs = answer.readDoubleLE(at);
      const next = at + FIELD_HEADER_BYTES + answer.readUInt32LE(at + 8);
      const fields = byTime.get(expiryMs) ?? [];
      fields.push(answer.subarray(at + FIELD_HEADER_BYTES, next));
      byTime.set(expiryMs, fields);
      at = next;
    }
    return byTime;
  };
  return { payload: answer.subarray(HEADER_BYTES, end), expiringFields };
}
