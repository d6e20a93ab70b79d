/** The `BITOP` operators, as accumulators that consume one source string at a time. */
import { alignedCopy, type BitwiseOperation, bitwiseInto, bitwiseNot } from './bitwise.js';

export interface Accumulator {
  add(value: Buffer): void;
  result(): Buffer;
}

interface BitopOperator {
  readonly sources: 'any' | 'one' | 'several';
  begin(): Accumulator;
}

const EMPTY = Buffer.alloc(0);

function combining(operation: BitwiseOperation): Accumulator {
  let total: Buffer | undefined;
  return {
    add(value) {
      total = total === undefined ? alignedCopy(value) : bitwiseInto(operation, total, value);
    },
    result: () => total ?? EMPTY,
  };
}

/** `finish` receives the first string, the OR of the others, and the AND of those two. It may overwrite `both`. */
function firstAndOthers(finish: (first: Buffer, others: Buffer, both: Buffer) => Buffer): Accumulator {
  let first: Buffer | undefined;
  const others = combining('or');
  return {
    add(value) {
      if (first === undefined) first = alignedCopy(value);
      else others.add(value);
    },
    result() {
      const [one, other] = [first ?? EMPTY, others.result()];
      return finish(one, other, bitwiseInto('and', alignedCopy(one), other));
    },
  };
}

/** `BITOP ONE`: keeps the bits that are set in exactly one source string. */
function exactlyOne(): Accumulator {
  let some: Buffer = EMPTY;
  let several: Buffer = EMPTY;
  return {
    add(value) {
      several = bitwiseInto('or', alignedCopy(several), bitwiseInto('and', alignedCopy(some), value));
      some = bitwiseInto('or', alignedCopy(some), value);
    },
    result: () => bitwiseInto('xor', some, several),
  };
}

export const BITOP_OPERATORS: ReadonlyMap<string, BitopOperator> = new Map([
  ['AND', { sources: 'any', begin: () => combining('and') }],
  ['OR', { sources: 'any', begin: () => combining('or') }],
  ['XOR', { sources: 'any', begin: () => combining('xor') }],
  ['NOT', { sources: 'one', begin: inverting }],
  ['DIFF', { sources: 'several', begin: () => firstAndOthers((first, _, both) => bitwiseInto('xor', both, first)) }],
  ['DIFF1', { sources: 'several', begin: () => firstAndOthers((_, others, both) => bitwiseInto('xor', both, others)) }],
  ['ANDOR', { sources: 'several', begin: () => firstAndOthers((_first, _others, both) => both) }],
  ['ONE', { sources: 'any', begin: exactlyOne }],
]);

function inverting(): Accumulator {
  let result: Buffer = EMPTY;
  return {
    add(value) {
      result = bitwiseNot(value);
    },
    result: () => result,
  };
}
