/** The rows of a long write reach the other sites before its header exists. */
import test from 'ava';
import { STAGED_MS_MAX } from '../../../cluster/collections/limits.js';
import { SWEEP_PERIOD_MS } from '../../../cluster/repair/tombstones/limits.js';
import { newestLiveSibling, siblingCount } from '../../../cluster/versioning/encoded.js';
import { firstExpiryMs } from '../../../cluster/versioning/expired.js';
import { sampledVariants } from '../../run-mode.js';
import { holdHeader } from '../fixtures/hold-header.js';
import { TEST_TIMEOUT_MS } from '../fixtures/test-timeout.js';
import { caughtUp, LOGGED, linkedSites, restartAll, rowsAt, SINGLE, send } from './linked-sites.js';

const COUNT = 1_100;
const namesOf = (prefix: string) => Array.from({ length: COUNT }, (_, at) => prefix + at).join(' ');
const [ADD, ADD_OTHERS] = [`sadd k ${namesOf('new')}`, `sadd k ${namesOf('other')}`];
const SITE = { ...SINGLE, ...LOGGED };
const SWEEPS_MS = 5 * SWEEP_PERIOD_MS;

const BEFORE = { missing: [], small: ['sadd k old'], deleted: [ADD_OTHERS, 'del k'] };
const MEANWHILE = {
  nothing: [],
  'a string': ['set k 1'],
  'a member': ['sadd k other'],
  'a large set': [ADD_OTHERS],
  'a deleted string': ['set k 1', 'del k'],
  'a deleted member': ['sadd k other', 'del k'],
  'a deleted large set': [ADD_OTHERS, 'del k'],
  'a string over a large set': [ADD_OTHERS, 'set k 1'],
};
const VARIANTS = Object.entries(BEFORE).flatMap((before) => Object.entries(MEANWHILE).map((other) => [before, other]));

for (const [[state, before], [written, meanwhile]] of sampledVariants(VARIANTS, 6)) {
  test.serial(`a long write to a ${state} key keeps its elements while another site writes ${written}`, async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    const [, a, b] = await linkedSites([SITE, SITE]);
    for (const line of before) await send(a, line);
    await caughtUp(a, b);
    const hold = holdHeader(t, a);
    const request = a.command(a.node(1), ...ADD.split(' '));
    await a.until('the rows', () => hold.isStaged);
    await caughtUp(a, b);
    for (const line of meanwhile) await send(b, line);
    await a.advance(SWEEPS_MS);
    hold.isHeld = false;
    await a.until('the reply', () => request.answer !== undefined);
    t.is(request.answer, `:${COUNT}`);
    await a.advance(SWEEPS_MS);
    for (const site of [a, b]) t.is((await send(site, 'smembers k')).match(/new/g)?.length, COUNT);
  });
}

const FIELDS = `${namesOf('new').replaceAll(' ', ' 1 ')} 1`;
const HASHES = [`hset source ${FIELDS}`, 'copy source k'];

for (const [change, before, meanwhile] of sampledVariants<[string, string[], string]>(
  [
    ['deletes the key', [], 'del k'],
    ['adds a field after the key has expired', ['expire k 5'], 'hset k other 1'],
    ['sweeps an expired field', ['hexpire k 5 fields 1 new1'], 'hlen k'],
    ['sets the TTL of a field', [], 'hexpire k 9000 fields 1 new1'],
    ['deletes a field', [], 'hdel k new1'],
    ['deletes all fields', [], `hdel k ${namesOf('new')}`],
  ],
  2,
)) {
  test.serial(`a long RENAME over a hash keeps its fields while another site ${change}`, async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    const [, a, b] = await linkedSites([SITE, SITE]);
    for (const line of [...HASHES, 'hset k old 1', ...before]) await send(a, line);
    const hold = holdHeader(t, a);
    const request = a.command(a.node(1), 'rename', 'source', 'k');
    await a.until('the rows', () => hold.isStaged);
    // The horizon passes the staged rows.
    await a.advance(SWEEPS_MS);
    await send(b, meanwhile);
    hold.isHeld = false;
    await a.until('the reply', () => request.answer !== undefined);
    await a.advance(SWEEPS_MS);
    for (const site of [a, b]) {
      const fields = await send(site, 'hkeys k');
      t.is(fields.match(/new/g)?.length, COUNT);
      t.false(fields.includes('old'));
    }
  });
}

