/** `INCR` and its like. Also changes of the expiry of a counter. */

import { MalformedFields } from '../bytes/byte-fields.js';
import { sharedCopyOf } from '../bytes/short-bytes.js';
import { type ActorId, readActor } from '../versioning/actor.js';
import { type ObjectBytes, SIBLING_HEADER_BYTES, siblingExpiryMs, siblingKind } from '../versioning/codec.js';
import { decodeCollection } from '../versioning/collection.js';
import { timedCollection } from '../versioning/collection-expiry.js';
import {
  type Counter,
  counterValue,
  encodeCounter,
  epochCounterIn,
  increment,
  TOTALS_MAX,
} from '../versioning/counter.js';
import { addToCounter, safeInteger } from '../versioning/counter-add.js';
import { countedOn, type FoldedSibling, startingAt } from '../versioning/counter-fold.js';
import { type Decimal, decimalText, isInt64, parseDecimal, parseInteger, unitsAt } from '../versioning/decimal.js';
import { siblingCount, siblingEnd, siblingsOffset, type Written } from '../versioning/encoded.js';
import { COLLECTION, COUNTER } from '../versioning/kinds.js';
import { type Dot, isLive } from '../versioning/object.js';
import { type Applying, type ChangeKind, type ChangeOutcome, changed, refused, WRONG_TYPE } from './held.js';

const NOT_AN_INTEGER = 'value is not an integer or out of range';
const NOT_A_FLOAT = 'value is not a valid float';
const WOULD_OVERFLOW = 'increment or decrement would overflow';
/** Redis's error at the end of a long double. Our numbers end earlier, at 10^200. */
const WOULD_BE_INFINITE = 'increment would produce NaN or Infinity';
const MAGNITUDE_MAX = 10n ** 200n;

/** Adds to a number. Increments at several nodes at once add up. The reply is the new value. */
export interface Increment {
  readonly kind: 'increment';
  readonly by: Decimal;
  /** Whether the number may have a fraction (`INCRBYFLOAT`). */
  readonly isFloat: boolean;
}

export const INCREMENT: ChangeKind<Increment> = {
  code: 0x47,
  encode: (writer, { by, isFloat }) => void writer.u8(isFloat ? 1 : 0).text(decimalText(by)),
  decode(reader) {
    const isFloat = reader.u8() === 1;
    const text = reader.bytes();
    const short = safeInteger(text);
    const by = short === undefined ? parseDecimal(text) : ({ units: BigInt(short), scale: 0 } as const);
    if (by === undefined || by === 'infinite') throw new MalformedFields('an increment is no number');
    return { kind: 'increment', by, isFloat };
  },
  bytesMax: () => 0,
  apply: ({ live, values }, change, applying) => applyIncrement(live[0] ?? values[0], change, applying),
  // It can't be known whether the value includes it already.
  applyAgain: () => undefined,
};

/** Adds to `current`, the newest value of the key, live or not. Undefined: there is none. `expiryMs`: a new one. */
export function applyIncrement(
  current: FoldedSibling | undefined,
  { by, isFloat }: Omit<Increment, 'kind'>,
  { nowMs, actor, absentEpoch }: Applying,
  expiryMs?: number,
): ChangeOutcome {
  const isThere = current !== undefined && isLive(current, nowMs);
  if (isThere && current.kind !== undefined) return refused(WRONG_TYPE);
  if (isThere && !isCountedInteger(current)) {
    if (!isFloat && parseInteger(current.value) === undefined) return refused(NOT_AN_INTEGER);
    const number = parseDecimal(current.value);
    if (number === undefined) return refused(NOT_A_FLOAT);
    if (number === 'infinite') return refused(WOULD_BE_INFINITE);
  }
  const counter = (current && countedOn(current, nowMs)?.counter) ?? startingAt(absentEpoch);
  const after = increment(counter, actor, by);
  const value = counterValue(after);
  if (!isFloat && !isInt64(wholeUnits(value))) return refused(WOULD_OVERFLOW);
  if (isFloat && !isWithinBounds(after)) return refused(WOULD_BE_INFINITE);
  const heldMs = isThere ? current.expiryMs : 0;
  const isNew = expiryMs !== undefined && expiryMs !== heldMs;
  const written = isNew ? asWritten(expiringNow(after, nowMs), expiryMs) : asWritten(after, heldMs);
  return changed(Buffer.from(decimalText(value), 'latin1'), [written]);
}

