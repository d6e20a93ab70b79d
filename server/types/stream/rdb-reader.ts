/**
 * Reads RDB streams. `[n: …]` marks fields added in stream format version n. Redis 7.0 writes version 2.
 *
 * ```
 *   nodes | (first id 16 bytes, as a string | entries, as a string: rdb-nodes.ts) …
 *   entries | last id | [2: first id | highest deleted id | entries added]
 *   groups | (name | last id | [2: entries read] | pending | consumers | consumer … | [5: released pending]) …
 *   [4: IDMP seconds | IDMP max ids | producers | (name | count | (IDMP id | id) …) … | added | duplicates]
 *
 *   consumer: name | seen ms u64 | [3: active ms u64] | pending
 *   pending:  count | id 16 bytes …               the group's list adds: delivered ms u64 | deliveries
 * ```
 *
 * Numbers without a stated width are RDB lengths. An ID without a width is two lengths.
 */

import { randomBytes } from 'node:crypto';
import type { Work } from '../../../cluster/collections/key-command.js';
import { NO_DOTS, RollbackLog } from '../../../cluster/collections/rollback-log.js';
import { readActor } from '../../../cluster/versioning/actor.js';
import type { Element } from '../../../cluster/versioning/collection.js';
import { MalformedData, type RdbReader } from '../../datatypes/rdb/rdb-reader.js';
import { isValkey, SHARED_TYPES_MAX, type ValueForm } from '../../datatypes/rdb/value-form.js';
import { ITEMS_PER_STEP } from '../../datatypes/work.js';
import type { Group } from './group.js';
import { idOf, partsOf } from './id.js';
import { countedUpTo } from './lag.js';
import type { Pending } from './pending-entry.js';
import type { Insertion } from './producers.js';
import { nodeEntries } from './rdb-nodes.js';
import { Stream } from './stream.js';

/** The RDB type byte of each stream format version, starting at version 1. */
const TYPES: readonly number[] = [15, 19, 21, 26, 27];
const ID_BYTES = 16;
const TIME_BYTES = 8;
/** The active time, as clamped by `readTime`, of a consumer that never received an entry. */
const NEVER = Number.MAX_SAFE_INTEGER;
/** Sentinel for an unknown `entries-read`. */
export const UNKNOWN: bigint = 2n ** 64n - 1n;
/** Number of listpack nodes, of up to 100 entries each, processed between yields. */
export const NODES_PER_STEP: number = 2;

/** Builds a temporary stream that is not attached to a key. */
export function streamOf(elements: Iterable<Pick<Element, 'name' | 'value'>>): Stream {
  const log = newLog();
  const { dot } = log;
  return new Stream(
    Array.from(elements, ({ name, value }) => ({ name, value, dot, expiryMs: 0 })),
    log,
  );
}

/** Returns the stream format version, or 0 if the value is not a stream. */
export function streamVersion(form: ValueForm): number {
  return isValkey(form) && form.type > SHARED_TYPES_MAX ? 0 : TYPES.indexOf(form.type) + 1;
}

/** Throws `MalformedData`. */
export function* readStream(reader: RdbReader, version: number): Work<Stream> {
  const log = newLog();
  const stream = new Stream([], log);
  for (let left = reader.length(); left > 0; left--) {
    const first = reader.string().toString('latin1');
    for (const { id, words } of nodeEntries(first, reader.string())) {
      if (id <= stream.lastId) throw new MalformedData('stream IDs are not in ascending order');
      stream.add(id, words);
    }
    if (left % NODES_PER_STEP !== 0) continue;
    // Nothing is rolled back here, so discard the change log.
    log.clear();
    yield;
  }
  if (reader.length() !== stream.length) throw new MalformedData('a stream has the wrong length');
  const lastId = readId(reader);
  if (lastId < stream.lastId) throw new MalformedData('a stream has entries after its last ID');
  if (version >= 2) readId(reader);
  const deletedId = version >= 2 ? readId(reader) : undefined;
  stream.setLast(lastId, version >= 2 ? Number(reader.long()) : stream.length, deletedId);
  for (let left = reader.length(); left > 0; left--) yield* readGroup(reader, stream, version);
  if (version >= 4) readProducers(reader, stream);
  return stream;
}

