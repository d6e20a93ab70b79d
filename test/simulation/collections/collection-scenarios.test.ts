/**
 * Scripted scenarios for small and large collections, with nodes that are partitioned, crash or return with stale data.
 */
import test from 'ava';
import { LOAD_BATCH_SIZE } from '../../../cluster/collections/limits.js';
import { CHANGED_MAX } from '../../../cluster/storage/counts/changed-rows.js';
import { BUFFER } from '../../../cluster/storage/replica/replica.js';
import { encodeObject } from '../../../cluster/versioning/codec.js';
import { newestDot } from '../../../cluster/versioning/encoded.js';
import { longTest } from '../../long-test.js';
import { recordReads } from '../fixtures/element-reads.js';
import { Scenario } from '../fixtures/scenario.js';
import { STRICT_ROW } from '../fixtures/small-cluster.js';
import { TEST_TIMEOUT_MS } from '../fixtures/test-timeout.js';

const SECOND_MS = 1_000;
/** Long enough to detect that a node is down or up again. */
const DETECTION_MS = 3_000;
/** Long enough for the rows of a deleted collection to be swept. */
const LONG_MS = 15_000;
const MANY = Array.from({ length: 700 }, (_, at) => `old${at}`);

test.serial('a node that reconnects late does not resurrect members of a deleted set', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const scenario = await Scenario.begin();
  for (const members of [['a', 'b'], MANY]) {
    const [key, leader, , late] = scenario.key();
    await scenario.run(leader, 'sadd', key, ...members);
    await scenario.advance(SECOND_MS);
    scenario.cutOff(late);
    await scenario.advance(DETECTION_MS);
    t.is(await scenario.run(leader, 'del', key), ':1');
    await scenario.advance(LONG_MS);
    scenario.heal();
    await scenario.advance(DETECTION_MS);
    t.is(await scenario.run(late, 'smembers', key), '*0');
    t.is(await scenario.run(late, 'sadd', key, 'new'), ':1');
    await scenario.advance(LONG_MS);
    for (const machine of scenario.machines) t.is(await scenario.run(machine, 'smembers', key), 'new', machine.host);
  }
});

longTest('a set that replaces a deleted large set reads none of the old rows', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const scenario = await Scenario.begin();
  const [key, leader] = scenario.key();
  const elements = leader.node?.replica.elements;
  if (elements === undefined) return t.fail('the leader is not running');
  const old = Array.from({ length: 3_000 }, (_, at) => `gone${at}`);
  await scenario.run(leader, 'sadd', key, ...old);
  t.is(await scenario.run(leader, 'scard', key), ':3000');
  const reads = recordReads(elements);
  t.is(await scenario.run(leader, 'del', key), ':1');
  await scenario.run(leader, 'sadd', key, ...MANY);
  t.is(await scenario.run(leader, 'srem', key, 'old1', 'gone1'), ':1');
  t.is(await scenario.run(leader, 'scard', key), ':699');
  t.deepEqual(reads, []);
  // Meanwhile the old rows are swept in batches.
  for (let passed = 0; passed < 3 * LONG_MS; passed += SECOND_MS) {
    await scenario.advance(SECOND_MS);
    t.is(await scenario.run(leader, 'scard', key), ':699');
  }
  t.deepEqual(
    reads.filter((rows) => rows > 256),
    [],
    'only the sweep has read rows',
  );
  for (const machine of scenario.machines) t.is(await scenario.run(machine, 'scard', key), ':699', machine.host);
  const members = (await scenario.run(leader, 'smembers', key)).split(' ').sort();
  t.deepEqual(members, MANY.filter((name) => name !== 'old1').sort());
});

test.serial(
  'replicas that differ only in leftover rows of a deleted set need no sync to serve the new set',
  async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    const scenario = await Scenario.begin();
    const [key, leader, ...others] = scenario.key();
    const replica = leader.node?.replica;
    await scenario.run(leader, 'sadd', key, ...MANY.map((name) => `gone ${name}`));
    const owner = replica?.elements.owners().find((address) => address.key === key);
    if (replica === undefined || owner === undefined) return t.fail('the set has no rows');
    t.is(await scenario.run(leader, 'del', key), ':1');
    const rows = await scenario.waitFor(replica.elements.read(owner, { limit: 100 }));
    t.is(rows.length, 100);
    // Write tombstones for these rows on the leader only.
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
      if (elements === undefined || read === undefined) return t.fail('a node is not running');
      elements.read = (...requests) => {
        reads++;
        return read(...requests);
      };
    }
    t.is(await scenario.run(leader, 'sadd', key, ...MANY), ':700');
    t.is(await scenario.run(leader, 'srem', key, 'old1'), ':1');
    t.is(await scenario.run(leader, 'scard', key), ':699');
    t.is(reads, 0);
  },
);

