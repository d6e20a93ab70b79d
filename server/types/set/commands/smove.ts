/** `SMOVE`: moves a member from one set to another. */

import { keyAt } from '../../../commands/arguments/key-argument.js';
import type { CommandRow, Handler } from '../../../commands/command.js';
import { callNow, functionOf, integerIn } from '../../../commands/function-call.js';
import { runAtomically } from '../../../commands/program.js';
import { memberCommands } from './sadd-srem-smembers.js';

const [SCARD, SISMEMBER, SADD] = ['scard', 'sismember', 'sadd'].map((name) => functionOf(memberCommands, name));
const SREM = { ...functionOf(memberCommands, 'srem'), isWrite: true };

const smove: Handler = (call) => {
  const [source, target, member] = [keyAt(call, 1), keyAt(call, 2), call.args[3]];
  runAtomically(call, [source, target], (tx) => {
    // Redis checks the type of the target only if the source exists.
    if (integerIn(callNow(tx, source, [SCARD])) > 0) callNow(tx, target, [SCARD]);
    if (source.key === target.key) return integerIn(callNow(tx, source, [SISMEMBER, member]));
    if (integerIn(callNow(tx, source, [SREM, member])) === 0) return 0;
    callNow(tx, target, [SADD, member]);
    return 1;
  });
};

export const setMoveCommands: readonly CommandRow[] = [
  { name: 'smove', summary: 'Atomically transfer a member between two sets', run: smove },
];
