/** Staged: who leads while some nodes can't see each other, and others see both. */
import test from 'ava';
import { BUSY_MS } from './busy.js';
import type { Machine } from './machine.js';
import { ROW } from './small-cluster.js';
import { type Asked, add, Story } from './story.js';

const SECOND_MS = 1_000;
const LOGGED = { ...ROW, durability: 'log' } as const;
const ROUNDS = 5;
/** From when a node is open until others have a link to it. */
const UNSEEN_MS = 5;

/** What happens to a lead that one of the other nodes can't see any more. */
const MEANWHILE: Readonly<Record<string, (story: Story, lead: Machine) => Promise<void>>> = {
  'has lost sight of its lead': () => Promise.resolve(),
  'has not seen its lead since that was started again': async (story, lead) => {
    lead.crash('process');
    await story.pass(2 * SECOND_MS);
    lead.start();
    await story.pass(2 * SECOND_MS);
  },
  'has not seen its lead since that was asleep': async (story, lead) => {
    lead.freeze(3 * SECOND_MS * 1_000);
    await story.pass(5 * SECOND_MS);
  },
};

for (const [how, happens] of Object.entries(MEANWHILE)) {
  test.serial(`a key is changed by clients of all nodes, also of one that ${how}`, async (t) => {
    t.timeout(BUSY_MS);
    const story = await Story.begin([LOGGED]);
    const [key, lead, ...others] = story.key();
    story.cut(lead, others[0]);
    await story.pass(3 * SECOND_MS);
    await happens(story, lead);
    const told: string[] = [];
    for (let round = 0; round < ROUNDS; round++) {
      const asked = [lead, ...others].map((machine) => story.command(machine, 'append', key, 'x'));
      await story.until('all', () => asked.every(({ answer }) => answer !== undefined));
      told.push(...asked.map(({ answer = '' }) => answer));
      await story.pass(SECOND_MS / 4);
    }
    const lengths = told.map(Number).sort((one, other) => one - other);
    t.deepEqual(
      lengths,
      lengths.map((_, at) => at + 1),
    );
  });
}

test.serial('a node that has had no link to a lead since its start does not take it for an old version', async (t) => {
  t.timeout(BUSY_MS);
  const story = await Story.begin([LOGGED]);
  const [x, lead, started] = story.key();
  const y = story.keyLedBy(story.another(lead, started));
  started.crash('process');
  story.cut(lead, started);
  started.start();
  await story.pass(3 * SECOND_MS);
  const isolated: boolean[] = [];
  const asked = story.transact(started, [x, y], async (within) => {
    isolated.push(within.missing !== undefined);
    add(within, x, 1);
    add(within, y, -1);
  });
  await story.until('the transaction', () => asked.answer !== undefined);
  t.deepEqual([asked.answer, isolated], ['done', [true]]);
  t.is(await story.tells(started, 'rpush', `{${x}}list`, 'a'), ':1');
});

test.serial('a question for keys that comes after the end of its transaction does not hold them up', async (t) => {
  t.timeout(BUSY_MS);
  const story = await Story.begin([LOGGED]);
  const [key, lead, asking] = story.key();
  const lateMs = 1.8 * SECOND_MS;
  story.delay(asking, lead, lateMs);
  story.delay(lead, asking, lateMs);
  const first = story.transact(asking, [key], async (within) => add(within, key, 1));
  await story.pass(lateMs + SECOND_MS);
  const second = story.transact(lead, [key], async (within) => add(within, key, 1));
  await story.pass(SECOND_MS);
  t.deepEqual([first.answer, second.answer], ['done', 'done']);
});

test.serial('a node that dies as soon as it is back leaves its keys to others', async (t) => {
  t.timeout(BUSY_MS);
  const story = await Story.begin([LOGGED]);
  const [first, lead, second] = story.key();
  for (let afterMs = 0; afterMs < UNSEEN_MS; afterMs++) {
    lead.crash('process');
    await story.pass(2 * SECOND_MS);
    lead.start();
    await story.until('the lead to open', () => lead.node !== undefined);
    await story.pass(afterMs);
    lead.crash('process');
    await story.pass(3 * SECOND_MS);
    t.is(await story.tells(second, 'append', `{${first}}${afterMs}`, 'x'), '1', `${afterMs} ms`);
  }
});

test.serial('changes at other nodes go on while a lead comes back that was cut off', async (t) => {
  t.timeout(BUSY_MS);
  const story = await Story.begin([LOGGED]);
  for (let round = 0; round < ROUNDS; round++) {
    const [key, lead, second, third] = story.key();
    story.cutOff(lead);
    await story.pass(3 * SECOND_MS);
    story.heal();
    const asked: Asked<string>[] = [];
    for (let at = 0; at < 100; at++) {
      await story.pass(20);
      for (const machine of [second, third]) asked.push(story.command(machine, 'append', `{${key}}${at}`, 'x'));
    }
    await story.until('all', () => asked.every(({ answer }) => answer !== undefined));
    t.deepEqual(new Set(asked.map(({ answer }) => answer)), new Set(['1', '2']));
  }
});
