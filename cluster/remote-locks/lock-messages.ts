/**
 * HOT PATH. Requests and responses of `QUERY_KIND.transaction`, between a transaction's origin node and the leaders of
 * its keys. Little-endian; append-only.
 *
 * ```
 *   take      u8 1 | id u64 | asked u64 | count u32 | count × (key, reads u8)    waits for the locks
 *                  reads 1: the value is needed; 2: also, the origin has a large collection's rows locally;
 *                  3: also, the origin will fetch the rows that it needs; + 8: the key is strict
 *   response  u8 0 | counter u64 | count × (actor 8 | flags u8 | epoch: actor 8, counter u64 | exists u8, object | summary: count u64, sum u32)
 *                  flags 1: has the epoch; 2: has the summary of a large collection; 16: the leader's disk is nearly full;
 *                  32: the leader may lack elements, so the collection must not be deleted as empty;
 *                  4: followed by length u32 | row clock; 8: followed by rows u64 | elements u64 | length u32 | reach, in decimal;
 *                  64: followed by the ends of a list (`list-ends.ts`)
 *                  after strict keys: length u32 | epoch configuration (`../strict/queries.ts`)
 *                  since protocol 17, at the end: the leader's time u64
 *                  if too large for a frame: a handle for fetching it (`../routing/deferred-replies.ts`)
 *   abandon   u8 2 | id u64 | 9 zero bytes           the keys were written without this leader
 *   release   u8 3 | count u32 | count × id u64      unlocks
 *   hold      u8 5 | id u64                          renews the locks
 *   response  u8 0, or empty if the locks are lost
 *   add       u8 6 | as `take`                       locks the keys only if they have no holder or waiter
 *   response  as for `take`, or empty if nothing was locked
 *   more      u8 7 | as `take`                       like `add`, if the transaction still holds locks at this leader
 *   disown    u8 8 | id u64                          the leader must fence the transaction, then unlock
 *   next      u8 9 | as `take`                       since protocol 16: like `take`, if the transaction still holds locks at this leader
 *   written   u8 10 | id u64                         since protocol 16: the leader unlocks once it has stored the record
 *   awaited   u8 11 | id u64                         since protocol 17: asks for which key a `take` or `next` is queued
 *   response  index u32 among the keys of that request, or empty if it is not queued
 *   passed    u8 12 | key | time u64                 since protocol 17: the holder has seen the key's deadlines up to this time as passed
 *   failure   as in the reply to a forwarded operation (`../routing/forward-message.ts`); the first byte is not 0
 *   key       db u8 | slot u16 | length u32 | key
 * ```
 */

import { FieldReader, FieldWriter, MalformedFields } from '../bytes/byte-fields.js';
import { type Codec, decode, encode, listOf, oneOf, rawOf, U64, type ValueOf } from '../bytes/codecs.js';
import type { Granted, LockedKey, LockRequest } from '../executor/locked-key.js';
import type { Failure } from '../failure.js';
import type { Address } from '../ring/address.js';
import { FAILURE } from '../routing/forward-message.js';
import type { Extent } from '../storage/counts/collection-counts.js';
import { ACTOR_BYTES, type ActorId } from '../versioning/actor.js';
import { withoutTrailer } from '../versioning/encoded.js';
import { CLOCK, checked, withAddresses } from '../wire/row-fields.js';
import { LIST_ENDS } from './list-ends.js';

/** Indexed by the wire value of `reads`, minus 1. */
const ROWS = [undefined, 'own', 'asked'] as const;
const HAS_EPOCH = 1;
const HAS_SUMMARY = 2;
const HAS_CLOCK = 4;
const HAS_EXTENT = 8;
const IS_LEADER_FULL = 16;
const MAY_LACK_ROWS = 32;
const HAS_ENDS = 64;
const IS_STRICT = 8;
/** In place of the rows that earlier protocols sent. */
export const NO_ROWS = Buffer.alloc(9);

function lockRequest(key: Codec<Address>): Codec<LockRequest> {
  return {
    write(to, { address, reads, rows, isStrict }) {
      key.write(to, address);
      to.u8((reads ? 1 + ROWS.indexOf(rows) : 0) + (isStrict ? IS_STRICT : 0));
    },
    read(from) {
      const [address, reads] = [key.read(from), from.u8()];
      return { address, reads: reads !== 0, rows: ROWS[(reads & ~IS_STRICT) - 1], isStrict: (reads & IS_STRICT) !== 0 };
    },
  };
}

const lockQueries = withAddresses((address) => {
  const lock = { id: U64, asked: U64, wanted: listOf(lockRequest(address)) };
  return oneOf('kind', {
    take: [1, lock],
    abandon: [2, { id: U64, unused: rawOf(NO_ROWS.length) }],
    release: [3, { ids: listOf(U64) }],
    hold: [5, { id: U64 }],
    add: [6, lock],
    more: [7, lock],
    disown: [8, { id: U64 }],
    next: [9, lock],
    written: [10, { id: U64 }],
    awaited: [11, { id: U64 }],
    passed: [12, { address, passedMs: U64 }],
  });
});

