/** Staged: what becomes of collections, small and large, when nodes are away, die or bring back what is old. */
import test from 'ava';
import { LOAD_BATCH_SIZE } from '../../cluster/collections/limits.js';
import { CHANGED_MAX } from '../../cluster/storage/counts/changed-rows.js';
import { BUFFER } from '../../cluster/storage/replica/replica.js';
import { encodeObject } from '../../cluster/versioning/codec.js';
import { newestDot } from '../../cluster/versioning/encoded.js';
import { BUSY_MS } from './busy.js';
import { readsOf } from './element-reads.js';
import { STRICT_ROW } from './small-cluster.js';
import { Story } from './story.js';

const SECOND_MS = 1_000;
/** Longer than it takes to find a node gone, or back. */
const GONE_MS = 3_000;
/** Longer than it takes to sweep what was deleted. */
const LONG_MS = 15_000;
const MANY = Array.from({ length: 700 }, (_, at) => `old${at}`);

test.serial('a node that comes back late brings no member of a deleted set', async (t) => {
  t.timeout(BUSY_MS);
  const story = await Story.begin();
  for (const members of [['a', 'b'], MANY]) {
    const [key, lead, , late] = story.key();
    await story.run(lead, 'sadd', key, ...members);
    await story.pass(SECOND_MS);
    story.cutOff(late);
    await story.pass(GONE_MS);
    t.is(await story.run(lead, 'del', key), ':1');
    await story.pass(LONG_MS);
    story.heal();
    await story.pass(GONE_MS);
    t.is(await story.run(late, 'smembers', key), '*0');
    t.is(await story.run(late, 'sadd', key, 'new'), ':1');
    await story.pass(LONG_MS);
    for (const machine of story.machines) t.is(await story.run(machine, 'smembers', key), 'new', machine.host);
  }
});

test.serial('a set that takes the place of a deleted large one needs none of its rows', async (t) => {
  t.timeout(BUSY_MS);
  const story = await Story.begin();
  const [key, lead] = story.key();
  const elements = lead.node?.replica.elements;
  if (elements === undefined) return t.fail('the lead is not open');
  const old = Array.from({ length: 3_000 }, (_, at) => `gone${at}`);
  await story.run(lead, 'sadd', key, ...old);
  t.is(await story.run(lead, 'scard', key), ':3000');
  const reads = readsOf(elements);
  t.is(await story.run(lead, 'del', key), ':1');
  await story.run(lead, 'sadd', key, ...MANY);
  t.is(await story.run(lead, 'srem', key, 'old1', 'gone1'), ':1');
  t.is(await story.run(lead, 'scard', key), ':699');
  t.deepEqual(reads, []);
  // The old rows are deleted meanwhile, some at a time.
  for (let passed = 0; passed < 3 * LONG_MS; passed += SECOND_MS) {
    await story.pass(SECOND_MS);
    t.is(await story.run(lead, 'scard', key), ':699');
  }
  t.deepEqual(
    reads.filter((rows) => rows > 256),
    [],
    'only the sweep has read rows',
  );
  for (const machine of story.machines) t.is(await story.run(machine, 'scard', key), ':699', machine.host);
  const members = (await story.run(lead, 'smembers', key)).split(' ').sort();
  t.deepEqual(members, MANY.filter((name) => name !== 'old1').sort());
});

test.serial('replicas that differ in what a deleted set has left need not exchange it for the next one', async (t) => {
  t.timeout(BUSY_MS);
  const story = await Story.begin();
  const [key, lead, ...others] = story.key();
  const replica = lead.node?.replica;
  await story.run(lead, 'sadd', key, ...MANY.map((name) => `gone ${name}`));
  const owner = replica?.elements.owners().find((address) => address.key === key);
  if (replica === undefined || owner === undefined) return t.fail('the set has no rows');
  t.is(await story.run(lead, 'del', key), ':1');
  const rows = await story.end(replica.elements.read(owner, { limit: 100 }));
  t.is(rows.length, 100);
  // Only the lead has heard that these were deleted.
  for (const { name, object } of rows) {
    const { actor, counter } = newestDot(object);
    const dot = { actor, counter: counter + 1 };
    const deleted = { dot, tombstone: true, expiryMs: 0, value: Buffer.alloc(0) };
    const clock = new Map([[actor, dot.counter]]);
    replica.merge(owner.element(name), encodeObject({ clock, siblings: [deleted] }), BUFFER, {
      stored: () => undefined,
    });
  }
  let reads = 0;
  for (const { node } of others) {
    const elements = node?.replica.elements;
    const read = elements?.read.bind(elements);
    if (elements === undefined || read === undefined) return t.fail('a node is not open');
    elements.read = (...asked) => {
      reads++;
      return read(...asked);
    };
  }
  t.is(await story.run(lead, 'sadd', key, ...MANY), ':700');
  t.is(await story.run(lead, 'srem', key, 'old1'), ':1');
  t.is(await story.run(lead, 'scard', key), ':699');
  t.is(reads, 0);
});

