/**
 * Subscriber counts of shard channels, which may need a lookup at another node. A script cannot wait for that. It
 * continues with counts of 0, so that one run finds all its channels, and then reruns with the true counts.
 */

import assert from 'node:assert/strict';
import type { Keys } from '../../../cluster/executor/keys.js';
import type { ClusterPubSub } from '../../../cluster/services/pubsub/cluster-pubsub.js';
import type { Call } from '../command.js';
import { mayRespondLater, respondLater } from '../late-replies.js';
import { type Reply, respond } from '../reply.js';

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

function fetchedBy({ runsOf }: Keys): FetchedCounts {
  assert(runsOf !== undefined, 'a job that holds locks cannot be rerun');
  const fetched = BY_JOB.get(runsOf) ?? new FetchedCounts();
  BY_JOB.set(runsOf, fetched);
  return fetched;
}

/** Responds with `reply`, given the number of subscribers on other nodes of each channel. */
export function respondWithCounts(
  call: Call,
  channels: readonly string[],
  reply: (counts: readonly number[]) => Reply,
): void {
  const { server, job, slot } = call;
  const { pubSub } = server.node;
  const known = channels.map((channel) => pubSub.knownShardCount(channel));
  if (known.every((count) => count !== undefined)) respond(slot, reply(known));
  else if (mayRespondLater(call))
    respondLater(call, Promise.all(channels.map((name, at) => known[at] ?? pubSub.findShardCount(name))).then(reply));
  else respond(slot, reply(channels.map((name, at) => known[at] ?? countInJob(pubSub, job.keys, name))));
}

/** Like `respondWithCounts`, for the shard channels with subscribers on other nodes: at least those that match. */
export function respondWithAllCounts(call: Call, pattern: string | undefined, reply: (counts: Counts) => Reply): void {
  const { server, job, slot } = call;
  const { pubSub } = server.node;
  const known = pubSub.shards.knownSurvey();
  if (known !== undefined) respond(slot, reply(known));
  else if (mayRespondLater(call)) respondLater(call, pubSub.shards.survey(pattern).then(reply));
  else respond(slot, reply(allInJob(pubSub, job.keys)));
}

function countInJob(pubSub: ClusterPubSub, keys: Keys, channel: string): number {
  const fetched = fetchedBy(keys);
  const count = fetched.byChannel.get(channel);
  if (count !== undefined) return count;
  if (fetched.all !== undefined || fetched.reruns >= RERUNS_BEFORE_SURVEY)
    return allInJob(pubSub, keys).get(channel) ?? 0;
  fetched.pending.push(pubSub.findShardCount(channel).then((found) => fetched.byChannel.set(channel, found)));
  keys.rerunAfter?.(fetched.awaitPending, ++fetched.assumptions < ASSUMPTIONS_PER_RUN_MAX);
  return 0;
}

function allInJob(pubSub: ClusterPubSub, keys: Keys): Counts {
  const fetched = fetchedBy(keys);
  if (fetched.all !== undefined) return fetched.all;
  keys.rerunAfter?.(async () => {
    fetched.all = await pubSub.shards.survey();
  });
  return new Map();
}
