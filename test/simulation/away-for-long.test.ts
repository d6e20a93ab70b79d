/** Nodes that were off for longer than deletions are remembered: all of them, some, or one that is back as it was days ago. */
import test from 'ava';
import { FORGETFUL } from './draw.js';
import type { Machine } from './machine.js';
import { ROW } from './small-cluster.js';
import { Story } from './story.js';

/** Deletions are forgotten once they are so old, and the next scan comes by. */
const FORGOTTEN_MS = FORGETFUL.tombstoneGraceMs + 2 * FORGETFUL.clockDriftMaxMs + 4_000;
const WEEKEND_MS = 5 * FORGETFUL.tombstoneGraceMs;
/** A node is open by then, has met the others, and has asked them. */
const AT_ONCE_MS = 300;
const KEYS = Array.from({ length: 12 }, (_, i) => `kept ${i}`);
const VALUES = KEYS.map(() => 'value');
const [FIRST = '', ...REST] = KEYS;

/** `KEYS` have values, and `deleted` had one. */
async function begin(nodes = 3): Promise<Story> {
  const story = await Story.begin([{ ...ROW, durability: 'fsync' }], nodes, { times: FORGETFUL });
  const [first] = story.machines;
  if (first === undefined) throw new Error('there is no machine');
  for (const key of [...KEYS, 'deleted']) story.set(first, key, 'value');
  await story.pass(500);
  await remove(story, first);
  return story;
}

async function remove(story: Story, machine: Machine): Promise<void> {
  await story.run(machine, 'del', 'deleted');
  await story.pass(500);
}

async function stop(story: Story, machine: Machine, how: 'orderly' | 'process' | 'power' = 'orderly'): Promise<void> {
  let hasStopped = false;
  if (how === 'orderly') {
    machine.stop(() => {
      hasStopped = true;
    });
    await story.until('a node to stop', () => hasStopped);
  } else {
    machine.crash(how);
  }
}

function unsettled(story: Story): number[] {
  return story.machines.map(({ node }) => node?.validator.pendingCount ?? -1);
}

/** The values of these keys through this node; '': a key is not there. */
async function read(story: Story, machine: Machine, ...keys: readonly string[]): Promise<readonly string[]> {
  const values: string[] = [];
  for (const key of keys) values.push(await story.run(machine, 'get', key));
  return values;
}

async function readEverywhere(story: Story, key: string): Promise<readonly string[]> {
  const values: string[] = [];
  for (const machine of story.machines) values.push(await story.run(machine, 'get', key));
  return values;
}

/** How many copies of the deletion are left. */
function remembering(story: Story): number {
  return story.machines.filter((machine) => story.isDeleted(machine, 'deleted')).length;
}

for (const how of ['orderly', 'process', 'power'] as const) {
  test(`a cluster that was off as a whole for long serves all its keys at once; end: ${how}`, async (t) => {
    const story = await begin();
    const { machines } = story;
    for (const machine of machines) await stop(story, machine, how);
    await story.pass(WEEKEND_MS);
    for (const machine of machines) machine.start();
    await story.pass(AT_ONCE_MS);
    t.deepEqual(unsettled(story), [0, 0, 0]);
    for (const machine of machines) t.deepEqual(await read(story, machine, ...KEYS), VALUES);
    t.deepEqual(await readEverywhere(story, 'deleted'), ['', '', '']);
    await story.pass(FORGOTTEN_MS);
    t.is(remembering(story), 0, 'what was deleted before can be forgotten after');
    t.deepEqual(await readEverywhere(story, 'deleted'), ['', '', '']);
  });
}

test('nodes that stop and start one after the other serve as soon as most are there', async (t) => {
  const story = await begin();
  const [a, b, c] = story.primariesOf(FIRST);
  await stop(story, a);
  await story.pass(1_000);
  await story.run(b, 'del', FIRST);
  await stop(story, b);
  await story.pass(1_000);
  await stop(story, c);
  await story.pass(WEEKEND_MS);
  a.start();
  await story.pass(WEEKEND_MS);
  t.true(a.node?.validator.isNothingServed, 'it may be an older copy of itself');
  t.deepEqual(new Set(a.node?.validator.awaited), new Set([b.id, c.id]));
  b.start();
  await story.pass(1_500);
  t.is(a.node?.validator.pendingCount, 0);
  t.is(b.node?.validator.pendingCount, 0);
  t.deepEqual(await read(story, a, ...REST), VALUES.slice(1));
  t.deepEqual(await read(story, a, FIRST), [''], 'deleted while it was away');
  await story.pass(FORGOTTEN_MS);
  c.start();
  await story.pass(AT_ONCE_MS);
  t.is(c.node?.validator.pendingCount, 0);
  await story.pass(FORGOTTEN_MS);
  t.deepEqual(await readEverywhere(story, FIRST), ['', '', '']);
});

test('a node that was away for long while the others were up brings back nothing that they deleted', async (t) => {
  const story = await begin();
  const [a, b, c] = story.primariesOf(FIRST);
  await stop(story, c);
  await story.run(a, 'del', FIRST);
  await story.pass(WEEKEND_MS);
  t.true(story.isDeleted(a, FIRST) && story.isDeleted(b, FIRST), 'it takes all three to forget that');
  c.start();
  await story.pass(AT_ONCE_MS);
  t.is(c.node?.validator.pendingCount, 0);
  t.deepEqual(await readEverywhere(story, FIRST), ['', '', '']);
  await story.pass(FORGOTTEN_MS);
  t.deepEqual(await readEverywhere(story, FIRST), ['', '', '']);
});

for (const offMs of [0, WEEKEND_MS]) {
  const when = offMs === 0 ? 'while all were up' : 'soon after all were off for long';
  test(`a folder that is an older copy brings back nothing that was forgotten ${when}`, async (t) => {
    const story = await begin();
    const [a, b, c] = story.primariesOf(FIRST);
    const copy = c.copyOfDisk();
    await story.pass(1_000);
    await story.run(a, 'del', FIRST);
    if (offMs > 0) {
      for (const machine of [a, b, c]) await stop(story, machine);
      await story.pass(offMs);
      for (const machine of [a, b, c]) machine.start();
      await story.pass(AT_ONCE_MS);
    }
    await story.until('the deletion to be forgotten', () => !story.isDeleted(a, FIRST) && !story.isDeleted(b, FIRST));
    await stop(story, c);
    c.replaceDisk(copy);
    c.start();
    await story.pass(5_000);
    t.is(c.node?.validator.pendingCount, 0);
    t.deepEqual(await readEverywhere(story, FIRST), ['', '', '']);
    for (const machine of [a, b, c]) t.false(story.holds(machine, FIRST));
    t.deepEqual(await read(story, c, ...REST), VALUES.slice(1));
  });
}

test('of five nodes all but one are enough for each key, as each acknowledged write is on two', async (t) => {
  const story = await begin(5);
  const [a, , c] = story.primariesOf(FIRST);
  for (const machine of story.machines) await stop(story, machine);
  await story.pass(WEEKEND_MS);
  for (const machine of story.machines) if (machine !== c) machine.start();
  await story.pass(2_000);
  t.deepEqual(await read(story, a, FIRST), ['value']);
  for (const machine of story.machines) machine.start();
  await story.pass(AT_ONCE_MS);
  t.deepEqual(unsettled(story), [0, 0, 0, 0, 0]);
  t.deepEqual(await read(story, c, ...KEYS), VALUES);
});
