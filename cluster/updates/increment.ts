/** The update behind `INCR` and related commands, and expiry changes on counters. */

import { MalformedFields } from '../bytes/byte-fields.js';
import { sharedCopyOf } from '../bytes/short-bytes.js';
import { type ActorId, readActor } from '../versioning/actor.js';
import { type ObjectBytes, SIBLING_HEADER_BYTES, siblingExpiryMs, siblingKind } from '../versioning/codec.js';
import { decodeCollection } from '../versioning/collection.js';
import { encodeWithExpiry } from '../versioning/collection-expiry.js';
import {
  type Counter,
  counterValue,
  encodeCounter,
  epochCounterIn,
  increment,
  TOTALS_MAX,
} from '../versioning/counter.js';
import { addToCounter, safeInteger } from '../versioning/counter-add.js';
import { asCounter, type FoldedSibling, startingAt } from '../versioning/counter-fold.js';
import { type Decimal, decimalText, isInt64, parseDecimal, parseInteger, unitsAt } from '../versioning/decimal.js';
import { siblingCount, siblingEnd, siblingsOffset, type Written } from '../versioning/encoded.js';
import { COLLECTION, COUNTER } from '../versioning/kinds.js';
import { type Dot, isLive } from '../versioning/object.js';
import { ENCODABLE_TOTALS_MAX } from '../versioning/site-groups.js';
import { changed, refused, type UpdateEnv, type UpdateKind, type UpdateOutcome, WRONG_TYPE } from './update-kind.js';

const NOT_AN_INTEGER = 'value is not an integer or out of range';
const NOT_A_FLOAT = 'value is not a valid float';
const WOULD_OVERFLOW = 'increment or decrement would overflow';
/** Redis returns this error when a long double overflows. Cartwheel's limit is lower, 10^200. */
const WOULD_BE_INFINITE = 'increment would produce NaN or Infinity';
const MAGNITUDE_MAX = 10n ** 200n;

/** Adds to a number and replies with the new value. Concurrent increments on different nodes are summed. */
export interface Increment {
  readonly kind: 'increment';
  readonly by: Decimal;
  /** Whether the number may have a fraction (`INCRBYFLOAT`). */
  readonly isFloat: boolean;
}

export const INCREMENT: UpdateKind<Increment> = {
  code: 0x47,
  encode: (writer, { by, isFloat }) => void writer.u8(isFloat ? 1 : 0).text(decimalText(by)),
  decode(reader) {
    const isFloat = reader.u8() === 1;
    const text = reader.bytes();
    const short = safeInteger(text);
    const by = short === undefined ? parseDecimal(text) : ({ units: BigInt(short), scale: 0 } as const);
    if (by === undefined || by === 'infinite') throw new MalformedFields('increment is not a number');
    return { kind: 'increment', by, isFloat };
  },
  bytesMax: () => 0,
  apply: ({ live, values }, update, env) => applyIncrement(live[0] ?? values[0], update, env),
  // Not retryable: there is no way to know whether the value already includes the increment.
  applyRetry: () => undefined,
};

/**
 * Increments `current`, the key's newest value, which may be deleted, expired or missing. If given, `expiryMs` replaces
 * the expiry.
 */
export function applyIncrement(
  current: FoldedSibling | undefined,
  { by, isFloat }: Omit<Increment, 'kind'>,
  { nowMs, actor, absentEpoch, site }: UpdateEnv,
  expiryMs?: number,
): UpdateOutcome {
  const exists = current !== undefined && isLive(current, nowMs);
  if (exists && current.kind !== undefined) return refused(WRONG_TYPE);
  if (exists && !isCountedInteger(current)) {
    if (!isFloat && parseInteger(current.value) === undefined) return refused(NOT_AN_INTEGER);
    const number = parseDecimal(current.value);
    if (number === undefined) return refused(NOT_A_FLOAT);
    if (number === 'infinite') return refused(WOULD_BE_INFINITE);
  }
  const counter = (current && asCounter(current, nowMs)?.counter) ?? {
    ...startingAt(absentEpoch),
    reapedBefore: absentEpoch && site?.reapedBefore,
  };
  const after = increment(counter, actor, by, site?.id);
  const value = counterValue(after);
  if (!isFloat && !isInt64(toInteger(value))) return refused(WOULD_OVERFLOW);
  if (isFloat && !isWithinBounds(after)) return refused(WOULD_BE_INFINITE);
  const oldExpiryMs = exists ? current.expiryMs : 0;
  const isNew = expiryMs !== undefined && expiryMs !== oldExpiryMs;
  const written = isNew ? asWritten(stampExpiry(after, nowMs), expiryMs) : asWritten(after, oldExpiryMs);
  return changed(Buffer.from(decimalText(value), 'latin1'), [written]);
}

