/** Long strings and lists, used through a node that is no replica of them. */
import test, { type ExecutionContext } from 'ava';
import { Prng } from '../world/prng.js';
import type { Client } from './client.js';
import { onHealthyCluster } from './healthy-cluster.js';
import { Traffic } from './scaling/traffic.js';
import type { Stage } from './stage.js';

const NODES = 4;
const STEPS = 300;
const LONG = 50_000;

interface Scene {
  readonly stage: Stage;
  readonly outsider: Client;
  readonly traffic: Traffic;
  readonly random: Prng;
}

function story(title: string, play: (t: ExecutionContext, scene: Scene) => Promise<void>) {
  test.serial(title, async (t) => {
    const traffic = new Traffic();
    t.teardown(traffic.observe());
    await onHealthyCluster(NODES, 1, async (stage) => {
      const outsider = await stage.connect(stage.cluster.small.cluster.primariesOf('{0}', NODES).slice(-1));
      await play(t, { stage, outsider, traffic, random: new Prng(1) });
    });
  });
}

async function ask(client: Client, line: string): Promise<unknown> {
  const { value, error } = await client.call(...line.split(' '));
  return error ?? value;
}

story('reads of parts of a long string see the writes at all nodes', async (t, { stage, outsider, random }) => {
  const writers = await Promise.all(stage.cluster.small.machines.map((machine) => stage.connect([machine])));
  let value: string | null = null;
  for (let step = 0; step < STEPS; step++) {
    const write = (line: string) => ask(random.pick(writers), line);
    const word = `w${step}`;
    if (value === null) {
      value = word.padEnd(LONG, '.');
      t.is(await write(`SETNX {0} ${value}`), 1);
    } else if (random.chance(0.1)) {
      value = null;
      t.is(await write('DEL {0}'), 1);
    } else if (random.chance(0.2)) {
      t.is(await write(random.pick(['GETEX {0} PERSIST', 'GETEX {0} EX 900', 'SET {0} v NX GET'])), value);
      await write('PERSIST {0}');
    } else {
      value = word + value.slice(word.length) + word;
      await write(`SETRANGE {0} 0 ${word}`);
      t.is(await write(`APPEND {0} ${word}`), value.length);
    }
    const reads: [string, unknown][] = [
      ['GETRANGE {0} 0 4', value?.slice(0, 5) ?? ''],
      ['GETRANGE {0} -5 -1', value?.slice(-5) ?? ''],
      ['STRLEN {0}', value?.length ?? 0],
      ['EXISTS {0}', value === null ? 0 : 1],
      ['TYPE {0}', value === null ? 'none' : 'string'],
      ['TTL {0}', value === null ? -2 : -1],
    ];
    const [line, expected] = random.pick(reads);
    t.is(await ask(outsider, line), expected, `step ${step}: ${line}`);
  }
});

story('a move between long lists needs only a few rows from their grants', async (t, { outsider, traffic, random }) => {
  const lists = new Map<string, string[]>();
  for (const key of ['{0}from', '{0}to']) {
    lists.set(
      key,
      Array.from({ length: 2_000 }, (_, at) => `${key}${at}`),
    );
    await ask(outsider, `RPUSH ${key} ${lists.get(key)?.join(' ')}`);
  }
  const [[source, from], [target, to]] = lists;
  const { bytes, bySubject } = await traffic.during(async () => {
    for (let step = 0; step < STEPS; step++) {
      const [out, into] = [random.pick(['LEFT', 'RIGHT']), random.pick(['LEFT', 'RIGHT'])];
      const moved = (out === 'LEFT' ? from.shift() : from.pop()) ?? '';
      to.splice(into === 'LEFT' ? 0 : to.length, 0, moved);
      t.is(await ask(outsider, `BLMOVE ${source} ${target} ${out} ${into} 0`), moved);
    }
  });
  for (const [key, list] of lists) t.deepEqual(await ask(outsider, `LRANGE ${key} 0 -1`), list);
  t.true(bytes / STEPS < 16_000);
  t.false(bySubject.has('rows'));
});
