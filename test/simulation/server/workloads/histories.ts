/**
 * Each step is a short history: a few clients mix all kinds of requests on shared keys, and one Redis must explain it.
 */
import type { Prng } from '../../prng.js';
import { checkHistory } from '../order/history-checker.js';
import type { Operation } from '../order/operation.js';
import { fullReads, randomCommands } from '../order/random-commands.js';
import { Recorder } from '../order/recorder.js';
import { type Data, isRead, keysOf, type Words } from '../order/redis-model.js';
import { scriptOf } from '../order/scripts.js';
import type { Stage, Workload } from '../stage.js';

const REQUESTS_PER_HISTORY = 18;
const POLLED_WRITES = 6;
const POLLS_MAX = 16;
const POLL_US_MAX = 1_000;
const THINK_US_MAX = [1, 1_000, 4_000];

interface Source {
  readonly random: Prng;
  readonly keys: Words;
  readonly draw: () => Words;
}

/** Resolves once the connection may send its next request, with the replies that are still awaited. */
type Form = (recorder: Recorder, source: Source) => Promise<Promise<unknown>[]>;

const several = ({ random, draw }: Source): Words[] => Array.from({ length: random.between(1, 3) }, draw);
const command: Form = async (recorder, { draw }) => [recorder.command(draw())];
const transaction: Form = async (recorder, source) => [recorder.transaction(several(source))];

const script: Form = async (recorder, source) => {
  const { random } = source;
  const commands = several(source);
  const keys = [...new Set(commands.flatMap(keysOf))];
  const [name, ...args] = scriptOf(commands, keys, random.chance(0.3) ? random.below(keys.length) : keys.length);
  return [recorder.script(commands, [commands.every(isRead) && random.chance(0.5) ? 'EVAL_RO' : name, ...args])];
};

const watch: Form = async (recorder, source) => {
  const { random, keys, draw } = source;
  const first = draw();
  const watched = [...new Set([first[1], ...keys.filter(() => random.chance(0.2))])];
  const sent = [recorder.command(['WATCH', ...watched])];
  if (random.chance(0.5)) await sent[0];
  if (isRead(first) || random.chance(0.2)) sent.push(recorder.command(first));
  if (random.chance(0.7)) await Promise.all(sent);
  return [...sent, recorder.transaction(several(source), watched)];
};

type Play = (stage: Stage, recorders: readonly Recorder[], source: Source) => Promise<unknown>;

const mixRequests: Play = (stage, recorders, source) => {
  const { random } = stage;
  const forms = [command, ...stage.someOf([command, command, command, transaction, script, watch])];
  const [pipelinedShare, thinkUsMax] = [random.pick([0, 0.4, 0.7]), random.pick(THINK_US_MAX)];
  let left = random.between(recorders.length, REQUESTS_PER_HISTORY);
  const sessions = recorders.map(async (recorder) => {
    while (left > 0) {
      await stage.sleep(random.below(thinkUsMax));
      const sent: Promise<unknown>[] = [];
      do sent.push(...(await random.pick(forms)(recorder, source)));
      while (--left > 0 && random.chance(pipelinedShare));
      await Promise.all(sent);
    }
  });
  return Promise.all(sessions);
};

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

async function readAll(recorder: Recorder, keys: Words): Promise<void> {
  const types = await Promise.all(keys.map((key) => recorder.command(['TYPE', key])));
  await recorder.transaction(keys.flatMap((key, at) => fullReads(key, types[at])));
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
      const verdict = checkHistory(data, history, isFullOrder);
      const leaders = keys.map((key) => `${stage.leaderOf(key).host} leads ${key}`);
      if (verdict.violation) stage.report(`${verdict.violation}\n    ${leaders.join(', ')}`);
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
