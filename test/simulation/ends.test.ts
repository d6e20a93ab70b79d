/** Lists and streams of which a lead has read only the ends. */
import test from 'ava';
import { runToCompletion } from '../../cluster/collections/key-command.js';
import { OneRow } from '../../cluster/collections/one-row.js';
import type { Keys } from '../../cluster/executor/keys.js';
import type { ActorId } from '../../cluster/versioning/actor.js';
import { keyFunctions } from '../../server/commands/table.js';
import { commandSetOf, encodeRequest } from '../../server/datatypes/key-function.js';
import { byMode } from '../run-mode.js';
import { BUSY_MS } from './busy.js';
import { runCommand, wordsOf } from './command.js';
import { readsOf } from './element-reads.js';
import type { Machine } from './machine.js';
import { Prng } from './prng.js';
import { STRICT_ROW } from './small-cluster.js';
import { Story } from './story.js';

/** Longer than it takes to find a node gone, or back. */
const GONE_MS = 3_000;
const SMALL = 8;
/** Nodes have many lives here. */
const CLOCK_ENTRIES_MAX = 10;
/** So long that only some share a row. */
const PADDING = '.'.repeat(200);

type Words = readonly string[];

const named = (name: string, count: number): string[] =>
  Array.from({ length: count }, (_, at) => `${name}${at}${PADDING}`);

/** Answers as a key does that has all its elements. */
function wholeKey(): (words: Words) => string {
  let counter = 0;
  const nextDot = () => ({ actor: '0a'.repeat(8) as ActorId, counter: ++counter });
  const key = { nextDot, nowMs: 1, position: 0, isManyRows: false };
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
      OneRow.open(command.type, { newest: undefined, siblings: [], seen: new Map(), flushedUpTo: 0, nowMs: 1 }, key);
    live?.log.beginCommand();
    const reply = command.run(live, key);
    return wordsOf((Buffer.isBuffer(reply) ? reply : runToCompletion(reply)).toString());
  };
}

/** Sends all at once: some then have one turn. */
async function atOnce(story: Story, machine: Machine, commands: readonly Words[]): Promise<(string | undefined)[]> {
  const asked = commands.map((words) => story.command(machine, ...words));
  await story.until('all answers', () => asked.every(({ answer }) => answer !== undefined));
  return asked.map(({ answer }) => answer);
}

async function inTransaction(story: Story, machine: Machine, commands: readonly Words[]): Promise<string[]> {
  const answers: string[] = [];
  const run = async (within: Keys): Promise<void> => {
    for (const [at, words] of commands.entries()) {
      runCommand(within, words, (failure, reply) => {
        answers[at] = failure?.code ?? reply;
      });
    }
  };
  const asked = story.transact(machine, [commands[0][1]], run);
  await story.until('the transaction', () => asked.answer !== undefined);
  return asked.answer === 'done' ? answers : [asked.answer ?? ''];
}

function rowsRead({ node }: Machine): () => number {
  const reads = node === undefined ? [] : readsOf(node.replica.elements);
  return () => reads.reduce((sum, rows) => sum + rows, 0);
}

for (const how of ['has died', 'was started again'] as const) {
  test.serial(`commands at the ends of a list and a stream read few rows when their lead ${how}`, async (t) => {
    t.timeout(BUSY_MS);
    const story = await Story.begin([STRICT_ROW], 3, { smallElementsMax: SMALL });
    const [list, first, second] = story.key();
    // The hash tag gives it the same replicas, and so the same next leader.
    const stream = `{${list}}stream`;
    const whole = wholeKey();
    const wholeStream = wholeKey();
    const expected = (commands: readonly Words[]): string[] =>
      commands.map((words) => (words[1] === list ? whole : wholeStream)(words));
    const filling = [
      ...named('', 2_000).map((value, at) => [at % 3 === 0 ? 'lpush' : 'rpush', list, value]),
      ...named('', 2_000).map((value, at) => ['xadd', stream, `${at + 1}-0`, 'f', value]),
    ];
    t.deepEqual(await atOnce(story, first, filling), expected(filling));
    await story.pass(GONE_MS);
    first.crash('process');
    if (how === 'was started again') first.start();
    await story.pass(GONE_MS);
    const lead = how === 'has died' ? second : first;
    const read = rowsRead(lead);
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
    for (const words of commands) t.deepEqual([await story.run(lead, ...words)], expected([words]), words[0]);
    const pops = [['rpop', list, '20']];
    t.deepEqual(await inTransaction(story, lead, pops), expected(pops));
    // Each has about 300.
    t.true(read() < 50, `${read()} rows`);
    const all = [
      ['lrange', list, '0', '-1'],
      ['xrange', stream, '-', '+'],
    ];
    t.deepEqual(await atOnce(story, lead, all), expected(all));
    t.true(read() > 500);
  });
}

