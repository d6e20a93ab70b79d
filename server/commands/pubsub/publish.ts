import type { Failure } from '../../../cluster/failure.js';
import type { Audience, ChannelKind } from '../../../cluster/services/pubsub/topics.js';
import type { Outgoing } from '../../net/connection/transaction.js';
import { hasFullOrder } from '../barriers/full-order.js';
import type { Call, CommandRow, Handler } from '../command.js';
import { respond } from '../reply.js';
import { respondWithCounts } from './shard-counts.js';

const NOTHING = Buffer.alloc(0);

/**
 * Publishes only after the client's earlier commands complete, so that a subscriber who then reads a key sees their
 * writes. For the same reason, transactions and scripts publish when they end.
 */
function publishHandler(kind: ChannelKind): Handler {
  return (call) => {
    const { server, connection, job, args, slot } = call;
    const { pubSub } = server.node;
    const channel = args[1]?.toString('latin1') ?? '';
    const message = args[2] ?? NOTHING;
    if (job.outbox !== undefined) {
      job.outbox.push({ kind, channel, message });
      if (kind === 'channel') respond(slot, pubSub.receivers(channel));
      else {
        const local = server.subscribers.receivers(kind, channel);
        respondWithCounts(call, [channel], ([remote]) => local + remote);
      }
      return;
    }
    const isKnown = kind === 'channel' || pubSub.shards.audiences.known(channel) !== undefined;
    if (isKnown && connection.replies.isFirst(slot) && !pubSub.isFull && connection.subscriptions === undefined) {
      respond(slot, pubSub.publish(kind, channel, message));
      return;
    }
    // Fill the cache while earlier commands run.
    if (!isKnown) void pubSub.shards.audiences.find(channel);
    publishInOrder(call, { kind, channel, message });
  };
}

/** The client's later commands go ahead meanwhile, but their messages and keyspace events follow this one. */
function publishInOrder(call: Call, { kind, channel, message }: Outgoing): void {
  const { server, connection, slot } = call;
  const { requests, clusterSession } = connection;
  const { pubSub } = server.node;
  const { audiences } = pubSub.shards;
  // As in Redis, a subscribed publisher gets the reply before its message: an exclusive command holds messages back.
  const isAlone = requests.isExclusive || connection.subscriptions !== undefined || hasFullOrder(call);
  const fillPosition = !isAlone && server.events.isOn ? server.events.orderOf(clusterSession).reserve() : undefined;
  const publish = (found?: Audience): void => {
    if (pubSub.isFull) pubSub.whenWritable(() => publish());
    else if (kind === 'shard' && found === undefined && audiences.known(channel) === undefined)
      void audiences.find(channel).then(publish);
    else {
      const receivers = pubSub.publish(kind, channel, message, found);
      fillPosition?.(() => undefined);
      respond(slot, receivers);
    }
  };
  if (isAlone) requests.runExclusive(slot, publish);
  else requests.order.afterAll(slot, publish);
}

/**
 * Delays the end of a transaction or script until the audiences of its shard messages are known. They would otherwise
 * be sent to all nodes.
 */
export function afterLookups(
  { server }: Call,
  outbox: () => readonly Outgoing[],
  end: (failure: Failure | undefined) => void,
): (failure?: Failure) => void {
  return (failure) => {
    const { audiences } = server.node.pubSub.shards;
    let lookups: Promise<unknown>[] | undefined;
    for (const { kind, channel } of outbox()) {
      if (failure !== undefined || kind !== 'shard' || audiences.known(channel) !== undefined) continue;
      lookups ??= [];
      lookups.push(audiences.find(channel));
    }
    if (lookups === undefined) end(failure);
    else void Promise.all(lookups).then(() => end(failure));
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
  const { sequence, number, limits } = slot;
  const inOrder = events.isOn
    ? events.orderOf(connection.clusterSession).reserve()
    : (publish: () => void) => publish();
  return (outgoing) => {
    const publish = (): void => {
      for (const { kind, channel, message } of outgoing) node.pubSub.publish(kind, channel, message);
    };
    if (outgoing.length === 0) inOrder(publish);
    else connection.requests.order.afterEarlier({ sequence, number, limits }, () => inOrder(publish));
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
