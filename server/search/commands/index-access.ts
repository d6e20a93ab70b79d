/** What all `FT.*` commands do: find an index, check the user's access to its keys, and report errors. */

import type { Failure } from '../../../cluster/failure.js';
import { deniedPrefix } from '../../acl/permission.js';
import { type Call, finish } from '../../commands/command.js';
import { asCommandError, CommandError, fail } from '../../commands/command-error.js';
import { errorOf } from '../../commands/errors.js';
import type { Reply } from '../../commands/reply.js';
import type { Caller } from '../coordination/coordinator.js';
import type { IndexDefinition } from '../definition/definition.js';
import { INDEX_CHANGES_MAX, NAME_BYTES_MAX } from '../limits.js';
import type { RegisteredIndex } from '../registry/index-registry.js';
import { IndexChanged, SearchError } from '../search-error.js';

/** Libraries match this text, which Redis 8 has changed. */
export const UNKNOWN_INDEX = 'Unknown index name';

/** Replies with what `work` returns, or with the `CommandError` or `SearchError` that it throws. */
export function respondAfter(call: Call, work: Promise<Reply>): void {
  void work.catch(commandErrorOf).then((result) => finish(call, result));
}

export function commandErrorOf(thrown: unknown): CommandError {
  return thrown instanceof SearchError ? new CommandError(thrown.message, 'latin1') : asCommandError(thrown);
}

/** Throws an outcome that is an error. */
export function succeeded<T extends object | undefined>(outcome: T | Failure | SearchError): T {
  if (outcome instanceof SearchError) throw outcome;
  if (isFailure(outcome)) throw errorOf(outcome);
  return outcome;
}

function isFailure(outcome: object | undefined): outcome is Failure {
  return outcome !== undefined && 'code' in outcome;
}

/** The first argument. A name that is shortened here is too long for any index. */
export function indexName({ args }: Call): string {
  return args[1].toString('latin1', 0, NAME_BYTES_MAX);
}

/** A read is cancelled once its reply can no longer be delivered. */
export function callerOf({ connection }: Call): Caller {
  return { isCancelled: () => connection.discardsReplies };
}

/** Only database 0 has indexes. */
export async function findIndex(call: Call): Promise<RegisteredIndex | undefined> {
  if (call.job.selected !== 0) return undefined;
  return succeeded<RegisteredIndex | undefined>(await call.server.search.registry.find(indexName(call)));
}

/** Reads an index. If that changes meanwhile, or this node turns out to have missed a change, it begins again. */
export async function readIndex<T>(
  call: Call,
  missingText: string,
  read: (index: RegisteredIndex) => Promise<T>,
): Promise<T> {
  for (let changes = 0; ; changes++) {
    const index = (await findIndex(call)) ?? fail(missingText, 'latin1');
    checkAccess(call, index.definition, 'read');
    try {
      return await read(index);
    } catch (error) {
      if (!(error instanceof IndexChanged) || changes === INDEX_CHANGES_MAX) throw error;
    }
  }
}

/** Fails unless the user may read, or also write, every key that the index can contain. */
export function checkAccess(call: Call, { prefixes }: IndexDefinition, access: 'read' | 'write'): void {
  const { server, connection, job, args, slot } = call;
  if (job.user.isUnrestricted) return;
  const prefix = slot.command === undefined ? '' : deniedPrefix(job.user, slot.command, args, prefixes, access);
  if (prefix === undefined) return;
  server.access.recordKeyDenial(connection, job.user, `${prefix}*`);
  fail(`NOPERM User ${job.user.name} has no permissions to ${access} all keys of the index`, 'latin1');
}
