/** Tests lists and streams of which the leader has loaded only the head and the tail. */

import test from 'ava';
import { runToCompletion } from '../../../cluster/collections/key-command.js';
import { OneRow } from '../../../cluster/collections/one-row.js';
import { NO_DOTS } from '../../../cluster/collections/rollback-log.js';
import type { Keys } from '../../../cluster/executor/keys.js';
import type { ActorId } from '../../../cluster/versioning/actor.js';
import { keyFunctions } from '../../../server/commands/table.js';
import { commandSetOf, encodeRequest } from '../../../server/datatypes/key-function.js';
import { byMode, SEED } from '../../run-mode.js';
import { runWithin } from '../fixtures/connection.js';
import { recordReads } from '../fixtures/element-reads.js';
import { wordsOf } from '../fixtures/reply-text.js';
import { Scenario } from '../fixtures/scenario.js';
import { STRICT_ROW } from '../fixtures/small-cluster.js';
import { TEST_TIMEOUT_MS } from '../fixtures/test-timeout.js';
import type { Machine } from '../world/machine.js';
import { Prng } from '../world/prng.js';

/** Long enough to detect that a node is down or up again. */
const DETECTION_MS = 3_000;
const SMALL = 8;
/** Nodes restart often in these tests, and each incarnation adds a version vector entry. */
const CLOCK_ENTRIES_MAX = 10;
/** Makes elements large enough that only a few share a row. */
const PADDING = '.'.repeat(200);

type Words = readonly string[];

const named = (name: string, count: number): string[] =>
  Array.from({ length: count }, (_, at) => `${name}${at}${PADDING}`);

function readingGroup(key: string, group: string, count: string, ...options: Words): Words {
  return ['xreadgroup', 'group', group, 'c', 'count', count, ...options, 'streams', key, '>'];
}

/** Key functions take the key first. */
function leaderFormOf(words: Words): Words {
  const [name, subcommand, ...rest] = words;
  if (name === 'xgroup' || name === 'xinfo') return [name, rest[0], subcommand, ...rest.slice(1)];
  if (name !== 'xreadgroup') return words;
  const [group, consumer, , count, , key, id] = rest;
  return [name, key, group, consumer, id, count, '', ''];
}

/** Returns a reference model that runs commands on a fully loaded key. */
function referenceKey(): (words: Words) => string {
  let counter = 0;
  const nextDot = () => ({ actor: '0a'.repeat(8) as ActorId, counter: ++counter });
  const key = {
    ...NO_DOTS,
    nextDot,
    nowMs: 1_000_000,
    random: new Prng(1),
    position: 0,
    valueBytesMax: 2 ** 20,
    isManyRows: false,
  };
  const commands = commandSetOf(keyFunctions);
  let live: OneRow | undefined;
  return (words) => {
    const command = commands.decode(
      encodeRequest(
        leaderFormOf(words).map((word) => Buffer.from(word)),
        2,
      ),
    );
    live ??=
      command.type &&
      OneRow.open(
        command.type,
        { newest: undefined, siblings: [], values: [], stored: [], seen: new Map(), flushedUpTo: 0, nowMs: 1 },
        key,
      );
    live?.log.beginCommand();
    const reply = command.run(live, key);
    const text = wordsOf((Buffer.isBuffer(reply) ? reply : runToCompletion(reply)).toString());
    if (words[0] !== 'xreadgroup' || text.startsWith('-')) return text;
    return text === '$-1' ? '*-1' : `${words.at(-2)} ${text}`;
  };
}

/** Sends all commands at once, so that some share an execution batch. */
function inPipeline(scenario: Scenario, machine: Machine, commands: readonly Words[]): Promise<string[]> {
  return scenario.pipeline(machine, commands);
}

async function inTransaction(scenario: Scenario, machine: Machine, commands: readonly Words[]): Promise<string[]> {
  const answers: string[] = [];
  const run = async (within: Keys): Promise<void> => {
    for (const [at, words] of commands.entries()) {
      runWithin(within, words, (reply) => {
        answers[at] = reply;
      });
    }
  };
  const pending = scenario.transact(machine, [commands[0][1]], run);
  await scenario.until('the transaction', () => pending.answer !== undefined);
  return pending.answer === 'done' ? answers : [pending.answer ?? ''];
}

function rowsRead({ node }: Machine): () => number {
  const reads = node === undefined ? [] : recordReads(node.replica.elements);
  return () => reads.reduce((sum, rows) => sum + rows, 0);
}

