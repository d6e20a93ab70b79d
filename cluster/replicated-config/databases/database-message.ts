/**
 * The bytes in which nodes tell each other of the databases, and in which a node keeps them. Little-endian.
 *
 * ```
 *   state      watermark u64, by stored database, 16 times | stamp u64 | node 20 | stored database u8, by client's number, 16 times
 *   rest       watermark u64, 112 times | stored database u8, 112 times: the same of all further databases
 *   question   when u8: 0, answer at once; 1, once what is new of it is on disk | state of the asker | rest
 *   answer     verdict u8 | counter u64: the highest that the one that was asked knows of | its state, after it has taken that of
 *              the asker | rest
 *   row        state | swept u64, by stored database, 16 times | rest | swept u64, 112 times
 * ```
 *
 * A row in a data directory of format 7 may end before the rest. Readers skip trailing bytes.
 */

import { type FieldReader, FieldWriter, MalformedFields, readFields } from '../../bytes/byte-fields.js';
import { DB_COUNT } from '../../ring/address.js';
import type { NodeId } from '../../ring/ring.js';
import { FIRST_DB_COUNT } from '../../storage/disk/layout.js';
import { COUNTER_MAX } from '../../versioning/hybrid-clock.js';
import { type DatabaseState, highestStamp } from './database-state.js';

const NODE_ID_BYTES = 20;
const REST_COUNT = DB_COUNT - FIRST_DB_COUNT;
/** The stored databases behind the first ones, as long as none of them was swapped. */
const UNMOVED: readonly number[] = Array.from({ length: REST_COUNT }, (_, at) => FIRST_DB_COUNT + at);

/** When a question is to be answered. */
export const AT_ONCE = 0;
export const ONCE_STORED = 1;

/** The verdict: the state was accepted, or could not be stored. Append-only. Retired: 1. */
export const TAKEN = 0;
export const NOT_STORED = 2;

export interface DatabaseQuestion {
  readonly when: number;
  readonly state: DatabaseState;
}

export interface DatabaseAnswer {
  readonly verdict: number;
  readonly counter: number;
  readonly state: DatabaseState;
}

/** What a node keeps: the state, and up to where it has swept its own store. */
export interface KeptDatabases {
  readonly state: DatabaseState;
  readonly swept: readonly number[];
}

export function encodeQuestion({ when, state }: DatabaseQuestion): Buffer {
  return writeRest(writeFirst(new FieldWriter().u8(when), state), state).finish();
}

/** Undefined: the bytes are none. */
export function decodeQuestion(bytes: Buffer): DatabaseQuestion | undefined {
  return readFields(bytes, (reader) => ({ when: reader.u8(), state: possible(readRest(reader, readFirst(reader))) }));
}

export function encodeAnswer({ verdict, counter, state }: DatabaseAnswer): Buffer {
  return writeRest(writeFirst(new FieldWriter().u8(verdict).u64(counter), state), state).finish();
}

/** Undefined: the bytes are none. */
export function decodeAnswer(bytes: Buffer): DatabaseAnswer | undefined {
  return readFields(bytes, (reader) => ({
    verdict: reader.u8(),
    counter: reader.u64(),
    state: possible(readRest(reader, readFirst(reader))),
  }));
}

export function encodeRow({ state, swept }: KeptDatabases): Buffer {
  const writer = writeCounters(writeFirst(new FieldWriter(), state), swept.slice(0, FIRST_DB_COUNT));
  return writeCounters(writeRest(writer, state), swept.slice(FIRST_DB_COUNT)).finish();
}

/** Undefined: the bytes are none. */
export function decodeRow(bytes: Buffer): KeptDatabases | undefined {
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

/** What is told of the first 16 databases. */
function readFirst(reader: FieldReader): DatabaseState {
  const watermarks = readCounters(reader, FIRST_DB_COUNT);
  const stamp = reader.u64();
  const node = reader.raw(NODE_ID_BYTES).toString('hex') as NodeId;
  return { watermarks, order: { stamp, node, stored: [...reader.raw(FIRST_DB_COUNT)] } };
}

function possible(state: DatabaseState): DatabaseState {
  if (highestStamp(state) > COUNTER_MAX) throw new MalformedFields('the time of a flush is impossible');
  return state;
}

function readRest(reader: FieldReader, first: DatabaseState): DatabaseState {
  const isTold = !reader.isAtEnd();
  const watermarks = [...first.watermarks, ...readRestOfCounters(reader)];
  const stored = [...first.order.stored, ...(isTold ? reader.raw(REST_COUNT) : UNMOVED)];
  const isPermutation = new Set(stored).size === DB_COUNT && stored.every((db) => db < DB_COUNT);
  if (!isPermutation) throw new MalformedFields('the order of databases is not one');
  return { watermarks, order: { ...first.order, stored } };
}

function readRestOfCounters(reader: FieldReader): number[] {
  return reader.isAtEnd() ? new Array<number>(REST_COUNT).fill(0) : readCounters(reader, REST_COUNT);
}

function readCounters(reader: FieldReader, count: number): number[] {
  return Array.from({ length: count }, () => reader.u64());
}