test.serial('commands wait in their order while another lead reads a large set from its disk', async (t) => {
  t.timeout(BUSY_MS);
  const story = await Story.begin();
  const [key, lead, second, third] = story.key();
  await story.run(lead, 'sadd', key, ...MANY);
  const elements = second.node?.replica.elements;
  if (elements === undefined) return t.fail('the next lead is not open');
  const read = elements.read.bind(elements);
  elements.read = async (owner, range) => {
    await story.later(4 * SECOND_MS);
    return read(owner, range);
  };
  story.cutOff(lead);
  await story.pass(GONE_MS);
  const asked = [
    ['scard', key],
    ['sadd', key, 'new'],
    ['srem', key, 'old1', 'old2'],
    ['scard', key],
  ].map((words) => story.command(third, ...words));
  await story.until('all answers', () => asked.every(({ answer }) => answer !== undefined));
  t.deepEqual(
    asked.map(({ answer }) => answer),
    [':700', ':1', ':2', ':699'],
  );
});

test.serial('commands of other nodes wait while a set with thousands of members becomes large', async (t) => {
  t.timeout(BUSY_MS);
  const story = await Story.begin();
  const [key, lead, second, third] = story.key();
  const other = story.another(lead, second, third);
  story.slow(second, third);
  const members = Array.from({ length: 8_000 }, (_, at) => `m${at}`);
  const growing = story.command(lead, 'sadd', key, ...members);
  const askedMs = story.nowMs;
  t.is(await story.run(other, 'sadd', key, 'new'), ':1');
  t.true(story.nowMs - askedMs > 2 * SECOND_MS);
  t.is(await story.run(other, 'scard', key), ':8001');
  t.is(growing.answer, ':8000');
});

test.serial('a lead that was away writes to a large set before it has all that it has missed', async (t) => {
  t.timeout(BUSY_MS);
  const story = await Story.begin();
  const [key, lead, second] = story.key();
  const named = (name: string, count: number): string[] => Array.from({ length: count }, (_, at) => `${name}${at}`);
  t.is(await story.run(lead, 'sadd', key, ...named('old', 11_000)), ':11000');
  t.is(await story.run(second, 'scard', key), ':11000');
  story.cutOff(lead);
  await story.pass(GONE_MS);
  t.is(await story.run(second, 'sadd', key, ...named('meanwhile', 3_000)), ':3000');
  const reads = story.machines.flatMap(({ node }) => (node === undefined ? [] : [readsOf(node.replica.elements)]));
  story.heal();
  await story.until(
    'the lead is back',
    () => second.node?.isReachable(lead.node?.membership.self.id as never) === true,
  );
  const last = 'meanwhile2999';
  t.is(await story.run(second, 'sismember', key, last), ':1');
  t.is(await story.run(second, 'sadd', key, last, 'new'), ':1');
  t.is(await story.run(second, 'srem', key, last, 'old1'), ':2');
  t.is(await story.run(second, 'scard', key), ':13999');
  t.deepEqual(reads.flat(), [], 'nobody has looked through the set');
});

