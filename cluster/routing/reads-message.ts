/**
 * HOT PATH. Wire format of `QUERY_KIND.reads`: plain reads of several keys. Little-endian.
 *
 * ```
 *   request    for each key: db u8 | slot u16 | key length u32 | key
 *   response   for each key, in any order: index u16 | status u8 | with status 0: length u32 | reply
 *   status     0: the reply of `forward-message.ts` follows, 1: declined, 2: ask for this key alone
 * ```
 */

import { FieldReader, FieldWriter, MalformedFields } from '../bytes/byte-fields.js';
import type { Address } from '../ring/address.js';
import { QUERY_KIND } from '../wire/queries.js';
import { readAddress, writeAddress } from '../wire/row-fields.js';
import { type ForwardedReply, writeReply } from './forward-message.js';
import { FRAME_REQUESTS_MAX } from './limits.js';

/** Append-only: the index is the wire code. */
const STATUSES = ['replied', 'declined', 'ask alone'] as const;
const ADDRESS_BYTES = 7;

export type NoReply = Exclude<(typeof STATUSES)[number], 'replied'>;
export type ReadResult = Buffer | NoReply;

/** The request, including its kind byte. */
export function encodeReads(reads: readonly { readonly address: Address }[], partitionCount: number): Buffer {
  const bytes = reads.reduce((sum, { address }) => sum + ADDRESS_BYTES + address.key.length, 1);
  const writer = new FieldWriter(bytes).u8(QUERY_KIND.reads);
  for (const { address } of reads) writeAddress(writer, address, partitionCount);
  return writer.finish();
}

/** Throws `MalformedFields`. */
export function decodeReads(body: Buffer, partitionCount: number): Address[] {
  const reader = new FieldReader(body);
  const addresses: Address[] = [];
  do {
    if (addresses.push(readAddress(reader, partitionCount)) > FRAME_REQUESTS_MAX)
      throw new MalformedFields('too many keys');
  } while (!reader.isAtEnd());
  return addresses;
}

export function appendResult(writer: FieldWriter, index: number, result: ForwardedReply | NoReply): void {
  writer.u16(index).u8(typeof result === 'string' ? STATUSES.indexOf(result) : 0);
  if (typeof result === 'string') return;
  const at = writer.u32(0).length;
  writeReply(writer, result);
  writer.patchLength(at);
}

/** Returns the results in the order of the keys. They reference `body` without copying. Throws `MalformedFields`. */
export function decodeResults(body: Buffer, count: number): ReadResult[] {
  const reader = new FieldReader(body);
  const results = new Array<ReadResult>(count);
  for (let left = count; left > 0; left--) {
    const index = reader.u16();
    const status = STATUSES[reader.u8()];
    if (index >= count || results[index] !== undefined || status === undefined)
      throw new MalformedFields('a result has an invalid index or status');
    results[index] = status === 'replied' ? reader.bytes() : status;
  }
  reader.end();
  return results;
}
