/**
 * HOT PATH. Encodes entries. The value that a client sees is stored beside them, so an assignment of it has no copy.
 *
 * ```
 *   entries:     count u16 | count × (tag u8 | dot, unless it is the previous entry's | fields)
 *   assignment:  value, unless it is the visible one | totals of format 10, if any
 *   subtotal:    start u64 | total
 *   marker:      owner 8 bytes | start u64 | up to u64 | total
 *   TTL:         deadline u64, if any | born u64 | ahead f64, unless 0
 *   with clock:  entries | the clock, without what their dots imply | the idle actors
 *   dot:         actor 8 bytes | counter u64            value, totals, total:  length u32 | bytes
 * ```
 */
import { type FieldReader, type FieldWriter, MalformedFields } from '../../bytes/byte-fields.js';
import { allocBytes, hasSameBytes } from '../../bytes/short-bytes.js';
import { ACTOR_BYTES, type ActorId, readActor, sharedActorBytes } from '../actor.js';
import { type Dot, isSameDot, type VersionVector } from '../object.js';
import { clockWith, type Entry } from './entries.js';
import { type MarkedEntries, NO_MARKS } from './idle-actors.js';
import { NEVER } from './lifetime.js';

/** The low three bits of a tag. A TTL's code is `TTL` plus its rank. Codes must not change. */
const [ASSIGNMENT, SUBTOTAL, MARKER, TTL] = [0, 1, 2, 4];
const CODE_MASK = 7;
const SAME_DOT = 8;
/** An assignment has a value, or a TTL has a deadline. */
const HAS_FIRST = 16;
/** An assignment has totals, or a TTL's clock was ahead. */
const HAS_SECOND = 32;
export const DOUBLE_BYTES = 8;

export function writeEntries(to: FieldWriter, entries: readonly Entry[], visible: Buffer | undefined): FieldWriter {
  to.u16(entries.length);
  let previous: Dot | undefined;
  for (const entry of entries) {
    const isSame = previous !== undefined && isSameDot(previous, entry.dot);
    const tag = tagOf(entry, visible);
    to.u8(tag + (isSame ? SAME_DOT : 0));
    if (!isSame) writeDot(to, entry.dot);
    writeFields(to, entry, tag);
    previous = entry.dot;
  }
  return to;
}

/** Throws `MalformedFields`. */
export function readEntries(from: FieldReader, visible: Buffer): Entry[] {
  const entries: Entry[] = [];
  for (let left = from.u16(); left > 0; left--) {
    const tag = from.u8();
    const dot = (tag & SAME_DOT) === 0 ? readDot(from) : entries.at(-1)?.dot;
    if (dot === undefined) throw new MalformedFields('an entry has no dot');
    entries.push(readFields(from, tag, dot, visible));
  }
  return entries;
}

export function writeMarkedEntries(
  to: FieldWriter,
  { clock, idleSince, entries }: MarkedEntries,
  visible: Buffer | undefined,
): void {
  writeEntries(to, entries, visible);
  const implied = clockWith(NO_MARKS, entries);
  writeClock(to, clock, (actor, counter) => implied.get(actor) !== counter);
  writeClock(to, idleSince);
}

/** Throws `MalformedFields`. */
export function readMarkedEntries(from: FieldReader, visible: Buffer): MarkedEntries {
  const entries = readEntries(from, visible);
  return { entries, clock: clockWith(readClock(from), entries), idleSince: readClock(from) };
}

export function writeClock(
  to: FieldWriter,
  clock: VersionVector,
  isWanted?: (actor: ActorId, counter: number) => boolean,
): void {
  const dots: Dot[] = [];
  for (const [actor, counter] of clock) if (isWanted?.(actor, counter) !== false) dots.push({ actor, counter });
  to.u16(dots.length);
  for (const dot of dots) writeDot(to, dot);
}

export function readClock(from: FieldReader): VersionVector {
  let left = from.u16();
  if (left === 0) return NO_MARKS;
  const clock = new Map<ActorId, number>();
  for (; left > 0; left--) clock.set(from.fixed(ACTOR_BYTES, readActor), from.u64());
  return clock;
}

export function writeDot(to: FieldWriter, { actor, counter }: Dot): FieldWriter {
  return to.raw(sharedActorBytes(actor)).u64(counter);
}

export function readDot(from: FieldReader): Dot {
  return { actor: from.fixed(ACTOR_BYTES, readActor), counter: from.u64() };
}

export function writeDouble(to: FieldWriter, value: number): void {
  const bytes = allocBytes(DOUBLE_BYTES);
  bytes.writeDoubleLE(value);
  to.raw(bytes);
}

/** Throws `MalformedFields` unless the double is a safe integer. */
export function readWholeDouble(from: FieldReader): number {
  const value = from.fixed(DOUBLE_BYTES, (bytes, at) => bytes.readDoubleLE(at));
  if (!Number.isSafeInteger(value)) throw new MalformedFields('a number is not an integer');
  return value;
}

function tagOf(entry: Entry, visible: Buffer | undefined): number {
  const flags = (first: boolean, second: boolean): number => (first ? HAS_FIRST : 0) + (second ? HAS_SECOND : 0);
  switch (entry.kind) {
    case 'assignment':
      return (
        ASSIGNMENT + flags(visible === undefined || !hasSameBytes(visible, entry.value), entry.totals !== undefined)
      );
    case 'subtotal':
      return SUBTOTAL;
    case 'marker':
      return MARKER;
    case 'ttl':
      return TTL + entry.rank + flags(entry.deadlineMs !== NEVER, entry.deadlineMs !== NEVER && entry.aheadMs !== 0);
  }
}

function writeFields(to: FieldWriter, entry: Entry, tag: number): void {
  if (entry.kind === 'assignment') {
    if ((tag & HAS_FIRST) !== 0) to.bytes(entry.value);
    if (entry.totals !== undefined) to.bytes(entry.totals);
  } else if (entry.kind === 'ttl') {
    if ((tag & HAS_FIRST) !== 0) to.u64(entry.deadlineMs);
    to.u64(entry.born);
    if ((tag & HAS_SECOND) !== 0) writeDouble(to, entry.aheadMs);
  } else if (entry.kind === 'subtotal') to.u64(entry.start).text(entry.total);
  else to.raw(sharedActorBytes(entry.owner)).u64(entry.start).u64(entry.upTo).text(entry.total);
}

function readFields(from: FieldReader, tag: number, dot: Dot, visible: Buffer): Entry {
  const code = tag & CODE_MASK;
  const [hasFirst, hasSecond] = [(tag & HAS_FIRST) !== 0, (tag & HAS_SECOND) !== 0];
  if (code === ASSIGNMENT)
    return {
      kind: 'assignment',
      dot,
      value: hasFirst ? from.bytes() : visible,
      totals: hasSecond ? from.bytes() : undefined,
    };
  if (code === SUBTOTAL) return { kind: 'subtotal', dot, start: from.u64(), total: from.text() };
  if (code === MARKER) {
    const owner = from.fixed(ACTOR_BYTES, readActor);
    return { kind: 'marker', dot, owner, start: from.u64(), upTo: from.u64(), total: from.text() };
  }
  if (code < TTL) throw new MalformedFields('unknown kind of entry');
  const [deadlineMs, born] = [hasFirst ? from.u64() : NEVER, from.u64()];
  return { kind: 'ttl', dot, rank: code - TTL, deadlineMs, aheadMs: hasSecond ? readWholeDouble(from) : 0, born };
}
