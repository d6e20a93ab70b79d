import type { ChannelKind } from '../../../cluster/services/pubsub/topics.js';
import type { Outgoing } from '../../net/connection/transaction.js';
import type { CommandRow, Handler } from '../command.js';
import { respond } from '../reply.js';
import type { Server } from '../server.js';

const NOTHING = Buffer.alloc(0);

/**
 * A message follows all that the client has asked for before: who gets it and then reads a key sees what was written there. For
 * that reason a transaction or a script sends its messages at its end.
 */
function publishing(kind: ChannelKind): Handler {
  return ({ server, connection, args, slot }) => {
    const { messages } = server.node;
    const channel = args[1]?.toString('latin1') ?? '';
    const message = args[2] ?? NOTHING;
    if (connection.outbox !== undefined) {
      connection.outbox.push({ kind, channel, message });
      respond(slot, messages.receivers(kind, channel));
      return;
    }
    const publish = (): void => {
      // First the message: a client that has subscribed itself gets it before the reply, as in Redis.
      const receivers = messages.publish(kind, channel, message);
      respond(slot, receivers);
    };
    if (connection.replies.isFirst(slot) && !messages.isFull) publish();
    else connection.requests.runAlone(slot, () => messages.whenRoom(publish));
  };
}

/** Sends what a transaction or a script has published. */
export function sendAll({ node }: Server, outgoing: readonly Outgoing[]): void {
  for (const { kind, channel, message } of outgoing) node.messages.publish(kind, channel, message);
}

export const publishingCommands: readonly CommandRow[] = [
  {
    name: 'publish',
    complexity: 'O(N+M) where N is the number of subscribers and M is the number of patterns',
    summary: 'Sends a message to all subscribers of a channel, at any node',
    run: publishing('channel'),
  },
  {
    name: 'spublish',
    complexity: 'O(N) where N is the number of subscribers',
    summary: 'Sends a message to all subscribers of a shard channel, at any node',
    run: publishing('shard'),
  },
];