test.serial('a set that was a string meanwhile has none of the members that it had before', async (t) => {
  t.timeout(BUSY_MS);
  const story = await Story.begin();
  const [key, lead, , late] = story.key();
  await story.run(lead, 'sadd', key, ...MANY);
  await story.pass(SECOND_MS);
  story.cutOff(late);
  await story.pass(GONE_MS);
  for (const value of ['x', 'y']) {
    const set = story.set(lead, key, value);
    await story.until('SET', () => set.answer !== undefined);
  }
  t.is(await story.run(lead, 'del', key), ':1');
  t.is(await story.run(lead, 'sadd', key, 'b'), ':1');
  t.is(await story.run(lead, 'smembers', key), 'b');
  story.heal();
  await story.pass(LONG_MS);
  for (const machine of story.machines) t.is(await story.run(machine, 'smembers', key), 'b', machine.host);
  // Large once more, and the late node leads.
  t.is(await story.run(late, 'sadd', key, ...MANY.map((name) => `new ${name}`)), ':700');
  t.is(await story.run(late, 'scard', key), ':701');
});

test.serial('an element that is pushed while another node pops the last one is there', async (t) => {
  t.timeout(BUSY_MS);
  const story = await Story.begin();
  const [key, lead, second] = story.key();
  await story.run(lead, 'rpush', key, 'a');
  await story.pass(SECOND_MS);
  // Each of them takes itself for the lead.
  story.cut(lead, second);
  await story.pass(LONG_MS);
  const popped = story.command(lead, 'lpop', key);
  const pushed = story.command(second, 'rpush', key, 'b');
  await story.until('both', () => popped.answer !== undefined && pushed.answer !== undefined);
  t.is(popped.answer, 'a');
  story.heal();
  await story.pass(LONG_MS);
  for (const machine of story.machines) t.is(await story.run(machine, 'lrange', key, '0', '-1'), 'b', machine.host);
});

test.serial('what a node pushes comes behind what it had missed, though its clock is behind', async (t) => {
  t.timeout(BUSY_MS);
  const story = await Story.begin();
  const [key, lead, second] = story.key();
  second.skewMs = -2;
  story.cutOff(second);
  await story.pass(GONE_MS);
  t.is(await story.run(lead, 'rpush', key, 'a'), ':1');
  story.heal();
  await story.pass(SECOND_MS / 10);
  story.cutOff(lead);
  await story.pass(GONE_MS);
  t.is(await story.run(second, 'rpush', key, 'b'), ':2');
  t.is(await story.run(second, 'lrange', key, '0', '-1'), 'a b');
});

test.serial('a lower score does not replace a higher one that the node has missed', async (t) => {
  t.timeout(BUSY_MS);
  const story = await Story.begin();
  const [key, lead, second] = story.key();
  await story.run(lead, 'zadd', key, '5', 'm');
  await story.pass(SECOND_MS);
  story.cutOff(second);
  await story.pass(GONE_MS);
  await story.run(lead, 'zadd', key, '10', 'm');
  story.heal();
  await story.pass(SECOND_MS / 10);
  story.cutOff(lead);
  await story.pass(GONE_MS);
  t.is(await story.run(second, 'zadd', key, 'gt', '7', 'm'), ':0');
  t.is(await story.run(second, 'zscore', key, 'm'), '10');
});

test.serial('a set that is made after a flush expires when it is told to', async (t) => {
  t.timeout(BUSY_MS);
  const story = await Story.begin();
  for (const members of [['a'], MANY]) {
    const [key, lead, second] = story.key();
    await story.run(lead, 'sadd', key, 'before', ...MANY);
    await story.flush(second);
    t.is(await story.run(lead, 'smembers', key), '*0');
    t.is(await story.run(lead, 'sadd', key, ...members), `:${members.length}`);
    const expiryMs = Math.floor(story.nowMs) + 100;
    const expiring = story.change(second, key, { kind: 'expire', condition: 0, expiryMs });
    await story.until('the expiry', () => expiring.answer !== undefined);
    t.is(await story.run(second, 'scard', key), `:${members.length}`);
    await story.pass(100);
    for (const machine of story.machines) t.is(await story.run(machine, 'scard', key), ':0', machine.host);
  }
});

