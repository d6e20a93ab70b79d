import { type ElasticMembership, isElastic } from '../../../cluster/membership/membership.js';
import type { NodeId } from '../../../cluster/ring/ring.js';
import type { ReplySlot } from '../../net/connection/reply-line.js';
import { type Call, refuse } from '../command.js';
import { fail } from '../command-error.js';
import { OK, respond } from '../reply.js';
import type { Server } from '../server.js';

/** The error if the membership of a single node can't change. */
const STANDS_ALONE =
  'ERR this node stands alone: it has neither peers nor seeds, nor a cluster secret to meet others with';

/** The membership, if it can change while the node runs. Undefined if it is a fixed list. */
export function elasticOf({ node }: Server): ElasticMembership | undefined {
  return isElastic(node.membership) ? node.membership : undefined;
}

/** As `elasticOf`, for commands that change the membership. */
export function changeableMembership(server: Server): ElasticMembership {
  return elasticOf(server) ?? fail(STANDS_ALONE);
}

/** The id in the first argument of a subcommand, which must be that of a known node. */
export function knownNodeId({ server, args }: Call): NodeId {
  const id = args[2].toString('latin1');
  return server.node.membership.nodes().find((node) => node.id === id)?.id ?? fail(`ERR Unknown node ${id}`, 'latin1');
}

/** Answers OK once the membership has changed, or says why it has not. */
export async function answerChange(
  server: Server,
  slot: ReplySlot,
  change: Promise<string | undefined>,
): Promise<void> {
  const reason = await change.catch((error: unknown) => (error instanceof Error ? error.message : String(error)));
  if (reason === undefined) respond(slot, OK);
  else refuse(server, slot, `ERR ${reason.replaceAll(/[\r\n]/g, ' ')}`);
}
