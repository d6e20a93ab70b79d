/** Ways to make the commands of a history wait. None lasts long enough to count as a fault. */
import type { Machine } from '../../world/machine.js';
import { LEAD_US_MAX } from '../interruptible-process.js';
import { lockKey } from '../lock-key.js';
import type { Stage } from '../stage.js';
import type { Operation } from './operation.js';

const SLOW_READ_CHANCE = 0.15;
/** After a longer pause between two readings, a node would assume that its system clock has jumped. */
const SLOW_READ_US_MAX = 900;

export interface Target {
  readonly key: string;
  /** The nodes of the history's clients. */
  readonly origins: readonly Machine[];
  readonly history: Operation[];
}

/** Resolves when the obstacle is gone. */
type Obstacle = (stage: Stage, target: Target, forUs: number) => Promise<unknown>;

const stallLeader: Obstacle = async (stage, { key }, forUs) => {
  stage.leaderOf(key).freeze(forUs);
  await stage.sleep(forUs);
};

/** The node may hold locks for a script meanwhile. */
const stallOrigin: Obstacle = async (stage, { origins }, forUs) => {
  stage.random.pick(origins).freeze(forUs);
  await stage.sleep(forUs);
};

/** The leader's writes stay in flight, while other nodes can still read from each other. */
const delayCommits: Obstacle = async (stage, { key }, forUs) => {
  const { network, machines } = stage.cluster.small.cluster;
  const leader = stage.leaderOf(key);
  for (const { host } of machines) {
    if (host !== leader.host && network.stalledForUs(leader.host, host) === 0) network.stall(leader.host, host, forUs);
  }
  await stage.sleep(forUs);
};

/** Stands for a long script whose end is known, so no TTL behind it can start earlier. */
const holdKey: Obstacle = async (stage, { key, history }, forUs) => {
  const unlock = await lockKey(stage, key);
  const sentUs = stage.nowUs;
  await stage.sleep(forUs);
  const request = { connection: stage.unique('holder'), sequence: 1, sentUs, endedUs: stage.nowUs };
  history.push({ ...request, form: 'lock', commands: [['GET', key]], replies: [] });
  unlock();
};

/** Time passes within commands and scripts. Unlike with `clockReadUs`, no other node sees this one's clock run ahead. */
const slowDownCode: Obstacle = async (stage, { key, origins }, forUs) => {
  const { random, cluster } = stage;
  const process = cluster.serverOn(random.pick([stage.leaderOf(key), random.pick(origins)]))?.process;
  if (process === undefined) return;
  const { incarnation } = process;
  process.onClockRead = () => {
    const untilUs = Math.max(incarnation.frozenUntilUs, stage.nowUs) + random.below(SLOW_READ_US_MAX);
    if (random.chance(SLOW_READ_CHANCE) && untilUs < stage.nowUs + LEAD_US_MAX) incarnation.frozenUntilUs = untilUs;
  };
  await stage.sleep(forUs);
  process.onClockRead = undefined;
};

const OBSTACLES = [stallLeader, stallLeader, stallOrigin, delayCommits, holdKey, holdKey, slowDownCode];

/** Raises a random obstacle within `withinUs`, for up to `forUsMax`. */
export async function obstruct(stage: Stage, target: Target, withinUs: number, forUsMax: number): Promise<void> {
  const { random } = stage;
  await stage.sleep(random.below(withinUs));
  await random.pick(OBSTACLES)(stage, target, random.below(forUsMax));
}
