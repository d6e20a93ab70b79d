/**
 * `PUBSUB`: reports subscriptions cluster-wide, or only local ones to clients that query every node and sum the
 * results.
 */
import { type ChannelKind, isInternalTopic, type TopicKind } from '../../../cluster/services/pubsub/topics.js';
import { compileExactGlob } from '../../protocol/catalog/glob.js';
import { type Call, type CommandRow, type Handler, runSubcommand } from '../command.js';
import { fail } from '../command-error.js';
import { binary, respond } from '../reply.js';
import { isNodeScoped } from '../scan-scope.js';
import { HELP_ROW, subcommandError } from '../subcommand-help.js';
import { withAllRemoteCounts, withRemoteCounts } from './shard-counts.js';

/** Passes the channels or patterns of this kind that have subscribers to `done`. */
function withNames(call: Call, kind: TopicKind, done: (names: readonly string[]) => void): void {
  const { server, connection } = call;
  const { node, subscribers } = server;
  const end = (remote: Iterable<string>): void =>
    done([...new Set([...subscribers.names(kind), ...remote])].filter((name) => !isInternalTopic(name)));
  if (isNodeScoped(server, connection)) end([]);
  else if (kind === 'shard') withAllRemoteCounts(call, (counts) => end(counts.keys()));
  else end(node.pubSub.remoteNames(kind));
}

function channels(kind: ChannelKind): Handler {
  return (call) => {
    const { args, slot } = call;
    const [, , pattern] = args;
    if (args.length > 3) fail(subcommandError(args), 'latin1');
    const matches = pattern === undefined ? () => true : compileExactGlob(pattern.toString('latin1'));
    withNames(call, kind, (names) => respond(slot, names.filter(matches).map(binary)));
  };
}

function counts(kind: ChannelKind): Handler {
  return (call) => {
    const { server, connection, args, slot } = call;
    const { node, subscribers } = server;
    const names = args.slice(2).map((name) => name.toString('latin1'));
    const end = (remote: readonly number[]): void => {
      const pairs = names.flatMap((name, at) => [
        binary(name),
        subscribers.countOf({ kind, name }) + (remote[at] ?? 0),
      ]);
      respond(slot, pairs);
    };
    if (isNodeScoped(server, connection)) end([]);
    else if (kind === 'shard') withRemoteCounts(call, names, end);
    else end(names.map((name) => node.pubSub.remoteCount({ kind, name })));
  };
}

const countPatterns: Handler = (call) => withNames(call, 'pattern', ({ length }) => respond(call.slot, length));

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
