/** `CLIENT LIST`, for this node or, with `client-list-scope cluster`, for all nodes. */
import { VERSION_MIN } from '../../../cluster/wire/versions.js';
import { formatClientInfo } from '../../net/connection/client-info.js';
import type { ClientConnection } from '../../net/connection/connection.js';
import type { Handler } from '../command.js';
import { binary, respond, verbatim } from '../reply.js';
import type { Server } from '../server.js';
import { filteredClients } from './client-filters.js';

const QUERY_NAME = 'client list';

export const listClients: Handler = ({ server, connection, job, args, slot }) => {
  const local = linesOf(server, connection, args);
  // A transaction must not hold its locks while it waits for other nodes.
  if (server.config.clientListScope === 'node' || job.isNested) return respond(slot, verbatim(local));
  const words = args.map((word) => word.toString('latin1'));
  void server.allNodes
    .queryPeers<string>(QUERY_NAME, words, VERSION_MIN)
    .then((remote) => respond(slot, verbatim(local + remote.join(''))));
};

/** Serves the queries of other nodes. Ids become 0, because `CLIENT KILL ID` there would close an unrelated client. */
export function serveClientLists(server: Server): void {
  server.allNodes.handle(QUERY_NAME, (words: readonly string[]) =>
    linesOf(server, undefined, words.map(binary)).replace(/^id=\d+/gm, 'id=0'),
  );
}

function linesOf(server: Server, caller: ClientConnection | undefined, args: readonly Buffer[]): string {
  const nowUs = server.clock.monotonicUs();
  return filteredClients(server, caller, args, 'LIST')
    .map((client) => `${formatClientInfo(client, nowUs)}\n`)
    .join('');
}