function* readGroup(reader: RdbReader, stream: Stream, version: number): Work<void> {
  const name = reader.string().toString('latin1');
  if (stream.group(name) !== undefined) throw new MalformedData('duplicate consumer group');
  const lastId = readId(reader);
  // Version 1 has no `entries-read`. Redis derives it where the group's position allows that.
  stream.createGroup(name, lastId, version >= 2 ? readCount(reader) : countedUpTo(stream, lastId));
  const group = stream.group(name) as Group;
  const pending = new Map<string, Pick<Pending, 'deliveredMs' | 'count'>>();
  for (let left = reader.length(); left > 0; left--) {
    const id = reader.take(ID_BYTES).toString('latin1');
    pending.set(id, { deliveredMs: readTime(reader), count: Number(reader.long()) });
    if (left % ITEMS_PER_STEP === 0) yield;
  }
  function* readEach(assign: (id: string, given: Pick<Pending, 'deliveredMs' | 'count'>) => void): Work<void> {
    for (let ids = reader.length(); ids > 0; ids--) {
      const id = reader.take(ID_BYTES).toString('latin1');
      const given = pending.get(id);
      if (given === undefined) throw new MalformedData('a consumer has a pending entry that is missing from its group');
      pending.delete(id);
      assign(id, given);
      if (ids % ITEMS_PER_STEP === 0) yield;
    }
  }
  for (let left = reader.length(); left > 0; left--) {
    const consumer = reader.string().toString('latin1');
    const seenMs = readTime(reader);
    const activeMs = version >= 3 ? readTime(reader) : seenMs;
    if (activeMs !== NEVER) group.touch(consumer, activeMs, true);
    group.touch(consumer, seenMs);
    yield* readEach((id, { deliveredMs, count }) => group.assign(id, consumer, deliveredMs, count));
  }
  if (version >= 5) yield* readEach((id, { count }) => group.release(id, count));
  if (pending.size > 0) throw new MalformedData('a pending entry has no consumer');
}

function readProducers(reader: RdbReader, stream: Stream): void {
  stream.producers.settings = { durationSeconds: reader.length(), namesMax: reader.length() };
  const records: (Insertion & { readonly id: string })[] = [];
  for (let producers = reader.length(); producers > 0; producers--) {
    const producer = reader.string().toString('latin1');
    for (let left = reader.length(); left > 0; left--) {
      records.push({ producer, name: reader.string().toString('latin1'), id: readId(reader) });
    }
  }
  // Adding a record evicts older ones, so they are added in their original order.
  for (const { id, ...insertion } of records.sort((a, b) => (a.id < b.id ? -1 : 1))) {
    stream.recordIdmp(insertion, id, Number(partsOf(id)[0]));
  }
  stream.setIdmpCounts(Number(reader.long()), Number(reader.long()));
}

function skipProducers(reader: RdbReader): void {
  skipLengths(reader, 2);
  for (let producers = reader.length(); producers > 0; producers--) {
    reader.skipString();
    for (let left = reader.length(); left > 0; left--) {
      reader.skipString();
      skipLengths(reader, 2);
    }
  }
  skipLengths(reader, 2);
}

export function skipStream(reader: RdbReader, version: number): void {
  for (let left = 2 * reader.length(); left > 0; left--) reader.skipString();
  skipLengths(reader, version >= 2 ? 8 : 3);
  for (let groups = reader.length(); groups > 0; groups--) {
    reader.skipString();
    skipLengths(reader, version >= 2 ? 3 : 2);
    for (let left = reader.length(); left > 0; left--) {
      reader.skip(ID_BYTES + TIME_BYTES);
      reader.length();
    }
    for (let left = reader.length(); left > 0; left--) {
      reader.skipString();
      reader.skip(version >= 3 ? 2 * TIME_BYTES : TIME_BYTES);
      reader.skip(reader.length() * ID_BYTES);
    }
    if (version >= 5) reader.skip(reader.length() * ID_BYTES);
  }
  if (version >= 4) skipProducers(reader);
}

function skipLengths(reader: RdbReader, count: number): void {
  for (let left = count; left > 0; left--) reader.length();
}

/** Uses a random writer ID, so that groups can't confuse these entries with those of another writer. */
function newLog(): RollbackLog {
  const dot = { actor: readActor(randomBytes(8), 0), counter: 1 };
  return new RollbackLog({ ...NO_DOTS, nextDot: () => dot });
}

/** The input can be any u64, so clamp it to a safe integer. */
function readTime(reader: RdbReader): number {
  return Math.min(Number(reader.take(8).readBigUInt64LE()), Number.MAX_SAFE_INTEGER);
}

function readCount(reader: RdbReader): number | undefined {
  const count = reader.long();
  return count === UNKNOWN ? undefined : Number(count);
}

function readId(reader: RdbReader): string {
  const ms = reader.long();
  return idOf(ms, reader.long());
}