for (const how of ['has died', 'was started again'] as const) {
  test.serial(`commands at the ends of a list and a stream read few rows after their leader ${how}`, async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    const scenario = await Scenario.begin([STRICT_ROW], 3, { smallElementsMax: SMALL });
    const [list, first, second] = scenario.key();
    // The hash tag gives it the same replicas, and so the same next leader.
    const stream = `{${list}}stream`;
    const reference = referenceKey();
    const referenceStream = referenceKey();
    const expected = (commands: readonly Words[]): string[] =>
      commands.map((words) => (words[1] === list ? reference : referenceStream)(words));
    const filling = [
      ...named('', 2_000).map((value, at) => [at % 3 === 0 ? 'lpush' : 'rpush', list, value]),
      ...named('', 2_000).map((value, at) => ['xadd', stream, `${at + 1}-0`, 'f', value]),
    ];
    t.deepEqual(await inPipeline(scenario, first, filling), expected(filling));
    await scenario.advance(DETECTION_MS);
    first.crash('process');
    if (how === 'was started again') first.start();
    await scenario.advance(DETECTION_MS);
    const leader = how === 'has died' ? second : first;
    const read = rowsRead(leader);
    const commands = [
      ['llen', list],
      ['rpush', list, 'a', 'b'],
      ['lpush', list, 'c'],
      ['rpop', list, '5'],
      ['lpop', list, '5'],
      ['lindex', list, '-2'],
      ['lrange', list, '0', '9'],
      ['ltrim', list, '1', '-2'],
      ['xlen', stream],
      ['xadd', stream, 'maxlen', '2000', '3000-0', 'f', 'v'],
      ['xrange', stream, '-', '+', 'count', '3'],
      ['xrevrange', stream, '+', '-', 'count', '3'],
      ['xrange', stream, '1998', '+'],
    ];
    for (const words of commands) t.deepEqual([await scenario.run(leader, ...words)], expected([words]), words[0]);
    const pops = [['rpop', list, '20']];
    t.deepEqual(await inTransaction(scenario, leader, pops), expected(pops));
    // The list and the stream each have about 300 rows.
    t.true(read() < 50, `${read()} rows`);
    const all = [
      ['lrange', list, '0', '-1'],
      ['xrange', stream, '-', '+'],
    ];
    t.deepEqual(await inPipeline(scenario, leader, all), expected(all));
    t.true(read() > 500);
  });
}

/** Generators of random commands, mostly near the head or tail. `top` is greater than every id used so far. */
const GENERATORS: Readonly<Record<string, (key: string, random: Prng, top: number) => Words>> = {
  list(key, random, top) {
    const near = (): string =>
      String((random.below(2) === 0 ? -1 : 1) * random.below(random.below(2) === 0 ? 400 : 12));
    const from = Number(near());
    const values = named(`${top}:`, 1 + random.below(12));
    return random.pick<Words>([
      ['lpush', key, ...values],
      ['rpush', key, ...values],
      ['lpush', key, values[0]],
      ['rpush', key, values[0]],
      ['lpop', key],
      ['rpop', key],
      ['lpop', key, String(random.below(9))],
      ['rpop', key, String(random.below(9))],
      ['lmove', key, key, 'RIGHT', 'LEFT'],
      ['llen', key],
      ['lindex', key, near()],
      ['lset', key, near(), values[0]],
      ['lrange', key, String(from), String(from + random.below(9))],
      ['ltrim', key, String(random.below(3)), String(-1 - random.below(3))],
      ['lrem', key, random.pick(['1', '-1']), named(`${top - 1 - random.below(9)}:`, 1)[0]],
      ['linsert', key, random.pick(['before', 'after']), named(`${top - 1 - random.below(9)}:`, 1)[0], values[0]],
    ]);
  },
  stream(key, random, top) {
    const id = (): string => String(random.pick([random.below(top), top - random.below(20), random.below(60)]));
    const [from, group] = [random.below(top), random.pick(['g', 'h'])];
    const add = ['xadd', key, `${top}-0`, 'f', PADDING];
    return random.pick<Words>([
      add,
      add,
      add,
      ['xlen', key],
      ['xrange', key, id(), '+', 'count', '4'],
      ['xrevrange', key, id(), '-', 'count', '4'],
      ['xdel', key, id(), id()],
      ['xtrim', key, 'minid', String(random.below(1 + Math.floor(top / 20)))],
      ['xtrim', key, 'minid', '~', id(), 'limit', '7', 'acked'],
      ['xtrim', key, 'maxlen', String(top - 40), 'acked'],
      ['xrange', key, String(from), String(from + random.below(90))],
      ['xrevrange', key, String(from + random.below(90)), `(${from}`],
      ['xgroup', 'create', key, group, random.pick(['0', '$', id()])],
      ['xgroup', 'setid', key, group, random.pick(['$', id(), id()])],
      ...Array.from({ length: 4 }, () => readingGroup(key, group, random.pick(['3', '40']))),
      ['xautoclaim', key, group, 'd', '0', id(), 'count', '9'],
      ['xclaim', key, group, 'd', '0', id(), id(), 'force', 'lastid', id()],
      ['xackdel', key, group, 'acked', 'ids', '2', id(), id()],
      ['xack', key, group, id(), id()],
      ['xpending', key, group],
      ['xinfo', 'groups', key],
      ...(random.below(20) === 0 ? [['xsetid', key, random.pick([`${top}-0`, id()])]] : []),
    ]);
  },
};

