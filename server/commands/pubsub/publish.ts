import type { ChannelKind } from '../../../cluster/services/pubsub/topics.js';
import type { Outgoing } from '../../net/connection/transaction.js';
import type { Call, CommandRow, Handler } from '../command.js';
import { respond } from '../reply.js';

const NOTHING = Buffer.alloc(0);

/**
 * Publishes only after the client's earlier commands complete, so that a subscriber who then reads a key sees their
 * writes. For the same reason, transactions and scripts publish when they end.
 */
function publishHandler(kind: ChannelKind): Handler {
  return ({ server, connection, job, args, slot }) => {
    const { pubSub } = server.node;
    const channel = args[1]?.toString('latin1') ?? '';
    const message = args[2] ?? NOTHING;
    if (job.outbox !== undefined) {
      job.outbox.push({ kind, channel, message });
      respond(slot, pubSub.receivers(kind, channel));
      return;
    }
    const publish = (): void => respond(slot, pubSub.publish(kind, channel, message));
    // As in Redis, a subscribed publisher gets the reply before its message: an exclusive command holds messages back.
    if (connection.replies.isFirst(slot) && !pubSub.isFull && connection.subscriptions === undefined) publish();
    else connection.requests.runExclusive(slot, () => pubSub.whenWritable(publish));
  };
}

/**
 * Call when a transaction or script begins. Returns a function to call once with its messages and keyspace events. They
 * are published after the connection's earlier commands have replied, and keep their place among their events.
 */
export function outboxSender({
  server: { node, events },
  connection,
  slot,
}: Call): (outgoing: readonly Outgoing[]) => void {
  // Commands of lower classes have replied already.
  const { sequence, number } = slot;
  const inOrder = events.isOn
    ? events.orderOf(connection.clusterSession).reserve()
    : (publish: () => void) => publish();
  return (outgoing) => {
    const publish = (): void => {
      for (const { kind, channel, message } of outgoing) node.pubSub.publish(kind, channel, message);
    };
    if (sequence === undefined || outgoing.length === 0) inOrder(publish);
    else sequence.before(number, () => inOrder(publish));
  };
}

export const publishingCommands: readonly CommandRow[] = [
  {
    name: 'publish',
    complexity: 'O(N+M) where N is the number of subscribers and M is the number of patterns',
    summary: 'Sends a message to all subscribers of a channel, at any node',
    run: publishHandler('channel'),
  },
  {
    name: 'spublish',
    complexity: 'O(N) where N is the number of subscribers',
    summary: 'Sends a message to all subscribers of a shard channel, at any node',
    run: publishHandler('shard'),
  },
];
