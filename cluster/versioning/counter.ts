/**
 * A counter inside a sibling, so that increments at several nodes at once add up. It counts from its epoch: the last
 * write before the increments (a `SET`, a deletion, an expiry). For each actor it keeps what was added and what was
 * subtracted since then. Both totals only grow, so two copies merge by taking the maximum (a PN-counter).
 *
 * An increment is a write like any other: it has a dot, and replaces what its coordinator has seen. So objects join as
 * always. If counters of the same epoch are siblings, they are merged when they are read or changed. The totals of an
 * actor rely on the rule of dots: it continues them only while it has held the object without a gap.
 *
 * ```
 *   value of a sibling:  length u8 | that many bytes: the value as clients read it
 *                        scale u8 (0, 17) | knows its epoch u8 | epoch: actor 8 bytes, counter u64
 *                        expiry set at u64 | base
 *                        E u8 | E × (actor 8 bytes | added | taken)              ordered by actor
 *   base, added, taken:  see `units.ts`
 * ```
 */

import { readU64, writeU64 } from '../bytes/words.js';
import { ACTOR_BYTES, type ActorId, readActor, writeActor } from './actor.js';
import { type Decimal, decimalText, type Scale, unitsAt } from './decimal.js';
import type { Dot } from './object.js';
import { isInOneForm, isNegative, readShortUnits, readUnits, UNITS_BYTES_MAX, unitsEnd, writeUnits } from './units.js';

/** What one actor has added and subtracted since the epoch. Both only grow. */
export interface Totals {
  readonly added: bigint;
  readonly taken: bigint;
}

export interface Counter {
  /**
   * The write from which the counter counts. Undefined: the actor could not reach any node with the key. The totals
   * then belong to whatever epoch the key has.
   */
  readonly epoch: Dot | undefined;
  /** The scale of `base` and of the totals. */
  readonly scale: Scale;
  /** The value after the write of the epoch. */
  readonly base: bigint;
  readonly totals: ReadonlyMap<ActorId, Totals>;
  /** When the expiry was last set, as the counter of a dot. The latest one counts. */
  readonly expirySetAt: number;
}

const NO_ACTOR = '0'.repeat(2 * ACTOR_BYTES) as ActorId;
/** The epoch of a key that was never written, as far as its replicas know. */
export const NEVER_WRITTEN: Dot = { actor: NO_ACTOR, counter: 0 };

/** Most totals of one counter. Beyond that the coordinator writes a plain value, which begins a new epoch. */
export const TOTALS_MAX = 64;
/** Longer values are refused, because their length must fit a byte. */
const TEXT_BYTES_MAX = 255;

/** So many totals of 6 bytes add up to a safe integer. */
const EXACT_TOTALS_MAX = 8;

const EPOCH_BYTES = ACTOR_BYTES + 8;
const HEADER_BYTES = 2 + EPOCH_BYTES + 8;
/** The number of totals is stored in a byte. */
const ENCODED_BYTES_MAX =
  1 + TEXT_BYTES_MAX + HEADER_BYTES + UNITS_BYTES_MAX + 1 + 255 * (ACTOR_BYTES + 2 * UNITS_BYTES_MAX);
/** A counter is written here first and then copied, because its length is known only at the end. */
const draft = Buffer.allocUnsafeSlow(ENCODED_BYTES_MAX);
const NOTHING: Totals = { added: 0n, taken: 0n };

/**
 * The epoch that begins when a value expires. `writtenAt`: the counter of the write of that value. It follows from the
 * expired value alone, so all nodes agree. Even if the value had already expired when it was written, the epoch comes
 * after it.
 */
export function epochOfExpiry(writtenAt: number, expiryMs: number): Dot {
  return { actor: NO_ACTOR, counter: Math.min(Math.max(expiryMs * 1000, writtenAt + 1), Number.MAX_SAFE_INTEGER) };
}

