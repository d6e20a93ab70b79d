/**
 * Clients of other nodes keep working on the keys of a leader that crashes or pauses. Plain reads may then be stale, and
 * a plain `SET` may win over a concurrent write, but it takes effect once. All other writes stay serializable.
 */
import type { Machine } from '../../world/machine.js';
import type { Client } from '../client.js';
import { recoversReplies } from '../configuration.js';
import { type Burst, injectFault } from '../faults.js';
import { checkWrites } from '../order/history-checker.js';
import type { Words } from '../order/model-database.js';
import type { Operation } from '../order/operation.js';
import { commandsFrom } from '../order/random-commands.js';
import { Recorder } from '../order/recorder.js';
import { findRepeatedSet } from '../order/repeated-set.js';
import { mixRequests, readAll } from '../order/requests.js';
import type { NodeFaultKind } from '../reply-checker.js';
import type { Stage, Workload } from '../stage.js';
import { reportHistory } from './histories.js';

const KEY_SEARCH_MAX = 20;
const RACED_KEYS = 4;
const SETS_MAX = 4;
const REPLACEMENTS_MAX = 6;
const THINK_US_MAX = 3_000;
const REPLY_DELAY_US_MAX = 30_000;
const HEAD_START_US = { min: 4_000, max: 12_000 };
const REPLACEMENTS = ['GET k', 'SET k v GET', 'SET k v GET', 'GETDEL k', 'SET k v'];
const ORDERED_FAMILIES = [
  ['GET k', 'SET k v NX', 'SET k v XX', 'SET k v GET', 'INCR k', 'APPEND k w', 'GETDEL k', 'DEL k', 'RENAME k j'],
  ['HGETALL k', 'HSET k [m v]', 'HSETNX k m v', 'HINCRBY k m 1', 'HDEL k [m]', 'DEL k'],
  ['LRANGE k 0 -1', 'LPUSH k [v]', 'RPUSH k [v]', 'LPOP k', 'RPOPLPUSH k j'],
];
const UNKNOWN_OUTCOME = /"-(?:NOREPLICAS|CLUSTERDOWN|TRYAGAIN|INDOUBT)"/;

/** Returns the violation, if any. */
type Race = (
  stage: Stage,
  recorders: readonly Recorder[],
  keys: Words,
  history: Operation[],
) => Promise<string | undefined>;

/** One client sends plain `SET`s, and the others replace their values. */
const raceWithSets: Race = async (stage, [setter, ...others], keys, history) => {
  const { random } = stage;
  const repeat = async (recorder: Recorder, key: string, templates: Words, count: number): Promise<void> => {
    for (let left = count; left > 0; left--) {
      await stage.sleep(random.below(THINK_US_MAX));
      const words = random.pick(templates).split(' ');
      await recorder.command(words.map((word) => ({ k: key, v: stage.unique('v') })[word] ?? word));
    }
  };
  await Promise.all(
    keys.flatMap((key) => [
      repeat(setter, key, ['SET k v'], random.between(1, SETS_MAX)),
      repeat(random.pick(others), key, REPLACEMENTS, random.between(1, REPLACEMENTS_MAX)),
    ]),
  );
  await setter.transaction(keys.map((key) => ['GET', key]));
  return findRepeatedSet(history);
};

const mixOrderedWrites: Race = async (stage, recorders, allKeys, history) => {
  const { random } = stage;
  const keys = allKeys.slice(0, 2);
  await mixRequests(stage, recorders, {
    random,
    keys,
    draw: commandsFrom(random, keys, [random.pick(ORDERED_FAMILIES)]),
  });
  await readAll(random.pick(recorders), keys);
  if (history.some(({ replies }) => UNKNOWN_OUTCOME.test(JSON.stringify(replies)))) return undefined;
  return checkWrites({}, history, { mayAbort: true });
};

/** Widens the window in which the focus has committed a write, and its failure loses the reply. */
function delayReplies({ cluster, focus, random }: Stage, { host }: Machine): void {
  const { network } = cluster.small.cluster;
  if (host !== focus.host && network.stalledForUs(focus.host, host) === 0)
    network.stall(focus.host, host, random.below(REPLY_DELAY_US_MAX));
}

function keyLedBy(stage: Stage, leader: Machine): string {
  const draw = (): string => stage.keys('k', 1)[0];
  let key = draw();
  for (let left = KEY_SEARCH_MAX; left > 0 && stage.leaderOf(key) !== leader; left--) key = draw();
  return key;
}

/** Gives some clients a head start, so that the fault finds them in the middle of their histories. */
export async function failFocusAtWork(stage: Stage, kind: NodeFaultKind, burst: Burst): Promise<void> {
  const early = burst();
  await stage.sleep(stage.random.between(HEAD_START_US.min, HEAD_START_US.max));
  await Promise.all([early, injectFault(stage, kind, burst, stage.focus)]);
}

export function failingLeaders(stage: Stage): Workload {
  const { random, focus, configuration } = stage;
  const isPromised = (clients: readonly Client[], startUs: number): boolean =>
    stage.faultsSince(startUs).every(({ kind, victim }) => {
      const isLeaderFailure =
        ['crash', 'pause', 'restart'].includes(kind) && clients.every(({ machine }) => machine !== victim);
      return isLeaderFailure && stage.isOrdered && recoversReplies(configuration);
    });

  return {
    async step() {
      const startUs = stage.nowUs;
      const others = stage.origins.filter((machine) => machine !== focus);
      const clients = await Promise.all([...'ABC'].map(() => stage.connectUser(others.length > 0 ? others : [focus])));
      const keys = Array.from({ length: RACED_KEYS }, () => keyLedBy(stage, focus));
      const history: Operation[] = [];
      const recorders = clients.map((client, at) => new Recorder(client, 'ABC'[at], history));
      delayReplies(stage, clients[0].machine);
      const violation = await random.pick([raceWithSets, mixOrderedWrites])(stage, recorders, keys, history);
      for (const client of clients) client.close();
      if (isPromised(clients, startUs)) reportHistory(stage, keys, violation);
    },
  };
}