test.serial('a header is not overdue beyond a network partition, however long that lasts', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const [area, site] = await linkedSites([{ nodes: 5, ...LOGGED }]);
  const [key, leader, second, third] = site.key();
  const source = `{${key}}source`;
  await site.run(leader, 'sadd', source, ...namesOf('new').split(' '));
  await site.run(leader, 'sadd', key, ...namesOf('old').split(' '));
  await site.advance(SWEEPS_MS);
  const hold = holdHeader(t, site);
  const request = site.command(leader, 'copy', source, key, 'replace');
  await site.until('the rows', () => hold.isStaged);
  await site.advance(300);
  const far = [third, site.another(leader, second, third)];
  for (const machine of site.machines) if (!far.includes(machine)) for (const other of far) site.cut(machine, other);
  hold.isHeld = false;
  await site.advance(SWEEP_PERIOD_MS);
  t.is(request.answer, ':1');
  await area.skip(STAGED_MS_MAX);
  await site.advance(SWEEPS_MS);
  site.heal();
  await site.advance(SWEEPS_MS);
  t.is((await site.run(leader, 'smembers', key)).match(/new/g)?.length, COUNT);
});

test.serial('all sites delete the rows of an abandoned write once its header is overdue', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const [area, a, b] = await linkedSites([SITE, SITE]);
  const countRows = async () => [...(await rowsAt(b)).values()].filter((row) => newestLiveSibling(row, 0) >= 0).length;
  const hold = holdHeader(t, a);
  a.command(a.node(1), ...ADD.split(' '));
  await a.until('the rows', () => hold.isStaged);
  await restartAll(a);
  await a.advance(SWEEPS_MS);
  t.is(await countRows(), COUNT);
  await area.skip(STAGED_MS_MAX);
  await a.advance(SWEEPS_MS);
  t.is(await countRows(), 0);
});

const ENTRIES = Array.from({ length: COUNT }, (_, at) => `xadd k 1-${at + 1} new ${at}`);

for (const [change, before, meanwhile, read, count] of sampledVariants<[string, string[], string[], string, number]>(
  [
    ['deletes a stream entry', ENTRIES, ['xdel k 1-1'], 'xrange k - +', COUNT - 1],
    ['replaces a set', [ADD], ['del k', ADD_OTHERS], 'smembers k', COUNT],
    ['writes a set again', [ADD], ['del k', ADD], 'smembers k', COUNT],
    ['deletes a field', [`hset k ${FIELDS}`], ['hdel k new1'], 'hgetall k', COUNT - 1],
  ],
  4,
)) {
  test.serial(`an abandoned COPY of the same elements has no effect while another site ${change}`, async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    const [area, a, b] = await linkedSites([SITE, SITE]);
    for (const key of [' source ', ' k ']) for (const line of before) await send(a, line.replace(' k ', key));
    await caughtUp(a, b);
    const hold = holdHeader(t, a);
    a.command(a.node(1), 'copy', 'source', 'k', 'replace');
    await a.until('the rows', () => hold.isStaged);
    await caughtUp(a, b);
    a.node(1).crash('process');
    for (const line of meanwhile) await send(b, line);
    await a.small.open();
    for (const skippedMs of [0, STAGED_MS_MAX]) {
      await area.skip(skippedMs);
      await a.advance(SWEEPS_MS);
      for (const site of [a, b]) t.is((await send(site, read)).match(/new|other/g)?.length, count);
    }
  });
}

