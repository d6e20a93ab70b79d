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

import { type FieldReader, FieldWriter, MalformedFields, readFields } from '../../bytes/byte-fields.js';
import { DB_COUNT } from '../../ring/address.js';
import type { NodeId } from '../../ring/ring.js';
import { FIRST_DB_COUNT } from '../../storage/disk/layout.js';
import { COUNTER_MAX } from '../../versioning/hybrid-clock.js';
import { type DatabaseState, highestStamp } from './database-state.js';

const NODE_ID_BYTES = 20;
const REST_COUNT = DB_COUNT - FIRST_DB_COUNT;
/** The default, unswapped mapping of the databases after the first 16. */
const UNMOVED: readonly number[] = Array.from({ length: REST_COUNT }, (_, at) => FIRST_DB_COUNT + at);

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

export function encodeDatabaseRequest({ when, state }: DatabaseRequest): Buffer {
  return writeRest(writeFirst(new FieldWriter().u8(when), state), state).finish();
}

/** Returns undefined if the bytes are malformed. */
export function decodeDatabaseRequest(bytes: Buffer): DatabaseRequest | undefined {
  return readFields(bytes, (reader) => ({
    when: reader.u8(),
    state: checkStamps(readRest(reader, readFirst(reader))),
  }));
}

export function encodeResponse({ verdict, counter, state }: DatabaseResponse): Buffer {
  return writeRest(writeFirst(new FieldWriter().u8(verdict).u64(counter), state), state).finish();
}

/** Returns undefined if the bytes are malformed. */
export function decodeResponse(bytes: Buffer): DatabaseResponse | undefined {
  return readFields(bytes, (reader) => ({
    verdict: reader.u8(),
    counter: reader.u64(),
    state: checkStamps(readRest(reader, readFirst(reader))),
  }));
}

export function encodeRow({ state, swept }: StoredDatabases): Buffer {
  const writer = writeCounters(writeFirst(new FieldWriter(), state), swept.slice(0, FIRST_DB_COUNT));
  return writeCounters(writeRest(writer, state), swept.slice(FIRST_DB_COUNT)).finish();
}

/** Returns undefined if the bytes are malformed. */
export function decodeRow(bytes: Buffer): StoredDatabases | undefined {
  return readFields(bytes, (reader) => {
    const first = readFirst(reader);
    const swept = readCounters(reader, FIRST_DB_COUNT);
    return { state: readRest(reader, first), swept: [...swept, ...readRestOfCounters(reader)] };
  });
}

function writeFirst(writer: FieldWriter, { watermarks, order }: DatabaseState): FieldWriter {
  writeCounters(writer, watermarks.slice(0, FIRST_DB_COUNT));
  writer.u64(order.stamp).raw(Buffer.from(order.node, 'hex'));
  return writer.raw(Buffer.from(order.stored.slice(0, FIRST_DB_COUNT)));
}

function writeRest(writer: FieldWriter, { watermarks, order }: DatabaseState): FieldWriter {
  return writeCounters(writer, watermarks.slice(FIRST_DB_COUNT)).raw(Buffer.from(order.stored.slice(FIRST_DB_COUNT)));
}

function writeCounters(writer: FieldWriter, counters: readonly number[]): FieldWriter {
  for (const counter of counters) writer.u64(counter);
  return writer;
}

/** Reads the state of the first 16 databases. */
function readFirst(reader: FieldReader): DatabaseState {
  const watermarks = readCounters(reader, FIRST_DB_COUNT);
  const stamp = reader.u64();
  const node = reader.raw(NODE_ID_BYTES).toString('hex') as NodeId;
  return { watermarks, order: { stamp, node, stored: [...reader.raw(FIRST_DB_COUNT)] } };
}

function checkStamps(state: DatabaseState): DatabaseState {
  if (highestStamp(state) > COUNTER_MAX) throw new MalformedFields('flush timestamp out of range');
  return state;
}

function readRest(reader: FieldReader, first: DatabaseState): DatabaseState {
  const hasRest = !reader.isAtEnd();
  const watermarks = [...first.watermarks, ...readRestOfCounters(reader)];
  const stored = [...first.order.stored, ...(hasRest ? reader.raw(REST_COUNT) : UNMOVED)];
  const isPermutation = new Set(stored).size === DB_COUNT && stored.every((db) => db < DB_COUNT);
  if (!isPermutation) throw new MalformedFields('the database order is not a permutation');
  return { watermarks, order: { ...first.order, stored } };
}

function readRestOfCounters(reader: FieldReader): number[] {
  return reader.isAtEnd() ? new Array<number>(REST_COUNT).fill(0) : readCounters(reader, REST_COUNT);
}

function readCounters(reader: FieldReader, count: number): number[] {
  return Array.from({ length: count }, () => reader.u64());
}
