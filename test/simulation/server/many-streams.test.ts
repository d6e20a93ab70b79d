/** Tests of commands that read or wait for many keys at once, above all `XREAD` and `XREADGROUP`. */

import test from 'ava';
import { RENEW_MS } from '../../../cluster/services/blocking/limits.js';
import { VERSION_MAX } from '../../../cluster/wire/versions.js';
import { ROW } from '../fixtures/small-cluster.js';
import type { Client, Command, Reply } from './client.js';
import { countFrames } from './frame-count.js';
import { onHealthyCluster } from './healthy-cluster.js';
import type { Stage } from './stage.js';

/** A stream with an entry of this size has element rows. */
const LARGE_VALUE = '.'.repeat(17_000);
/** Far below `RENEW_MS`, so that a lost wake-up shows. */
const PROMPT_US = 200_000;
const GROUP = ['GROUP', 'g', 'c'];

const keysOf = (prefix: string, count: number): string[] => Array.from({ length: count }, (_, at) => `${prefix}:${at}`);

/** Returns `key id` for each entry of a reply. */
function entriesIn({ value, error }: Reply): string[] {
  if (error !== undefined) return [error];
  return ((value ?? []) as [string, [string][]][]).flatMap(([key, entries]) => entries.map(([id]) => `${key} ${id}`));
}

/** Creates streams with a group that has read their one entry. Every tenth is large. */
function create(client: Client, keys: readonly string[]): Promise<unknown> {
  return client.pipeline(
    keys.flatMap((key, at): Command[] => [
      ['XADD', key, '1-0', 'f', at % 10 === 0 ? LARGE_VALUE : 'x'],
      ['XGROUP', 'CREATE', key, 'g', '$'],
    ]),
  );
}

async function readAndWriteAtRandom(
  stage: Stage,
  options: Command,
  assertEqual: (a: unknown, b: unknown) => void,
): Promise<void> {
  const { random } = stage;
  const [reader, writer] = [await stage.connect(), await stage.connect()];
  const keys = keysOf(stage.unique('s'), 14);
  const isGroup = options.length > 0;
  // Without a group, some streams are missing at first.
  await create(writer, isGroup ? keys : keys.slice(3));
  const positions = new Map(keys.map((key) => [key, isGroup ? '>' : '1-0']));
  let unread: string[] = [];
  let lastMs = 1;
  const add = (): Command[] =>
    Array.from({ length: random.pick([1, 1, 3]) }, () => {
      const key = random.pick(keys);
      unread.push(`${key} ${++lastMs}-0`);
      return ['XADD', key, `${lastMs}-0`, 'f', 'x'];
    });
  for (let round = 0; round < 20; round++) {
    const step = random.pick(['before', 'pipelined', 'while blocked', 'while blocked', 'while blocked', 'nothing']);
    const blocks = step === 'while blocked' || (step !== 'nothing' && random.chance(0.5));
    const ids = step === 'nothing' && !isGroup && random.chance(0.5) ? keys.map(() => '$') : [...positions.values()];
    const read = [
      isGroup ? 'XREADGROUP' : 'XREAD',
      ...options,
      ...(blocks ? ['BLOCK', 0] : []),
      'STREAMS',
      ...keys,
      ...ids,
    ];
    if (step === 'before') await writer.pipeline(add());
    const replies = reader.pipeline([...(step === 'pipelined' ? add() : []), read]);
    let isAtomic = true;
    if (step === 'while blocked') {
      const delayUs = random.pick([0, 100, 300, 600, 1_000, 2_000, 30_000, 1_500_000]);
      await stage.sleep(delayUs);
      await writer.multi(add());
      // A first attempt may see half of a transaction, as any plain read may.
      isAtomic = delayUs >= 30_000;
    }
    const reply = (await stage.within(PROMPT_US, replies))?.at(-1);
    const found = reply === undefined ? ['late'] : entriesIn(reply);
    const due = isAtomic ? unread : unread.filter((entry) => found.includes(entry));
    assertEqual([step, found.toSorted()], [step, due.toSorted()]);
    for (const [key, id] of isGroup ? [] : found.map((entry) => entry.split(' '))) positions.set(key, id);
    unread = unread.filter((entry) => !found.includes(entry));
    if (unread.length === 0) continue;
    const rest = await reader.call(read[0], ...options, 'STREAMS', ...keys, ...positions.values());
    assertEqual(entriesIn(rest).sort(), unread.splice(0).sort());
    for (const [key, id] of isGroup ? [] : entriesIn(rest).map((entry) => entry.split(' '))) positions.set(key, id);
  }
}

