/** `FT.DROPINDEX`. */

import { keyword } from '../../commands/arguments/words.js';
import type { Call, CommandRow } from '../../commands/command.js';
import { fail, wrongArity } from '../../commands/command-error.js';
import { withBarrier } from '../../commands/pipeline-barrier.js';
import { OK, type Reply } from '../../commands/reply.js';
import { described } from './described.js';
import { checkAccess, findIndex, respondAfter, succeeded, UNKNOWN_INDEX } from './index-access.js';

async function drop(call: Call): Promise<Reply> {
  const { server, args } = call;
  if (args.length > 3) fail(wrongArity('ft.dropindex'));
  // redis-py 4 sends an empty argument to keep the documents.
  if (args.length === 3 && args[2].length > 0) fail(`Unknown argument ${keyword(args[2])}`);
  const index = (await findIndex(call)) ?? fail(UNKNOWN_INDEX);
  checkAccess(call, index.definition, 'read');
  succeeded<undefined>(await server.search.registry.drop(index.definition.name));
  return OK;
}

export const dropIndex: CommandRow = described({
  name: 'ft.dropindex',
  arity: -2,
  access: 'drop',
  summary: 'Drops an index on all nodes. With DD, first deletes its documents',
  complexity: 'O(N) where N is the number of nodes, plus O(D) to delete D documents',
  syntax: 'index:string documents:pure-token=DD?',
  run: withBarrier((call) => respondAfter(call, drop(call))),
});
