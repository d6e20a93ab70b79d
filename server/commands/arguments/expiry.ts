/** Parses expiry arguments. */

import type { Expiring } from '../../../cluster/versioning/ttl.js';
import { fail } from '../command-error.js';
import { integerOf } from './words.js';

export type ExpiryUnit = 'seconds' | 'milliseconds';
const INT64_MAX = 2n ** 63n - 1n;
const MS_IN_SECOND = 1000n;
/** The latest time that the store can hold exactly (the year 287396). */
const LATEST_MS = BigInt(Number.MAX_SAFE_INTEGER);

/**
 * Returns undefined on 64-bit overflow (Redis's `invalid expire time`). Times before 1970 become 1, the earliest
 * storable time. So does a TTL of zero or less, because the leader checks expiry against its own clock.
 */
export function expiryOf(value: bigint, unit: ExpiryUnit, isAbsolute: boolean, nowMs: number): Expiring | undefined {
  const ms = unit === 'seconds' ? value * MS_IN_SECOND : value;
  const absolute = isAbsolute ? ms : ms + BigInt(nowMs);
  if (ms > INT64_MAX || ms < -INT64_MAX - 1n || absolute > INT64_MAX) return undefined;
  if (absolute < 1n || (!isAbsolute && value <= 0n)) return { expiryMs: 1, ttlMs: undefined };
  if (absolute > LATEST_MS) return { expiryMs: Number(LATEST_MS), ttlMs: undefined };
  return { expiryMs: Number(absolute), ttlMs: isAbsolute ? undefined : Number(ms) };
}

/** An expiry as given after an option such as `PXAT`, or by a command such as `PSETEX`. */
export interface ExpiryArgument {
  readonly argument: Buffer;
  readonly unit: ExpiryUnit;
  readonly isAbsolute: boolean;
}

/** Like `expiryOf`, but fails the command if the argument is not positive or overflows. */
export function positiveExpiry(
  { argument, unit, isAbsolute }: ExpiryArgument,
  command: string,
  nowMs: number,
): Expiring {
  const value = integerOf(argument);
  const expiry = value <= 0n ? undefined : expiryOf(value, unit, isAbsolute, nowMs);
  return expiry ?? fail(`ERR invalid expire time in '${command}' command`);
}

/** Options that are followed by an expiry. */
export const EXPIRY_OPTIONS: ReadonlyMap<string, Omit<ExpiryArgument, 'argument'>> = new Map([
  ['EX', { unit: 'seconds', isAbsolute: false }],
  ['PX', { unit: 'milliseconds', isAbsolute: false }],
  ['EXAT', { unit: 'seconds', isAbsolute: true }],
  ['PXAT', { unit: 'milliseconds', isAbsolute: true }],
]);