for (const [nodes, protocolVersionMax] of [
  [1, VERSION_MAX],
  [5, VERSION_MAX],
  [3, VERSION_MAX - 1],
]) {
  test.serial(
    `a reader of many streams promptly gets each entry once (${nodes} nodes, protocol ${protocolVersionMax})`,
    async (t) => {
      const play = async (stage: Stage): Promise<void> => {
        for (const options of [[], GROUP, [...GROUP, 'NOACK']]) await readAndWriteAtRandom(stage, options, t.deepEqual);
      };
      await onHealthyCluster(nodes, nodes, play, ROW, {}, { protocolVersionMax });
    },
  );
}

test.serial('a blocked reader of many streams notices a flush, an expiry and a new leader', async (t) => {
  await onHealthyCluster(3, 1, async (stage) => {
    const { machines } = stage.cluster.small;
    const [reader, writer] = [await stage.connect([machines[0]]), await stage.connect([machines[1]])];
    const keys = keysOf('s', 20);
    const afterBlocking = async (change: () => Promise<unknown>): Promise<string> => {
      const reply = reader.call(
        'XREADGROUP',
        ...GROUP,
        'BLOCK',
        10 * RENEW_MS,
        'STREAMS',
        ...keys,
        ...keys.map(() => '>'),
      );
      await stage.sleep(PROMPT_US);
      await change();
      const result = await stage.within(5 * RENEW_MS * 1000, reply);
      return result === undefined ? 'late' : entriesIn(result).join();
    };
    for (const change of [
      ['FLUSHALL'],
      ['DEL', keys[0]],
      ['PEXPIRE', keys[1], 300],
      ['XGROUP', 'DESTROY', keys[2], 'g'],
    ]) {
      await writer.call('FLUSHALL');
      await create(writer, keys);
      t.regex(await afterBlocking(() => writer.call(...change)), /^NOGROUP/, `${change}`);
    }
    // The stage reports each of these errors.
    t.is(stage.cluster.small.violations.splice(0).length, 4);
    await writer.call('XGROUP', 'CREATE', keys[2], 'g', '$');
    const moved = keys.find((key) => stage.leaderOf(key) === machines[2]) ?? '';
    const stopAndAdd = async (): Promise<unknown> =>
      stage.cluster.stop(machines[2]).then(() => writer.call('XADD', moved, '2-0', 'f', 'x'));
    t.is(await afterBlocking(stopAndAdd), `${moved} 2-0`);
  });
});

/** For each command that waits for many keys: the command, and a write to its last key that serves it. */
const WAITS: Readonly<Record<string, (keys: string[], last: string) => [Command, Command]>> = {
  XREAD: (keys, last) => [
    ['XREAD', 'BLOCK', 0, 'STREAMS', ...keys, ...keys.map(() => '$')],
    ['XADD', last, '*', 'f', 'x'],
  ],
  XREADGROUP: (keys, last) => [
    ['XREADGROUP', ...GROUP, 'BLOCK', 0, 'STREAMS', ...keys, ...keys.map(() => '>')],
    ['XADD', last, '*', 'f', 'x'],
  ],
  BLPOP: (keys, last) => [
    ['BLPOP', ...keys, 0],
    ['RPUSH', last, 'x'],
  ],
  BZPOPMIN: (keys, last) => [
    ['BZPOPMIN', ...keys, 0],
    ['ZADD', last, 1, 'x'],
  ],
  BLMPOP: (keys, last) => [
    ['BLMPOP', 0, keys.length, ...keys, 'LEFT'],
    ['RPUSH', last, 'x'],
  ],
  LMPOP: (keys, last) => [
    ['LMPOP', keys.length, ...keys, 'LEFT'],
    ['DEL', last],
  ],
};

for (const nodes of [3, 9]) {
  test.serial(`waiting for many keys costs frames per node, not per key, on ${nodes} nodes`, async (t) => {
    const count = countFrames(t);
    await onHealthyCluster(nodes, 1, async (stage) => {
      const [reader, writer] = [await stage.connect(), await stage.connect()];
      for (const [name, commandsOf] of Object.entries(WAITS)) {
        const keys = keysOf(name, 40 * nodes);
        if (name.startsWith('X')) await create(writer, keys);
        const frames: number[] = [];
        for (let round = 0; round < 3; round++) {
          const [wait, write] = commandsOf(keys, keys[keys.length - 1]);
          const before = count.frames;
          const reply = reader.call(...wait);
          await stage.sleep(30_000);
          await writer.call(...write);
          t.is((await reply).error, undefined);
          frames.push(count.frames - before);
        }
        t.log(`${name}: ${frames}`);
        // The first rounds create the consumer, and summarize the large streams at their leaders.
        t.true(Math.min(...frames) <= 15 * nodes, name);
      }
    });
  });
}