/** A command by chance, most often near an end. `top`: above all ids so far. */
const DRAWS: Readonly<Record<string, (key: string, random: Prng, top: number) => Words>> = {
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

for (const [type, draw] of Object.entries(DRAWS)) {
  test.serial(`a ${type} of which only some is read answers as a whole one`, async (t) => {
    t.timeout(BUSY_MS);
    const random = new Prng(41);
    const story = await Story.begin([STRICT_ROW], 3, { smallElementsMax: SMALL });
    for (const machine of story.machines) machine.options = { ...machine.options, clockEntriesMax: CLOCK_ENTRIES_MAX };
    const [key] = story.key();
    const whole = wholeKey();
    const filling = named('', 600).map((value, at) =>
      type === 'list' ? ['rpush', key, value] : ['xadd', key, `${at + 1}-0`, 'f', value],
    );
    t.deepEqual(await atOnce(story, story.node(1), filling), filling.map(whole));
    let top = filling.length;
    for (let round = 0; round < byMode(40, 200); round++) {
      if (round % 5 === 0) {
        // Nothing is open any more.
        for (const machine of story.machines) machine.crash('process');
        for (const machine of story.machines) machine.start();
        await story.pass(GONE_MS);
      }
      const commands = Array.from({ length: 1 + random.below(6) }, () => draw(key, random, ++top));
      const run = random.below(3) === 0 ? inTransaction : atOnce;
      t.deepEqual(await run(story, random.pick(story.machines), commands), commands.map(whole), `round ${round}`);
    }
    const all = type === 'list' ? ['lrange', key, '0', '-1'] : ['xrange', key, '-', '+'];
    t.is(await story.run(story.node(2), ...all), whole(all));
  });
}

for (const change of ['changed', 'deleted'] as const) {
  test.serial(
    `a list is counted right after one side of a cut has changed a row that the other one has ${change}`,
    async (t) => {
      t.timeout(BUSY_MS);
      const story = await Story.begin(undefined, 5, { smallElementsMax: SMALL });
      const [key, lead, second, third] = story.key();
      await story.run(lead, 'rpush', key, ...named('first', 20));
      await story.run(lead, 'rpush', key, ...named('', 400));
      await story.pass(GONE_MS);
      const near = [lead, story.another(lead, second, third)];
      for (const one of near) for (const other of story.machines) if (!near.includes(other)) story.cut(one, other);
      await story.pass(GONE_MS);
      const pushed = named('new', 400);
      t.is(await story.run(second, 'lset', key, '200', 'set'), '+OK');
      t.is(await story.run(second, 'rpush', key, ...pushed), ':820');
      await story.run(lead, ...(change === 'changed' ? ['lset', key, '201', 'too'] : ['del', key]));
      story.heal();
      await story.pass(4 * GONE_MS);
      const length = await story.run(lead, 'llen', key);
      const all = (await story.run(lead, 'lrange', key, '0', '-1')).split(' ');
      t.is(length, `:${all.length}`);
      t.deepEqual(all.slice(-pushed.length), pushed);
    },
  );
}

test.serial('the last element of a list is found in a row that comes before the last rows', async (t) => {
  t.timeout(BUSY_MS);
  const story = await Story.begin([STRICT_ROW], 3, { smallElementsMax: SMALL });
  const [key, first, second] = story.key();
  await story.run(first, 'rpush', key, ...named('', 400));
  const shared = Array.from({ length: 30 }, (_, at) => `s${at}`);
  await story.run(first, 'rpush', key, ...shared);
  // Each has a row of its own, behind the name of the shared one.
  for (const pivot of shared.slice(0, 20)) await story.run(first, 'linsert', key, 'after', pivot, 'between');
  first.crash('process');
  await story.pass(GONE_MS);
  const read = rowsRead(second);
  t.is(await story.run(second, 'rpop', key), 's29');
  t.true(read() < 200, `${read()} rows`);
});