/** The epoch of a key that was not written since its database was flushed up to the counter `upTo` (0: never). */
export function epochOfFlush(upTo: number): Dot {
  return { actor: NO_ACTOR, counter: upTo };
}

/** The present value of the counter. */
export function counterValue({ base, totals, scale }: Counter): Decimal {
  let units = base;
  for (const { added, taken } of totals.values()) units += added - taken;
  return { units, scale };
}

/** The counter after `actor` has added `by`, which may be negative. */
export function increment(counter: Counter, actor: ActorId, by: Decimal): Counter {
  const scaled = rescale(counter, by.scale);
  const units = unitsAt(by, scaled.scale);
  const { added, taken } = scaled.totals.get(actor) ?? NOTHING;
  const totals = new Map(scaled.totals);
  totals.set(actor, units >= 0n ? { added: added + units, taken } : { added, taken: taken - units });
  return { ...scaled, totals };
}

/**
 * Merges two counters of the same epoch, or one with an epoch and one without. Commutative, associative, idempotent.
 */
export function mergeCounters(a: Counter, b: Counter): Counter {
  const scale: Scale = a.scale === 0 ? b.scale : a.scale;
  const [x, y] = [rescale(a, scale), rescale(b, scale)];
  const totals = new Map(x.totals);
  for (const [actor, theirs] of y.totals) {
    const ours = totals.get(actor) ?? NOTHING;
    totals.set(actor, { added: max(ours.added, theirs.added), taken: max(ours.taken, theirs.taken) });
  }
  const known = x.epoch === undefined ? y : x;
  return { epoch: known.epoch, scale, base: known.base, totals, expirySetAt: Math.max(x.expirySetAt, y.expirySetAt) };
}

/** Encodes the counter as the value of a sibling. The text of its value must have at most TEXT_BYTES_MAX bytes. */
export function encodeCounter(counter: Counter): Buffer {
  const { epoch, scale, base, totals, expirySetAt } = counter;
  const text = decimalText(counterValue(counter));
  if (text.length > TEXT_BYTES_MAX) throw new Error('the value of a counter is too long');
  draft[0] = text.length;
  let at = 1 + draft.write(text, 1, 'latin1');
  draft.fill(0, at, at + HEADER_BYTES);
  draft[at] = scale;
  if (epoch !== undefined) {
    draft[at + 1] = 1;
    writeActor(draft, at + 2, epoch.actor);
    writeU64(draft, at + 2 + ACTOR_BYTES, epoch.counter);
  }
  at += HEADER_BYTES;
  writeU64(draft, at - 8, expirySetAt);
  at = writeUnits(draft, at, base);
  draft[at++] = totals.size;
  for (const [actor, { added, taken }] of inOrder(totals)) {
    at = writeActor(draft, at, actor);
    at = writeUnits(draft, writeUnits(draft, at, added), taken);
  }
  return Buffer.from(draft.subarray(0, at));
}

/** The counter in the value of a sibling. `counterFault` must have accepted it. */
export function decodeCounter(value: Buffer): Counter {
  let at = 1 + value.readUInt8(0);
  const scale: Scale = value.readUInt8(at) === 0 ? 0 : 17;
  const knowsEpoch = value.readUInt8(at + 1) === 1;
  const epoch = { actor: readActor(value, at + 2), counter: readU64(value, at + 2 + ACTOR_BYTES) };
  const expirySetAt = readU64(value, at + HEADER_BYTES - 8);
  at += HEADER_BYTES;
  const base = readUnits(value, at);
  at = unitsEnd(value, at);
  const totals = new Map<ActorId, Totals>();
  let left = value.readUInt8(at++);
  for (; left > 0; left--) {
    const actor = readActor(value, at);
    const addedAt = at + ACTOR_BYTES;
    const takenAt = unitsEnd(value, addedAt);
    totals.set(actor, { added: readUnits(value, addedAt), taken: readUnits(value, takenAt) });
    at = unitsEnd(value, takenAt);
  }
  return { epoch: knowsEpoch ? epoch : undefined, scale, base, totals, expirySetAt };
}

