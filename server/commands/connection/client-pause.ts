/** `CLIENT PAUSE`, `CLIENT UNPAUSE` and `CLIENT UNBLOCK`. */

import { integerOf, keyword, timeoutMsOf } from '../arguments/words.js';
import type { Call, CommandRow } from '../command.js';
import { fail } from '../command-error.js';
import { OK, respond } from '../reply.js';
import { subcommandError } from '../subcommand-help.js';

const MODE_REFUSED = 'ERR CLIENT PAUSE mode must be WRITE or ALL';

function pause({ server, args, slot }: Call) {
  if (args.length > 4) fail(subcommandError(args), 'latin1');
  const mode = args[3] === undefined ? 'ALL' : keyword(args[3]);
  if (mode !== 'ALL' && mode !== 'WRITE') fail(MODE_REFUSED);
  const ms = timeoutMsOf(args[2]);
  respond(slot, OK);
  server.pause.begin(ms, mode === 'WRITE');
}

function unpause({ server, slot }: Call) {
  respond(slot, OK);
  if (server.pause.isOn) server.pause.end();
}

function unblock({ server, args, slot }: Call) {
  if (args.length > 4) fail(subcommandError(args), 'latin1');
  const reason = args[3] === undefined ? 'TIMEOUT' : keyword(args[3]);
  if (reason !== 'TIMEOUT' && reason !== 'ERROR') fail('ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR');
  const id = integerOf(args[2]);
  const block = server.clients.byId(Number(id))?.block;
  const ends = block?.canUnblock === true && block.end === undefined;
  if (ends) block.end = reason === 'ERROR' ? 'error' : 'timeout';
  respond(slot, ends ? 1 : 0);
  if (ends) block.onUnblocked?.();
}

export const pauseSubcommands: readonly CommandRow[] = [
  {
    name: 'pause',
    summary: 'Pauses all client commands on this node, or only writes',
    run: pause,
  },
  {
    name: 'unpause',
    complexity: 'O(N) where N is the number of commands that wait',
    summary: 'Ends a pause',
    run: unpause,
  },
  { name: 'unblock', summary: 'Unblocks a client blocked in a command such as WAIT or BLPOP', run: unblock },
];
