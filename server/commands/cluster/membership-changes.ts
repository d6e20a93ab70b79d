import { type ElasticMembership, isElastic } from '../../../cluster/membership/membership.js';
import type { NodeId } from '../../../cluster/ring/ring.js';
import type { ReplySlot } from '../../net/connection/reply-queue.js';
import { type Call, refuse } from '../command.js';
import { fail } from '../command-error.js';
import { OK, respond } from '../reply.js';
import type { Server } from '../server.js';

/** The error for a membership change on a standalone node. */
const STANDALONE_ERROR = 'ERR this node is standalone: it has no peers, seeds or cluster secret configured';

/** The membership, if it can change while the node runs. Undefined if it is a fixed list. */
export function elasticOf({ node }: Server): ElasticMembership | undefined {
  return isElastic(node.membership) ? node.membership : undefined;
}

/** Like `elasticOf`, but fails the command if the membership is fixed. */
export function changeableMembership(server: Server): ElasticMembership {
  return elasticOf(server) ?? fail(STANDALONE_ERROR);
}

/** Parses the subcommand's first argument as a node id. Fails if the node is unknown. */
export function knownNodeId({ server, args }: Call): NodeId {
  const id = args[2].toString('latin1');
  return server.node.membership.nodes().find((node) => node.id === id)?.id ?? fail(`ERR Unknown node ${id}`, 'latin1');
}

/** Replies OK once the membership change completes, or with its error. */
export async function replyAfterChange(
  server: Server,
  slot: ReplySlot,
  change: Promise<string | undefined>,
): Promise<void> {
  const reason = await change.catch((error: unknown) => (error instanceof Error ? error.message : String(error)));
  if (reason === undefined) respond(slot, OK);
  else refuse(server, slot, `ERR ${reason.replaceAll(/[\r\n]/g, ' ')}`);
}
