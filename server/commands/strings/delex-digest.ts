/** Conditional deletes (`DELEX`, `DELIFEQ`) and `DIGEST`. */
import { COMPARISONS } from '../../../cluster/updates/comparison.js';
import { deleteIfUpdate } from '../../../cluster/updates/string-operations.js';
import { WRONG_TYPE } from '../../../cluster/updates/update-kind.js';
import { xxh3 } from '../../../cluster/versioning/xxh3.js';
import { keyAt } from '../arguments/key-argument.js';
import { keyword } from '../arguments/words.js';
import type { CommandRow, Handler } from '../command.js';
import { fail, wrongArity } from '../command-error.js';
import { oneIfApplied, readKey, readPartOfString, updateKey } from '../single-key.js';
import { visibleType } from '../visible-sibling.js';
import { contextOfToken } from './put-string.js';

const INVALID_CONDITION = 'ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE';
const NOT_A_STRING = 'ERR Key should be of string type if conditions are specified';

const delex: Handler = (call) => {
  const { server, job, args } = call;
  const address = keyAt(call, 1);
  if (args.length !== 2 && args.length !== 4) fail(wrongArity('delex'));
  const word = keyword(args[2]);
  if (args.length === 2 || word === 'CONTEXT') {
    const context = args.length === 2 ? undefined : contextOfToken(server, address, args[3]);
    return updateKey(call, { kind: 'delete', context }, oneIfApplied);
  }
  const comparison = COMPARISONS.find((name) => name === word);
  if (comparison === undefined) {
    // Redis looks at the key before the condition.
    return readKey(call, (object) => {
      const type = visibleType(server, address, object, job.nowMs());
      return type === undefined ? 0 : fail(type === 'string' ? INVALID_CONDITION : NOT_A_STRING);
    });
  }
  const change = deleteIfUpdate({ word: comparison, to: args[3] });
  updateKey(call, change, oneIfApplied, (error) => (error === WRONG_TYPE ? NOT_A_STRING : error));
};

const delIfEq: Handler = (call) => updateKey(call, deleteIfUpdate({ word: 'IFEQ', to: call.args[2] }), oneIfApplied);

const digest: Handler = (call) => readPartOfString(call, (value) => value && xxh3(value));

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
    // Existing ACL rules may rely on `@keyspace`, this command's category before Redis added its own `DELEX`.
    categories: ['@keyspace', '@write', '@string', '@fast'],
    complexity: 'O(B) to compare or hash a value of B bytes',
    summary: 'Delete a key if its value or digest meets a condition; with CONTEXT, only the versions the token covers',
    extraArguments: [{ name: 'token', type: 'string', token: 'CONTEXT', flags: ['optional'] }],
    run: delex,
  },
  { name: 'delifeq', summary: 'Delete a key if it has this value', run: delIfEq },
  {
    name: 'digest',
    complexity: 'O(B) for B bytes of input',
    summary: 'Get the XXH3 hash of a string, for the options IFDEQ and IFDNE',
    run: digest,
  },
];
