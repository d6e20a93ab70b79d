/**
 * The wire and disk encoding of the databases' flush and swap state. Little-endian.
 *
 * ```
 *   state      16 × watermark u64, by stored database | stamp u64 | node 20 | 16 × stored database u8, by client-visible number
 *   rest       112 × watermark u64 | 112 × stored database u8: the same for the remaining databases
 *   request    when u8: 0, respond immediately; 1, once the merged state is on disk | sender's state | rest
 *   response   verdict u8 | counter u64: the responder's highest | its merged state | rest
 *   row        state | 16 × swept u64, by stored database | rest | 112 × swept u64
 * ```
 *
 * A row in a data directory of format 7 may end before `rest`. Readers skip trailing bytes.
 */

import { MalformedFields, readFields } from '../../bytes/byte-fields.js';
import { arrayOf, encode, fieldsOf, mapped, trailing, U8, U64, type ValueOf, where } from '../../bytes/codecs.js';
import { DB_COUNT } from '../../ring/address.js';
import { NODE_ID } from '../../ring/node-id-codec.js';
import { FIRST_DB_COUNT } from '../../storage/disk/layout.js';
import { COUNTER_MAX } from '../../versioning/hybrid-clock.js';
import { type DatabaseState, highestStamp } from './database-state.js';

const REST_COUNT = DB_COUNT - FIRST_DB_COUNT;
/** The default, unswapped mapping of the databases after the first 16. */
const UNMOVED: readonly number[] = Array.from({ length: REST_COUNT }, (_, at) => FIRST_DB_COUNT + at);
const UNFLUSHED: readonly number[] = new Array<number>(REST_COUNT).fill(0);

/** When the receiver should respond. */
export const IMMEDIATELY = 0;
export const ONCE_STORED = 1;

/** Response verdicts. Part of the wire format: only append new ones, and do not reuse 1. */
export const ACCEPTED = 0;
export const NOT_STORED = 2;

export interface DatabaseRequest {
  readonly when: number;
  readonly state: DatabaseState;
}

export interface DatabaseResponse {
  readonly verdict: number;
  readonly counter: number;
  readonly state: DatabaseState;
}

/** The persisted state, and the watermark up to which each database has been swept locally. */
export interface StoredDatabases {
  readonly state: DatabaseState;
  readonly swept: readonly number[];
}

const FIRST_COUNTERS = arrayOf(U64, FIRST_DB_COUNT);
const REST_COUNTERS = arrayOf(U64, REST_COUNT);
const FIRST_DBS = fieldsOf({
  watermarks: FIRST_COUNTERS,
  stamp: U64,
  node: NODE_ID,
  stored: arrayOf(U8, FIRST_DB_COUNT),
});
const REST_DBS = trailing(fieldsOf({ watermarks: REST_COUNTERS, stored: arrayOf(U8, REST_COUNT) }));
const PARTS = fieldsOf({ first: FIRST_DBS, rest: REST_DBS });
const STATE = where(
  mapped(PARTS, { toValue: joinParts, toFields: splitState }),
  (state) => highestStamp(state) <= COUNTER_MAX,
  'flush timestamp out of range',
);
const REQUEST = fieldsOf<DatabaseRequest>({ when: U8, state: STATE });
const RESPONSE = fieldsOf<DatabaseResponse>({ verdict: U8, counter: U64, state: STATE });
const ROW = fieldsOf({
  first: FIRST_DBS,
  firstSwept: FIRST_COUNTERS,
  rest: REST_DBS,
  restSwept: trailing(REST_COUNTERS),
});

export function encodeDatabaseRequest(request: DatabaseRequest): Buffer {
  return encode(REQUEST, request);
}

/** Returns undefined if the bytes are malformed. */
export function decodeDatabaseRequest(bytes: Buffer): DatabaseRequest | undefined {
  return readFields(bytes, REQUEST.read);
}

export function encodeResponse(response: DatabaseResponse): Buffer {
  return encode(RESPONSE, response);
}

/** Returns undefined if the bytes are malformed. */
export function decodeResponse(bytes: Buffer): DatabaseResponse | undefined {
  return readFields(bytes, RESPONSE.read);
}

export function encodeRow({ state, swept }: StoredDatabases): Buffer {
  const [firstSwept, restSwept] = [swept.slice(0, FIRST_DB_COUNT), swept.slice(FIRST_DB_COUNT)];
  return encode(ROW, { ...splitState(state), firstSwept, restSwept });
}

/** Returns undefined if the bytes are malformed. */
export function decodeRow(bytes: Buffer): StoredDatabases | undefined {
  return readFields(bytes, (reader) => {
    const { firstSwept, restSwept = UNFLUSHED, ...parts } = ROW.read(reader);
    return { state: joinParts(parts), swept: [...firstSwept, ...restSwept] };
  });
}

function splitState({ watermarks, order: { stamp, node, stored } }: DatabaseState): ValueOf<typeof PARTS> {
  return {
    first: { watermarks: watermarks.slice(0, FIRST_DB_COUNT), stamp, node, stored: stored.slice(0, FIRST_DB_COUNT) },
    rest: { watermarks: watermarks.slice(FIRST_DB_COUNT), stored: stored.slice(FIRST_DB_COUNT) },
  };
}

function joinParts({ first, rest }: ValueOf<typeof PARTS>): DatabaseState {
  const watermarks = [...first.watermarks, ...(rest?.watermarks ?? UNFLUSHED)];
  const stored = [...first.stored, ...(rest?.stored ?? UNMOVED)];
  const isPermutation = new Set(stored).size === DB_COUNT && stored.every((db) => db < DB_COUNT);
  if (!isPermutation) throw new MalformedFields('the database order is not a permutation');
  return { watermarks, order: { stamp: first.stamp, node: first.node, stored } };
}
