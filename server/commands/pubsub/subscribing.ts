import type { TopicKind } from '../../../cluster/services/pubsub/topics.js';
import type { ReplySlot } from '../../net/connection/reply-line.js';
import type { Subscriptions } from '../../notifications/pubsub/subscriptions.js';
import { type CommandRow, type Handler, refuse } from '../command.js';

/** What the reply to a command says for each name. */
interface Told {
  readonly name: Buffer | undefined;
  /** How many subscriptions the client then has. */
  readonly count: number;
}

/** As in Redis, those to channels and patterns are counted together. */
function countOf(subscriptions: Subscriptions | undefined, kind: TopicKind): number {
  if (subscriptions === undefined) return 0;
  if (kind === 'shard') return subscriptions.count(kind);
  return subscriptions.count('channel') + subscriptions.count('pattern');
}

/** Each name is a reply of its own, also after `CLIENT REPLY OFF`. */
function answer(slot: ReplySlot, word: string, told: readonly Told[]): void {
  slot.isMuted = false;
  const { out } = slot;
  for (const { name, count } of told) {
    out.push(3);
    out.bulkText(word);
    if (name === undefined) out.nullBulk();
    else out.bulk(name);
    out.integer(count);
  }
  slot.complete();
}

/** Answers as soon as the messages of all nodes that can be reached will come. */
function subscribing(kind: TopicKind, word: string): Handler {
  return ({ server, connection, args, slot }) => {
    if (kind === 'shard' && connection.executing > 0) {
      return refuse(server, slot, `ERR ${word.toUpperCase()} isn't allowed for a DENY BLOCKING client`);
    }
    connection.requests.runAlone(slot, () => {
      if (connection.hasGone) return slot.complete();
      const changed = new Map<string, number>();
      const told = args.slice(1).map((name) => {
        const topic = server.subscribers.add(connection, kind, name.toString('latin1'));
        if (topic !== undefined) changed.set(topic.name, topic.count);
        return { name, count: countOf(connection.subscriptions, kind) };
      });
      const topics = [...changed].map(([name, count]) => ({ kind, name, count }));
      server.node.messages.changed(topics, () => answer(slot, word, told));
    });
  };
}

/** Without names it ends all subscriptions of the kind. */
function unsubscribing(kind: TopicKind, word: string): Handler {
  return ({ server, connection, args, slot }) => {
    connection.requests.runAlone(slot, () => {
      const { subscriptions } = connection;
      const all = [...(subscriptions?.names(kind) ?? [])].map((name) => Buffer.from(name, 'latin1'));
      const told = (args.length > 1 ? args.slice(1) : all).map((name) => {
        const topic = server.subscribers.remove(connection, kind, name.toString('latin1'));
        if (topic !== undefined) server.node.messages.changed([topic]);
        return { name, count: countOf(connection.subscriptions, kind) };
      });
      answer(slot, word, told.length > 0 ? told : [{ name: undefined, count: countOf(subscriptions, kind) }]);
    });
  };
}

function rowsOf(kind: TopicKind, prefix: string, what: string): CommandRow[] {
  const [subscribe, unsubscribe] = [`${prefix}subscribe`, `${prefix}unsubscribe`];
  const common = { complexity: 'O(N) where N is the number of names', takesMany: true } as const;
  return [
    { ...common, name: subscribe, summary: `Listens to ${what}`, run: subscribing(kind, subscribe) },
    { ...common, name: unsubscribe, summary: `Listens no more to ${what}`, run: unsubscribing(kind, unsubscribe) },
  ];
}

export const subscribingCommands: readonly CommandRow[] = [
  ...rowsOf('channel', '', 'channels'),
  ...rowsOf('pattern', 'p', 'all channels that match patterns'),
  ...rowsOf('shard', 's', 'shard channels'),
];
