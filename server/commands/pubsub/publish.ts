import type { Failure } from '../../../cluster/failure.js';
import type { Audience, ChannelKind } from '../../../cluster/services/pubsub/topics.js';
import type { ClientConnection } from '../../net/connection/connection.js';
import type { Outgoing } from '../../net/connection/transaction.js';
import type { Call, CommandRow, Handler } from '../command.js';
import { respond } from '../reply.js';
import { respondWithCounts } from './shard-counts.js';

const NOTHING = Buffer.alloc(0);
const SPUBLISH = /^spublish$/i;

/** For each connection, the end of its last `SPUBLISH` that had to wait. */
const LAST_PUBLISHED = new WeakMap<ClientConnection, Promise<void>>();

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
    const publish = (): void => respond(slot, pubSub.publish(kind, channel, message));
    // As in Redis, a subscribed publisher gets the reply before its message: an exclusive command holds messages back.
    const mayRunNow = connection.replies.isFirst(slot) && !pubSub.isFull && connection.subscriptions === undefined;
    if (mayRunNow && (kind === 'channel' || pubSub.shards.audiences.known(channel) !== undefined)) publish();
    else if (kind === 'shard') publishAfterLookup(call, channel, message);
    else connection.requests.runExclusive(slot, () => pubSub.whenWritable(publish));
  };
}

/** The lookups of consecutive `SPUBLISH` commands overlap, and their messages are sent in order. */
function publishAfterLookup({ server, connection, slot }: Call, channel: string, message: Buffer): void {
  const { pubSub } = server.node;
  const { audiences } = pubSub.shards;
  const { requests, replies } = connection;
  const publish = (found?: Audience): void => respond(slot, pubSub.publish('shard', channel, message, found));
  const inTurn = async (earlier: Promise<void> | undefined): Promise<void> => {
    let found = audiences.known(channel) === undefined ? await audiences.find(channel) : undefined;
    await earlier;
    while (pubSub.isFull) await new Promise<void>((resolve) => pubSub.whenWritable(resolve));
    if (audiences.known(channel) === undefined) found ??= await audiences.find(channel);
    publish(found);
  };
  const begin = (): void => {
    if (replies.isFirst(slot) && !pubSub.isFull && audiences.known(channel) !== undefined) publish();
    else LAST_PUBLISHED.set(connection, inTurn(LAST_PUBLISHED.get(connection)));
  };
  // Fill the cache while earlier commands run.
  if (audiences.known(channel) === undefined) void audiences.find(channel);
  if (connection.subscriptions === undefined) requests.runInSeries(slot, SPUBLISH, begin);
  else requests.runExclusive(slot, begin);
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
