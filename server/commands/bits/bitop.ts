/** BITOP: bitwise operations between strings. */

import type { Keys } from '../../../cluster/executor/keys.js';
import type { Failure } from '../../../cluster/failure.js';
import type { Address } from '../../../cluster/ring/address.js';
import type { Server } from '../../server.js';
import { refusesKeys } from '../arguments/key-argument.js';
import { keyword } from '../arguments/words.js';
import { type CommandRow, type Handler, refuse } from '../command.js';
import { SYNTAX_ERROR } from '../errors.js';
import { shownString } from '../shown-sibling.js';
import { getStep, inOneStep, modifyStep, putStep, type Steps } from '../steps.js';
import { contextOfPlainPut } from '../strings/put-string.js';
import { COMBINATIONS, type Combination } from './combination.js';

const FIRST_SOURCE = 3;
const NOTHING = Buffer.alloc(0);

/** Writes the result under the first key as `SET` does, or deletes that key if the result is empty. */
const bitOp: Handler = (call) => {
  const { server, slot, connection, args } = call;
  const operation = keyword(args[1]);
  const combination = COMBINATIONS.get(operation);
  if (combination === undefined) return refuse(server, slot, SYNTAX_ERROR);
  const isOne = args.length === FIRST_SOURCE + 1;
  if (combination.sources === 'one' && !isOne) {
    return refuse(server, slot, `ERR BITOP ${operation} must be called with a single source key.`);
  }
  if (combination.sources === 'several' && isOne) {
    return refuse(server, slot, `ERR BITOP ${operation} must be called with at least two source keys.`);
  }
  if (refusesKeys(call, 2)) return;
  const { db, session } = connection;
  const target = session.addressOf(db, args[2]);
  const sources = args.slice(FIRST_SOURCE);
  const wanted = args.slice(2).map((name, at) => ({ address: session.addressOf(db, name), reads: at > 0 }));
  inOneStep(
    call,
    wanted,
    (within) => combined(server, within, target, sources, combination.begin()),
    (length) => {
      if (typeof length === 'string') return length;
      slot.out.integer(length);
      return undefined;
    },
  );
};

/** Returns the length of the result in bytes, or an error. */
function* combined(
  server: Server,
  within: Keys,
  target: Address,
  sources: readonly Buffer[],
  combination: Combination,
): Steps<number | string | Failure> {
  for (const source of sources) {
    const { failure, object } = yield* getStep(within, within.addressOf(target.db, source));
    if (failure !== undefined) return failure;
    const value = shownString(server, target, object);
    server.statistics.countLookup(value !== undefined);
    if (typeof value === 'string') return value;
    combination.add(value ?? NOTHING);
  }
  const value = combination.result();
  const written = { tombstone: false, expiryMs: 0, value };
  const failure =
    value.length === 0
      ? (yield* modifyStep(within, target, { kind: 'delete', context: undefined })).failure
      : yield* putStep(within, target, contextOfPlainPut(server, target), written);
  return failure ?? value.length;
}

/** BITOP. */
export const bitopCommands: readonly CommandRow[] = [
  {
    name: 'bitop',
    complexity: 'O(N)',
    summary: 'Perform bitwise operations between strings. It is one step',
    run: bitOp,
  },
];
