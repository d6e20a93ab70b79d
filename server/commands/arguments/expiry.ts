/** Expiry times: as commands give them, and as the store keeps them (absolute ms, 0 for never). */

import { fail } from '../command-error.js';
import { integerOf } from './words.js';

export type ExpiryUnit = 'seconds' | 'milliseconds';
const INT64_MAX = 2n ** 63n - 1n;
const MS_IN_SECOND = 1000n;
/** The latest time that the store can hold exactly (the year 287396). */
const LATEST_MS = BigInt(Number.MAX_SAFE_INTEGER);

/**
 * The absolute time in ms of an expiry argument. Undefined if it overflows 64 bits as in Redis (`invalid expire time`).
 * Times before 1970 become 1, the earliest time that the store can keep. So does what is over at once: a transaction goes by a time of its own.
 */
export function absoluteExpiryMs(
  value: bigint,
  unit: ExpiryUnit,
  isAbsolute: boolean,
  nowMs: number,
): number | undefined {
  const ms = unit === 'seconds' ? value * MS_IN_SECOND : value;
  const absolute = isAbsolute ? ms : ms + BigInt(nowMs);
  if (ms > INT64_MAX || ms < -INT64_MAX - 1n || absolute > INT64_MAX) return undefined;
  if (absolute < 1n || (!isAbsolute && value <= 0n)) return 1;
  return Number(absolute > LATEST_MS ? LATEST_MS : absolute);
}

/** An expiry as given after an option such as `PXAT`, or by a command such as `PSETEX`. */
export interface GivenExpiry {
  readonly argument: Buffer;
  readonly unit: ExpiryUnit;
  readonly isAbsolute: boolean;
}

/** The absolute time in ms of an expiry that must be positive. */
export function positiveExpiryMs({ argument, unit, isAbsolute }: GivenExpiry, command: string, nowMs: number): number {
  const value = integerOf(argument);
  const expiryMs = value <= 0n ? undefined : absoluteExpiryMs(value, unit, isAbsolute, nowMs);
  return expiryMs ?? fail(`ERR invalid expire time in '${command}' command`);
}

/** Options that are followed by an expiry. */
export const EXPIRY_OPTIONS: ReadonlyMap<string, Omit<GivenExpiry, 'argument'>> = new Map([
  ['EX', { unit: 'seconds', isAbsolute: false }],
  ['PX', { unit: 'milliseconds', isAbsolute: false }],
  ['EXAT', { unit: 'seconds', isAbsolute: true }],
  ['PXAT', { unit: 'milliseconds', isAbsolute: true }],
]);
