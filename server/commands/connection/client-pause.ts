/** `CLIENT PAUSE`, `CLIENT UNPAUSE` and `CLIENT UNBLOCK`. */

import { CLIENT_CALLS } from '../../net/cluster-clients/client-calls.js';
import { integerOf, keyword, timeoutMsOf } from '../arguments/words.js';
import type { Call, CommandRow } from '../command.js';
import { fail } from '../command-error.js';
import { OK, respond } from '../reply.js';
import type { Server } from '../server.js';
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

function unblock({ server, connection, args, slot }: Call) {
  if (args.length > 4) fail(subcommandError(args), 'latin1');
  const reason = args[3] === undefined ? 'TIMEOUT' : keyword(args[3]);
  if (reason !== 'TIMEOUT' && reason !== 'ERROR') fail('ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR');
  const [id, isError] = [Number(integerOf(args[2])), reason === 'ERROR'];
  if (!server.peerClients.mayBeRemote(id)) return respond(slot, Number(unblockLocal(server, id, isError)));
  connection.requests.runExclusive(slot, () => {
    void server.peerClients
      .callHolders([id], CLIENT_CALLS.unblock, { id, isError })
      .then((responses) => respond(slot, Number(responses.includes(true))));
  });
}

/** Returns whether the client was blocked. */
function unblockLocal({ clients }: Server, id: number, isError: boolean): boolean {
  const block = clients.byId(id)?.block;
  if (block?.canUnblock !== true || block.end !== undefined) return false;
  block.end = isError ? 'error' : 'timeout';
  block.onUnblocked?.();
  return true;
}

/** Serves the `CLIENT UNBLOCK` of other nodes. */
export function serveUnblocks(server: Server): void {
  server.peerClients.on(CLIENT_CALLS.unblock, ({ id, isError }) => unblockLocal(server, id, isError));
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
