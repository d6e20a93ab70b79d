/** Parses the arguments of `LMPOP`, `ZMPOP` and their blocking variants: `numkeys key [key ...] END [COUNT count]`. */

import { fail, SYNTAX_ERROR } from '../command-error.js';
import { keyword, parseInt64 } from './words.js';

export interface MultiPop<End extends string> {
  readonly keys: readonly Buffer[];
  readonly end: End;
  readonly count: number;
}

/** `at` is the index of `numkeys`. `ends` lists the valid keywords for END, such as LEFT and RIGHT. */
export function parseMultiPop<End extends string>(
  args: readonly Buffer[],
  at: number,
  ends: readonly End[],
): MultiPop<End> {
  const keyCount = parseInt64(args[at]) ?? 0n;
  if (keyCount < 1n) fail('ERR numkeys should be greater than 0');
  const endAt = at + 1 + Number(keyCount);
  const word = keyword(args[endAt]);
  const end = ends.find((known) => known === word);
  if (end === undefined) fail(SYNTAX_ERROR);
  const keys = args.slice(at + 1, endAt);
  const [option, given, ...more] = args.slice(endAt + 1);
  if (option === undefined) return { keys, end, count: 1 };
  if (keyword(option) !== 'COUNT' || given === undefined) fail(SYNTAX_ERROR);
  const count = parseInt64(given) ?? 0n;
  if (count < 1n) fail('ERR count should be greater than 0');
  return more.length > 0 ? fail(SYNTAX_ERROR) : { keys, end, count: Number(count) };
}

/** Parses the count of `SPOP key [count]` and similar commands. `tooMany` is the error for extra arguments. */
export function parsePopCount(args: readonly Buffer[], tooMany = SYNTAX_ERROR): number | undefined {
  if (args.length > 3) fail(tooMany);
  if (args.length === 2) return undefined;
  const count = parseInt64(args[2]) ?? -1n;
  return count < 0n ? fail('ERR value is out of range, must be positive') : Number(count);
}
