/** `CLIENT LIST`, for this node and the given ids or, with `client-list-scope cluster`, for all nodes. */
import { CLIENT_CALLS } from '../../net/cluster-clients/client-calls.js';
import { formatClientInfo } from '../../net/connection/client-info.js';
import type { ClientConnection } from '../../net/connection/connection.js';
import type { Handler } from '../command.js';
import { respond, verbatim } from '../reply.js';
import type { Server } from '../server.js';
import { selectClients, selectForPeer } from './client-filters.js';

const QUERY_NAME = 'client list';

export const listClients: Handler = ({ server, connection, job, args, slot }) => {
  const { local: clients, remoteIds } = selectClients(server, connection, args, 'LIST');
  const local = linesOf(server, clients);
  const words = args.map((word) => word.toString('latin1'));
  if (remoteIds.length > 0) {
    return connection.requests.runExclusive(slot, () => {
      void server.peerClients
        .callHolders(remoteIds, CLIENT_CALLS.list, words)
        .then((remote) => respond(slot, verbatim(local + remote.join(''))));
    });
  }
  // A transaction must not hold its locks while it waits for all other nodes.
  if (server.config.clientListScope === 'node' || job.isNested) return respond(slot, verbatim(local));
  void server.allNodes
    .queryPeers<string>(QUERY_NAME, words)
    .then((remote) => respond(slot, verbatim(local + remote.join(''))));
};

/** Serves the queries of other nodes. */
export function serveClientLists(server: Server): void {
  const list = (words: readonly string[]): string => linesOf(server, selectForPeer(server, words, 'LIST'));
  server.allNodes.handle(QUERY_NAME, list);
  server.peerClients.on(CLIENT_CALLS.list, list);
}

function linesOf(server: Server, clients: readonly ClientConnection[]): string {
  const nowUs = server.clock.monotonicUs();
  return clients.map((client) => `${formatClientInfo(client, nowUs)}\n`).join('');
}
