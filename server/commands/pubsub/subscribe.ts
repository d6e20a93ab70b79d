import type { TopicCount, TopicKind } from '../../../cluster/services/pubsub/topics.js';
import { AFTER_ALL } from '../../net/connection/command-order.js';
import type { ReplySlot } from '../../net/connection/reply-queue.js';
import type { Subscriptions } from '../../net/connection/subscriptions.js';
import { ACQUIRE, RELEASE } from '../../protocol/catalog/order-class.js';
import { hasFullOrder } from '../barriers/full-order.js';
import { type Call, type CommandRow, type Handler, refuse } from '../command.js';

/** The subscribe or unsubscribe confirmation for one channel or pattern. */
interface Confirmation {
  readonly name: Buffer | undefined;
  /** The client's subscription count after the change. */
  readonly count: number;
}

/** As in Redis, channel and pattern subscriptions share one count. */
function countOf(subscriptions: Subscriptions | undefined, kind: TopicKind): number {
  if (subscriptions === undefined) return 0;
  if (kind === 'shard') return subscriptions.count(kind);
  return subscriptions.count('channel') + subscriptions.count('pattern');
}

/** Sends one push reply per name, even under `CLIENT REPLY OFF`. */
function confirm(slot: ReplySlot, word: string, confirmations: readonly Confirmation[]): void {
  slot.isMuted = false;
  const { out } = slot;
  for (const { name, count } of confirmations) {
    out.push(3);
    out.bulkText(word);
    if (name === undefined) out.nullBulk();
    else out.bulk(name);
    out.integer(count);
  }
  slot.complete();
}

/** The lowest class of commands that may cause a message for the client, which the change must not overtake. */
function lowestAwaitedBy(call: Call): number {
  const { server, connection } = call;
  if (server.events.isOn || connection.tracker !== undefined || hasFullOrder(call)) return ACQUIRE;
  // The messages, transactions and scripts of a subscriber are exclusive, so none is in flight.
  return connection.subscriptions === undefined ? RELEASE : AFTER_ALL;
}

/** Later commands wait for the confirmation, so that the client receives the messages that they cause. */
function changeInOrder(call: Call, change: () => void): void {
  const { connection, job, slot } = call;
  const begin = (): void => {
    if (!job.isNested) connection.replies.holdPushes(slot);
    change();
  };
  connection.requests.runAsFence(slot, 'subscription', begin, lowestAwaitedBy(call));
}

/** Replies once the subscription is active on all reachable nodes. */
function subscribeHandler(kind: TopicKind, word: string): Handler {
  return (call) => {
    const { server, connection, job, args, slot } = call;
    if (kind === 'shard' && job.isNested) {
      return refuse(server, slot, `ERR ${word.toUpperCase()} isn't allowed for a DENY BLOCKING client`);
    }
    changeInOrder(call, () => {
      if (connection.isDisconnected) return slot.complete();
      const changed = new Map<string, number>();
      const confirmations = args.slice(1).map((name) => {
        const topic = server.subscribers.add(connection, kind, name.toString('latin1'));
        if (topic !== undefined) changed.set(topic.name, topic.count);
        return { name, count: countOf(connection.subscriptions, kind) };
      });
      const topics = [...changed].map(([name, count]) => ({ kind, name, count }));
      server.node.pubSub.changed(topics, () => confirm(slot, word, confirmations));
    });
  };
}

/** Without arguments, removes all subscriptions of this kind. Replies once no reachable node counts them. */
function unsubscribeHandler(kind: TopicKind, word: string): Handler {
  return (call) => {
    const { server, connection, args, slot } = call;
    changeInOrder(call, () => {
      const { subscriptions } = connection;
      const all = [...(subscriptions?.names(kind) ?? [])].map((name) => Buffer.from(name, 'latin1'));
      const topics: TopicCount[] = [];
      const confirmations = (args.length > 1 ? args.slice(1) : all).map((name) => {
        const topic = server.subscribers.remove(connection, kind, name.toString('latin1'));
        if (topic !== undefined) topics.push(topic);
        return { name, count: countOf(connection.subscriptions, kind) };
      });
      if (confirmations.length === 0) confirm(slot, word, [{ name: undefined, count: countOf(subscriptions, kind) }]);
      else server.node.pubSub.withdrawn(topics, () => confirm(slot, word, confirmations));
    });
  };
}

function rowsOf(kind: TopicKind, prefix: string, what: string): CommandRow[] {
  const [subscribe, unsubscribe] = [`${prefix}subscribe`, `${prefix}unsubscribe`];
  const common = { complexity: 'O(N) where N is the number of names' } as const;
  return [
    { ...common, name: subscribe, summary: `Subscribes to ${what}`, run: subscribeHandler(kind, subscribe) },
    { ...common, name: unsubscribe, summary: `Unsubscribes from ${what}`, run: unsubscribeHandler(kind, unsubscribe) },
  ];
}

export const subscribingCommands: readonly CommandRow[] = [
  ...rowsOf('channel', '', 'channels'),
  ...rowsOf('pattern', 'p', 'all channels that match patterns'),
  ...rowsOf('shard', 's', 'shard channels'),
];