test.serial('commands queue in order while a new leader loads a large set from disk', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const scenario = await Scenario.begin();
  const [key, leader, second, third] = scenario.key();
  await scenario.run(leader, 'sadd', key, ...MANY);
  const elements = second.node?.replica.elements;
  if (elements === undefined) return t.fail('the next leader is not running');
  const read = elements.read.bind(elements);
  elements.read = async (owner, range) => {
    await scenario.sleep(4 * SECOND_MS);
    return read(owner, range);
  };
  scenario.cutOff(leader);
  await scenario.advance(DETECTION_MS);
  const requests = [
    ['scard', key],
    ['sadd', key, 'new'],
    ['srem', key, 'old1', 'old2'],
    ['scard', key],
  ].map((words) => scenario.keyFunction(third, ...words));
  await scenario.until('all replies', () => requests.every(({ answer }) => answer !== undefined));
  t.deepEqual(
    requests.map(({ answer }) => answer),
    [':700', ':1', ':2', ':699'],
  );
});

longTest(
  'forwarded commands wait while a set with thousands of members is converted to the large encoding',
  async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    const scenario = await Scenario.begin();
    const [key, leader, second, third] = scenario.key();
    const other = scenario.another(leader, second, third);
    scenario.slow(second, third);
    const members = Array.from({ length: 8_000 }, (_, at) => `m${at}`);
    const growing = scenario.command(leader, 'sadd', key, ...members);
    const sentMs = scenario.nowMs;
    t.is(await scenario.run(other, 'sadd', key, 'new'), ':1');
    t.true(scenario.nowMs - sentMs > 2 * SECOND_MS);
    t.is(await scenario.run(other, 'scard', key), ':8001');
    t.is(growing.answer, ':8000');
  },
);

longTest('a returning leader writes to a large set before it has caught up', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const scenario = await Scenario.begin();
  const [key, leader, second] = scenario.key();
  const named = (name: string, count: number): string[] => Array.from({ length: count }, (_, at) => `${name}${at}`);
  t.is(await scenario.run(leader, 'sadd', key, ...named('old', 11_000)), ':11000');
  t.is(await scenario.run(second, 'scard', key), ':11000');
  scenario.cutOff(leader);
  await scenario.advance(DETECTION_MS);
  t.is(await scenario.run(second, 'sadd', key, ...named('meanwhile', 3_000)), ':3000');
  const reads = scenario.machines.flatMap(({ node }) =>
    node === undefined ? [] : [recordReads(node.replica.elements)],
  );
  scenario.heal();
  await scenario.until(
    'the leader to be reachable',
    () => second.node?.isReachable(leader.node?.membership.self.id as never) === true,
  );
  const last = 'meanwhile2999';
  t.is(await scenario.run(second, 'sismember', key, last), ':1');
  t.is(await scenario.run(second, 'sadd', key, last, 'new'), ':1');
  t.is(await scenario.run(second, 'srem', key, last, 'old1'), ':2');
  t.is(await scenario.run(second, 'scard', key), ':13999');
  t.deepEqual(reads.flat(), [], 'no node has scanned the set');
});

test.serial('a set that is overwritten by a string and then recreated has none of its old members', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const scenario = await Scenario.begin();
  const [key, leader, , late] = scenario.key();
  await scenario.run(leader, 'sadd', key, ...MANY);
  await scenario.advance(SECOND_MS);
  scenario.cutOff(late);
  await scenario.advance(DETECTION_MS);
  for (const value of ['x', 'y']) {
    const set = scenario.set(leader, key, value);
    await scenario.until('SET', () => set.answer !== undefined);
  }
  t.is(await scenario.run(leader, 'del', key), ':1');
  t.is(await scenario.run(leader, 'sadd', key, 'b'), ':1');
  t.is(await scenario.run(leader, 'smembers', key), 'b');
  scenario.heal();
  await scenario.advance(LONG_MS);
  for (const machine of scenario.machines) t.is(await scenario.run(machine, 'smembers', key), 'b', machine.host);
  // Make the set large again, this time through the node that was partitioned.
  t.is(await scenario.run(late, 'sadd', key, ...MANY.map((name) => `new ${name}`)), ':700');
  t.is(await scenario.run(late, 'scard', key), ':701');
});

