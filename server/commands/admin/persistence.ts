/** `SAVE` and related commands. */

import { reasonOf } from '../../migration/to-redis/errors.js';
import { keyword } from '../arguments/words.js';
import { withBarrier } from '../barriers/pipeline-barrier.js';
import { type Call, type CommandRow, refuse } from '../command.js';
import { fail, SYNTAX_ERROR } from '../command-error.js';
import { respondLater } from '../late-replies.js';
import { OK, respond, simple } from '../reply.js';
import { saveDump } from '../saves/save-dump.js';

const ALREADY_RUNNING = 'ERR Background save already in progress';

/** Waits for the `SAVE` of another client, which would have blocked Redis. */
export function runSave({ server, connection: { context } }: Call, isBackground: boolean): Promise<void> {
  return server.saves.run((signal) => saveDump(server, context, signal), isBackground);
}

function save(call: Call) {
  const { server, slot } = call;
  if (server.saves.isInBackground) fail(ALREADY_RUNNING);
  runSave(call, false).then(
    () => respond(slot, OK),
    (error: unknown) => refuse(server, slot, `ERR ${reasonOf(error)}`),
  );
}

function saveInBackground(call: Call) {
  const { server, args, job, slot } = call;
  const { saves } = server;
  if (args.length === 2 && keyword(args[1]) === 'CANCEL') {
    if (!saves.isInBackground) fail('ERR Background saving is currently not in progress or scheduled');
    void saves.cancel();
    return respond(slot, simple('Background saving cancelled'));
  }
  if (args.length > 2 || (args.length === 2 && keyword(args[1]) !== 'SCHEDULE')) fail(SYNTAX_ERROR);
  if (saves.isInBackground) fail(ALREADY_RUNNING);
  const reply = simple(`Background saving ${job.isNested ? 'scheduled' : 'started'}`);
  // The dump must have the writes of the transaction. A failure is logged, and shown in `INFO`.
  respondLater(call, Promise.resolve(reply), () => void runSave(call, true).catch(() => undefined));
}

/** There is no append-only file, so `BGREWRITEAOF` just flushes to disk, which is what clients use it for. */
function rewriteLog({ server: { flushes, node, log }, slot }: Call) {
  const isBusy = flushes.isRunning;
  const failed = (error: unknown): void => log.error({ reason: reasonOf(error) }, 'a flush to disk has failed');
  if (!isBusy) flushes.run(() => node.persist(), true).catch(failed);
  respond(slot, simple(`Background append only file rewriting ${isBusy ? 'scheduled' : 'started'}`));
}

function lastSave({ server, slot }: Call) {
  respond(slot, server.saves.lastS);
}

const PER_KEY = 'O(N) with N being the number of keys in the cluster';

export const persistenceCommands: readonly CommandRow[] = [
  {
    name: 'save',
    complexity: PER_KEY,
    summary: 'Writes an RDB file of the whole cluster to `dir` on this node. Does not block other clients',
    run: withBarrier(save),
  },
  { name: 'bgsave', summary: 'Runs SAVE in the background', run: withBarrier(saveInBackground) },
  {
    name: 'bgrewriteaof',
    summary: 'Flushes the pending writes of this node to disk in the background: there is no append-only file',
    run: rewriteLog,
  },
  {
    name: 'lastsave',
    summary: 'Returns the time of the last successful SAVE or BGSAVE, or else of the node start',
    run: lastSave,
  },
];
