/** `INCREX`: adds to a number within bounds, and says when it expires. What is added at several nodes at once adds up. */

import { FieldReader, FieldWriter, MalformedFields } from '../bytes/byte-fields.js';
import { type Decimal, decimalText, parseDecimal, unitsAt } from '../versioning/decimal.js';
import { type ChangeOutcome, unchanged } from './held.js';
import { applyIncrement } from './increment.js';
import { type Operate, type Operation, operate } from './operation.js';

// Append-only.
const EXPIRIES = ['kept', 'given', 'given if none'] as const;

export interface IncrementWithin {
  readonly by: Decimal;
  readonly isFloat: boolean;
  readonly least: Decimal;
  readonly most: Decimal;
  /** Whether a number beyond the bounds becomes the nearest within. If not, it stays as it was. */
  readonly saturates: boolean;
  readonly expiry: (typeof EXPIRIES)[number];
  /** Absolute, ms; 0: never. */
  readonly expiryMs: number;
}

const CODE = 8;
const FLOAT = 1;
const SATURATES = 2;

/** The answer is the new number and what was added, with a blank between them. */
export function incrementWithin(change: IncrementWithin): Operate {
  const { by, isFloat, least, most, saturates, expiry, expiryMs } = change;
  const writer = new FieldWriter().u8((isFloat ? FLOAT : 0) | (saturates ? SATURATES : 0));
  for (const number of [by, least, most]) writer.text(decimalText(number));
  return {
    ...operate(CODE, writer.u8(EXPIRIES.indexOf(expiry)).u64(expiryMs)),
    stands: { for: isFloat ? 'incrbyfloat' : 'incrby', expiryMs },
  };
}

function read(reader: FieldReader): IncrementWithin {
  const flags = reader.u8();
  const [by, least, most] = [readNumber(reader), readNumber(reader), readNumber(reader)];
  const expiry = EXPIRIES[reader.u8()];
  if (expiry === undefined) throw new MalformedFields('an expiry is not known');
  const [isFloat, saturates] = [(flags & FLOAT) !== 0, (flags & SATURATES) !== 0];
  return { by, isFloat, least, most, saturates, expiry, expiryMs: reader.u64() };
}

function readNumber(reader: FieldReader): Decimal {
  const number = parseDecimal(reader.bytes());
  if (number === undefined || number === 'infinite') throw new MalformedFields('an increment is no number');
  return number;
}

const SCALE = 17;
const sum = (one: Decimal, other: Decimal): Decimal => ({
  units: unitsAt(one, SCALE) + unitsAt(other, SCALE),
  scale: SCALE,
});
const isLess = (one: Decimal, other: Decimal): boolean => unitsAt(one, SCALE) < unitsAt(other, SCALE);

export const INCREMENT_WITHIN: Operation = {
  bytesMax(args) {
    const reader = new FieldReader(args);
    read(reader);
    reader.end();
    return 0;
  },
  apply({ live, values }, args, applying): ChangeOutcome {
    const { by, isFloat, least, most, saturates, expiry, expiryMs } = read(new FieldReader(args));
    const current = live[0] ?? values[0];
    const nothing: Decimal = { units: 0n, scale: 0 };
    // It also finds out whether there is a number.
    const before = applyIncrement(current, { by: nothing, isFloat }, applying);
    if (before.refusal !== undefined) return before;
    const held = parseDecimal(before.previous ?? Buffer.alloc(0));
    if (held === undefined || held === 'infinite') throw new Error('a number is none');
    const wanted = sum(held, by);
    const within = isLess(wanted, least) ? least : isLess(most, wanted) ? most : wanted;
    if (within !== wanted && !saturates) return unchanged(Buffer.from(`${decimalText(held)} 0`));
    const added = sum(within, { units: -held.units, scale: held.scale });
    const keeps = expiry === 'kept' || (expiry === 'given if none' && (live[0]?.expiryMs ?? 0) !== 0);
    const outcome = applyIncrement(current, { by: added, isFloat }, applying, keeps ? undefined : expiryMs);
    if (outcome.refusal !== undefined) return outcome;
    return { ...outcome, previous: Buffer.from(`${outcome.previous?.toString('latin1')} ${decimalText(added)}`) };
  },
};