test.serial('an element pushed while another node pops the last one survives', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const scenario = await Scenario.begin();
  const [key, leader, second] = scenario.key();
  await scenario.run(leader, 'rpush', key, 'a');
  await scenario.advance(SECOND_MS);
  // Both nodes consider themselves the leader.
  scenario.cut(leader, second);
  await scenario.advance(LONG_MS);
  const popped = scenario.command(leader, 'lpop', key);
  const pushed = scenario.command(second, 'rpush', key, 'b');
  await scenario.until('both', () => popped.answer !== undefined && pushed.answer !== undefined);
  t.is(popped.answer, 'a');
  scenario.heal();
  await scenario.advance(LONG_MS);
  for (const machine of scenario.machines)
    t.is(await scenario.run(machine, 'lrange', key, '0', '-1'), 'b', machine.host);
});

test.serial(
  'a push is ordered after elements that its node missed, even if the clock of that node is behind',
  async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    const scenario = await Scenario.begin();
    const [key, leader, second] = scenario.key();
    second.skewMs = -2;
    scenario.cutOff(second);
    await scenario.advance(DETECTION_MS);
    t.is(await scenario.run(leader, 'rpush', key, 'a'), ':1');
    scenario.heal();
    await scenario.advance(SECOND_MS / 10);
    scenario.cutOff(leader);
    await scenario.advance(DETECTION_MS);
    t.is(await scenario.run(second, 'rpush', key, 'b'), ':2');
    t.is(await scenario.run(second, 'lrange', key, '0', '-1'), 'a b');
  },
);

test.serial('ZADD GT does not replace a higher score that its node has missed', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const scenario = await Scenario.begin();
  const [key, leader, second] = scenario.key();
  await scenario.run(leader, 'zadd', key, '5', 'm');
  await scenario.advance(SECOND_MS);
  scenario.cutOff(second);
  await scenario.advance(DETECTION_MS);
  await scenario.run(leader, 'zadd', key, '10', 'm');
  scenario.heal();
  await scenario.advance(SECOND_MS / 10);
  scenario.cutOff(leader);
  await scenario.advance(DETECTION_MS);
  t.is(await scenario.run(second, 'zadd', key, 'gt', '7', 'm'), ':0');
  t.is(await scenario.run(second, 'zscore', key, 'm'), '10');
});

test.serial('a set created after a flush expires on time', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const scenario = await Scenario.begin();
  for (const members of [['a'], MANY]) {
    const [key, leader, second] = scenario.key();
    await scenario.run(leader, 'sadd', key, 'before', ...MANY);
    await scenario.flush(second);
    t.is(await scenario.run(leader, 'smembers', key), '*0');
    t.is(await scenario.run(leader, 'sadd', key, ...members), `:${members.length}`);
    const expiryMs = Math.floor(scenario.nowMs) + 100;
    const expiring = scenario.change(second, key, { kind: 'expire', condition: 0, expiryMs });
    await scenario.until('the expiry', () => expiring.answer !== undefined);
    t.is(await scenario.run(second, 'scard', key), `:${members.length}`);
    await scenario.advance(100);
    for (const machine of scenario.machines) t.is(await scenario.run(machine, 'scard', key), ':0', machine.host);
  }
});

test.serial('a list loses its TTL when it becomes empty', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const scenario = await Scenario.begin();
  const [key, leader] = scenario.key();
  await scenario.run(leader, 'rpush', key, 'a');
  const expiryMs = Math.floor(scenario.nowMs) + SECOND_MS;
  const expiring = scenario.change(leader, key, { kind: 'expire', condition: 0, expiryMs });
  await scenario.until('the expiry', () => expiring.answer !== undefined);
  t.is(await scenario.run(leader, 'lpop', key), 'a');
  await scenario.run(leader, 'rpush', key, 'b');
  await scenario.advance(2 * SECOND_MS);
  t.is(await scenario.run(leader, 'lrange', key, '0', '-1'), 'b');
});

