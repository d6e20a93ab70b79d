/** `LPUSH`, `RPUSH`, `LPUSHX`, `RPUSHX`, `LPOP` and `RPOP`. */

import type { Work } from '../../../../cluster/collections/key-command.js';
import { parseInt64 } from '../../../commands/arguments/words.js';
import type { CommandRow } from '../../../commands/command.js';
import { wrongArity } from '../../../commands/command-error.js';
import { functionOf } from '../../../commands/function-call.js';
import { onKey } from '../../../commands/on-key.js';
import type { KeyCall } from '../../../datatypes/key-type.js';
import { LIST, type List } from '../list.js';

const NOT_POSITIVE = 'ERR value is out of range, must be positive';

function pushRow(name: string, isLeft: boolean, onlyIfExists: boolean, summary: string): CommandRow {
  return onKey(LIST, {
    name,
    onlyAdds: () => !onlyIfExists,
    complexity: 'O(M) for M added elements',
    summary,
    run(list, { args, out }) {
      if (!onlyIfExists || list.size > 0) list.push(args.slice(2), isLeft);
      out.integer(list.size);
      return undefined;
    },
  });
}

/** `LPOP` and `RPOP`. */
function popRow(name: string, isLeft: boolean, summary: string): CommandRow {
  return onKey(LIST, {
    name,
    complexity: 'O(M) for M removed elements',
    summary,
    check({ length, 2: count }) {
      if (length > 3) return wrongArity(name);
      return count !== undefined && (parseInt64(count) ?? -1n) < 0n ? NOT_POSITIVE : undefined;
    },
    run: (list, call) => pop(list, isLeft, call),
  });
}

function* pop(list: List, isLeft: boolean, { args, out }: KeyCall): Work<undefined> {
  if (args[2] === undefined) {
    const value = list.pop(isLeft);
    if (value === undefined) out.nullBulk();
    else out.bulk(value);
  } else if (list.size === 0) {
    out.nullArray();
  } else {
    const count = Math.min(Number(args[2].toString('latin1')), list.size);
    out.array(count);
    yield* list.popMany(isLeft, count, (value) => out.bulk(value));
  }
}

export const pushAndPopCommands: readonly CommandRow[] = [
  pushRow('lpush', true, false, 'Prepend values to a list. Returns its new length'),
  pushRow('rpush', false, false, 'Append values to a list. Returns its new length'),
  pushRow('lpushx', true, true, 'Prepend values to a list, only if it exists'),
  pushRow('rpushx', false, true, 'Append values to a list, only if it exists'),
  popRow('lpop', true, 'Remove the first values of a list and return them'),
  popRow('rpop', false, 'Remove the last values of a list and return them'),
];

/** The push and pop functions by list end, for multi-key commands such as `LMOVE`. */
export const PUSHES = { LEFT: functionOf(pushAndPopCommands, 'lpush'), RIGHT: functionOf(pushAndPopCommands, 'rpush') };
export const POPS = { LEFT: functionOf(pushAndPopCommands, 'lpop'), RIGHT: functionOf(pushAndPopCommands, 'rpop') };