test.serial('a queue that was emptied has lost its expiry', async (t) => {
  t.timeout(BUSY_MS);
  const story = await Story.begin();
  const [key, lead] = story.key();
  await story.run(lead, 'rpush', key, 'a');
  const expiryMs = Math.floor(story.nowMs) + SECOND_MS;
  const expiring = story.change(lead, key, { kind: 'expire', condition: 0, expiryMs });
  await story.until('the expiry', () => expiring.answer !== undefined);
  t.is(await story.run(lead, 'lpop', key), 'a');
  await story.run(lead, 'rpush', key, 'b');
  await story.pass(2 * SECOND_MS);
  t.is(await story.run(lead, 'lrange', key, '0', '-1'), 'b');
});

test.serial('a large collection is counted right where one of many writes was lost', async (t) => {
  t.timeout(BUSY_MS);
  const story = await Story.begin();
  const [key, lead, second] = story.key();
  await story.run(lead, 'sadd', key, ...MANY);
  await story.pass(SECOND_MS);
  story.cut(lead, second);
  const added = story.command(lead, 'sadd', key, 'one');
  await story.until('an answer', () => added.answer !== undefined);
  lead.crash('process');
  story.heal();
  await story.pass(GONE_MS);
  second.crash('process');
  second.start();
  await story.pass(GONE_MS);
  t.is(await story.run(second, 'scard', key), ':701');
  t.is(await story.run(second, 'sismember', key, 'one'), ':1');
});

test.serial('a lead that was away for a minute gives no element that others have taken', async (t) => {
  t.timeout(BUSY_MS);
  const story = await Story.begin();
  for (const elements of [MANY.slice(0, 50), MANY]) {
    const [key, lead, second, third] = story.key();
    await story.run(lead, 'rpush', key, ...elements);
    const taken = [await story.run(lead, 'lpop', key)];
    await story.pass(SECOND_MS);
    story.cutOff(lead);
    await story.pass(GONE_MS);
    for (let i = 0; i < 10; i++) taken.push(await story.run(i % 2 === 0 ? second : third, 'lpop', key));
    await story.pass(60 * SECOND_MS);
    story.heal();
    for (let i = 0; i < 10; i++) {
      const asked = [lead, second, third].map((machine) => story.command(machine, 'lpop', key));
      await story.until('all', () => asked.every(({ answer }) => answer !== undefined));
      taken.push(...asked.map(({ answer = '' }) => answer));
    }
    // A node that has just come back may not answer at once.
    const given = taken.filter((answer) => answer.startsWith('old'));
    t.true(given.length > 30);
    t.is(new Set(given).size, given.length);
  }
});

test.serial('what both sides of a cut have added is there, though the set became large on one of them', async (t) => {
  t.timeout(BUSY_MS);
  const story = await Story.begin();
  for (const isLaterSmall of [false, true]) {
    const [key, lead, second] = story.key();
    await story.run(lead, 'sadd', key, 'removed', ...MANY.slice(0, 400));
    await story.pass(SECOND_MS);
    story.cut(lead, second);
    await story.pass(LONG_MS);
    const grown = story.command(lead, 'sadd', key, ...MANY);
    if (isLaterSmall) await story.pass(SECOND_MS);
    const added = story.command(second, 'sadd', key, 'one');
    await story.until('both', () => grown.answer !== undefined && added.answer !== undefined);
    story.heal();
    await story.pass(LONG_MS);
    for (const machine of story.machines) {
      t.is(await story.run(machine, 'scard', key), ':702', machine.host);
      t.is(await story.run(machine, 'sismember', key, 'one'), ':1', machine.host);
    }
  }
});

test.serial('an increment counts where the lead has the small hash still that is large by now', async (t) => {
  t.timeout(BUSY_MS);
  const story = await Story.begin();
  const [key, lead, second] = story.key();
  t.is(await story.run(lead, 'hincrby', key, 'sum', '5'), ':5');
  await story.pass(SECOND_MS);
  lead.crash('process');
  await story.pass(GONE_MS);
  await story.run(second, 'hset', key, ...MANY.flatMap((name) => [name, '1']));
  lead.start();
  await story.until('the lead to be back', () => lead.node !== undefined);
  let answer = '';
  // Before anybody has brought it what it has missed.
  while (!answer.startsWith(':')) {
    await story.pass(1);
    answer = await story.run(lead, 'hincrby', key, 'sum', '1');
  }
  t.is(answer, ':6');
  await story.pass(LONG_MS);
  for (const machine of story.machines) t.is(await story.run(machine, 'hget', key, 'sum'), '6', machine.host);
});