test.serial('the count of a large collection is correct after a replica missed one write', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const scenario = await Scenario.begin();
  const [key, leader, second] = scenario.key();
  await scenario.run(leader, 'sadd', key, ...MANY);
  await scenario.advance(SECOND_MS);
  scenario.cut(leader, second);
  const added = scenario.command(leader, 'sadd', key, 'one');
  await scenario.until('an answer', () => added.answer !== undefined);
  leader.crash('process');
  scenario.heal();
  await scenario.advance(DETECTION_MS);
  second.crash('process');
  second.start();
  await scenario.advance(DETECTION_MS);
  t.is(await scenario.run(second, 'scard', key), ':701');
  t.is(await scenario.run(second, 'sismember', key, 'one'), ':1');
});

longTest('a leader that was partitioned for a minute does not return elements that were already popped', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const scenario = await Scenario.begin();
  for (const elements of [MANY.slice(0, 50), MANY]) {
    const [key, leader, second, third] = scenario.key();
    await scenario.run(leader, 'rpush', key, ...elements);
    const taken = [await scenario.run(leader, 'lpop', key)];
    await scenario.advance(SECOND_MS);
    scenario.cutOff(leader);
    await scenario.advance(DETECTION_MS);
    for (let i = 0; i < 10; i++) taken.push(await scenario.run(i % 2 === 0 ? second : third, 'lpop', key));
    await scenario.advance(60 * SECOND_MS);
    scenario.heal();
    for (let i = 0; i < 10; i++) {
      const requests = [leader, second, third].map((machine) => scenario.command(machine, 'lpop', key));
      await scenario.until('all', () => requests.every(({ answer }) => answer !== undefined));
      taken.push(...requests.map(({ answer = '' }) => answer));
    }
    // Requests may fail right after the node reconnects.
    const given = taken.filter((answer) => answer.startsWith('old'));
    t.true(given.length > 30);
    t.is(new Set(given).size, given.length);
  }
});

test.serial(
  'additions on both sides of a network partition survive when the set became large on one side',
  async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    const scenario = await Scenario.begin();
    for (const isLaterSmall of [false, true]) {
      const [key, leader, second] = scenario.key();
      await scenario.run(leader, 'sadd', key, 'removed', ...MANY.slice(0, 400));
      await scenario.advance(SECOND_MS);
      scenario.cut(leader, second);
      await scenario.advance(LONG_MS);
      const grown = scenario.command(leader, 'sadd', key, ...MANY);
      if (isLaterSmall) await scenario.advance(SECOND_MS);
      const added = scenario.command(second, 'sadd', key, 'one');
      await scenario.until('both', () => grown.answer !== undefined && added.answer !== undefined);
      scenario.heal();
      await scenario.advance(LONG_MS);
      for (const machine of scenario.machines) {
        t.is(await scenario.run(machine, 'scard', key), ':702', machine.host);
        t.is(await scenario.run(machine, 'sismember', key, 'one'), ':1', machine.host);
      }
    }
  },
);

test.serial('an increment counts when its leader has a stale small version of a hash that is now large', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const scenario = await Scenario.begin();
  const [key, leader, second] = scenario.key();
  t.is(await scenario.run(leader, 'hincrby', key, 'sum', '5'), ':5');
  await scenario.advance(SECOND_MS);
  leader.crash('process');
  await scenario.advance(DETECTION_MS);
  await scenario.run(second, 'hset', key, ...MANY.flatMap((name) => [name, '1']));
  leader.start();
  await scenario.until('the leader to restart', () => leader.node !== undefined);
  let answer = '';
  // Increment as early as possible, before the leader has caught up.
  while (!answer.startsWith(':')) {
    await scenario.advance(1);
    answer = await scenario.run(leader, 'hincrby', key, 'sum', '1');
  }
  t.is(answer, ':6');
  await scenario.advance(LONG_MS);
  for (const machine of scenario.machines) t.is(await scenario.run(machine, 'hget', key, 'sum'), '6', machine.host);
});

