import type { BitfieldStep } from '../../../cluster/updates/bitfield.js';
import { keyword, parseInt64 } from '../arguments/words.js';
import { fail, NOT_AN_INTEGER, SYNTAX_ERROR } from '../command-error.js';
import type { Server } from '../server.js';
import { parseBitOffset } from './bit-offset.js';

const BAD_TYPE = 'ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but i64 is.';
const BAD_OVERFLOW = 'ERR Invalid OVERFLOW type specified';
const FIRST_STEP = 2;
const SIGNED = 105; // ASCII `i`
const UNSIGNED = 117; // ASCII `u`
const SIGNED_BITS_MAX = 64n;
const UNSIGNED_BITS_MAX = 63n;

const KINDS: ReadonlyMap<string, BitfieldStep['kind']> = new Map([
  ['GET', 'get'],
  ['SET', 'set'],
  ['INCRBY', 'incrby'],
]);
const OVERFLOWS: ReadonlyMap<string, BitfieldStep['overflow']> = new Map([
  ['WRAP', 'wrap'],
  ['SAT', 'sat'],
  ['FAIL', 'fail'],
]);
/** Number of arguments of each subcommand. */
const ARGUMENT_COUNTS = { get: 2, set: 3, incrby: 3 } as const;

/** Parses the subcommands of `BITFIELD key …`. As in Redis, the first invalid argument determines the error. */
export function parseBitfieldArguments(server: Server, args: readonly Buffer[]): BitfieldStep[] {
  const steps: BitfieldStep[] = [];
  let overflow: BitfieldStep['overflow'] = 'wrap';
  let at = FIRST_STEP;
  while (at < args.length) {
    const word = keyword(args[at]);
    const left = args.length - at - 1;
    if (word === 'OVERFLOW' && left >= 1) {
      const mode = OVERFLOWS.get(keyword(args[at + 1]));
      if (mode === undefined) fail(BAD_OVERFLOW);
      overflow = mode;
      at += 2;
      continue;
    }
    const kind = KINDS.get(word);
    if (kind === undefined || left < ARGUMENT_COUNTS[kind]) fail(SYNTAX_ERROR);
    const type = parseType(args[at + 1]);
    if (type === undefined) fail(BAD_TYPE);
    const offset = parseBitOffset(server, args[at + 2], type.bits);
    const value = kind === 'get' ? 0n : parseInt64(args[at + 3]);
    if (value === undefined) fail(NOT_AN_INTEGER);
    steps.push({ kind, ...type, offset, value, overflow });
    at += 1 + ARGUMENT_COUNTS[kind];
  }
  return steps;
}

/** Reads a type such as `i16` or `u8`, up to `i64` and `u63`. */
function parseType(argument: Buffer): { signed: boolean; bits: number } | undefined {
  const signed = argument[0] === SIGNED;
  if (!signed && argument[0] !== UNSIGNED) return undefined;
  const bits = parseInt64(argument.subarray(1));
  if (bits === undefined || bits < 1n || bits > (signed ? SIGNED_BITS_MAX : UNSIGNED_BITS_MAX)) return undefined;
  return { signed, bits: Number(bits) };
}

/** Whether this `BITFIELD` call is read-only. Checks the subcommand names, not their arguments. */
export function onlyReads(args: readonly Buffer[]): boolean {
  let at = FIRST_STEP;
  while (at < args.length) {
    const word = keyword(args[at]);
    const left = args.length - at - 1;
    if (word === 'GET' && left >= 2) at += 3;
    else if (word === 'OVERFLOW' && left >= 1) at += 2;
    else return false;
  }
  return true;
}
