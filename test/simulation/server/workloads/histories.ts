/**
 * Each step is a short history: a few clients mix all kinds of requests on shared keys, and one Redis must explain it.
 */
import { checkHistory } from '../order/history-checker.js';
import type { Data, Words } from '../order/model-database.js';
import type { Operation } from '../order/operation.js';
import { randomCommands } from '../order/random-commands.js';
import { Recorder } from '../order/recorder.js';
import { isRead } from '../order/redis-model.js';
import { mixRequests, type Play, readAll } from '../order/requests.js';
import type { Stage, Workload } from '../stage.js';

const POLLED_WRITES = 6;
const POLLS_MAX = 16;
const POLL_US_MAX = 1_000;

/** One client writes while the others keep reading one key, to catch a write that only some replicas have. */
const pollKey: Play = async (stage, [writer, ...readers], source) => {
  const {
    random,
    keys: [key],
  } = source;
  const drawn = Array.from({ length: 30 }, source.draw).filter((words) => words[1] === key);
  const reads = [...drawn.filter(isRead), ['GET', key]].slice(0, 2);
  const writes = drawn.filter((words) => !isRead(words)).slice(0, POLLED_WRITES);
  let isOver = false;
  const polls = readers.map(async (reader) => {
    for (let left = POLLS_MAX; left > 0 && !isOver; left--) {
      await reader.command(random.pick(reads));
      await stage.sleep(random.below(POLL_US_MAX));
    }
  });
  for (const words of writes)
    await (random.chance(0.8) ? writer.command(words) : writer.transaction([words, source.draw()]));
  isOver = true;
  await Promise.all(polls);
};

export function reportHistory(stage: Stage, keys: Words, violation: string | undefined): void {
  const leaders = keys.map((key) => `${stage.leaderOf(key).host} leads ${key}`);
  if (violation) stage.report(`${violation}\n    ${leaders.join(', ')}`);
}

function historiesOf(stage: Stage, play: Play, isFullOrder: boolean): Workload {
  const { random } = stage;
  /** The keys of finished histories, which later ones continue. */
  const idle: { keys: Words; data: Data }[] = [];

  return {
    async step(first) {
      const startUs = stage.nowUs;
      const { keys, data } = (random.chance(0.6) && idle.shift()) || {
        keys: stage.keys('k', random.between(2, 3)),
        data: {},
      };
      const clients = [first, ...(await stage.connectUsers(random.between(2, 4)))];
      if (isFullOrder) await Promise.all(clients.map((client) => client.call('DYNAMO', 'ORDER', 'FULL')));
      const history: Operation[] = [];
      const recorders = clients.map((client, at) => new Recorder(client, 'ABCDE'[at], history));
      await play(stage, recorders, { random, keys, draw: randomCommands(random, keys) });
      await readAll(random.pick(recorders), keys);
      for (const client of clients) client.close();
      if (!stage.isHealthySince(startUs)) return;
      const verdict = checkHistory(data, history, { isFullOrder });
      reportHistory(stage, keys, verdict.violation);
      if (verdict.data) idle.push({ keys, data: verdict.data });
    },
  };
}

export function histories(stage: Stage): Workload {
  return historiesOf(stage, mixRequests, false);
}

export function polledKeys(stage: Stage): Workload {
  return historiesOf(stage, pollKey, false);
}

export function fullOrder(stage: Stage): Workload {
  return historiesOf(stage, mixRequests, true);
}