test.serial('increments at two leads count once each while their sorted set becomes large', async (t) => {
  t.timeout(BUSY_MS);
  const story = await Story.begin();
  const pairs = MANY.flatMap((name) => ['0', name]);
  for (let laterMs = 1; laterMs <= 3; laterMs += 0.5) {
    const [key, lead, second, third] = story.key();
    const other = story.another(lead, second, third);
    // It takes the second node for the lead, which all others can reach.
    story.cut(lead, other);
    await story.pass(GONE_MS);
    const grown = story.command(lead, 'zadd', key, ...pairs);
    await story.until('the set', () => grown.answer !== undefined);
    const first = story.command(lead, 'zincrby', key, '1', 'sum');
    await story.pass(laterMs);
    const next = story.command(other, 'zincrby', key, '1', 'sum');
    await story.until('both', () => first.answer !== undefined && next.answer !== undefined);
    story.heal();
    await story.pass(GONE_MS);
    for (const machine of story.machines) t.is(await story.run(machine, 'zscore', key, 'sum'), '2', `${laterMs} ms`);
  }
});

test.serial('an increment counts once though its lead stood still when it had written it', async (t) => {
  t.timeout(BUSY_MS);
  const story = await Story.begin();
  const [key, lead, second, third] = story.key();
  const other = story.another(lead, second, third);
  const asking = story.another(lead, second, third, other);
  // It takes the second node for the lead, so two nodes write at once and find out.
  story.cut(lead, other);
  await story.pass(GONE_MS);
  const asked = [other, asking].map((machine) => story.command(machine, 'hincrby', key, 'sum', '1'));
  await story.pass(1);
  // Longer than commands of other nodes may wait for their turn, and too short for anybody to find it gone.
  lead.freeze(700_000);
  await story.until('both', () => asked.every(({ answer }) => answer !== undefined));
  story.heal();
  await story.pass(GONE_MS);
  for (const machine of story.machines) t.is(await story.run(machine, 'hget', key, 'sum'), '2', machine.host);
});

test.serial('a large hash is gone once all its fields have expired, though nobody asks for it', async (t) => {
  t.timeout(BUSY_MS);
  const story = await Story.begin();
  const [key, lead] = story.key();
  await story.run(lead, 'hset', key, ...MANY.flatMap((name) => [name, 'x']));
  await story.run(lead, 'hpexpire', key, '1000', 'fields', `${MANY.length}`, ...MANY);
  t.true(story.holds(lead, key));
  await story.pass(2 * LONG_MS);
  t.false(story.holds(lead, key));
});

test.serial('a large hash answers at once while its fields expire one after the other', async (t) => {
  t.timeout(BUSY_MS);
  const story = await Story.begin();
  const [key, lead, ...others] = story.key();
  await story.run(lead, 'hset', key, ...MANY.flatMap((name) => [name, 'x']));
  t.is(await story.run(lead, 'hlen', key), `:${MANY.length}`);
  const elements = lead.node?.replica.elements;
  if (elements === undefined) return t.fail('the lead is not open');
  const reads = readsOf(elements);
  const expiring = MANY.slice(0, 60);
  for (const [at, name] of expiring.entries()) {
    await story.run(lead, 'hpexpire', key, `${SECOND_MS + 250 * at}`, 'fields', '1', name);
  }
  for (let passed = 0; passed < 2 * LONG_MS; passed += 200) {
    await story.pass(200);
    const askedMs = story.nowMs;
    t.is(await story.run(lead, 'hget', key, 'old699'), 'x');
    t.true(story.nowMs - askedMs < 100, `${story.nowMs - askedMs} ms after ${passed}`);
  }
  t.deepEqual(
    reads.filter((rows) => rows > 256),
    [],
    'the open hash follows',
  );
  for (const machine of [lead, ...others]) {
    t.is(await story.run(machine, 'hlen', key), `:${MANY.length - expiring.length}`, machine.host);
    t.is(await story.run(machine, 'hexists', key, 'old59'), ':0', machine.host);
  }
  return undefined;
});

