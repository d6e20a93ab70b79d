/** `SAVE` and similar commands. Writes are stored as they come; these commands wait until the disk has them. */

import { reasonOf } from '../../migration/to-redis/faults.js';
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
      ? "can't be cancelled: it only brings to the disk what is written"
      : 'is currently not in progress or scheduled';
    fail(`ERR Background saving ${why}`);
  }
  if (args.length > 2 || (args.length === 2 && keyword(args[1]) !== 'SCHEDULE')) fail(SYNTAX_ERROR);
  if (server.saves.isRunning) fail(ALREADY_RUNNING);
  begin(server);
  respond(slot, simple('Background saving started'));
}

/** There is no append-only file. This makes sure that everything is on disk, which is what clients want from it. */
function rewriteLog({ server, slot }: Call) {
  const isBusy = server.saves.isRunning;
  if (!isBusy) begin(server);
  respond(slot, simple(`Background append only file rewriting ${isBusy ? 'scheduled' : 'started'}`));
}

function begin(server: Server): void {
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
    summary: 'Waits until the disk of this node has all that it has acknowledged. Other commands go on meanwhile',
    run: save,
  },
  { name: 'bgsave', summary: 'Starts what SAVE does, and does not wait for it', run: saveInBackground },
  { name: 'bgrewriteaof', summary: 'Starts what SAVE does: there is no append-only file', run: rewriteLog },
  { name: 'lastsave', summary: 'Tells when the last SAVE or BGSAVE ended, or when the node started', run: lastSave },
];
