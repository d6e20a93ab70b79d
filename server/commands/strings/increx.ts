/** `INCREX`: increments a number within bounds and sets its expiry. */

import { type Decimal, parseDecimal, unitsAt } from '../../../cluster/types/decimal.js';
import { type BoundedIncrement, boundedIncrement } from '../../../cluster/updates/bounded-increment.js';
import { NO_EXPIRY } from '../../../cluster/versioning/ttl.js';
import { EXPIRY_OPTIONS, positiveExpiry } from '../arguments/expiry.js';
import { checkKey } from '../arguments/key-argument.js';
import { integerOf, keyword } from '../arguments/words.js';
import type { CommandRow, Handler } from '../command.js';
import { fail, SYNTAX_ERROR } from '../command-error.js';
import type { Reply } from '../reply.js';
import { updateKey } from '../single-key.js';

const fromInteger = (units: bigint): Decimal => ({ units, scale: 0 });
const INTEGERS = { min: fromInteger(-(2n ** 63n)), max: fromInteger(2n ** 63n - 1n) };
/** Default bounds for floats, in place of the `long double` range used by Redis. */
const FLOATS = { min: fromInteger(-(10n ** 200n)), max: fromInteger(10n ** 200n) };
/** Maps each option that takes a value to its group. Options of one group are mutually exclusive. */
const WITH_VALUE: Readonly<Record<string, string | undefined>> = {
  ...{ BYINT: 'BY', BYFLOAT: 'BY', LBOUND: 'LBOUND', UBOUND: 'UBOUND' },
  ...{ EX: 'EXPIRY', PX: 'EXPIRY', EXAT: 'EXPIRY', PXAT: 'EXPIRY' },
};
const FLAGS: Readonly<Record<string, string | undefined>> = { SATURATE: 'SATURATE', ENX: 'ENX', PERSIST: 'EXPIRY' };

interface ParsedOption {
  readonly word: string;
  readonly value: Buffer | undefined;
}

/** Returns the options by group, or undefined if any is unknown, incomplete or in conflict. */
function readOptions(args: readonly Buffer[]): ReadonlyMap<string, ParsedOption> | undefined {
  const found = new Map<string, ParsedOption>();
  for (let at = 2; at < args.length; at++) {
    const word = keyword(args[at]);
    const kind = WITH_VALUE[word];
    const group = kind ?? FLAGS[word];
    if (group === undefined || found.has(group) || (kind !== undefined && at + 1 === args.length)) return undefined;
    found.set(group, { word, value: kind === undefined ? undefined : args[++at] });
    // Redis reports an invalid increment before any mistake in later options.
    if (group === 'BY') numberIn(found.get(group), word === 'BYFLOAT', 'Increment', INTEGERS.min);
  }
  return found;
}

/** Parses an option's number. Returns `fallback` if the option is absent or is an infinite bound. */
function numberIn(given: ParsedOption | undefined, isFloat: boolean, name: string, fallback: Decimal): Decimal {
  if (given?.value === undefined) return fallback;
  if (!isFloat) return fromInteger(integerOf(given.value, `ERR ${name} is not an integer or out of range`));
  const number = parseDecimal(given.value);
  if (number === undefined) fail(`ERR ${name} is not a valid float`);
  if (number !== 'infinite') return number;
  return name === 'Increment' ? fail('ERR BYFLOAT increment cannot be Infinity') : fallback;
}

function readChange(args: readonly Buffer[], nowMs: number): BoundedIncrement {
  const options = readOptions(args);
  if (options === undefined) fail(SYNTAX_ERROR);
  const expiration = options.get('EXPIRY');
  const onlyIfNone = options.has('ENX');
  if (onlyIfNone && expiration?.word === 'PERSIST') fail(SYNTAX_ERROR);
  const isFloat = options.get('BY')?.word === 'BYFLOAT';
  const bounds = isFloat ? FLOATS : INTEGERS;
  const by = numberIn(options.get('BY'), isFloat, 'Increment', fromInteger(1n));
  const min = numberIn(options.get('LBOUND'), isFloat, 'LBOUND', bounds.min);
  const max = numberIn(options.get('UBOUND'), isFloat, 'UBOUND', bounds.max);
  if (unitsAt(min, 17) > unitsAt(max, 17)) fail("ERR LBOUND can't be greater than UBOUND");
  if (onlyIfNone && expiration === undefined) fail('ERR ENX flag requires an expiration');
  const unit = EXPIRY_OPTIONS.get(expiration?.word ?? '');
  const { expiryMs, ttlMs } =
    unit && expiration?.value ? positiveExpiry({ ...unit, argument: expiration.value }, 'increx', nowMs) : NO_EXPIRY;
  const expiry = expiration === undefined ? 'kept' : onlyIfNone ? 'given if none' : 'given';
  return { by, isFloat, min, max, saturates: options.has('SATURATE'), expiry, expiryMs, ttlMs };
}

const increx: Handler = (call) => {
  const { job, args } = call;
  checkKey(call, args[1]);
  const change = readChange(args, job.nowMs());
  updateKey(call, boundedIncrement(change), (_applied, answer) => {
    const numbers = answer?.toString('latin1').split(' ') ?? [];
    return numbers.map((number): Reply => (change.isFloat ? (out) => out.decimal(number) : BigInt(number)));
  });
};

export const increxCommands: readonly CommandRow[] = [
  {
    name: 'increx',
    summary: 'Increment a number within bounds and set its expiry. Returns the new value and the applied increment',
    run: increx,
  },
];