/** The value with another expiry. A counter keeps its epoch, so that concurrent increments elsewhere are not lost. */
export function withExpiry(folded: FoldedSibling, expiryMs: number, nowMs: number): Written {
  const { value, kind } = folded;
  if (kind === COLLECTION) return { tombstone: false, kind, ...timedCollection(decodeCollection(value), expiryMs) };
  if (kind !== undefined) return { tombstone: false, kind, expiryMs, value };
  const number = folded.counter === undefined ? parseDecimal(value) : undefined;
  const isNumber = number !== undefined && number !== 'infinite' && decimalText(number) === value.toString('latin1');
  const counter = folded.counter ?? (isNumber ? countedOn(folded, nowMs)?.counter : undefined);
  if (counter === undefined) return { tombstone: false, expiryMs, value };
  return asWritten(expiringNow(counter, nowMs), expiryMs);
}

/** A counter that gets its expiry now, which counts for more than earlier ones. */
function expiringNow(counter: Counter, nowMs: number): Counter {
  return { ...counter, expirySetAt: Math.max(counter.expirySetAt + 1, nowMs * 1000) };
}

/**
 * A counter with too many actors, or with a number that is too long, becomes a plain value, and so gets a new epoch.
 */
function asWritten(counter: Counter, expiryMs: number): Written {
  if (counter.totals.size <= TOTALS_MAX && isWithinBounds(counter)) {
    return { tombstone: false, kind: COUNTER, expiryMs, value: encodeCounter(counter) };
  }
  return { tombstone: false, expiryMs, value: Buffer.from(decimalText(counterValue(counter)), 'latin1') };
}

/** Whether the counter certainly is an integer, without parsing its text. */
function isCountedInteger({ counter }: FoldedSibling): boolean {
  return counter?.scale === 0 && isInt64(counterValue(counter).units);
}

function wholeUnits(value: Decimal): bigint {
  return value.scale === 0 ? value.units : BigInt(decimalText(value));
}

/** Whether the parts of the counter are so small that no merge can make it too long to write. */
function isWithinBounds({ base, totals, scale }: Counter): boolean {
  const bound = unitsAt({ units: MAGNITUDE_MAX, scale: 0 }, scale);
  const isSmall = (units: bigint): boolean => units < bound && units > -bound;
  return isSmall(base) && [...totals.values()].every(({ added, taken }) => isSmall(added) && isSmall(taken));
}

/** Whether the object is a counter and nothing else. Without its epoch a counter can't be told from others. */
function isCounter(object: ObjectBytes, nowMs: number): boolean {
  const at = siblingsOffset(object);
  if (siblingCount(object) !== 1 || siblingKind(object, at) !== COUNTER) return false;
  const expiryMs = siblingExpiryMs(object, at);
  if (expiryMs !== 0 && expiryMs <= nowMs) return false;
  return epochCounterIn(object, at + SIBLING_HEADER_BYTES) !== Number.POSITIVE_INFINITY;
}

/** The encoded counter from which the last missing key has started. */
let zero: { readonly actor: ActorId; readonly epoch: Dot; readonly bytes: Buffer } | undefined;

function zeroCounter(actor: ActorId, epoch: Dot): Buffer {
  if (zero?.actor !== actor || zero.epoch.counter !== epoch.counter || zero.epoch.actor !== epoch.actor) {
    zero = { actor, epoch, bytes: encodeCounter(increment(startingAt(epoch), actor, { units: 0n, scale: 0 })) };
  }
  return zero.bytes;
}

/** Adds to a counter without decoding it, by the actor of these bytes. Undefined: `applyChange` has to work it out. */
export function incrementQuickly(
  local: ObjectBytes | null,
  { by }: Increment,
  actor: Buffer,
  nowMs: number,
  absentEpoch?: Dot,
): ChangeOutcome | undefined {
  if (by.scale !== 0) return undefined;
  let value: Buffer | undefined;
  let expiryMs = 0;
  if (local !== null && isCounter(local, nowMs)) {
    const at = siblingsOffset(local);
    value = addToCounter(local, at + SIBLING_HEADER_BYTES, siblingEnd(local, at), actor, Number(by.units));
    expiryMs = siblingExpiryMs(local, at);
  } else if (local === null && absentEpoch !== undefined) {
    const start = zeroCounter(readActor(actor, 0), absentEpoch);
    value = addToCounter(start, 0, start.length, actor, Number(by.units));
  }
  return value && changed(sharedCopyOf(value, 1, 1 + value[0]), [{ tombstone: false, kind: COUNTER, expiryMs, value }]);
}
