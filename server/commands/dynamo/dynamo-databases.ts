import { argumentsOf } from '../../../cluster/replicated-config/index-definitions.js';
import { keyword } from '../arguments/words.js';
import type { Call } from '../command.js';
import { fail, SYNTAX_ERROR } from '../command-error.js';
import { respond } from '../reply.js';

/** `DYNAMO DATABASES [INDEXES]`. The indexes are an option, because the users of backups have this permission. */
export function databases(call: Call): void {
  const { args } = call;
  if (args.length === 2) replyWithStamps(call);
  else if (args.length === 3 && keyword(args[2]) === 'INDEXES') void replyWithIndexes(call);
  else fail(SYNTAX_ERROR);
}

function replyWithStamps({ server, slot }: Call): void {
  const known = server.node.databases;
  const count = server.config.databases;
  const flushStamps = Array.from({ length: count }, (_, db) => `${known.flushedUpTo(known.stored(db))}`);
  respond(slot, [`${known.swapStamp}`, flushStamps]);
}

/** Needs no quorum, so that a backup works whenever the keys can be read. */
async function replyWithIndexes({ server, slot }: Call): Promise<void> {
  const definitions = server.node.indexDefinitions;
  await definitions.config.syncFromAll();
  const indexes = definitions.texts().map(([, text]) => argumentsOf(text));
  respond(
    slot,
    indexes.filter((args) => args !== undefined),
  );
}
