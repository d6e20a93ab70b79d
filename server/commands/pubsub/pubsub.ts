/**
 * `PUBSUB`: reports subscriptions cluster-wide, or only local ones to clients that query every node and sum the
 * results.
 */
import type { ChannelKind, TopicKind } from '../../../cluster/services/pubsub/topics.js';
import { isInternalTopic } from '../../notifications/keyspace-events/enabled-events.js';
import { compileExactGlob } from '../../protocol/catalog/glob.js';
import { type Call, type CommandRow, type Handler, runSubcommand } from '../command.js';
import { fail } from '../command-error.js';
import { binary, respond } from '../reply.js';
import { isNodeScoped } from '../scan-scope.js';
import { HELP_ROW, subcommandError } from '../subcommand-help.js';

/** Returns the channels or patterns of this kind that have subscribers. */
function namesOf({ server, connection }: Call, kind: TopicKind): ReadonlySet<string> {
  const { node, subscribers } = server;
  const names = new Set(subscribers.names(kind));
  if (!isNodeScoped(server, connection)) for (const name of node.pubSub.remoteNames(kind)) names.add(name);
  for (const name of names) if (isInternalTopic(name)) names.delete(name);
  return names;
}

function channels(kind: ChannelKind): Handler {
  return (call) => {
    const { args, slot } = call;
    const [, , pattern] = args;
    if (args.length > 3) fail(subcommandError(args), 'latin1');
    const matches = pattern === undefined ? () => true : compileExactGlob(pattern.toString('latin1'));
    const names = [...namesOf(call, kind)].filter(matches);
    respond(slot, names.map(binary));
  };
}

function counts(kind: ChannelKind): Handler {
  return ({ server, connection, args, slot }) => {
    const { node, subscribers } = server;
    const isOfNode = isNodeScoped(server, connection);
    const pairs = args.slice(2).flatMap((name) => {
      const topic = { kind, name: name.toString('latin1') };
      return [name, subscribers.countOf(topic) + (isOfNode ? 0 : node.pubSub.remoteCount(topic))];
    });
    respond(slot, pairs);
  };
}

const countPatterns: Handler = (call) => respond(call.slot, namesOf(call, 'pattern').size);

const PER_CHANNEL = 'O(N) where N is the number of active channels of the cluster';
const PER_NAME = 'O(N) where N is the number of names';

const subcommands: readonly CommandRow[] = [
  { name: 'channels', complexity: PER_CHANNEL, summary: 'Lists channels with subscribers', run: channels('channel') },
  { name: 'numsub', complexity: PER_NAME, summary: 'Counts the subscribers of channels', run: counts('channel') },
  {
    name: 'numpat',
    complexity: 'O(N) where N is the number of patterns',
    summary: 'Counts the patterns with subscribers',
    run: countPatterns,
  },
  {
    name: 'shardchannels',
    complexity: PER_CHANNEL,
    summary: 'Lists shard channels with subscribers',
    run: channels('shard'),
  },
  {
    name: 'shardnumsub',
    complexity: PER_NAME,
    summary: 'Counts the subscribers of shard channels',
    run: counts('shard'),
  },
  HELP_ROW,
];

export const pubsubCommands: readonly CommandRow[] = [
  {
    name: 'pubsub',
    complexity: 'See each subcommand',
    summary: 'Inspect the channels and subscriptions of the whole cluster',
    subcommands,
    run: runSubcommand,
  },
];