test.serial('increments at two leaders each count once while their sorted set becomes large', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const scenario = await Scenario.begin();
  const pairs = MANY.flatMap((name) => ['0', name]);
  for (let laterMs = 1; laterMs <= 3; laterMs += 0.5) {
    const [key, leader, second, third] = scenario.key();
    const other = scenario.another(leader, second, third);
    // `other` now treats the second primary as the leader, while all other nodes still reach the first.
    scenario.cut(leader, other);
    await scenario.advance(DETECTION_MS);
    const grown = scenario.command(leader, 'zadd', key, ...pairs);
    await scenario.until('the set', () => grown.answer !== undefined);
    const first = scenario.command(leader, 'zincrby', key, '1', 'sum');
    await scenario.advance(laterMs);
    const next = scenario.command(other, 'zincrby', key, '1', 'sum');
    await scenario.until('both', () => first.answer !== undefined && next.answer !== undefined);
    scenario.heal();
    await scenario.advance(DETECTION_MS);
    for (const machine of scenario.machines)
      t.is(await scenario.run(machine, 'zscore', key, 'sum'), '2', `${laterMs} ms`);
  }
});

test.serial('an increment counts once even if its leader stalls after writing it', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const scenario = await Scenario.begin();
  const [key, leader, second, third] = scenario.key();
  const other = scenario.another(leader, second, third);
  const origin = scenario.another(leader, second, third, other);
  // `other` now treats the second primary as the leader, so two nodes write concurrently and detect the conflict.
  scenario.cut(leader, other);
  await scenario.advance(DETECTION_MS);
  const requests = [other, origin].map((machine) => scenario.command(machine, 'hincrby', key, 'sum', '1'));
  await scenario.advance(1);
  // Stall for longer than forwarded commands may be queued, but too briefly to be considered down.
  leader.freeze(700_000);
  await scenario.until('both', () => requests.every(({ answer }) => answer !== undefined));
  scenario.heal();
  await scenario.advance(DETECTION_MS);
  for (const machine of scenario.machines) t.is(await scenario.run(machine, 'hget', key, 'sum'), '2', machine.host);
});

test.serial('a large hash is deleted once all its fields have expired, even if it is never accessed', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const scenario = await Scenario.begin();
  const [key, leader] = scenario.key();
  await scenario.run(leader, 'hset', key, ...MANY.flatMap((name) => [name, 'x']));
  await scenario.run(leader, 'hpexpire', key, '1000', 'fields', `${MANY.length}`, ...MANY);
  t.true(scenario.holds(leader, key));
  await scenario.advance(2 * LONG_MS);
  t.false(scenario.holds(leader, key));
});

test.serial('a large hash responds without delay while its fields expire one by one', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const scenario = await Scenario.begin();
  const [key, leader, ...others] = scenario.key();
  await scenario.run(leader, 'hset', key, ...MANY.flatMap((name) => [name, 'x']));
  t.is(await scenario.run(leader, 'hlen', key), `:${MANY.length}`);
  const elements = leader.node?.replica.elements;
  if (elements === undefined) return t.fail('the leader is not running');
  const reads = recordReads(elements);
  const expiring = MANY.slice(0, 60);
  for (const [at, name] of expiring.entries()) {
    await scenario.run(leader, 'hpexpire', key, `${SECOND_MS + 250 * at}`, 'fields', '1', name);
  }
  for (let passed = 0; passed < 2 * LONG_MS; passed += 200) {
    await scenario.advance(200);
    const sentMs = scenario.nowMs;
    t.is(await scenario.run(leader, 'hget', key, 'old699'), 'x');
    t.true(scenario.nowMs - sentMs < 100, `${scenario.nowMs - sentMs} ms after ${passed}`);
  }
  t.deepEqual(
    reads.filter((rows) => rows > 256),
    [],
    'the loaded hash is updated without a reload',
  );
  for (const machine of [leader, ...others]) {
    t.is(await scenario.run(machine, 'hlen', key), `:${MANY.length - expiring.length}`, machine.host);
    t.is(await scenario.run(machine, 'hexists', key, 'old59'), ':0', machine.host);
  }
  return undefined;
});