const GROW = `hset k ${FIELDS.replaceAll('new', 'other')}`;

for (const [change, before, meanwhile, value] of sampledVariants(
  [
    ['an increment', 'hset k old 1', 'hincrby k new1 5', '6'],
    ['a TTL', 'hset k new1 2', 'hexpire k 9000 fields 1 new1', '1'],
    ['a deleted count', 'hincrby k new1 2', 'hdel k new1', '1'],
  ],
  3,
)) {
  test.serial(`a long COPY keeps its fields while another site converts a hash with ${change}`, async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    const [, a, b] = await linkedSites([SITE, SITE]);
    for (const line of [HASHES[0], before]) await send(a, line);
    const hold = holdHeader(t, a);
    a.command(a.node(1), 'copy', 'source', 'k', 'replace');
    await a.until('the rows', () => hold.isStaged);
    await caughtUp(a, b);
    for (const line of [meanwhile, GROW]) await send(b, line);
    hold.isHeld = false;
    await a.advance(SWEEPS_MS);
    for (const site of [a, b]) t.is(await send(site, 'hget k new1'), value);
  });
}

test.serial('a long write keeps its elements while another site converts a key with a full clock', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const [, a, b] = await linkedSites([SITE, SITE]);
  const clockEntriesMax = 3;
  b.node(1).options = { ...b.node(1).options, clockEntriesMax };
  await send(b, `sadd k ${namesOf('old')}`);
  for (let writers = 0; writers < clockEntriesMax; writers++) {
    await restartAll(b);
    await send(b, 'set k 1');
  }
  await send(b, 'del k');
  await caughtUp(a, b);
  const hold = holdHeader(t, a);
  a.command(a.node(1), ...ADD.split(' '));
  await a.until('the rows', () => hold.isStaged);
  // The horizon passes the staged rows.
  await a.advance(SWEEPS_MS);
  await send(b, ADD_OTHERS);
  hold.isHeld = false;
  await a.advance(SWEEPS_MS);
  for (const site of [a, b]) t.is(await send(site, 'scard k'), `:${2 * COUNT}`);
});

for (const [type, add, remove, elementsOf, read] of [
  ['set', 'sadd', 'srem', (names: string) => names, 'sismember'],
  ['hash', 'hset', 'hdel', (names: string) => `${names.replaceAll(' ', ' 1 ')} 1`, 'hexists'],
] as const) {
  test.serial(`a growing ${type} keeps an element whose deleted row has a pending version`, async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    const [area, a, b] = await linkedSites([SITE, SITE]);
    const grow = `${add} k ${elementsOf(namesOf('other'))}`;
    await send(a, `${add} source ${elementsOf(namesOf('new'))}`);
    await send(a, `${add} k ${elementsOf('new1')}`);
    await caughtUp(a, b);
    // The string forgets the removal, so the newer small version keeps the element.
    area.cut(a, b, SWEEP_PERIOD_MS);
    for (const line of [grow, `${remove} k new1`, 'set k 1']) await send(a, line);
    await a.advance(1_000);
    await send(b, `${add} k ${elementsOf('late')}`);
    await a.advance(SWEEPS_MS);
    const hold = holdHeader(t, a);
    a.command(a.node(1), 'copy', 'source', 'k', 'replace');
    await a.until('the rows', () => hold.isStaged);
    await caughtUp(a, b);
    await restartAll(a);
    t.is(await send(b, `${read} k new1`), ':1');
    await send(b, grow);
    await a.advance(SWEEPS_MS);
    for (const site of [a, b]) t.is(await send(site, `${read} k new1`), ':1');
  });
}

