/**
 * Reads streams in RDB files. Each version has what is in brackets with its number or a smaller one. Redis 7.0 writes the second.
 *
 * ```
 *   nodes | (first id 16 bytes, as a string | entries, as a string: stream-nodes.ts) …
 *   entries | last id | [2: first id | highest deleted id | entries added]
 *   groups | (name | last id | [2: entries read] | pending | consumers | consumer … | [5: pending of nobody]) …
 *   [4: seconds to remember | ids to remember | producers | (name | count | (id of the producer | id) …) … | added | duplicates]
 *
 *   consumer: name | seen ms u64 | [3: active ms u64] | pending
 *   pending:  count | id 16 bytes …               those of the group also have: delivered ms u64 | deliveries
 * ```
 *
 * All numbers without a width are lengths, and so are the two parts of an id that has no width.
 */

import { randomBytes } from 'node:crypto';
import { ElementLog } from '../../../cluster/collections/element-log.js';
import type { Work } from '../../../cluster/collections/key-command.js';
import { readActor } from '../../../cluster/versioning/actor.js';
import type { Element } from '../../../cluster/versioning/collection.js';
import type { Pending } from '../pending-entry.js';
import type { Insertion } from '../producers.js';
import { Stream } from '../stream.js';
import type { Group } from '../stream-group.js';
import { idOf, partsOf } from '../stream-id.js';
import { ITEMS_A_STEP } from '../work.js';
import { MalformedData, type RdbReader } from './rdb-reader.js';
import { nodeEntries } from './stream-nodes.js';
import { isOfValkey, SHARED_TYPES_MAX, type ValueForm } from './value-form.js';

/** From version 1 on. */
const TYPES: readonly number[] = [15, 19, 21, 26, 27];
const ID_BYTES = 16;
const TIME_BYTES = 8;
/** When a consumer was active that was never given anything, as `readTime` reads it. */
const NEVER = Number.MAX_SAFE_INTEGER;
/** In place of the number of entries that a group has read. */
export const UNKNOWN: bigint = 2n ** 64n - 1n;
/** Nodes of up to a hundred entries that are written or read between two yields. */
export const NODES_A_STEP: number = 2;

/** A stream of these elements, which belongs to no key. */
export function streamOf(elements: Iterable<Pick<Element, 'name' | 'value'>>): Stream {
  const writing = newLog();
  const { dot } = writing;
  return new Stream(
    Array.from(elements, ({ name, value }) => ({ name, value, dot, expiryMs: 0 })),
    writing,
  );
}

/** The version of a stream, or 0: the value is none. */
export function streamVersion(form: ValueForm): number {
  return isOfValkey(form) && form.type > SHARED_TYPES_MAX ? 0 : TYPES.indexOf(form.type) + 1;
}

/** Throws `MalformedData`. */
export function* readingStream(reader: RdbReader, version: number): Work<Stream> {
  const writing = newLog();
  const stream = new Stream([], writing);
  for (let left = reader.length(); left > 0; left--) {
    const first = reader.string().toString('latin1');
    for (const { id, words } of nodeEntries(first, reader.string())) {
      if (id <= stream.lastId) throw new MalformedData('the ids of a stream do not rise');
      stream.add(id, words);
    }
    if (left % NODES_A_STEP !== 0) continue;
    // Nothing is undone here, so it need not remember what was written.
    writing.clear();
    yield;
  }
  if (reader.length() !== stream.length) throw new MalformedData('a stream has another length');
  const lastId = readId(reader);
  if (lastId < stream.lastId) throw new MalformedData('a stream has entries behind its last one');
  if (version >= 2) readId(reader);
  const deletedId = version >= 2 ? readId(reader) : undefined;
  stream.setLast(lastId, version >= 2 ? Number(reader.long()) : stream.length, deletedId);
  for (let left = reader.length(); left > 0; left--) yield* readGroup(reader, stream, version);
  if (version >= 4) readProducers(reader, stream);
  return stream;
}

function* readGroup(reader: RdbReader, stream: Stream, version: number): Work<void> {
  const name = reader.string().toString('latin1');
  if (stream.group(name) !== undefined) throw new MalformedData('a group is there twice');
  const lastId = readId(reader);
  const read = version >= 2 ? reader.long() : UNKNOWN;
  stream.createGroup(name, lastId, read === UNKNOWN ? undefined : Number(read));
  const group = stream.group(name) as Group;
  const pending = new Map<string, Pick<Pending, 'deliveredMs' | 'count'>>();
  for (let left = reader.length(); left > 0; left--) {
    const id = reader.take(ID_BYTES).toString('latin1');
    pending.set(id, { deliveredMs: readTime(reader), count: Number(reader.long()) });
    if (left % ITEMS_A_STEP === 0) yield;
  }
  function* readEach(give: (id: string, given: Pick<Pending, 'deliveredMs' | 'count'>) => void): Work<void> {
    for (let ids = reader.length(); ids > 0; ids--) {
      const id = reader.take(ID_BYTES).toString('latin1');
      const given = pending.get(id);
      if (given === undefined) throw new MalformedData('a consumer has an entry that its group does not know');
      pending.delete(id);
      give(id, given);
      if (ids % ITEMS_A_STEP === 0) yield;
    }
  }
  for (let left = reader.length(); left > 0; left--) {
    const consumer = reader.string().toString('latin1');
    const seenMs = readTime(reader);
    const activeMs = version >= 3 ? readTime(reader) : seenMs;
    if (activeMs !== NEVER) group.see(consumer, activeMs, true);
    group.see(consumer, seenMs);
    yield* readEach((id, { deliveredMs, count }) => group.give(id, consumer, deliveredMs, count));
  }
  if (version >= 5) yield* readEach((id, { count }) => group.release(id, count));
  if (pending.size > 0) throw new MalformedData('no consumer has a pending entry');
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
    stream.named(insertion, id, Number(partsOf(id)[0]));
  }
  stream.setNamings(Number(reader.long()), Number(reader.long()));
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

/** Finds the end of a stream. */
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

/** Nobody else has the same name, so no group takes these entries for others. */
function newLog(): ElementLog {
  const dot = { actor: readActor(randomBytes(8), 0), counter: 1 };
  return new ElementLog({ nextDot: () => dot });
}

/** Any eight bytes can stand there. */
function readTime(reader: RdbReader): number {
  return Math.min(Number(reader.take(8).readBigUInt64LE()), Number.MAX_SAFE_INTEGER);
}

function readId(reader: RdbReader): string {
  const ms = reader.long();
  return idOf(ms, reader.long());
}
