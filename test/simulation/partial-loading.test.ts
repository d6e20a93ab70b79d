/** Tests lists and streams of which the leader has loaded only the head and the tail. */

import test from 'ava';
import { runToCompletion } from '../../cluster/collections/key-command.js';
import { OneRow } from '../../cluster/collections/one-row.js';
import { NO_DOTS } from '../../cluster/collections/rollback-log.js';
import type { Keys } from '../../cluster/executor/keys.js';
import type { ActorId } from '../../cluster/versioning/actor.js';
import { keyFunctions } from '../../server/commands/table.js';
import { commandSetOf, encodeRequest } from '../../server/datatypes/key-function.js';
import { byMode } from '../run-mode.js';
import { recordReads } from './element-reads.js';
import type { Machine } from './machine.js';
import { Prng } from './prng.js';
import { runCommand, wordsOf } from './run-handler.js';
import { Scenario } from './scenario.js';
import { STRICT_ROW } from './small-cluster.js';
import { TEST_TIMEOUT_MS } from './test-timeout.js';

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

/** Returns a reference model that runs commands on a fully loaded key. */
function referenceKey(): (words: Words) => string {
  let counter = 0;
  const nextDot = () => ({ actor: '0a'.repeat(8) as ActorId, counter: ++counter });
  const key = { ...NO_DOTS, nextDot, nowMs: 1, random: new Prng(1), position: 0, isManyRows: false };
  const commands = commandSetOf(keyFunctions);
  let live: OneRow | undefined;
  return (words) => {
    const command = commands.decode(
      encodeRequest(
        words.map((word) => Buffer.from(word)),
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
    return wordsOf((Buffer.isBuffer(reply) ? reply : runToCompletion(reply)).toString());
  };
}

/** Sends all commands at once, so that some share an execution batch. */
async function runConcurrently(
  scenario: Scenario,
  machine: Machine,
  commands: readonly Words[],
): Promise<(string | undefined)[]> {
  const pending = commands.map((words) => scenario.command(machine, ...words));
  await scenario.until('all answers', () => pending.every(({ answer }) => answer !== undefined));
  return pending.map(({ answer }) => answer);
}

async function inTransaction(scenario: Scenario, machine: Machine, commands: readonly Words[]): Promise<string[]> {
  const answers: string[] = [];
  const run = async (within: Keys): Promise<void> => {
    for (const [at, words] of commands.entries()) {
      runCommand(within, words, (failure, reply) => {
        answers[at] = failure?.code ?? reply;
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
    t.deepEqual(await runConcurrently(scenario, first, filling), expected(filling));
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
    t.deepEqual(await runConcurrently(scenario, leader, all), expected(all));
    t.true(read() > 500);
  });
}

/** Generators of random commands, mostly near the head or tail. `top` is greater than every id used so far. */
const GENERATORS: Readonly<Record<string, (key: string, random: Prng, top: number) => Words>> = {
  list(key, random, top) {
    const near = (): string =>
      String((random.below(2) === 0 ? -1 : 1) * random.below(random.below(9) === 0 ? 400 : 12));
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
      ['xgroup', key, 'create', 'g', '0'],
      ['xgroup', key, 'setid', 'g', id()],
      ['xreadgroup', key, 'g', 'c', '>', '3', '', ''],
      ['xack', key, 'g', id(), id()],
      ['xpending', key, 'g'],
    ]);
  },
};

for (const [type, draw] of Object.entries(GENERATORS)) {
  test.serial(`a partially loaded ${type} replies like a fully loaded one`, async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    const random = new Prng(41);
    const scenario = await Scenario.begin([STRICT_ROW], 3, { smallElementsMax: SMALL });
    for (const machine of scenario.machines)
      machine.options = { ...machine.options, clockEntriesMax: CLOCK_ENTRIES_MAX };
    const [key] = scenario.key();
    const reference = referenceKey();
    const filling = named('', 600).map((value, at) =>
      type === 'list' ? ['rpush', key, value] : ['xadd', key, `${at + 1}-0`, 'f', value],
    );
    t.deepEqual(await runConcurrently(scenario, scenario.node(1), filling), filling.map(reference));
    let top = filling.length;
    for (let round = 0; round < byMode(40, 200); round++) {
      if (round % 5 === 0) {
        // Restart all nodes so that no collection is loaded.
        for (const machine of scenario.machines) machine.crash('process');
        for (const machine of scenario.machines) machine.start();
        await scenario.advance(DETECTION_MS);
      }
      const commands = Array.from({ length: 1 + random.below(6) }, () => draw(key, random, ++top));
      const run = random.below(3) === 0 ? inTransaction : runConcurrently;
      t.deepEqual(
        await run(scenario, random.pick(scenario.machines), commands),
        commands.map(reference),
        `round ${round}`,
      );
    }
    const all = type === 'list' ? ['lrange', key, '0', '-1'] : ['xrange', key, '-', '+'];
    t.is(await scenario.run(scenario.node(2), ...all), reference(all));
  });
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
