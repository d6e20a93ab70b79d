import { keyAt } from '../../../commands/arguments/key-argument.js';
import type { CommandRow, Handler } from '../../../commands/command.js';
import { readCollection } from '../../../commands/key-access.js';
import { runAtomically } from '../../../commands/program.js';
import { AS_SCORED, replaceKey } from '../../../commands/replace-key.js';
import { SORTED_SET } from '../sorted-set.js';
import { readRange } from './range-arguments.js';
import { membersOf } from './rank-ranges.js';

const store: Handler = (call) => {
  const { server, args } = call;
  const query = readRange(args.slice(1), {}, false);
  const [target, source] = [keyAt(call, 1), keyAt(call, 2)];
  runAtomically(call, [target, source], function* (tx) {
    const members = yield* readCollection(server, tx, source, [SORTED_SET]);
    return yield* replaceKey(tx, target, AS_SCORED, yield* membersOf(members, query.section(members)));
  });
};

/** `ZRANGESTORE`. */
export const rangeStoreCommands: readonly CommandRow[] = [
  {
    name: 'zrangestore',
    complexity: 'O(N*log(N)) to load and order all N members of the source',
    summary: 'Atomically store a range of a sorted set in another key',
    run: store,
  },
];
