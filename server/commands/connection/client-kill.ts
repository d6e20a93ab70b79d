/** `CLIENT KILL`. Only a command with an `ID` filter reaches other nodes. */
import { CLIENT_CALLS } from '../../net/cluster-clients/client-calls.js';
import type { ClientConnection } from '../../net/connection/connection.js';
import type { Call, Handler } from '../command.js';
import { fail } from '../command-error.js';
import { OK, respond } from '../reply.js';
import type { Server } from '../server.js';
import { selectClients, selectForPeer } from './client-filters.js';

export const killClients: Handler = (call) => {
  const { server, connection, args, slot } = call;
  if (args.length === 3) return killAt(call, args[2]?.toString());
  const { local, remoteIds } = selectClients(server, connection, args, 'KILL');
  const finish = (remoteCounts: readonly number[]): void => {
    // The reply starts the client's next commands, which must find the connections closed.
    for (const victim of local) end(victim, connection);
    respond(
      slot,
      remoteCounts.reduce((sum, count) => sum + count, local.length),
    );
  };
  if (remoteIds.length === 0) return finish([]);
  const words = args.map((word) => word.toString('latin1'));
  connection.requests.runExclusive(slot, () => {
    void server.peerClients.callHolders(remoteIds, CLIENT_CALLS.kill, words).then(finish);
  });
};

/** Serves the commands of other nodes. */
export function serveClientKills(server: Server): void {
  server.peerClients.on(CLIENT_CALLS.kill, (words) => {
    const victims = selectForPeer(server, words, 'KILL');
    for (const victim of victims) end(victim, undefined);
    return victims.length;
  });
}

/** The older form: `CLIENT KILL ip:port`. */
function killAt({ server, connection, slot }: Call, address: string | undefined): void {
  const victim = [...server.clients].find((client) => client.address === address);
  if (victim === undefined) fail('ERR No such client');
  respond(slot, OK);
  end(victim, connection);
}

/** A client that kills its own connection still gets the reply. */
function end(victim: ClientConnection, killer: ClientConnection | undefined): void {
  if (victim === killer) victim.closeAfterReplies();
  else victim.dismiss('it was killed by CLIENT KILL');
}