test.serial('where very many fields expire at once, the hash is read anew, some rows at a time', async (t) => {
  t.timeout(BUSY_MS);
  const story = await Story.begin();
  const [key, lead] = story.key();
  const names = Array.from({ length: CHANGED_MAX + 1 }, (_, at) => `f${at}`);
  await story.run(lead, 'hset', key, 'stays', 'x', ...names.flatMap((name) => [name, 'x']));
  t.is(await story.run(lead, 'hlen', key), `:${names.length + 1}`);
  await story.run(lead, 'hpexpire', key, '1000', 'fields', `${names.length}`, ...names);
  const elements = lead.node?.replica.elements;
  if (elements === undefined) return t.fail('the lead is not open');
  const reads = readsOf(elements);
  await story.pass(SECOND_MS + 10);
  t.is(await story.run(lead, 'hlen', key), ':1');
  t.true(reads.length > 0 && reads.every((rows) => rows <= LOAD_BATCH_SIZE));
  return undefined;
});

test.serial('a flush takes a collection that is becoming large just now', async (t) => {
  t.timeout(BUSY_MS);
  const story = await Story.begin();
  const [key, lead, second] = story.key();
  const made = story.command(lead, 'sadd', key, ...MANY, ...MANY.map((name) => `more ${name}`));
  await story.until('the answer', () => made.answer !== undefined);
  await story.flush(second);
  await story.pass(SECOND_MS);
  t.false(story.holds(lead, key));
  t.is(await story.run(second, 'scard', key), ':0');
});

test.serial('members that were removed after a lead died while their set became large do not come back', async (t) => {
  t.timeout(BUSY_MS);
  const story = await Story.begin([STRICT_ROW]);
  const [key, lead, second] = story.key();
  await story.run(lead, 'sadd', key, ...MANY.slice(0, 500));
  await story.pass(SECOND_MS);
  const grown = story.command(second, 'sadd', key, ...MANY);
  await story.until('the answer', () => grown.answer !== undefined);
  lead.crash('process');
  await story.pass(GONE_MS);
  t.is(await story.run(second, 'srem', key, 'old1', 'old699'), ':2');
  t.is(await story.run(second, 'sadd', key, 'new'), ':1');
  lead.start();
  await story.pass(LONG_MS);
  for (const machine of story.machines) t.is(await story.run(machine, 'scard', key), ':699', machine.host);
});

test.serial('databases are swapped with their collections, small and large', async (t) => {
  t.timeout(BUSY_MS);
  const story = await Story.begin();
  const [small, lead, second] = story.key();
  const [large] = story.key();
  await story.run(lead, 'sadd', small, 'a');
  await story.run(lead, 'sadd', large, ...MANY);
  await story.swap(second, 0, 1);
  t.is(await story.run(lead, 'scard', small), ':0');
  t.is(await story.run(lead, 'sadd', large, 'b'), ':1');
  await story.swap(lead, 0, 1);
  t.is(await story.run(second, 'smembers', small), 'a');
  t.is(await story.run(second, 'scard', large), ':700');
  await story.swap(lead, 0, 1);
  t.is(await story.run(second, 'smembers', large), 'b');
});

test.serial(
  'a large set is read though other replicas count its members for longer than a request may take',
  async (t) => {
    t.timeout(BUSY_MS);
    const story = await Story.begin(undefined, 3);
    const [key, lead, ...others] = story.key();
    await story.run(lead, 'sadd', key, ...MANY);
    await story.pass(SECOND_MS);
    const countedMs = story.nowMs + 3 * GONE_MS;
    for (const { node } of others) {
      const elements = node?.replica.elements;
      if (elements === undefined) return t.fail('a replica is not open');
      const known = elements.knownSummary.bind(elements);
      const summary = elements.summary.bind(elements);
      elements.knownSummary = (owner) => (story.nowMs < countedMs ? undefined : known(owner));
      elements.summary = async (owner) => {
        await story.later(Math.max(0, countedMs - story.nowMs));
        return summary(owner);
      };
    }
    t.is(await story.run(lead, 'scard', key), ':700');
  },
);