for (const [state, before, meanwhile] of sampledVariants<[string, string[], string[]]>(
  [
    ['has expired', [`pexpire k ${SWEEPS_MS + 2_000}`], []],
    ['has become a string', [], ['set k 1']],
    ['has become a small hash', [], ['del k', 'hset k other 1']],
  ],
  3,
)) {
  test.serial(`a long RENAME keeps a field whose old version expires after the key ${state}`, async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    const [, a, b] = await linkedSites([SITE, SITE]);
    for (const line of [...HASHES, `hpexpire k ${SWEEPS_MS + 4_000} fields 1 new1`, ...before]) await send(a, line);
    const hold = holdHeader(t, a);
    a.command(a.node(1), 'rename', 'source', 'k');
    await a.until('the rows', () => hold.isStaged);
    await a.advance(SWEEPS_MS);
    for (const line of meanwhile) await send(b, line);
    await a.advance(SWEEPS_MS);
    hold.isHeld = false;
    await a.advance(SWEEPS_MS);
    for (const site of [a, b]) t.is(await send(site, 'hget k new1'), '1');
  });
}

test.serial('an abandoned COPY is swept even if all its rows also have a visible version', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const [area, a, b] = await linkedSites([SITE, SITE]);
  const countShared = async () => [...(await rowsAt(b)).values()].filter((row) => siblingCount(row) > 1).length;
  for (const line of HASHES) await send(a, line);
  const hold = holdHeader(t, a);
  a.command(a.node(1), 'copy', 'source', 'k', 'replace');
  await a.until('the rows', () => hold.isStaged);
  await restartAll(a);
  await a.advance(SWEEPS_MS);
  t.is(await send(a, 'hlen k'), `:${COUNT}`);
  t.is(await countShared(), COUNT);
  await area.skip(STAGED_MS_MAX);
  await a.advance(SWEEPS_MS);
  t.is(await countShared(), 0);
  for (const site of [a, b]) t.is(await send(site, 'hlen k'), `:${COUNT}`);
});

test.serial('a field is swept when a TTL ends that was set concurrently with a COPY over its hash', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const [area, a, b] = await linkedSites([SITE, SITE]);
  for (const line of HASHES) await send(a, line);
  await a.advance(SWEEPS_MS);
  area.cut(a, b, SWEEP_PERIOD_MS);
  await send(a, 'copy source k replace');
  await send(b, `hpexpire k ${SWEEPS_MS} fields 1 new1`);
  await a.advance(3 * SWEEPS_MS);
  for (const site of [a, b]) t.is(await send(site, 'hlen k'), `:${COUNT - 1}`);
});

/** Leaves the TTL of a field of `k` in a tombstone, beside a copied value. It ends `SWEEPS_MS` later. */
async function withDetachedTtl(...before: readonly string[]) {
  const [area, a, b] = await linkedSites([SITE, SITE]);
  for (const line of [...HASHES, ...before]) await send(a, line);
  await a.advance(SWEEPS_MS);
  area.cut(a, b, SWEEP_PERIOD_MS);
  await send(a, 'copy source k replace');
  await send(b, `hpexpire k ${2 * SWEEPS_MS} fields 1 new1`);
  await a.advance(SWEEPS_MS);
  return [a, b];
}

test.serial('a field with a longer TTL of its own is swept when a TTL in a tombstone ends', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const [a, b] = await withDetachedTtl('hexpire source 9000 fields 1 new1');
  await a.advance(3 * SWEEPS_MS);
  for (const site of [a, b]) t.is(await send(site, 'hlen k'), `:${COUNT - 1}`);
});

test.serial('a COPY removes a TTL in a tombstone', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const [a, b] = await withDetachedTtl();
  await send(a, 'copy source k replace');
  t.is(await send(a, 'httl k fields 1 new1'), ':-1');
  await a.advance(2 * SWEEPS_MS);
  for (const site of [b, a]) {
    t.is(await send(site, 'hget k new1'), '1');
    t.is([...(await rowsAt(site)).values()].filter((row) => firstExpiryMs(row) !== 0).length, 0);
  }
});