/** The counter of the epoch of the encoded counter at `at`. Infinite if it knows none. */
export function epochCounterIn(bytes: Buffer, at: number): number {
  const header = at + 1 + bytes.readUInt8(at);
  return bytes.readUInt8(header + 1) === 1 ? readU64(bytes, header + 2 + ACTOR_BYTES) : Number.POSITIVE_INFINITY;
}

/** Why the value of a sibling is not a valid counter. Undefined if it is one, in its canonical form. */
export function counterFault(value: Buffer): string | undefined {
  if (value.length === 0) return 'counter is cut off';
  const header = 1 + value[0];
  if (value.length < header + HEADER_BYTES) return 'counter is cut off';
  const scale = value[header];
  if ((scale !== 0 && scale !== 17) || value[header + 1] > 1) return 'counter has unknown flags';
  for (const word of [header + 2 + ACTOR_BYTES, header + HEADER_BYTES - 8]) {
    if (readU64(value, word) > Number.MAX_SAFE_INTEGER) return 'counter has a time that is too large';
  }
  const baseAt = header + HEADER_BYTES;
  const totalsAt = unitsEnd(value, baseAt);
  if (value.length < totalsAt + 1) return 'counter is cut off';
  let isInForm = isInOneForm(value, baseAt) && (value[header + 1] === 1 || isZero(value, header + 2, EPOCH_BYTES));
  let sum = readShortUnits(value, baseAt);
  let at = totalsAt + 1;
  let previousAt = -1;
  const count = value[totalsAt];
  for (let left = count; left > 0; left--) {
    const addedAt = at + ACTOR_BYTES;
    const takenAt = unitsEnd(value, addedAt);
    const end = unitsEnd(value, takenAt);
    if (value.length < end) return 'counter is cut off';
    if (isNegative(value, addedAt) || isNegative(value, takenAt)) return 'counter has a negative total';
    const isInOrder = previousAt < 0 || value.compare(value, previousAt, previousAt + ACTOR_BYTES, at, addedAt) > 0;
    isInForm &&= isInOrder && isInOneForm(value, addedAt) && isInOneForm(value, takenAt);
    sum += readShortUnits(value, addedAt) - readShortUnits(value, takenAt);
    previousAt = at;
    at = end;
  }
  if (at !== value.length) return 'bytes follow the counter';
  const isExact = scale === 0 && count <= EXACT_TOTALS_MAX && !Number.isNaN(sum);
  const text = isExact ? `${sum}` : decimalText(counterValue(decodeCounter(value)));
  return isInForm && isTextAt(value, 1, header, text) ? undefined : 'counter is not in its one form';
}

function isTextAt(value: Buffer, start: number, end: number, text: string): boolean {
  if (end - start !== text.length) return false;
  for (let i = 0; i < text.length; i++) if (value[start + i] !== text.charCodeAt(i)) return false;
  return true;
}

function rescale(counter: Counter, scale: Scale): Counter {
  if (counter.scale >= scale) return counter;
  const at = (units: bigint): bigint => unitsAt({ units, scale: counter.scale }, scale);
  const totals = new Map<ActorId, Totals>();
  for (const [actor, { added, taken }] of counter.totals) totals.set(actor, { added: at(added), taken: at(taken) });
  return { ...counter, scale, base: at(counter.base), totals };
}

function inOrder(totals: Counter['totals']): Iterable<[ActorId, Totals]> {
  return totals.size <= 1 ? totals : [...totals].sort(([a], [b]) => (a < b ? -1 : 1));
}

function isZero(bytes: Buffer, start: number, count: number): boolean {
  for (let at = start; at < start + count; at++) if (bytes[at] !== 0) return false;
  return true;
}

function max(a: bigint, b: bigint): bigint {
  return a > b ? a : b;
}