export type TransactionQuery = ValueOf<ReturnType<typeof lockQueries>>;

export function encodeLockQuery(query: TransactionQuery, partitionCount: number): Buffer {
  return encode(lockQueries(partitionCount), query);
}

/** Decodes a request from a copy of `body`. Throws `MalformedFields`. */
export function decodeLockQuery(body: Buffer, partitionCount: number): TransactionQuery {
  return decode(lockQueries(partitionCount), Buffer.from(body));
}

/** Returns the failure in a response, or undefined on success. Throws `MalformedFields`. */
export function failureIn(response: Buffer): Failure | undefined {
  if (response.length === 0) return { code: 'Overloaded', reason: 'a node could not take part in the transaction' };
  return response[0] === 0 ? undefined : decode(FAILURE, response);
}

export function encodeGranted({ counter, keys, epochConfig, nowMs }: Granted, isDiskShort = false): Buffer {
  const writer = new FieldWriter().u8(0).u64(counter);
  for (const { object, actor, absentOrigin, summary, atLeader, mayLackRows } of keys) {
    const ofRows =
      (atLeader === undefined ? 0 : HAS_CLOCK) +
      (atLeader?.extent === undefined ? 0 : HAS_EXTENT) +
      (atLeader?.ends === undefined ? 0 : HAS_ENDS);
    const ofKey = (absentOrigin === undefined ? 0 : HAS_EPOCH) + (summary === undefined ? 0 : HAS_SUMMARY);
    writer.raw(actor).u8(ofKey + ofRows + (isDiskShort ? IS_LEADER_FULL : 0) + (mayLackRows ? MAY_LACK_ROWS : 0));
    if (absentOrigin !== undefined) writer.hex(absentOrigin.actor, ACTOR_BYTES).u64(absentOrigin.counter);
    writer.optionalBytes(object === null ? undefined : withoutTrailer(object));
    if (summary !== undefined) writer.u64(summary.count).u32(summary.sum);
    if (atLeader !== undefined) CLOCK.write(writer, atLeader.clock);
    if (atLeader?.extent !== undefined)
      writer.u64(atLeader.extent.rows).u64(atLeader.extent.elements).text(String(atLeader.extent.reach));
    if (atLeader?.ends !== undefined) LIST_ENDS.write(writer, atLeader.ends);
  }
  if (epochConfig !== undefined) writer.bytes(epochConfig);
  if (nowMs !== undefined) writer.u64(nowMs);
  return writer.finish();
}

/** Decodes a leader's lock grant, with the keys in the order of `wanted`. Throws `MalformedFields`. */
export function decodeGranted(response: Buffer, wanted: readonly LockRequest[]): Granted {
  const reader = new FieldReader(response);
  reader.u8();
  const counter = reader.u64();
  const keys = wanted.map(({ address }): LockedKey => {
    const actor = reader.raw(ACTOR_BYTES);
    const flags = reader.u8();
    const absentOrigin =
      (flags & HAS_EPOCH) === 0 ? undefined : { actor: reader.hex(ACTOR_BYTES) as ActorId, counter: reader.u64() };
    const object = checked(reader.optionalBytes()) ?? null;
    const summary = (flags & HAS_SUMMARY) === 0 ? undefined : { count: reader.u64(), sum: reader.u32() };
    const clock = (flags & HAS_CLOCK) === 0 ? undefined : CLOCK.read(reader);
    const extent = (flags & HAS_EXTENT) === 0 ? undefined : readExtent(reader);
    const ends = (flags & HAS_ENDS) === 0 ? undefined : { ends: LIST_ENDS.read(reader) };
    const key = { address, actor, absentOrigin, object, summary, atLeader: clock && { clock, extent, ...ends } };
    if ((flags & (IS_LEADER_FULL | MAY_LACK_ROWS)) === 0) return key;
    return {
      ...key,
      ...((flags & IS_LEADER_FULL) !== 0 && { isLeaderFull: true }),
      ...((flags & MAY_LACK_ROWS) !== 0 && { mayLackRows: true }),
    };
  });
  const epochConfig = wanted[0]?.isStrict === true ? reader.bytes() : undefined;
  const granted = reader.isAtEnd() ? { counter, keys } : { counter, keys, nowMs: reader.u64() };
  reader.end();
  return epochConfig === undefined ? granted : { ...granted, epochConfig };
}

function readExtent(reader: FieldReader): Extent {
  const extent = { rows: reader.u64(), elements: reader.u64(), reach: Number(reader.text()) };
  if (!Number.isFinite(extent.reach) || extent.reach < 0) throw new MalformedFields('invalid run span');
  return extent;
}
