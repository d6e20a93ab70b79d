import { argumentsOf } from '../../../cluster/replicated-config/index-definitions.js';
import { deniedPrefix } from '../../acl/permission.js';
import { keyword } from '../arguments/words.js';
import { type Call, finish } from '../command.js';
import { CommandError, fail, SYNTAX_ERROR } from '../command-error.js';
import { respond } from '../reply.js';

/** `DYNAMO DATABASES [INDEXES]`. The indexes are an option, because the users of backups have this permission. */
export function databases(call: Call): void {
  const { args } = call;
  if (args.length === 2) replyWithStamps(call);
  else if (args.length === 3 && keyword(args[2]) === 'INDEXES') void replyWithIndexes(call);
  else fail(SYNTAX_ERROR);
}

/** Replies with the stamps of the latest `SWAPDB` and of each database's latest flush: `[swap, [flush, …]]`. */
function replyWithStamps({ server, slot }: Call): void {
  const known = server.node.databases;
  const count = server.config.databases;
  const flushStamps = Array.from({ length: count }, (_, db) => `${known.flushedUpTo(known.stored(db))}`);
  respond(slot, [`${known.swapStamp}`, flushStamps]);
}

/** Needs no quorum, so that a backup works whenever the keys can be read. */
async function replyWithIndexes(call: Call): Promise<void> {
  const definitions = call.server.node.indexDefinitions;
  await definitions.config.syncFromAll();
  const texts = definitions.texts();
  const names = texts.map(([name]) => name);
  finish(
    call,
    denialOf(call, names) ?? texts.map(([, text]) => argumentsOf(text)).filter((args) => args !== undefined),
  );
}

/** The user needs what `FT.INFO` needs for each index. Omitting the others would make a backup silently incomplete. */
function denialOf({ server, connection, job: { user }, args, slot }: Call, names: readonly string[]) {
  // Without a command, the node itself is asking, for `SAVE` or a replica.
  if (user.isUnrestricted || slot.command === undefined) return undefined;
  for (const name of names) {
    const prefixes = server.search.registry.get(name)?.definition.prefixes ?? [''];
    const prefix = deniedPrefix(user, slot.command, args, prefixes, 'read');
    if (prefix === undefined) continue;
    server.access.recordKeyDenial(connection, user, `${prefix}*`);
    return new CommandError(`NOPERM User ${user.name} has no permissions to read the keys of all indexes`, 'latin1');
  }
  return undefined;
}
