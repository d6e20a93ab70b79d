/**
 * A node gives up its share as a slow node does, and takes it back step by step. That is no fault, so all checks apply.
 * The steps are seconds apart, so clients work only around them.
 */
import assert from 'node:assert/strict';
import { LeaderSelection } from '../../../../cluster/quorum/eligibility/leader-selection.js';
import { leadersAt } from '../../leaks.js';
import type { Prng } from '../../prng.js';
import type { Command, Reply } from '../client.js';
import type { Configuration } from '../configuration.js';
import type { Burst } from '../faults.js';
import type { Stage } from '../stage.js';

const CACHE_PREFIX = 'cache:';
const LEAD_IN_US_MAX = 30_000;
/** Too short for the node to count as stalled or unreachable. */
const PAUSE_US = 400_000;
const REPLY_US_MAX = 250_000;
const RECOVERY_CHANCE = 0.5;
const CACHE_KEYS = 4;

/** Half of the configurations get a second keyspace with R + W <= N, often with the same N as the first. */
export function withCacheKeyspace(random: Prng, configuration: Configuration): Configuration {
  const { keyspace } = configuration;
  const n = Math.max(2, random.pick([2, keyspace.n]));
  const cacheKeyspace = { ...keyspace, prefix: CACHE_PREFIX, n, r: 1, w: 1 };
  return random.chance(0.5) ? { ...configuration, cacheKeyspace } : configuration;
}

export async function changeShare(stage: Stage, burst: Burst): Promise<void> {
  const { focus, random } = stage;
  const leaders = leadersAt(focus);
  assert(leaders instanceof LeaderSelection);
  const countInCache = cacheCounter(stage);
  const setClaims = leaders.setClaims.bind(leaders);
  const changes: Promise<unknown>[] = [];
  // Delays each announcement until requests are in flight.
  leaders.setClaims = (prefixes) => {
    const announced = stage.sleep(random.below(LEAD_IN_US_MAX)).then(() => setClaims(prefixes));
    changes.push(Promise.all([burst(), countInCache(), announced.then(countInCache)]));
  };

  leaders.setSlow(true);
  await Promise.all(changes);
  await checkProgress(stage);
  if (random.chance(RECOVERY_CHANCE)) {
    leaders.setSlow(false);
    await stage.until(() => leaders.mayClaim);
  }
  leaders.setClaims = setClaims;
  await Promise.all(changes);
}

/** Writes through the other nodes must not wait for the slow node, if those nodes have a quorum. */
async function checkProgress(stage: Stage): Promise<void> {
  const { configuration, focus, origins } = stage;
  const { n, r, w } = configuration.keyspace;
  if (n < 3 || Math.max(r, w) >= n) return;
  const keys = [...stage.keys('s', 2), ...stage.keys('s', 2)];
  const commands = keys.map((key, at): Command => (at % 2 === 0 ? ['SET', key, at] : ['INCR', key]));
  const others = origins.filter((origin) => origin !== focus);
  const send = (): Promise<Reply[]> =>
    Promise.all(others.flatMap((machine) => commands.map((command) => stage.callAt(machine, command))));
  // The new leaders need one confirmation from the slow node.
  await send();
  focus.freeze(PAUSE_US);
  const [replies] = await Promise.all([send(), stage.sleep(PAUSE_US)]);
  const late = replies.find(({ sentUs, endedUs }) => endedUs - sentUs > REPLY_US_MAX);
  if (late === undefined) return;
  const { command, machine, sentUs, endedUs } = late;
  stage.report(`waited for a slow node: ${command.join(' ')} took ${endedUs - sentUs} µs through ${machine.host}`);
}

/** With small quorums, increments are exact only because the keys keep their leader. */
function cacheCounter(stage: Stage): () => Promise<unknown> {
  const { configuration, random } = stage;
  const keys = configuration.cacheKeyspace ? Array.from({ length: CACHE_KEYS }, () => stage.unique(CACHE_PREFIX)) : [];
  const seen = new Set<string>();
  const increment = async (key: string): Promise<void> => {
    await stage.sleep(random.below(LEAD_IN_US_MAX));
    const { value } = await stage.callAt(random.pick(stage.origins), ['INCR', key]);
    if (seen.has(`${key} ${value}`)) stage.report(`lost increment: INCR ${key} returned ${value} twice`);
    seen.add(`${key} ${value}`);
  };
  return () => Promise.all([...keys, ...keys].map(increment));
}
