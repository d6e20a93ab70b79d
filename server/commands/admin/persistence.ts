/**
 * `SAVE` and related commands. Writes are persisted continuously, so these commands only flush pending writes to disk.
 */

import { reasonOf } from '../../migration/to-redis/errors.js';
import { keyword } from '../arguments/words.js';
import { type Call, type CommandRow, refuse } from '../command.js';
import { fail, SYNTAX_ERROR } from '../command-error.js';
import { OK, respond, simple } from '../reply.js';
import type { Server } from '../server.js';

const ALREADY_RUNNING = 'ERR Background save already in progress';

function save({ server, slot }: Call) {
  if (server.saves.isRunning) fail(ALREADY_RUNNING);
  server.saves.save().then(
    () => respond(slot, OK),
    (error: unknown) => refuse(server, slot, `ERR ${reasonOf(error)}`),
  );
}

function saveInBackground({ server, args, slot }: Call) {
  if (args.length === 2 && keyword(args[1]) === 'CANCEL') {
    const why = server.saves.isRunning
      ? "can't be cancelled: it only flushes pending writes to disk"
      : 'is currently not in progress or scheduled';
    fail(`ERR Background saving ${why}`);
  }
  if (args.length > 2 || (args.length === 2 && keyword(args[1]) !== 'SCHEDULE')) fail(SYNTAX_ERROR);
  if (server.saves.isRunning) fail(ALREADY_RUNNING);
  startSave(server);
  respond(slot, simple('Background saving started'));
}

/** There is no append-only file, so `BGREWRITEAOF` just flushes to disk, which is what clients use it for. */
function rewriteLog({ server, slot }: Call) {
  const isBusy = server.saves.isRunning;
  if (!isBusy) startSave(server);
  respond(slot, simple(`Background append only file rewriting ${isBusy ? 'scheduled' : 'started'}`));
}

function startSave(server: Server): void {
  server.saves.save().catch((error: unknown) => server.log.error({ reason: reasonOf(error) }, 'a save has failed'));
}

function lastSave({ server, slot }: Call) {
  respond(slot, server.saves.lastS);
}

const PER_WRITE = 'O(N) where N is the number of writes that are not yet stored';

export const persistenceCommands: readonly CommandRow[] = [
  {
    name: 'save',
    complexity: PER_WRITE,
    summary: 'Waits until all writes acknowledged by this node are on its disk. Does not block other commands',
    run: save,
  },
  { name: 'bgsave', summary: 'Runs SAVE in the background', run: saveInBackground },
  { name: 'bgrewriteaof', summary: 'Runs SAVE in the background: there is no append-only file', run: rewriteLog },
  {
    name: 'lastsave',
    summary: 'Returns the time of the last successful SAVE or BGSAVE, or else of the node start',
    run: lastSave,
  },
];
