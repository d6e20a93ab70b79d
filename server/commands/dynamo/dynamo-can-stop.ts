/** `DYNAMO CANSTOP`: the verdict of `cartwheel status --can-stop`. */
import { type CopyReport, copyReportOf, stopObstacleOf } from '../../monitoring/cluster/stop-check.js';
import { type Call, refuse } from '../command.js';
import { OK, respond } from '../reply.js';
import type { Server } from '../server.js';

const QUERY = 'copies';

/** Starts reporting this node's copies to other nodes. */
export function registerCopiesHandler({ allNodes, node }: Server): void {
  allNodes.handle(QUERY, () => copyReportOf(node));
}

export function canStop({ server, slot }: Call): void {
  server.allNodes.query<CopyReport>(QUERY).then(
    (reports) => {
      const obstacle = stopObstacleOf(server.node, reports);
      if (obstacle === undefined) respond(slot, OK);
      else refuse(server, slot, `${obstacle.code} ${obstacle.reason}`);
    },
    (error: unknown) => refuse(server, slot, `ERR could not count the copies: ${String(error)}`),
  );
}
