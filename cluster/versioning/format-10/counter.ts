/**
 * A PN-counter stored in a sibling, so that concurrent increments on different nodes are summed. Its epoch is the last
 * write before the increments (a `SET`, delete or expiry). It records how much each actor has added and subtracted
 * since then. Both totals only grow, so replicas merge by taking the maximum.
 *
 * An increment is an ordinary write: it has a dot and supersedes the versions its coordinator has seen, so objects join
 * as usual. Sibling counters with the same epoch are merged on read or update. As with dots, an actor may extend its
 * totals only if it has held the object continuously.
 *
 * ```
 *   sibling value:  length u8 | the client-visible value
 *                   scale u8 (0, 17) | has epoch u8 | epoch: actor 8 bytes, counter u64
 *                   expiry set at u64 | base
 *                   E u8 | E × (actor 8 bytes | added | subtracted)      ordered by actor
 *                   optional: reaped before u64 | groups (`site-groups.ts`), each after a presence flag
 *   base, added, subtracted:  see `units.ts`
 * ```
 */

import { tryDecode } from '../../bytes/byte-fields.js';
import { decode, encode, fieldsOf, maybe, U64 } from '../../bytes/codecs.js';
import { readU64, writeU64 } from '../../bytes/words.js';
import { type Decimal, decimalText, type Scale, unitsAt } from '../../types/decimal.js';
import { ACTOR_BYTES, type ActorId, NO_ACTOR, readActor, writeActor } from '../actor.js';
import type { Dot } from '../object.js';
import { currentTotals, joinGroups, SITE_GROUPS, type SiteGroups } from './site-groups.js';
import {
  isCanonicalUnits,
  isNegative,
  readShortUnits,
  readUnits,
  UNITS_BYTES_MAX,
  unitsEnd,
  writeUnits,
} from './units.js';

/** The amounts that one actor has added and subtracted in the counter's current epoch. Both only grow. */
export interface Totals {
  readonly added: bigint;
  readonly subtracted: bigint;
}

export interface Counter {
  /**
   * The write that the increments apply to. Undefined if the actor could not reach any replica of the key, in which
   * case the totals apply to whichever epoch the key has.
   */
  readonly epoch: Dot | undefined;
  /** The scale of `base` and of the totals. */
  readonly scale: Scale;
  /** The value at the start of the epoch. */
  readonly base: bigint;
  readonly totals: ReadonlyMap<ActorId, Totals>;
  /** Hybrid clock time at which the expiry was last set. The latest expiry wins a merge. */
  readonly expirySetAt: number;
  /**
   * Set if a linked site began the counter on a missing key. Another site may still hold a tombstone that was reaped
   * here, so the totals also apply to any epoch before this time.
   */
  readonly reapedBefore?: number | undefined;
  readonly groups?: SiteGroups | undefined;
}

type SiteFields = Pick<Counter, 'reapedBefore' | 'groups'>;

const SITE_FIELDS = fieldsOf<SiteFields>({ reapedBefore: maybe(U64), groups: maybe(SITE_GROUPS) });

/** Maximum actors per counter. Beyond this, the coordinator writes a plain value, which starts a new epoch. */
export const TOTALS_MAX = 64;
/** Longer values are refused, because their length must fit a byte. */
const TEXT_BYTES_MAX = 255;

/** Maximum number of 6-byte totals that are summed as a `number`, so that the sum stays a safe integer. */
const EXACT_TOTALS_MAX = 8;

const EPOCH_BYTES = ACTOR_BYTES + 8;
const HEADER_BYTES = 2 + EPOCH_BYTES + 8;
/**
 * Maximum size of an encoded counter. It has at most 255 per-actor totals, because their count is stored in one byte.
 */
const ENCODED_BYTES_MAX =
  1 + TEXT_BYTES_MAX + HEADER_BYTES + UNITS_BYTES_MAX + 1 + 255 * (ACTOR_BYTES + 2 * UNITS_BYTES_MAX);
/** Scratch buffer for encoding, since a counter's length is not known in advance. */
const scratch = Buffer.allocUnsafeSlow(ENCODED_BYTES_MAX);
const ZERO_TOTALS: Totals = { added: 0n, subtracted: 0n };