/** With these, a collection is unloaded whenever it has more than its last batch needed. */
const NO_MEMORY = { loadedBytesMin: 1, loadedShare: 0 };

for (const [[type, draw], nodes, thresholds] of Object.entries(GENERATORS).flatMap((each) => [
  [each, 3, {}] as const,
  [each, 5, NO_MEMORY] as const,
])) {
  test.serial(
    `a partially loaded ${type} on ${nodes} nodes replies like a fully loaded one (seed ${SEED})`,
    async (t) => {
      t.timeout(TEST_TIMEOUT_MS);
      const random = new Prng(SEED);
      const scenario = await Scenario.begin([STRICT_ROW], nodes, { smallElementsMax: SMALL, thresholds });
      for (const machine of scenario.machines)
        machine.options = { ...machine.options, clockEntriesMax: CLOCK_ENTRIES_MAX };
      const [key] = scenario.key();
      const reference = referenceKey();
      const filling = named('', 600).map((value, at) =>
        type === 'list' ? ['rpush', key, value] : ['xadd', key, `${at + 1}-0`, 'f', value],
      );
      t.deepEqual(await inPipeline(scenario, scenario.node(1), filling), filling.map(reference));
      let top = filling.length;
      for (let round = 0; round < byMode(120, 300); round++) {
        if (round % 15 === 0) {
          // Restart all nodes so that no collection is loaded.
          for (const machine of scenario.machines) machine.crash('process');
          for (const machine of scenario.machines) machine.start();
          await scenario.advance(DETECTION_MS);
        }
        const commands = Array.from({ length: 1 + random.below(6) }, () => draw(key, random, ++top));
        const run = random.below(3) === 0 ? inTransaction : inPipeline;
        t.deepEqual(
          await run(scenario, random.pick(scenario.machines), commands),
          commands.map(reference),
          `round ${round}`,
        );
      }
      const all = type === 'list' ? ['lrange', key, '0', '-1'] : ['xrange', key, '-', '+'];
      t.is(await scenario.run(scenario.node(2), ...all), reference(all));
    },
  );
}

for (const change of ['changed', 'deleted'] as const) {
  test.serial(
    `LLEN is correct after one side of a network partition changed a row that the other side ${change}`,
    async (t) => {
      t.timeout(TEST_TIMEOUT_MS);
      const scenario = await Scenario.begin(undefined, 5, { smallElementsMax: SMALL });
      const [key, leader, second, third] = scenario.key();
      await scenario.run(leader, 'rpush', key, ...named('first', 20));
      await scenario.run(leader, 'rpush', key, ...named('', 400));
      await scenario.advance(DETECTION_MS);
      const near = [leader, scenario.another(leader, second, third)];
      for (const one of near)
        for (const other of scenario.machines) if (!near.includes(other)) scenario.cut(one, other);
      await scenario.advance(DETECTION_MS);
      const pushed = named('new', 400);
      t.is(await scenario.run(second, 'lset', key, '200', 'set'), '+OK');
      t.is(await scenario.run(second, 'rpush', key, ...pushed), ':820');
      await scenario.run(leader, ...(change === 'changed' ? ['lset', key, '201', 'too'] : ['del', key]));
      scenario.heal();
      await scenario.advance(4 * DETECTION_MS);
      const length = await scenario.run(leader, 'llen', key);
      const all = (await scenario.run(leader, 'lrange', key, '0', '-1')).split(' ');
      t.is(length, `:${all.length}`);
      t.deepEqual(all.slice(-pushed.length), pushed);
    },
  );
}

test.serial('RPOP finds the last element of a list even if its row does not sort last', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const scenario = await Scenario.begin([STRICT_ROW], 3, { smallElementsMax: SMALL });
  const [key, first, second] = scenario.key();
  await scenario.run(first, 'rpush', key, ...named('', 400));
  const shared = Array.from({ length: 30 }, (_, at) => `s${at}`);
  await scenario.run(first, 'rpush', key, ...shared);
  // Each inserted element gets its own row, which sorts after the shared row.
  for (const pivot of shared.slice(0, 20)) await scenario.run(first, 'linsert', key, 'after', pivot, 'between');
  first.crash('process');
  await scenario.advance(DETECTION_MS);
  const read = rowsRead(second);
  t.is(await scenario.run(second, 'rpop', key), 's29');
  t.true(read() < 200, `${read()} rows`);
});

