/** The arguments of `XADD` and `XTRIM`. */

import { createHash } from 'node:crypto';
import { binaryText } from '../../../../cluster/bytes/short-bytes.js';
import { integerOf, keyword } from '../../../commands/arguments/words.js';
import { fail, SYNTAX_ERROR, wrongArity } from '../../../commands/command-error.js';
import { INVALID_ID, LOWEST_ID, parseAutoSequenceId, parseId } from '../id.js';
import type { Insertion } from '../producers.js';
import type { Trim, Unacknowledged } from '../trim.js';

const TWO_STRATEGIES = 'ERR syntax error, MAXLEN and MINID options at the same time are not compatible';
const LIMIT_ALONE = 'ERR syntax error, LIMIT cannot be used without specifying a trimming strategy';
const LIMIT_EXACT = 'ERR syntax error, LIMIT cannot be used without the special ~ option';
const DUPLICATE_IDMP = 'ERR syntax error, IDMP/IDMPAUTO specified multiple times';
const IDMP_WITH_ID = 'ERR syntax error, IDMP/IDMPAUTO can be used only with auto-generated IDs';
const NO_STRATEGY = 'ERR syntax error, XTRIM must be called with a trimming strategy';
/** Default `LIMIT` of approximate (`~`) trimming. */
const LIMIT = 10_000;

/** Maps each option to its policy for entries that consumer groups have not acknowledged. */
export const UNACKNOWLEDGED: ReadonlyMap<string, Unacknowledged> = new Map([
  ['KEEPREF', 'pending'],
  ['DELREF', 'forgotten'],
  ['ACKED', 'kept'],
]);

const IDMP_ARITY: ReadonlyMap<string, number> = new Map([
  ['IDMPAUTO', 1],
  ['IDMP', 2],
]);

/** The id argument: `*`, `<ms>-*` (the next sequence number for that time), or an explicit id. */
type NewId = 'next' | { readonly ms: bigint } | { readonly id: string };

export interface XaddArguments {
  readonly trim: Trim | undefined;
  /** `NOMKSTREAM`: do not create a missing stream. */
  readonly onlyIfExists: boolean;
  readonly id: NewId;
  /** The producer and idempotency id from `IDMP` or `IDMPAUTO`. */
  readonly insertion: Insertion | undefined;
  /** Argument index of the first field. */
  readonly fieldsAt: number;
}

interface Options {
  to: Trim['to'] | undefined;
  isRough: boolean;
  limit: number | undefined;
  unacknowledged: Unacknowledged | undefined;
}

/** Reads `key [NOMKSTREAM] [IDMPAUTO producer | IDMP producer name] [trimming] id field value …`. */
export function parseXadd(args: readonly Buffer[]): XaddArguments {
  const options: Options = { to: undefined, isRough: false, limit: undefined, unacknowledged: undefined };
  let onlyIfExists = false;
  let idmp: readonly Buffer[] | undefined;
  let at = 2;
  for (; at < args.length && args[at].length > 1; at++) {
    const end = readOption(args, at, options);
    if (end !== undefined) at = end;
    else if (keyword(args[at]) === 'NOMKSTREAM') onlyIfExists = true;
    else {
      const words = idmpArity(args, at);
      if (words === 0) break;
      if (idmp !== undefined) fail(DUPLICATE_IDMP);
      idmp = args.slice(at + 1, at + 1 + words);
      checkIdmp(idmp);
      at += words;
    }
  }
  const id = at < args.length ? newId(args[at]) : 'next';
  if (id === undefined) fail(INVALID_ID);
  if (idmp !== undefined && id !== 'next') fail(IDMP_WITH_ID);
  checkLimit(options);
  const words = args.length - at - 1;
  if (words < 2 || words % 2 === 1) fail(wrongArity('xadd'));
  if (id !== 'next' && 'id' in id && id.id === LOWEST_ID) {
    fail('ERR The ID specified in XADD must be greater than 0-0');
  }
  const fieldsAt = at + 1;
  return {
    trim: trimOf(options),
    onlyIfExists,
    id,
    insertion: idmp && insertionOf(idmp, args.slice(fieldsAt)),
    fieldsAt,
  };
}