/**
 * Returns the epoch that starts when a value expires. `writtenAt` is the counter of the value's dot. The result depends
 * only on the expired value, so all nodes agree. It is always later than the write, even if the value was written
 * already expired.
 */
export function epochOfExpiry(writtenAt: number, expiryMs: number): Dot {
  return { actor: NO_ACTOR, counter: Math.min(Math.max(expiryMs * 1000, writtenAt + 1), Number.MAX_SAFE_INTEGER) };
}

export function counterValue({ base, totals, scale }: Counter): Decimal {
  let units = base;
  for (const { added, subtracted } of totals.values()) units += added - subtracted;
  return { units, scale };
}

/**
 * Merges two counters of the same epoch, or one with an epoch and one without. Commutative, associative, idempotent.
 */
export function mergeCounters(a: Counter, b: Counter): Counter {
  const scale: Scale = a.scale === 0 ? b.scale : a.scale;
  const [x, y] = [rescale(a, scale), rescale(b, scale)];
  const groups = joinGroups(x.groups, y.groups);
  const totals = currentTotals(x, groups);
  for (const [actor, theirs] of currentTotals(y, groups)) {
    const ours = totals.get(actor) ?? ZERO_TOTALS;
    totals.set(actor, { added: max(ours.added, theirs.added), subtracted: max(ours.subtracted, theirs.subtracted) });
  }
  const known = x.epoch === undefined ? y : x;
  const expirySetAt = Math.max(x.expirySetAt, y.expirySetAt);
  // Take the earlier time, or increments from before a deletion could be added to that deletion's epoch.
  const other = y.epoch === undefined ? x : y;
  const reapedBefore = Math.min(known.reapedBefore ?? 0, other.reapedBefore ?? 0);
  const siteFields = { ...(reapedBefore > 0 && { reapedBefore }), ...(groups && { groups }) };
  return { epoch: known.epoch, scale, base: known.base, totals, expirySetAt, ...siteFields };
}

/** Encodes the counter as the value of a sibling. The text of its value must have at most TEXT_BYTES_MAX bytes. */
export function encodeCounter(counter: Counter): Buffer {
  const { epoch, scale, base, totals, expirySetAt } = counter;
  const text = decimalText(counterValue(counter));
  if (text.length > TEXT_BYTES_MAX) throw new Error('the value of a counter is too long');
  scratch[0] = text.length;
  let at = 1 + scratch.write(text, 1, 'latin1');
  scratch.fill(0, at, at + HEADER_BYTES);
  scratch[at] = scale;
  if (epoch !== undefined) {
    scratch[at + 1] = 1;
    writeActor(scratch, at + 2, epoch.actor);
    writeU64(scratch, at + 2 + ACTOR_BYTES, epoch.counter);
  }
  at += HEADER_BYTES;
  writeU64(scratch, at - 8, expirySetAt);
  at = writeUnits(scratch, at, base);
  scratch[at++] = totals.size;
  for (const [actor, { added, subtracted }] of sortedByActor(totals)) {
    at = writeActor(scratch, at, actor);
    at = writeUnits(scratch, writeUnits(scratch, at, added), subtracted);
  }
  const fixed = scratch.subarray(0, at);
  return hasSiteFields(counter) ? Buffer.concat([fixed, encode(SITE_FIELDS, counter)]) : Buffer.from(fixed);
}

/** Decodes a sibling value validated by `counterError`. */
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
    const subtractedAt = unitsEnd(value, addedAt);
    totals.set(actor, { added: readUnits(value, addedAt), subtracted: readUnits(value, subtractedAt) });
    at = unitsEnd(value, subtractedAt);
  }
  const counter = { epoch: knowsEpoch ? epoch : undefined, scale, base, totals, expirySetAt };
  return at === value.length ? counter : { ...counter, ...decode(SITE_FIELDS, value.subarray(at)) };
}

