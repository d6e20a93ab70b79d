/**
 * HOT PATH. `INCREX`: increments a number within bounds and optionally sets its expiry. Concurrent increments on
 * different nodes are summed.
 */

import { FieldReader, FieldWriter, MalformedFields } from '../bytes/byte-fields.js';
import { type Decimal, decimalText, isInt64, parseDecimal, unitsAt } from '../types/decimal.js';
import type { Sibling } from '../versioning/object.js';
import { type Expiring, expiryAt } from '../versioning/ttl.js';
import { applyIncrement } from './increment.js';
import { type Operation, type OperationUpdate, operate } from './operation.js';
import { refused, type UpdateOutcome, unchanged } from './update-kind.js';

// Indexes are sent on the wire, so only append.
const EXPIRIES = ['kept', 'given', 'given if none'] as const;

export interface BoundedIncrement extends Expiring {
  readonly by: Decimal;
  readonly isFloat: boolean;
  readonly min: Decimal;
  readonly max: Decimal;
  /** If true, an out-of-range result is clamped to the nearest bound. If false, the number is left unchanged. */
  readonly saturates: boolean;
  readonly expiry: (typeof EXPIRIES)[number];
}

const CODE = 8;
const FLOAT = 1;
const SATURATES = 2;

/** The response is the new value and the amount added, separated by a space. */
export function boundedIncrement(update: BoundedIncrement): OperationUpdate {
  const { by, isFloat, min, max, saturates, expiry, expiryMs, ttlMs } = update;
  const writer = new FieldWriter().u8((isFloat ? FLOAT : 0) | (saturates ? SATURATES : 0));
  for (const number of [by, min, max]) writer.text(decimalText(number));
  return {
    ...operate(CODE, writer.u8(EXPIRIES.indexOf(expiry)).u64(expiryMs)),
    ttlMs,
    notifyAs: { for: isFloat ? 'incrbyfloat' : 'incrby', expiry, expiryMs },
  };
}

function read(reader: FieldReader): BoundedIncrement {
  const flags = reader.u8();
  const [by, min, max] = [readNumber(reader), readNumber(reader), readNumber(reader)];
  const expiry = EXPIRIES[reader.u8()];
  if (expiry === undefined) throw new MalformedFields('unknown expiry mode');
  const [isFloat, saturates] = [(flags & FLOAT) !== 0, (flags & SATURATES) !== 0];
  return { by, isFloat, min, max, saturates, expiry, expiryMs: reader.u64() };
}

function readNumber(reader: FieldReader): Decimal {
  const number = parseDecimal(reader.bytes());
  if (number === undefined || number === 'infinite') throw new MalformedFields('increment is not a number');
  return number;
}

function isInfinite(live: Sibling | undefined): boolean {
  return live !== undefined && live.kind === undefined && parseDecimal(live.value) === 'infinite';
}

const INFINITE = 'value cannot be Infinity';
const SCALE = 17;
const sum = (one: Decimal, other: Decimal): Decimal => ({
  units: unitsAt(one, SCALE) + unitsAt(other, SCALE),
  scale: SCALE,
});
const isLess = (one: Decimal, other: Decimal): boolean => unitsAt(one, SCALE) < unitsAt(other, SCALE);

export const BOUNDED_INCREMENT: Operation = {
  bytesMax(args) {
    const reader = new FieldReader(args);
    read(reader);
    reader.end();
    return 0;
  },
  apply(state, args, env, ttlMs): UpdateOutcome {
    const { by, isFloat, min, max, saturates, expiry, expiryMs } = read(new FieldReader(args));
    const zero: Decimal = { units: 0n, scale: 0 };
    // Adding zero reads the current value and checks that it is numeric.
    const before = applyIncrement(state, { by: zero, isFloat }, env);
    if (before.refusal !== undefined) return isFloat && isInfinite(state.live[0]) ? refused(INFINITE) : before;
    const oldValue = parseDecimal(before.previous ?? Buffer.alloc(0));
    if (oldValue === undefined || oldValue === 'infinite') throw new Error('counter value is not a finite number');
    const wanted = sum(oldValue, by);
    const clamped = isLess(wanted, min) ? min : isLess(max, wanted) ? max : wanted;
    if (clamped !== wanted && !saturates) return unchanged(Buffer.from(`${decimalText(oldValue)} 0`));
    const added = sum(clamped, { units: -oldValue.units, scale: oldValue.scale });
    if (!isFloat && !isInt64(added.units / 10n ** BigInt(SCALE))) return refused('applied increment would overflow');
    const keeps = expiry === 'kept' || (expiry === 'given if none' && (state.live[0]?.expiryMs ?? 0) !== 0);
    const outcome = applyIncrement(
      state,
      { by: added, isFloat },
      env,
      keeps ? undefined : expiryAt({ expiryMs, ttlMs }, env.nowMs),
    );
    if (outcome.refusal !== undefined) return outcome;
    return { ...outcome, previous: Buffer.from(`${outcome.previous?.toString('latin1')} ${decimalText(added)}`) };
  },
};
