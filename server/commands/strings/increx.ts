/** `INCREX`: adds to a number within bounds, and says when it expires. */
import { type IncrementWithin, incrementWithin } from '../../../cluster/updates/increment-within.js';
import { type Decimal, parseDecimal, unitsAt } from '../../../cluster/versioning/decimal.js';
import { EXPIRY_OPTIONS, positiveExpiryMs } from '../arguments/expiry.js';
import { checkKey } from '../arguments/key-argument.js';
import { integerOf, keyword } from '../arguments/words.js';
import type { CommandRow, Handler } from '../command.js';
import { fail, SYNTAX_ERROR } from '../command-error.js';
import type { Reply } from '../reply.js';
import { updateKey } from '../single-key.js';

const NEVER = 0;
const whole = (units: bigint): Decimal => ({ units, scale: 0 });
const INTEGERS = { least: whole(-(2n ** 63n)), most: whole(2n ** 63n - 1n) };
/** Numbers end there, in place of the end of a long double. */
const FLOATS = { least: whole(-(10n ** 200n)), most: whole(10n ** 200n) };
/** Options with a value; `BYINT` and `BYFLOAT` exclude each other, and so do those that set an expiry. */
const WITH_VALUE: Readonly<Record<string, string | undefined>> = {
  ...{ BYINT: 'BY', BYFLOAT: 'BY', LBOUND: 'LBOUND', UBOUND: 'UBOUND' },
  ...{ EX: 'EXPIRY', PX: 'EXPIRY', EXAT: 'EXPIRY', PXAT: 'EXPIRY' },
};
const ALONE: Readonly<Record<string, string | undefined>> = { SATURATE: 'SATURATE', ENX: 'ENX', PERSIST: 'EXPIRY' };

interface Given {
  readonly word: string;
  readonly value: Buffer | undefined;
}

/** The options, by what they are about. Undefined: some are unknown, or exclude each other. */
function readOptions(args: readonly Buffer[]): ReadonlyMap<string, Given> | undefined {
  const found = new Map<string, Given>();
  for (let at = 2; at < args.length; at++) {
    const word = keyword(args[at]);
    const kind = WITH_VALUE[word];
    const about = kind ?? ALONE[word];
    if (about === undefined || found.has(about) || (kind !== undefined && at + 1 === args.length)) return undefined;
    found.set(about, { word, value: kind === undefined ? undefined : args[++at] });
  }
  return found;
}

/** A number as an option gives it. Without the option: `otherwise`. */
function numberIn(given: Given | undefined, isFloat: boolean, name: string, otherwise: Decimal): Decimal {
  if (given?.value === undefined) return otherwise;
  if (!isFloat) return whole(integerOf(given.value, `ERR ${name} is not an integer or out of range`));
  const number = parseDecimal(given.value);
  if (number === undefined) fail(`ERR ${name} is not a valid float`);
  if (number !== 'infinite') return number;
  return name === 'Increment' ? fail('ERR BYFLOAT increment cannot be Infinity') : otherwise;
}

function readChange(args: readonly Buffer[], nowMs: number): IncrementWithin {
  const options = readOptions(args);
  if (options === undefined) fail(SYNTAX_ERROR);
  const expiration = options.get('EXPIRY');
  const onlyIfNone = options.has('ENX');
  if (onlyIfNone && expiration?.value === undefined) {
    fail(expiration === undefined ? 'ERR ENX flag requires an expiration' : SYNTAX_ERROR);
  }
  const isFloat = options.get('BY')?.word === 'BYFLOAT';
  const bounds = isFloat ? FLOATS : INTEGERS;
  const by = numberIn(options.get('BY'), isFloat, 'Increment', whole(1n));
  const least = numberIn(options.get('LBOUND'), isFloat, 'LBOUND', bounds.least);
  const most = numberIn(options.get('UBOUND'), isFloat, 'UBOUND', bounds.most);
  if (unitsAt(least, 17) > unitsAt(most, 17)) fail("ERR LBOUND can't be greater than UBOUND");
  const unit = EXPIRY_OPTIONS.get(expiration?.word ?? '');
  const expiryMs =
    unit && expiration?.value ? positiveExpiryMs({ ...unit, argument: expiration.value }, 'increx', nowMs) : NEVER;
  const expiry = expiration === undefined ? 'kept' : onlyIfNone ? 'given if none' : 'given';
  return { by, isFloat, least, most, saturates: options.has('SATURATE'), expiry, expiryMs };
}

const increx: Handler = (call) => {
  const { server, args } = call;
  checkKey(call, args[1]);
  const change = readChange(args, server.clock.nowMs());
  updateKey(call, incrementWithin(change), (_applied, answer) => {
    const numbers = answer?.toString('latin1').split(' ') ?? [];
    return numbers.map((number): Reply => (change.isFloat ? (out) => out.decimal(number) : BigInt(number)));
  });
};

/** `INCREX`. */
export const increxCommands: readonly CommandRow[] = [
  {
    name: 'increx',
    summary: 'Add to a number, within bounds, and say when the key expires. Answers the number and what was added',
    run: increx,
  },
];