/** Returns the epoch's timestamp for the encoded counter at `at`, or Infinity if the epoch is unknown. */
export function epochCounterIn(bytes: Buffer, at: number): number {
  const header = at + 1 + bytes.readUInt8(at);
  return bytes.readUInt8(header + 1) === 1 ? readU64(bytes, header + 2 + ACTOR_BYTES) : Number.POSITIVE_INFINITY;
}

/** Returns an error message unless the value is a valid counter in canonical form. */
export function counterError(value: Buffer): string | undefined {
  if (value.length === 0) return 'counter is truncated';
  const header = 1 + value[0];
  if (value.length < header + HEADER_BYTES) return 'counter is truncated';
  const scale = value[header];
  if ((scale !== 0 && scale !== 17) || value[header + 1] > 1) return 'counter has unknown flags';
  for (const word of [header + 2 + ACTOR_BYTES, header + HEADER_BYTES - 8]) {
    if (readU64(value, word) > Number.MAX_SAFE_INTEGER) return 'counter has a time that is too large';
  }
  const baseAt = header + HEADER_BYTES;
  const totalsAt = unitsEnd(value, baseAt);
  if (value.length < totalsAt + 1) return 'counter is truncated';
  let isCanonical =
    isCanonicalUnits(value, baseAt) && (value[header + 1] === 1 || isZero(value, header + 2, EPOCH_BYTES));
  let sum = readShortUnits(value, baseAt);
  let at = totalsAt + 1;
  let previousAt = -1;
  const count = value[totalsAt];
  for (let left = count; left > 0; left--) {
    const addedAt = at + ACTOR_BYTES;
    const subtractedAt = unitsEnd(value, addedAt);
    const end = unitsEnd(value, subtractedAt);
    if (value.length < end) return 'counter is truncated';
    if (isNegative(value, addedAt) || isNegative(value, subtractedAt)) return 'counter has a negative total';
    const isInOrder = previousAt < 0 || value.compare(value, previousAt, previousAt + ACTOR_BYTES, at, addedAt) > 0;
    isCanonical &&= isInOrder && isCanonicalUnits(value, addedAt) && isCanonicalUnits(value, subtractedAt);
    sum += readShortUnits(value, addedAt) - readShortUnits(value, subtractedAt);
    previousAt = at;
    at = end;
  }
  if (at !== value.length && !areSiteFields(value.subarray(at))) return 'trailing bytes after the counter';
  const isExact = scale === 0 && count <= EXACT_TOTALS_MAX && !Number.isNaN(sum);
  const text = isExact ? `${sum}` : decimalText(counterValue(decodeCounter(value)));
  return isCanonical && isTextAt(value, 1, header, text) ? undefined : 'counter is not in canonical form';
}

function hasSiteFields({ reapedBefore, groups }: SiteFields): boolean {
  return reapedBefore !== undefined || groups !== undefined;
}

function areSiteFields(bytes: Buffer): boolean {
  const fields = tryDecode(() => decode(SITE_FIELDS, bytes));
  return fields !== undefined && hasSiteFields(fields) && encode(SITE_FIELDS, fields).equals(bytes);
}

function isTextAt(value: Buffer, start: number, end: number, text: string): boolean {
  if (end - start !== text.length) return false;
  for (let i = 0; i < text.length; i++) if (value[start + i] !== text.charCodeAt(i)) return false;
  return true;
}

export function rescale(counter: Counter, scale: Scale): Counter {
  if (counter.scale >= scale) return counter;
  const at = (units: bigint): bigint => unitsAt({ units, scale: counter.scale }, scale);
  const totals = new Map<ActorId, Totals>();
  for (const [actor, { added, subtracted }] of counter.totals)
    totals.set(actor, { added: at(added), subtracted: at(subtracted) });
  return { ...counter, scale, base: at(counter.base), totals };
}

function sortedByActor(totals: Counter['totals']): Iterable<[ActorId, Totals]> {
  return totals.size <= 1 ? totals : [...totals].sort(([a], [b]) => (a < b ? -1 : 1));
}

function isZero(bytes: Buffer, start: number, count: number): boolean {
  for (let at = start; at < start + count; at++) if (bytes[at] !== 0) return false;
  return true;
}

function max(a: bigint, b: bigint): bigint {
  return a > b ? a : b;
}
