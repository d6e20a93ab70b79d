/** The cursor and the options of `SCAN`, `HSCAN`, `SSCAN` and `ZSCAN`. */
import { compileKeyGlob } from '../../protocol/catalog/glob.js';
import { NOT_AN_INTEGER, SYNTAX_ERROR } from '../command-error.js';
import { keyword, parseInt64 } from './words.js';

export const INVALID_CURSOR = 'ERR invalid cursor';

const COUNT_USUAL = 10;
const ANY = '*';
const CURSOR_MAX = 2n ** 64n - 1n;
/** What C's `strtoul` accepts as a number, without leading blanks. An empty text is 0. */
const CURSOR = /^(?:[+-]?\d+)?$/;
/**
 * Longer cursors are refused, even if they consist of zeros, which Redis skips: reading them would take ever longer.
 */
const CURSOR_BYTES_MAX = 4096;

export interface ScanOptions {
  /** For binary strings. */
  readonly matches: (name: string) => boolean;
  readonly count: number;
  /** In upper case. */
  readonly type: string | undefined;
  /** Whether to tell of the whole cluster, whatever `scan-scope` says. */
  readonly isOfCluster: boolean;
  /** `NOVALUES` and `NOSCORES`: only the names of elements. */
  readonly isAlone: boolean;
}

/** Undefined: it is no cursor. A cursor above all of ours stays above them, even if it is rounded. */
export function parseCursor(argument: Buffer): number | undefined {
  // A C string ends at a NUL byte.
  const end = argument.indexOf(0);
  const digits = end < 0 ? argument : argument.subarray(0, end);
  if (digits.length > CURSOR_BYTES_MAX) return undefined;
  const text = digits.toString('latin1');
  if (!CURSOR.test(text)) return undefined;
  const value = BigInt(text.replace(/^\+/, ''));
  const magnitude = value < 0n ? -value : value;
  // C negates an unsigned number in this way.
  return magnitude > CURSOR_MAX ? undefined : Number(BigInt.asUintN(64, value));
}

/** The options from `first` on, or the error in Redis's words. `of`: `keys`, or the option that leaves only the names of elements. */
export function parseScanOptions(
  args: readonly Buffer[],
  first: number,
  of: string,
  countUsual = COUNT_USUAL,
): ScanOptions | string {
  let matches = filterOf(ANY);
  let count = countUsual;
  let type: string | undefined;
  let isOfCluster = false;
  let isAlone = false;
  const isOfKeys = of === 'keys';
  for (let i = first; i < args.length; i += 2) {
    const value = args[i + 1];
    const option = keyword(args[i]);
    if (option === of) {
      isAlone = true;
      i--;
      continue;
    }
    if (value === undefined) return SYNTAX_ERROR;
    if (option === 'COUNT') {
      const number = parseInt64(value);
      if (number === undefined) return NOT_AN_INTEGER;
      if (number < 1n) return SYNTAX_ERROR;
      count = Number(number);
    } else if (option === 'MATCH') {
      matches = filterOf(value.toString('latin1'));
    } else if (option === 'TYPE' && isOfKeys) {
      type = keyword(value);
    } else if (option === 'SCOPE' && isOfKeys && keyword(value) === 'CLUSTER') {
      isOfCluster = true;
    } else {
      return SYNTAX_ERROR;
    }
  }
  return { matches, count, type, isOfCluster, isAlone };
}

export function filterOf(pattern: string): (name: string) => boolean {
  return pattern === ANY ? () => true : compileKeyGlob(pattern);
}