async function readGroup(scenario: Scenario, machine: Machine, key: string, count: number): Promise<string[]> {
  const reply = await scenario.run(machine, ...readingGroup(key, 'g', `${count}`, 'noack'));
  return reply.split(' ').filter((word) => word.endsWith(PADDING));
}

test.serial('a group in the middle of a long stream reads few rows after each change of leader', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const scenario = await Scenario.begin([STRICT_ROW], 3, { smallElementsMax: SMALL });
  const [key, leader] = scenario.key();
  const restart = async (): Promise<void> => {
    leader.crash('process');
    leader.start();
    await scenario.advance(2 * DETECTION_MS);
  };
  const values = named('', 3_000);
  for (let from = 0; from < values.length; from += 1_000) {
    const adds = values.slice(from, from + 1_000).map((value, at) => ['xadd', key, `${from + at + 1}-0`, 'f', value]);
    await inPipeline(scenario, leader, adds);
    await restart();
  }
  const atFirst = rowsRead(leader);
  t.is(await scenario.run(leader, 'xgroup', 'create', key, 'g', '1500'), '+OK');
  t.is(await scenario.run(leader, 'xgroup', 'create', key, 'tail', '$'), '+OK');
  t.deepEqual(await readGroup(scenario, leader, key, 3), values.slice(1_500, 1_503));
  t.true(atFirst() < 50, `${atFirst()} rows`);
  await restart();
  const later = rowsRead(leader);
  t.deepEqual(await readGroup(scenario, leader, key, 3), values.slice(1_503, 1_506));
  t.is(await scenario.run(leader, ...readingGroup(key, 'tail', '3')), '*-1');
  t.true(later() < 50, `${later()} rows`);
});

for (const isReset of [false, true]) {
  test.serial(
    `a group gets the entries that arrived late in an unloaded part${isReset ? ', after XSETID' : ''}`,
    async (t) => {
      t.timeout(TEST_TIMEOUT_MS);
      const scenario = await Scenario.begin(undefined, 5, { smallElementsMax: SMALL, thresholds: NO_MEMORY });
      const [key, leader, second, third] = scenario.key();
      const add = (machine: Machine, values: string[], firstMs: number): Promise<unknown> =>
        inPipeline(
          scenario,
          machine,
          values.map((value, at) => ['xadd', key, `${firstMs + 100 * at}-0`, 'f', value]),
        );
      const [early, near, far] = [named('early', 200), named('near', 300), named('far', 30)];
      await add(leader, early, 100);
      await scenario.run(leader, 'xgroup', 'create', key, 'g', '0');
      await scenario.advance(DETECTION_MS);
      const side = [leader, scenario.another(leader, second, third)];
      for (const one of side)
        for (const other of scenario.machines) if (!side.includes(other)) scenario.cut(one, other);
      await scenario.advance(DETECTION_MS);
      await add(second, far, 30_050);
      await add(leader, near, 30_000);
      t.deepEqual(await readGroup(scenario, leader, key, 1_000), [...early, ...near]);
      scenario.heal();
      await scenario.advance(4 * DETECTION_MS);
      if (isReset) t.is(await scenario.run(leader, 'xsetid', key, '99000-0'), '+OK');
      const delivered: string[] = [];
      for (let left = 9; left > 0; left--) delivered.push(...(await readGroup(scenario, leader, key, 4)));
      t.deepEqual(delivered, far);
    },
  );
}

test.serial('a growing list, stream and hash stay within the memory for loaded collections', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const thresholds = { loadedBytesMin: 200_000, loadedShare: 0 };
  const scenario = await Scenario.begin([STRICT_ROW], 3, { smallElementsMax: SMALL, thresholds });
  const [key, leader] = scenario.key();
  const value = 'x'.repeat(3_000);
  for (let at = 1; at <= 400; at++) {
    const commands = [
      ['rpush', `{${key}}list`, value],
      ['xadd', `{${key}}stream`, `${at}-0`, 'f', value],
      ['hset', `{${key}}hash`, `${at}`, value],
    ];
    t.deepEqual(await inPipeline(scenario, leader, commands), [`:${at}`, `${at}-0`, ':1']);
  }
  const peak = (leader.node?.takeHeldBytes() ?? 0) - (leader.node?.replica.stats().bytes ?? 0);
  t.true(peak > 0 && peak < 2 * thresholds.loadedBytesMin, `${peak} bytes`);
});
