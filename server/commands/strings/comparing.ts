/** Commands that compare a string before they delete it, or show its digest: `DELEX`, `DELIFEQ`, `DIGEST`. */
import type { Change } from '../../../cluster/updates/change.js';
import { COMPARISONS } from '../../../cluster/updates/comparison.js';
import { WRONG_TYPE } from '../../../cluster/updates/held.js';
import { deleteIfChange } from '../../../cluster/updates/string-operations.js';
import type { VersionVector } from '../../../cluster/version/object.js';
import { xxh3 } from '../../../cluster/version/xxh3.js';
import { refusesKey } from '../arguments/key-argument.js';
import { keyword } from '../arguments/words.js';
import { type Call, type CommandRow, type Handler, refuse } from '../command.js';
import { failureText, refusesFailure, wrongArity } from '../errors.js';
import { BAD_CONTEXT, writeBulkOrNull } from './put-string.js';
import { readString } from './read-string.js';

/** Deletes and answers how many keys there were. `wrongType`: the error for a key that is no string. */
function remove(call: Call, change: Change, wrongType = WRONG_TYPE): void {
  const { server, slot, connection, args } = call;
  connection.session.modify(connection.addressOf(args[1]), change, undefined, (_state, failure, applied) => {
    if (failure?.code === 'NotApplicable') {
      refuse(server, slot, failure.reason === WRONG_TYPE ? wrongType : failureText(failure));
      return;
    }
    if (refusesFailure(server, slot, failure)) return;
    slot.out.integer(applied ? 1 : 0);
    slot.complete();
  });
}

const delex: Handler = (call) => {
  const { server, slot, connection, args } = call;
  if (refusesKey(call, args[1])) return;
  if (args.length !== 2 && args.length !== 4) return refuse(server, slot, wrongArity('delex'));
  const word = keyword(args[2]);
  let context: VersionVector | undefined;
  if (word === 'CONTEXT') {
    context = server.node.tokens.open(connection.addressOf(args[1]), args[3]);
    if (context === undefined) return refuse(server, slot, BAD_CONTEXT);
  }
  const comparison = COMPARISONS.find((name) => name === word);
  if (comparison !== undefined) {
    const change = deleteIfChange({ word: comparison, to: args[3] });
    remove(call, change, 'ERR Key should be of string type if conditions are specified');
  } else if (word === '' || word === 'CONTEXT') {
    remove(call, { kind: 'delete', context });
  } else {
    refuse(server, slot, 'ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE');
  }
};

const delIfEq: Handler = (call) => {
  if (!refusesKey(call, call.args[1])) remove(call, deleteIfChange({ word: 'IFEQ', to: call.args[2] }));
};

const digest: Handler = (call) => {
  readString(call, (value) => {
    writeBulkOrNull(call.slot, value && Buffer.from(xxh3(value)));
    return undefined;
  });
};

/** `DELEX`, `DELIFEQ`, `DIGEST`. */
export const comparingCommands: readonly CommandRow[] = [
  {
    name: 'delex',
    keys: {
      first: 1,
      last: 1,
      step: 1,
      flags: ['RW', 'delete', 'variable_flags'],
      flagsFor: ([, , word]) => [word === undefined || keyword(word) === 'CONTEXT' ? 'RM' : 'RW', 'delete'],
    },
    // Rules for users may name the first one, in which it was before Redis had such a command.
    categories: ['@keyspace', '@write', '@string', '@fast'],
    complexity: 'O(1) for IFEQ/IFNE, O(N) for IFDEQ/IFDNE where N is the length of the string value.',
    summary:
      'Delete a key if its value, or the digest of that, is as expected; with CONTEXT only what the token has seen',
    ownArguments: [{ name: 'token', type: 'string', token: 'CONTEXT', flags: ['optional'] }],
    run: delex,
  },
  { name: 'delifeq', summary: 'Delete a key if it has this value', run: delIfEq },
  {
    name: 'digest',
    complexity: 'O(N) where N is the length of the string value.',
    summary: 'Get the XXH3 hash of a string, for the options IFDEQ and IFDNE',
    run: digest,
  },
];
