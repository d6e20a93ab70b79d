/** The cursor and the options of `SCAN`, `HSCAN`, `SSCAN` and `ZSCAN`. */
import { compileKeyGlob } from '../../../cluster/bytes/glob.js';
import type { KeyFilter } from '../../../cluster/services/scan/key-filter.js';
import { NOT_AN_INTEGER, SYNTAX_ERROR } from '../command-error.js';
import { keyword, parseInt64 } from './words.js';

export const INVALID_CURSOR = 'ERR invalid cursor';

const COUNT_DEFAULT = 10;
const ANY = '*';
const CURSOR_MAX = 2n ** 64n - 1n;
/** The number syntax of C's `strtoul`. */
const CURSOR = /^[ \t-\r]*[+-]?\d+$/;
/** Bounds the time spent parsing a cursor. Unlike in Redis, leading zeros count towards the limit. */
const CURSOR_BYTES_MAX = 4096;

export interface ScanOptions {
  /** The `MATCH` filter. `name` is a binary string. */
  readonly matches: (name: string) => boolean;
  /** `MATCH` and `TYPE`, unless they accept every key. */
  readonly filter: KeyFilter | undefined;
  readonly count: number;
  /** `SCOPE CLUSTER`: scan the entire cluster, regardless of `scan-scope`. */
  readonly isClusterWide: boolean;
  /** `SIBLINGS`: return only keys that have siblings. */
  readonly findsSiblings: boolean;
  /** `NOVALUES` or `NOSCORES`: return element names only. */
  readonly namesOnly: boolean;
}

/**
 * Returns undefined for an invalid cursor. A huge cursor is rounded to a double, but stays larger than any cursor we
 * issue.
 */
export function parseCursor(argument: Buffer): number | undefined {
  // Redis parses the cursor as a C string, which ends at the first NUL byte.
  const end = argument.indexOf(0);
  const digits = end < 0 ? argument : argument.subarray(0, end);
  if (digits.length > CURSOR_BYTES_MAX) return undefined;
  const text = digits.toString('latin1');
  if (!CURSOR.test(text) || (parseInt64(digits) ?? 0n) < 0n) return undefined;
  const value = BigInt(text);
  const magnitude = value < 0n ? -value : value;
  // Redis rejects only plainly written negative cursors. Any other wraps around, as with `strtoul`.
  return magnitude > CURSOR_MAX ? undefined : Number(BigInt.asUintN(64, value));
}

/**
 * Parses the options from index `first`, or returns Redis's error text. `variant` is `keys` for `SCAN`, otherwise the
 * command's names-only option, such as `NOVALUES`.
 */
export function parseScanOptions(
  args: readonly Buffer[],
  first: number,
  variant: string,
  defaultCount = COUNT_DEFAULT,
): ScanOptions | string {
  let pattern = ANY;
  let count = defaultCount;
  let type: string | undefined;
  let isClusterWide = false;
  let findsSiblings = false;
  let namesOnly = false;
  const isKeyScan = variant === 'keys';
  for (let i = first; i < args.length; i += 2) {
    const value = args[i + 1];
    const option = keyword(args[i]);
    if (option === variant) {
      namesOnly = true;
      i--;
      continue;
    }
    if (option === 'SIBLINGS' && isKeyScan) {
      findsSiblings = true;
      i--;
      continue;
    }
    if (option === 'NOVALUES') return 'ERR NOVALUES option can only be used in HSCAN';
    if (value === undefined) return SYNTAX_ERROR;
    if (option === 'COUNT') {
      const number = parseInt64(value);
      if (number === undefined) return NOT_AN_INTEGER;
      if (number < 1n) return SYNTAX_ERROR;
      count = Number(number);
    } else if (option === 'MATCH') {
      pattern = value.toString('latin1');
    } else if (option === 'TYPE' && isKeyScan) {
      type = keyword(value);
    } else if (option === 'SCOPE' && isKeyScan && keyword(value) === 'CLUSTER') {
      isClusterWide = true;
    } else {
      return SYNTAX_ERROR;
    }
  }
  return {
    matches: filterOf(pattern),
    filter: keyFilterOf(pattern, type),
    count,
    isClusterWide,
    findsSiblings,
    namesOnly,
  };
}

export function filterOf(pattern: string): (name: string) => boolean {
  if (pattern === ANY) return () => true;
  const matches = compileKeyGlob(pattern);
  return (name) => matches(name);
}

export function keyFilterOf(pattern: string, type?: string): KeyFilter | undefined {
  return pattern === ANY && type === undefined ? undefined : { pattern, type };
}
