/** `HINCRBY` and `HINCRBYFLOAT`. The field keeps its expiry. */

import { binaryText, bytesOfText } from '../../../../cluster/bytes/short-bytes.js';
import {
  type Decimal,
  decimalText,
  isInt64,
  parseDecimal,
  parseInteger,
  unitsAt,
} from '../../../../cluster/types/decimal.js';
import type { CommandRow } from '../../../commands/command.js';
import { NOT_AN_INTEGER } from '../../../commands/command-error.js';
import { onKey } from '../../../commands/on-key.js';
import { HASH } from '../../../datatypes/keyed.js';
import { NAMED } from '../../../datatypes/needed-elements.js';

const ZERO: Decimal = { units: 0n, scale: 0 };
const WOULD_OVERFLOW = 'ERR increment or decrement would overflow';
const WOULD_BE_INFINITE = 'ERR increment would produce NaN or Infinity';

function floatError(argument: Buffer): string | undefined {
  const by = parseDecimal(argument);
  if (by === undefined) return 'ERR value is not a valid float';
  return by === 'infinite' ? 'ERR value is NaN or Infinity' : undefined;
}

function sum(a: Decimal, b: Decimal): Decimal {
  const scale = a.scale === 0 ? b.scale : a.scale;
  return { units: unitsAt(a, scale) + unitsAt(b, scale), scale };
}

export const hashNumberCommands: readonly CommandRow[] = [
  onKey(HASH, {
    name: 'hincrby',
    needs: NAMED,
    summary: 'Increment the integer value of a hash field',
    check: (args) => (parseInteger(args[3]) === undefined ? NOT_AN_INTEGER : undefined),
    run(hash, { args, out }) {
      const field = binaryText(args[2]);
      const held = hash.get(field);
      const before = held === undefined ? 0n : parseInteger(held);
      if (before === undefined) return 'ERR hash value is not an integer';
      const after = before + (parseInteger(args[3]) ?? 0n);
      if (!isInt64(after)) return WOULD_OVERFLOW;
      hash.increase(field, bytesOfText(`${after}`), binaryText(args[3]));
      out.integer(after);
      return undefined;
    },
  }),
  onKey(HASH, {
    name: 'hincrbyfloat',
    needs: NAMED,
    summary: 'Increment a hash field by a decimal number, exact to 17 decimals',
    check: (args) => floatError(args[3]),
    run(hash, { args, out }) {
      const field = binaryText(args[2]);
      const held = hash.get(field);
      const before = held === undefined ? ZERO : parseDecimal(held);
      const by = parseDecimal(args[3]);
      if (before === undefined || by === undefined) return 'ERR hash value is not a float';
      if (before === 'infinite' || by === 'infinite') return WOULD_BE_INFINITE;
      const after = Buffer.from(decimalText(sum(before, by)));
      hash.increase(field, after, decimalText(by));
      out.bulk(after);
      return undefined;
    },
  }),
];