longTest('a hash is reloaded in batches when very many of its fields expire at once', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const scenario = await Scenario.begin();
  const [key, leader] = scenario.key();
  const names = Array.from({ length: CHANGED_MAX + 1 }, (_, at) => `f${at}`);
  await scenario.run(leader, 'hset', key, 'stays', 'x', ...names.flatMap((name) => [name, 'x']));
  // HRANDFIELD loads the hash, whereas HLEN would use the stored count.
  await scenario.run(leader, 'hrandfield', key);
  t.is(await scenario.run(leader, 'hlen', key), `:${names.length + 1}`);
  await scenario.run(leader, 'hpexpire', key, '1000', 'fields', `${names.length}`, ...names);
  const elements = leader.node?.replica.elements;
  if (elements === undefined) return t.fail('the leader is not running');
  const reads = recordReads(elements);
  await scenario.advance(SECOND_MS + 10);
  t.regex(await scenario.run(leader, 'hrandfield', key), /stays/);
  t.is(await scenario.run(leader, 'hlen', key), ':1');
  t.true(reads.length > 0 && reads.every((rows) => rows <= LOAD_BATCH_SIZE));
  return undefined;
});

test.serial('a flush deletes a collection that is being converted to the large encoding', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const scenario = await Scenario.begin();
  const [key, leader, second] = scenario.key();
  const made = scenario.command(leader, 'sadd', key, ...MANY, ...MANY.map((name) => `more ${name}`));
  await scenario.until('the answer', () => made.answer !== undefined);
  await scenario.flush(second);
  await scenario.advance(SECOND_MS);
  t.false(scenario.holds(leader, key));
  t.is(await scenario.run(second, 'scard', key), ':0');
});

test.serial(
  'removed members stay removed when a leader that crashed while their set became large restarts',
  async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    const scenario = await Scenario.begin([STRICT_ROW]);
    const [key, leader, second] = scenario.key();
    await scenario.run(leader, 'sadd', key, ...MANY.slice(0, 500));
    await scenario.advance(SECOND_MS);
    const grown = scenario.command(second, 'sadd', key, ...MANY);
    await scenario.until('the answer', () => grown.answer !== undefined);
    leader.crash('process');
    await scenario.advance(DETECTION_MS);
    t.is(await scenario.run(second, 'srem', key, 'old1', 'old699'), ':2');
    t.is(await scenario.run(second, 'sadd', key, 'new'), ':1');
    leader.start();
    await scenario.advance(LONG_MS);
    for (const machine of scenario.machines) t.is(await scenario.run(machine, 'scard', key), ':699', machine.host);
  },
);

test.serial('SWAPDB swaps both small and large collections', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const scenario = await Scenario.begin();
  const [small, leader, second] = scenario.key();
  const [large] = scenario.key();
  await scenario.run(leader, 'sadd', small, 'a');
  await scenario.run(leader, 'sadd', large, ...MANY);
  await scenario.swap(second, 0, 1);
  t.is(await scenario.run(leader, 'scard', small), ':0');
  t.is(await scenario.run(leader, 'sadd', large, 'b'), ':1');
  await scenario.swap(leader, 0, 1);
  t.is(await scenario.run(second, 'smembers', small), 'a');
  t.is(await scenario.run(second, 'scard', large), ':700');
  await scenario.swap(leader, 0, 1);
  t.is(await scenario.run(second, 'smembers', large), 'b');
});

test.serial(
  'a large set is readable even if other replicas need longer than the request timeout to count its members',
  async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    const scenario = await Scenario.begin(undefined, 3);
    const [key, leader, ...others] = scenario.key();
    await scenario.run(leader, 'sadd', key, ...MANY);
    await scenario.advance(SECOND_MS);
    const countedMs = scenario.nowMs + 3 * DETECTION_MS;
    for (const { node } of others) {
      const elements = node?.replica.elements;
      if (elements === undefined) return t.fail('a replica is not running');
      const known = elements.knownSummary.bind(elements);
      const summary = elements.summary.bind(elements);
      elements.knownSummary = (owner) => (scenario.nowMs < countedMs ? undefined : known(owner));
      elements.summary = async (owner) => {
        await scenario.sleep(Math.max(0, countedMs - scenario.nowMs));
        return summary(owner);
      };
    }
    t.is(await scenario.run(leader, 'scard', key), ':700');
  },
);
