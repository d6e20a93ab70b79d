/** The update behind `INCR` and related commands. */

import { MalformedFields } from '../bytes/byte-fields.js';
import { bytesOfText } from '../bytes/short-bytes.js';
import {
  addDecimals,
  type Decimal,
  decimalText,
  isInt64,
  isModerate,
  parseDecimal,
  parseInteger,
  SAFE_MAX,
  safeInteger,
} from '../types/decimal.js';
import type { ActorId } from '../versioning/actor.js';
import {
  type ObjectBytes,
  SIBLING_HEADER_BYTES,
  siblingExpiryMs,
  siblingHistory,
  siblingValueBytes,
} from '../versioning/codec.js';
import { dotAt, newestLiveSibling, siblingCount, siblingsOffset } from '../versioning/encoded.js';
import { addToOwnSubtotal } from '../versioning/merging/history.js';
import { writeString } from '../versioning/merging/string-write.js';
import { SUBTOTAL_IDLE } from '../versioning/merging/subtotals.js';
import type { UpdatedKey } from './update-kind.js';
import { changed, refused, type UpdateEnv, type UpdateKind, type UpdateOutcome, WRONG_TYPE } from './update-kind.js';

const NOT_AN_INTEGER = 'value is not an integer or out of range';
const NOT_A_FLOAT = 'value is not a valid float';
const WOULD_OVERFLOW = 'increment or decrement would overflow';
/** Redis returns this error when a long double overflows. Cartwheel's limit is lower, 10^200. */
const WOULD_BE_INFINITE = 'increment would produce NaN or Infinity';
const ZERO: Decimal = { units: 0n, scale: 0 };
/** The fast path leaves a subtotal alone this long before it closes, because the write's dot is issued later. */
const CLOSING_US = 3_600_000_000;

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
  apply: applyIncrement,
  // Not retryable: there is no way to know whether the value already includes the increment.
  applyRetry: () => undefined,
};

/** Increments the key's newest value, which may be deleted, expired or missing. If given, `expiryMs` sets the TTL. */
export function applyIncrement(
  { siblings, live: [live], values }: UpdatedKey,
  { by, isFloat }: Omit<Increment, 'kind'>,
  env: UpdateEnv,
  expiryMs?: number,
): UpdateOutcome {
  if (live?.kind !== undefined) return refused(WRONG_TYPE);
  const number = live === undefined ? ZERO : numberIn(live.value, isFloat);
  if (typeof number === 'string') return refused(number);
  const sum = addDecimals(number, by);
  if (!isFloat && !isInt64(sum.scale === 0 ? sum.units : BigInt(decimalText(sum)))) return refused(WOULD_OVERFLOW);
  if (isFloat && ![number, by, sum].every(isModerate)) return refused(WOULD_BE_INFINITE);
  const [before, value] = [live ?? values[0], bytesOfText(decimalText(sum))];
  const intent = { kind: 'increment', by: decimalText(by) } as const;
  // Removing a TTL that does not exist is not a write.
  const setsTtl = expiryMs !== 0 || (live?.expiryMs ?? 0) !== 0;
  return changed(value, [
    writeString(siblings, { before, value, intent, expiryMs: setsTtl ? expiryMs : undefined }, env.revise()),
  ]);
}

/** Returns the number, or an error message. */
function numberIn(value: Buffer, isFloat: boolean): Decimal | string {
  if (!isFloat) {
    const units = parseInteger(value);
    return units === undefined ? NOT_AN_INTEGER : { units, scale: 0 };
  }
  const number = parseDecimal(value);
  return number === 'infinite' ? WOULD_BE_INFINITE : (number ?? NOT_A_FLOAT);
}

/**
 * HOT PATH. Increments a small integer that `actor` has incremented last, without decoding its history. `now` is the
 * hybrid time. Returns undefined if the caller must fall back to `applyUpdate`.
 */
export function tryFastIncrement(
  local: ObjectBytes,
  { by }: Increment,
  actor: ActorId,
  nowMs: number,
  now: number,
): UpdateOutcome | undefined {
  const at = siblingsOffset(local);
  if (by.scale !== 0 || siblingCount(local) !== 1 || newestLiveSibling(local, nowMs) < 0) return undefined;
  const [dot, stored, amount] = [dotAt(local, at), siblingHistory(local, at), Number(by.units)];
  if (stored === undefined || dot.actor !== actor || now - dot.counter > SUBTOTAL_IDLE - CLOSING_US) return undefined;
  const start = at + SIBLING_HEADER_BYTES;
  const sum = (safeInteger(local, start, start + siblingValueBytes(local, at)) ?? Number.NaN) + amount;
  const history =
    Math.abs(amount) <= SAFE_MAX && Math.abs(sum) <= SAFE_MAX ? addToOwnSubtotal(stored, amount) : undefined;
  if (history === undefined) return undefined;
  const value = bytesOfText(`${sum}`);
  return changed(value, [{ tombstone: false, expiryMs: siblingExpiryMs(local, at), value, history }]);
}
