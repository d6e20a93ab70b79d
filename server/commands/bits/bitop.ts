/** BITOP: bitwise operations between strings. */

import { keysAt } from '../arguments/key-argument.js';
import { keyword } from '../arguments/words.js';
import type { CommandRow, Handler } from '../command.js';
import { fail, SYNTAX_ERROR } from '../command-error.js';
import { DELETE, putString, readRow, update } from '../key-access.js';
import { type Program, runAtomically } from '../program.js';
import { contextOfPlainPut } from '../strings/put-string.js';
import { visibleString } from '../visible-sibling.js';
import { BITOP_OPERATORS } from './bitop-operators.js';

const FIRST_SOURCE = 3;
const EMPTY = Buffer.alloc(0);

/** Writes the result under the first key as `SET` does, or deletes that key if the result is empty. */
const bitOp: Handler = (call) => {
  const { server, args } = call;
  const operation = keyword(args[1]);
  const combination = BITOP_OPERATORS.get(operation);
  if (combination === undefined) fail(SYNTAX_ERROR);
  const hasOneSource = args.length === FIRST_SOURCE + 1;
  if (combination.sources === 'one' && !hasOneSource)
    fail(`ERR BITOP ${operation} must be called with a single source key.`);
  if (combination.sources === 'several' && hasOneSource) {
    fail(`ERR BITOP ${operation} must be called with at least two source keys.`);
  }
  const [target, ...sources] = keysAt(call, 2);
  const program: Program = function* (keys) {
    const combined = combination.begin();
    for (const source of sources) {
      const value = visibleString(server, source, yield* readRow(keys, source), keys.nowMs());
      server.statistics.countLookup(value !== undefined);
      if (typeof value === 'string') fail(value);
      combined.add(value ?? EMPTY);
      yield;
    }
    const value = combined.result();
    if (value.length === 0) yield* update(keys, target, DELETE);
    else yield* putString(keys, target, contextOfPlainPut(server, target), value);
    return value.length;
  };
  runAtomically(call, sources, program, [target]);
};

export const bitopCommands: readonly CommandRow[] = [
  {
    name: 'bitop',
    complexity: 'O(B) for B bytes of input',
    summary: 'Atomically perform bitwise operations between strings',
    run: bitOp,
  },
];