/**
 * Returns the value with a new expiry. A counter keeps its epoch, so that concurrent increments on other nodes are not
 * lost.
 */
export function withExpiry(folded: FoldedSibling, expiryMs: number, nowMs: number): Written {
  const { value, kind } = folded;
  if (kind === COLLECTION) return { tombstone: false, kind, ...encodeWithExpiry(decodeCollection(value), expiryMs) };
  if (kind !== undefined) return { tombstone: false, kind, expiryMs, value };
  const number = folded.counter === undefined ? parseDecimal(value) : undefined;
  const isNumber = number !== undefined && number !== 'infinite' && decimalText(number) === value.toString('latin1');
  const counter = folded.counter ?? (isNumber ? asCounter(folded, nowMs)?.counter : undefined);
  if (counter === undefined) return { tombstone: false, expiryMs, value };
  return asWritten(stampExpiry(counter, nowMs), expiryMs);
}

/** Records that the counter's expiry was set now, so that it wins over earlier expiries in a merge. */
function stampExpiry(counter: Counter, nowMs: number): Counter {
  return { ...counter, expirySetAt: Math.max(counter.expirySetAt + 1, nowMs * 1000) };
}

/**
 * Encodes the counter. With too many actors or digits, it is written as a plain string instead, which starts a new
 * epoch.
 */
function asWritten(counter: Counter, expiryMs: number): Written {
  const totalsMax = counter.groups === undefined ? TOTALS_MAX : ENCODABLE_TOTALS_MAX;
  if (counter.totals.size <= totalsMax && isWithinBounds(counter)) {
    return { tombstone: false, kind: COUNTER, expiryMs, value: encodeCounter(counter) };
  }
  return { tombstone: false, expiryMs, value: Buffer.from(decimalText(counterValue(counter)), 'latin1') };
}

/** Returns true if the value is a counter known to hold an int64. Avoids parsing the text. */
function isCountedInteger({ counter }: FoldedSibling): boolean {
  return counter?.scale === 0 && isInt64(counterValue(counter).units);
}

function toInteger(value: Decimal): bigint {
  return value.scale === 0 ? value.units : BigInt(decimalText(value));
}

/** Whether the counter's base and totals are small enough that any merge result can still be encoded. */
function isWithinBounds({ base, totals, scale }: Counter): boolean {
  const bound = unitsAt({ units: MAGNITUDE_MAX, scale: 0 }, scale);
  const isSmall = (units: bigint): boolean => units < bound && units > -bound;
  return isSmall(base) && [...totals.values()].every(({ added, subtracted }) => isSmall(added) && isSmall(subtracted));
}

/**
 * Whether the object's only sibling is an unexpired counter with a known epoch. The epoch is needed to distinguish it
 * from other counters.
 */
function isCounter(object: ObjectBytes, nowMs: number): boolean {
  const at = siblingsOffset(object);
  if (siblingCount(object) !== 1 || siblingKind(object, at) !== COUNTER) return false;
  const expiryMs = siblingExpiryMs(object, at);
  if (expiryMs !== 0 && expiryMs <= nowMs) return false;
  return epochCounterIn(object, at + SIBLING_HEADER_BYTES) !== Number.POSITIVE_INFINITY;
}

/** Caches the encoded zero counter last used to increment a missing key. */
let zero: { readonly actor: ActorId; readonly epoch: Dot; readonly bytes: Buffer } | undefined;

function zeroCounter(actor: ActorId, epoch: Dot): Buffer {
  if (zero?.actor !== actor || zero.epoch.counter !== epoch.counter || zero.epoch.actor !== epoch.actor) {
    zero = { actor, epoch, bytes: encodeCounter(increment(startingAt(epoch), actor, { units: 0n, scale: 0 })) };
  }
  return zero.bytes;
}

/**
 * Fast path: increments a counter on behalf of `actor` without decoding it. Returns undefined if the caller must fall
 * back to `applyUpdate`.
 */
export function tryFastIncrement(
  local: ObjectBytes | null,
  { by }: Increment,
  actor: Buffer,
  nowMs: number,
  absentEpoch?: Dot,
): UpdateOutcome | undefined {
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
