/**
 * Subscriber counts of shard channels, which may need a lookup at another node. A transaction or script cannot wait for
 * that. It continues with counts of 0, so that one run finds all its channels, and then reruns with the true counts.
 */

import type { Keys } from '../../../cluster/executor/keys.js';
import type { ClusterPubSub } from '../../../cluster/services/pubsub/cluster-pubsub.js';
import type { Call } from '../command.js';

/** A job that keeps naming new channels, such as random ones, then gets the counts of all channels. */
const RERUNS_BEFORE_SURVEY = 4;
/** Ends a run that may be looping because of an assumed count. */
const ASSUMPTIONS_PER_RUN_MAX = 10_000;

type Counts = ReadonlyMap<string, number>;

/** What one job has fetched. The cache alone would not do, because it can be invalidated before each rerun. */
class FetchedCounts {
  readonly byChannel = new Map<string, number>();
  all: Counts | undefined;
  reruns = 0;
  assumptions = 0;
  readonly pending: Promise<unknown>[] = [];

  readonly awaitPending = (): Promise<unknown> => {
    this.reruns++;
    this.assumptions = 0;
    return Promise.all(this.pending.splice(0));
  };
}

const BY_JOB = new WeakMap<object, FetchedCounts>();

function fetchedBy({ runsOf }: Keys): FetchedCounts | undefined {
  if (runsOf === undefined) return undefined;
  const fetched = BY_JOB.get(runsOf) ?? new FetchedCounts();
  BY_JOB.set(runsOf, fetched);
  return fetched;
}

/** Passes the number of subscribers on other nodes of each channel to `done`, synchronously if the job holds locks. */
export function withRemoteCounts(
  { server, job: { keys } }: Call,
  channels: readonly string[],
  done: (counts: readonly number[]) => void,
): void {
  const { pubSub } = server.node;
  const known = channels.map((channel) => pubSub.knownShardCount(channel));
  if (known.every((count) => count !== undefined)) {
    done(known);
    return;
  }
  const fetched = fetchedBy(keys);
  if (fetched === undefined)
    void Promise.all(channels.map((channel, at) => known[at] ?? pubSub.findShardCount(channel))).then(done);
  else done(channels.map((channel, at) => known[at] ?? countInJob(pubSub, keys, fetched, channel)));
}

/** Like `withRemoteCounts`, for all shard channels that have subscribers on other nodes. */
export function withAllRemoteCounts({ server, job: { keys } }: Call, done: (counts: Counts) => void): void {
  const { pubSub } = server.node;
  const fetched = fetchedBy(keys);
  const known = pubSub.shards.knownSurvey();
  if (known !== undefined) done(known);
  else if (fetched === undefined) void pubSub.shards.survey().then(done);
  else done(allInJob(pubSub, keys, fetched));
}

function countInJob(pubSub: ClusterPubSub, keys: Keys, fetched: FetchedCounts, channel: string): number {
  const count = fetched.byChannel.get(channel);
  if (count !== undefined) return count;
  if (fetched.all !== undefined || fetched.reruns >= RERUNS_BEFORE_SURVEY)
    return allInJob(pubSub, keys, fetched).get(channel) ?? 0;
  fetched.pending.push(pubSub.findShardCount(channel).then((found) => fetched.byChannel.set(channel, found)));
  keys.rerunAfter?.(fetched.awaitPending, ++fetched.assumptions < ASSUMPTIONS_PER_RUN_MAX);
  return 0;
}

function allInJob(pubSub: ClusterPubSub, keys: Keys, fetched: FetchedCounts): Counts {
  if (fetched.all !== undefined) return fetched.all;
  keys.rerunAfter?.(async () => {
    fetched.all = await pubSub.shards.survey();
  });
  return new Map();
}
