/** `FT.DROPINDEX`. With `DD` the definition goes last, so that a command that has failed can be repeated. */

import type { Failure } from '../../../cluster/failure.js';
import { endOfTick } from '../../../cluster/ports/timers.js';
import { CombinedOutcome } from '../../../cluster/quorum/outcome.js';
import { withBarrier } from '../../commands/barriers/pipeline-barrier.js';
import type { Call, CommandRow } from '../../commands/command.js';
import { fail, wrongArity } from '../../commands/command-error.js';
import { DELETE } from '../../commands/key-access.js';
import { binary, OK, type Reply } from '../../commands/reply.js';
import { KEYS_PER_BATCH } from '../../net/connection/limits.js';
import { ArgumentCursor } from '../definition/argument-cursor.js';
import type { RegisteredIndex } from '../registry/index-registry.js';
import { IndexChanged, SearchError } from '../search-error.js';
import { described } from './described.js';
import { checkAccess, findIndex, respondAfter, succeeded, UNKNOWN_INDEX } from './index-access.js';

const ERROR_CODE = /^[A-Z]+ /;

async function drop(call: Call): Promise<Reply> {
  const { server, args } = call;
  if (args.length > 3) fail(wrongArity('ft.dropindex'));
  const deletes = new ArgumentCursor(args.slice(2)).accept('DD');
  // redis-py 4 sends an empty argument to keep the documents.
  if (args.length === 3 && !deletes && args[2].length > 0) fail('Unknown argument');
  const index = (await findIndex(call)) ?? fail(UNKNOWN_INDEX);
  checkAccess(call, index.definition, deletes ? 'write' : 'read');
  const outcome = new CombinedOutcome();
  if (deletes) {
    await checkHomes(call, index);
    await deleteDocuments(call, index, outcome);
  }
  if (outcome.failure === undefined) outcome.add(await server.search.registry.drop(index.definition.name));
  succeeded<undefined>(outcome.failure);
  return OK;
}

/** Like any other write, `DD` is refused as a whole if one of its keys has its home at another site. */
async function checkHomes({ server: { node, search } }: Call, index: RegisteredIndex): Promise<void> {
  const { sites } = node;
  if (sites?.hasHomes !== true) return;
  let refusal: Failure | undefined;
  const listed = await search.coordinator.keys(index, { isCancelled: () => false }, async (keys) => {
    for (const key of keys) refusal ??= sites.writeRefusal(key);
    return refusal === undefined;
  });
  succeeded<undefined>(refusal ?? listed);
}

/** Stops at the first failure. Like other writes, it continues without its client. */
async function deleteDocuments(call: Call, index: RegisteredIndex, outcome: CombinedOutcome): Promise<void> {
  const { search, timers } = call.server;
  // After a `SWAPDB` or a flush, the listed keys are no longer the documents of the index.
  const isCurrent = (): boolean => search.registry.get(index.definition.name)?.id === index.id;
  let hasDeleted = false;
  const listed = await search.coordinator.keys(index, { isCancelled: () => false }, async (keys) => {
    for (let at = 0; at < keys.length; at += KEYS_PER_BATCH) {
      if (outcome.failure !== undefined || !isCurrent()) return false;
      const deletions = keys.slice(at, at + KEYS_PER_BATCH).map((key) => deleteKey(call, index, key));
      hasDeleted = true;
      for (const result of await Promise.all(deletions)) outcome.add(result && asRefusal(result));
      await endOfTick(timers);
    }
    return true;
  });
  const failure = listed ?? (isCurrent() ? undefined : new IndexChanged());
  if (failure === undefined) return;
  if (!(failure instanceof SearchError)) outcome.add(asRefusal(failure));
  else if (hasDeleted) outcome.add({ code: 'OutcomeUnknown', reason: failure.message.replace(ERROR_CODE, '') });
  else throw failure;
}

/** A home can move after the check. `READONLY` would then hide that other documents are already deleted. */
function asRefusal(failure: Failure): Failure {
  if (failure.code !== 'NotApplicable') return failure;
  return { code: 'Refused', reason: failure.reason.replace(ERROR_CODE, '') };
}

function deleteKey({ job: { keys } }: Call, { db }: RegisteredIndex, key: string): Promise<Failure | undefined> {
  return new Promise((resolve) =>
    keys.modify(keys.addressOf(db, binary(key)), DELETE, undefined, (_state, failure) => resolve(failure)),
  );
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
