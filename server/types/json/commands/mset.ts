/** `JSON.MSET`. As in RedisJSON, each path is evaluated on its document as it was before the command. */

import { checkValues, keyAt } from '../../../commands/arguments/key-argument.js';
import type { CommandRow, Handler } from '../../../commands/command.js';
import { fail, wrongArity } from '../../../commands/command-error.js';
import { bulkIn, callNow, isEmptyReply } from '../../../commands/function-call.js';
import { runAtomically } from '../../../commands/program.js';
import { OK, type Reply } from '../../../commands/reply.js';
import { namedFunction } from '../../../datatypes/key-function.js';
import { newValue } from '../edit.js';
import { type Location, locationOf } from '../locations.js';
import { parseJson } from '../text.js';
import { described, type JsonCall, jsonFunction } from './json-command.js';
import { addMember, eachCurrent, type NewMember, newMemberOf, set } from './set-merge-del.js';

/** Where a triple writes. */
interface Targets {
  readonly existing: readonly Location[];
  readonly added: NewMember | undefined;
}

/** `json.mset key path` returns the `Targets` as JSON, or nil if an earlier write cannot change them. */
function findTargets(call: JsonCall): Reply {
  const path = call.pathAt(2);
  if (call.isMissing || path.isRoot) return undefined;
  const existing = call.matches(path).map(locationOf);
  for (const location of existing) for (const { length } of location) call.budget.spend(1, length);
  const targets: Targets = { existing, added: existing.length > 0 ? undefined : newMemberOf(call, path) };
  return JSON.stringify(targets);
}

/** `json.mset key path value targets`. */
function setTargets(call: JsonCall): Reply {
  const { existing, added }: Targets = JSON.parse(`${call.args[4]}`);
  const value = newValue(parseJson(call.args[3]));
  const nodes = existing.flatMap((location) => call.edit.follow(location) ?? []);
  eachCurrent(call, nodes, (node) => call.edit.set(node, value));
  return addMember(call, added, value);
}

/** The internal call, in its three forms. With only a path and a value, it is `JSON.SET`. */
const step = jsonFunction((call) => [findTargets, set, setTargets][call.args.length - 3](call));
const STEP = namedFunction('json.mset', step);

const mset: Handler = (call) => {
  const { args } = call;
  if (args.length % 3 !== 1) fail(wrongArity('json.mset'));
  checkValues(call, 3, 3);
  const addresses = Array.from({ length: (args.length - 1) / 3 }, (_, at) => keyAt(call, 3 * at + 1));
  runAtomically(call, addresses, function* (tx) {
    const names = new Set<string>();
    const targets: Buffer[][] = [];
    for (const [at, address] of addresses.entries()) {
      const reply = names.has(address.name) ? callNow(tx, address, [STEP, args[3 * at + 2]]) : undefined;
      targets.push(reply === undefined || isEmptyReply(reply) ? [] : [Buffer.from(bulkIn(reply))]);
      names.add(address.name);
      yield;
    }
    const rollback = tx.savepoint();
    try {
      for (const [at, address] of addresses.entries()) {
        callNow(tx, address, [STEP, args[3 * at + 2], args[3 * at + 3], ...targets[at]]);
        yield;
      }
    } catch (error) {
      rollback?.();
      throw error;
    }
    return OK;
  });
};

export const jsonMset: CommandRow = {
  ...described({
    name: 'json.mset',
    arity: -4,
    access: 'overwrites',
    syntax: 'triplet:block*(key:key path:string value:string)',
    summary: 'Atomically set values in several JSON documents',
    keys: { first: 1, last: -1, step: 3 },
  }),
  onKey: step,
  run: mset,
};