/** Returns the argument count of the `IDMP` or `IDMPAUTO` option at index `at`, or 0 if there is none. */
function idmpArity(args: readonly Buffer[], at: number): number {
  const words = IDMP_ARITY.get(keyword(args[at])) ?? 0;
  return args.length - 1 - at >= words ? words : 0;
}

function checkIdmp([producer, name]: readonly Buffer[]): void {
  const option = name === undefined ? 'IDMPAUTO' : 'IDMP';
  if (producer?.length === 0) fail(`ERR syntax error, ${option} requires a non-empty producer ID`);
  if (name?.length === 0) fail('ERR syntax error, IDMP requires a non-empty idempotent ID');
}

/** For `IDMPAUTO`, the idempotency id is a digest of the entry's fields and values, independent of their order. */
function insertionOf([producer, name]: readonly Buffer[], fields: readonly Buffer[]): Insertion {
  const digest = (): Buffer => {
    const pairs = fields.flatMap((field, at) => {
      const value = fields[at + 1];
      return at % 2 === 1 || value === undefined ? [] : [digestOf([Buffer.from(`${field.length} `), field, value])];
    });
    return digestOf(pairs.sort(Buffer.compare));
  };
  return { producer: (producer ?? Buffer.alloc(0)).toString('latin1'), name: (name ?? digest()).toString('latin1') };
}

function digestOf(parts: readonly Buffer[]): Buffer {
  const hash = createHash('sha1');
  for (const part of parts) hash.update(part);
  return hash.digest();
}

/** Reads `key MAXLEN|MINID [=|~] threshold [LIMIT count] [KEEPREF|DELREF|ACKED]`. */
export function parseXtrim(args: readonly Buffer[]): Trim {
  const options: Options = { to: undefined, isRough: false, limit: undefined, unacknowledged: undefined };
  for (let at = 2; at < args.length; at++) {
    const end = readOption(args, at, options);
    if (end === undefined) fail(SYNTAX_ERROR);
    at = end;
  }
  const trim = trimOf(options);
  if (trim === undefined && (options.limit ?? 0) === 0) fail(NO_STRATEGY);
  checkLimit(options);
  return trim ?? fail(NO_STRATEGY);
}

/**
 * Parses the trim option at `start`. Returns the index of its last argument, or undefined if there is no such option.
 */
function readOption(args: readonly Buffer[], start: number, options: Options): number | undefined {
  const word = keyword(args[start]);
  const more = args.length - 1 - start;
  const unacknowledged = UNACKNOWLEDGED.get(word);
  if (unacknowledged !== undefined && options.unacknowledged === undefined) {
    options.unacknowledged = unacknowledged;
    return start;
  }
  if (more === 0) return undefined;
  if (word === 'LIMIT') {
    const limit = integerOf(args[start + 1]);
    if (limit < 0n) fail('ERR The LIMIT argument must be >= 0.');
    options.limit = Number(limit);
    return start + 1;
  }
  if (word !== 'MAXLEN' && word !== 'MINID') return undefined;
  if (options.to !== undefined) fail(TWO_STRATEGIES);
  const sign = more >= 2 ? binaryText(args[start + 1]) : '';
  options.isRough = sign === '~';
  const at = sign === '~' || sign === '=' ? start + 2 : start + 1;
  if (word === 'MINID') {
    const id = parseId(args[at]);
    if (id === undefined) fail(INVALID_ID);
    options.to = { id };
  } else {
    const length = integerOf(args[at]);
    if (length < 0n) fail('ERR The MAXLEN argument must be >= 0.');
    options.to = { length: Number(length) };
  }
  return at;
}

function checkLimit({ to, isRough, limit }: Options): void {
  if (limit !== undefined && !isRough) fail(to === undefined && limit > 0 ? LIMIT_ALONE : LIMIT_EXACT);
}

function trimOf({ to, isRough: isApproximate, limit = LIMIT, unacknowledged = 'pending' }: Options): Trim | undefined {
  return to && { to, isApproximate, limit, unacknowledged };
}

/** Returns undefined if the id is invalid. */
function newId(argument: Buffer): NewId | undefined {
  if (binaryText(argument) === '*') return 'next';
  const ms = parseAutoSequenceId(argument);
  if (ms !== undefined) return { ms };
  const id = parseId(argument);
  return id === undefined ? undefined : { id };
}
