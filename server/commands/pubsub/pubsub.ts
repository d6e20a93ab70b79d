/**
 * `PUBSUB`: reports subscriptions cluster-wide, or only local ones to clients that query every node and sum the
 * results.
 */

import { compileExactGlob } from '../../../cluster/bytes/glob.js';
import { endOfTick } from '../../../cluster/ports/timers.js';
import { type ChannelKind, isInternalTopic } from '../../../cluster/services/pubsub/topics.js';
import { type Call, type CommandRow, type Handler, runSubcommand } from '../command.js';
import { fail } from '../command-error.js';
import { binary, type Reply, respond } from '../reply.js';
import { isNodeScoped } from '../scan-scope.js';
import { HELP_ROW, subcommandError } from '../subcommand-help.js';
import { respondWithAllCounts, respondWithCounts } from './shard-counts.js';

const NAMES_PER_STEP = 4_096;

function channels(kind: ChannelKind): Handler {
  return (call) => {
    const { server, connection, args, slot } = call;
    if (args.length > 3) fail(subcommandError(args), 'latin1');
    const pattern = args.at(2)?.toString('latin1');
    const matches = pattern === undefined ? () => true : compileExactGlob(pattern);
    const local = [...server.subscribers.names(kind)];
    const replyWith = (remote: Iterable<string>): Reply =>
      [...new Set([...local, ...remote])].filter((name) => matches(name) && !isInternalTopic(name)).map(binary);
    if (isNodeScoped(server, connection)) respond(slot, replyWith([]));
    else if (kind === 'shard') respondWithAllCounts(call, pattern, (counts) => replyWith(counts.keys()));
    else respond(slot, replyWith(server.node.pubSub.remoteNames(kind)));
  };
}

function counts(kind: ChannelKind): Handler {
  return (call) => {
    const { server, connection, args, slot } = call;
    const { node, subscribers } = server;
    if (args.length > NAMES_PER_STEP && !call.job.holdsLocks) {
      connection.requests.runExclusive(slot, () => void countMany(call, kind));
      return;
    }
    const names = args.slice(2).map((name) => name.toString('latin1'));
    const local = names.map((name) => subscribers.countOf({ kind, name }));
    const pairs = (remote: readonly number[]): Reply =>
      names.flatMap((name, at) => [binary(name), local[at] + (remote[at] ?? 0)]);
    if (isNodeScoped(server, connection)) respond(slot, pairs([]));
    else if (kind === 'shard') respondWithCounts(call, names, pairs);
    else respond(slot, pairs(names.map((name) => node.pubSub.remoteCount({ kind, name }))));
  };
}

/** Lets other requests run between steps. */
async function countMany({ server, connection, args, slot }: Call, kind: ChannelKind): Promise<void> {
  const { pubSub } = server.node;
  const isLocal = isNodeScoped(server, connection);
  const out = connection.replies.newBuffer();
  out.array(2 * (args.length - 2));
  for (let from = 2; from < args.length && !connection.isClosed; from += NAMES_PER_STEP) {
    const names = args.slice(from, from + NAMES_PER_STEP).map((name) => name.toString('latin1'));
    const remote =
      kind === 'shard' && !isLocal
        ? await Promise.all(names.map((name) => pubSub.knownShardCount(name) ?? pubSub.findShardCount(name)))
        : names.map((name) => (isLocal ? 0 : pubSub.remoteCount({ kind, name })));
    for (const [at, name] of names.entries()) {
      out.bulk(args[from + at]);
      out.integer(server.subscribers.countOf({ kind, name }) + remote[at]);
    }
    await endOfTick(server.timers);
  }
  slot.out.append(out);
  out.clear();
  slot.complete();
}

const countPatterns: Handler = ({ server, connection, slot }) =>
  respond(
    slot,
    isNodeScoped(server, connection) ? server.subscribers.count('pattern') : server.node.pubSub.patternCount,
  );

const PER_CHANNEL = 'O(N) where N is the number of active channels of the cluster';
const PER_NAME = 'O(N) where N is the number of names';

const subcommands: readonly CommandRow[] = [
  { name: 'channels', complexity: PER_CHANNEL, summary: 'Lists channels with subscribers', run: channels('channel') },
  { name: 'numsub', complexity: PER_NAME, summary: 'Counts the subscribers of channels', run: counts('channel') },
  {
    name: 'numpat',
    complexity: 'O(1)',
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
