/** Tests restores that are interrupted, or whose target cluster already has keys, rejects keys or loses them. */
import test, { type ExecutionContext } from 'ava';
import { waitUntil } from '../../../../../scripts/harness/processes/wait.js';
import { longTest } from '../../../../long-test.js';
import { addSiblings, cartwheel, FAR_MS, type Fixture, STALLED, siblingsOf, startFixture } from './fixture.js';

/** Over 128 KiB together, so that the list is restored in three steps. */
const ELEMENTS = Array.from({ length: 5000 }, (_, at) => `element ${at}.`.padEnd(40));
const IN_LAST_STEP = 'element 4000.';

async function backUp(t: ExecutionContext, { file, port }: Fixture): Promise<void> {
  t.like(await cartwheel('backup', file, '-p', port), { code: 0 });
}

const restore = ({ file, port }: Fixture, ...options: string[]) => cartwheel('import', file, '-p', port, ...options);
const reasons = (text: string): string[] =>
  Array.from(text.matchAll(/import: ((?:db|library) .*)/g), (m) => m[1]).sort();

test.serial('existing keys and libraries that differ are reported, and kept unless --replace is given', async (t) => {
  const fixture = await startFixture(t);
  const { ask } = fixture;
  const library = (result: number) => `#!lua name=lib\nredis.register_function("f", function() return ${result} end)`;
  await ask('MSET', 'same', 1, 'value', 1, 'ttl', 1, 'type', 1);
  await ask('RPUSH', 'list', 'a', 'b');
  await ask('HSET', 'fields', 'a', 1, 'b', 2);
  await ask('ZADD', 'zset', 1, 'a');
  await ask('XADD', 'stream', '1-1', 'f', 'v');
  await ask('FUNCTION', 'LOAD', library(1));
  await backUp(t, fixture);
  t.like(await restore(fixture), { code: 0 });
  await ask('MSET', 'value', 2, 'extra', 1);
  await ask('PEXPIREAT', 'ttl', FAR_MS);
  await ask('DEL', 'type');
  await ask('SADD', 'type', 1);
  await ask('RPOP', 'list');
  await ask('HPEXPIREAT', 'fields', FAR_MS, 'FIELDS', 1, 'a');
  await ask('ZADD', 'zset', 2, 'a');
  await ask('XGROUP', 'CREATE', 'stream', 'group', 0);
  await ask('FUNCTION', 'LOAD', 'REPLACE', library(2));
  const { code, text } = await restore(fixture);
  t.is(code, 1);
  t.deepEqual(reasons(text), [
    'db 0 "fields": the cluster has it with other field TTLs',
    'db 0 "list": the cluster has it with fewer elements',
    'db 0 "stream": the cluster has it with other entries, groups or idempotency state',
    'db 0 "ttl": the cluster has it with another TTL',
    'db 0 "type": the cluster has it with another type: set, not string',
    'db 0 "value": the cluster has it with another value',
    'db 0 "zset": the cluster has it with other elements',
    'library "#!lua name=lib": the cluster has it with different code',
  ]);
  t.regex(text, /keys not in the file were kept\): db0\n/);
  t.is(await ask('GET', 'value'), '2');
  t.like(await restore(fixture, '--replace'), { code: 0 });
  t.like(await restore(fixture), { code: 0 });
});

test.serial('a key that a client writes into an empty database during the restore is reported', async (t) => {
  const fixture = await startFixture(t);
  await fixture.ask('MSET', 'a', 1, 'b', 1);
  await backUp(t, fixture);
  await fixture.ask('FLUSHALL');
  const { code, text } = await fixture.disturbed('FILL', () => fixture.ask('SET', 'b', 2), 'import', fixture.file);
  t.deepEqual([code, reasons(text)], [1, ['db 0 "b": the cluster has it with another value']]);
});

test.serial('--replace leaves exactly the siblings of the backup, however often it runs', async (t) => {
  const fixture = await startFixture(t, { reconcile: 'siblings' });
  await addSiblings(fixture, 'one', ['alone', 0]);
  await addSiblings(fixture, 'three', ['a', 0], ['b', 0], ['c', 0]);
  await backUp(t, fixture);
  for (const key of ['one', 'three']) await fixture.ask('SET', key, 'later');
  t.is(reasons((await restore(fixture)).text).filter((line) => line.endsWith('other siblings')).length, 2);
  for (let run = 0; run < 2; run++) t.like(await restore(fixture, '--replace'), { code: 0 });
  t.deepEqual([await siblingsOf(fixture, 'one'), await siblingsOf(fixture, 'three')], [['alone'], ['c', 'b', 'a']]);
});

longTest(
  'a key that has expired in the file is reported if the cluster has it, and --replace deletes it',
  async (t) => {
    const fixture = await startFixture(t, { reconcile: 'siblings' });
    const { ask } = fixture;
    // The backup has to read the keys before they expire. On a slow machine it gets more time.
    let expiryMs = 0;
    for (let ttlMs = 300; expiryMs <= Date.now(); ttlMs *= 2) {
      expiryMs = Date.now() + ttlMs;
      await ask('FLUSHALL');
      await ask('SET', 'session', 'old', 'PXAT', expiryMs);
      await addSiblings(fixture, 'cart', ['lasting', 0], ['brief', expiryMs]);
      await cartwheel('backup', `${fixture.file}${expiryMs}`, '-p', fixture.port);
    }
    const later = { ...fixture, file: `${fixture.file}${expiryMs}` };
    await waitUntil('the keys expire', 120_000, async () => Date.now() > expiryMs || 'not yet');
    await ask('FLUSHALL');
    await ask('SET', 'session', 'stale');
    const { code, text } = await restore(later);
    t.deepEqual([code, reasons(text)], [1, ['db 0 "session": it has expired in the file, but the cluster has it']]);
    t.like(await restore(later, '--replace'), { code: 0 });
    t.deepEqual([await ask('EXISTS', 'session'), await siblingsOf(fixture, 'cart')], [0, ['lasting']]);
  },
);

test.serial('a second run completes a large collection that the first left partial', async (t) => {
  const fixture = await startFixture(t);
  const { ask, file, disturbed } = fixture;
  await ask('RPUSH', 'list', ...ELEMENTS);
  await backUp(t, fixture);
  await ask('FLUSHALL');
  const first = await disturbed(IN_LAST_STEP, (proxy) => proxy.cut(), 'import', file);
  t.is(first.code, 1);
  t.regex(first.text, /The import is incomplete/);
  t.is(await ask('LLEN', 'list'), 4000);
  t.like(await restore(fixture), { code: 0 });
  t.deepEqual([await ask('LRANGE', 'list', 0, -1), await ask('TTL', 'list')], [ELEMENTS, -1]);
});

test.serial('a large collection that disappears between two steps is reported', async (t) => {
  const fixture = await startFixture(t);
  await fixture.ask('RPUSH', 'list', ...ELEMENTS);
  await backUp(t, fixture);
  const vanish = () => fixture.ask('DEL', 'list');
  const { code, text } = await fixture.disturbed(IN_LAST_STEP, vanish, 'import', fixture.file, '--replace');
  t.deepEqual([code, reasons(text)], [1, ['db 0 "list": it was deleted, evicted or changed while it was written']]);
});

test.serial('a flush during a restore fails it, and the lost keys are reported', async (t) => {
  const fixture = await startFixture(t);
  const { ask } = fixture;
  await ask('SET', 'early', 1);
  await ask('SELECT', 1);
  await ask('SET', 'late', 1);
  await backUp(t, fixture);
  const { code, text } = await fixture.disturbed('late', () => ask('FLUSHALL'), 'import', fixture.file, '--replace');
  t.deepEqual([code, reasons(text)], [1, ['db 0 "early": it is missing after the import']]);
  t.regex(text, /all databases were flushed during the import/);
});

test.serial('a restore fails if its node stalls', async (t) => {
  const fixture = await startFixture(t);
  await backUp(t, fixture);
  const { code, text } = await fixture.disturbed('PING', () => STALLED, 'import', fixture.file, '--timeout', 0.05);
  t.is(code, 1);
  t.regex(text, /has not replied for 0.05 s/);
});

test.serial('rejected keys are counted, and the first 100 are listed, or all with --list-all', async (t) => {
  const fixture = await startFixture(t);
  await fixture.ask('MSET', 'allowed', 1, ...Array.from({ length: 120 }, (_, at) => [`secret:${at}`, 1]).flat());
  await backUp(t, fixture);
  await fixture.ask('FLUSHALL');
  await fixture.ask('ACL', 'SETUSER', 'limited', 'on', '>secret', '~allowed', '+@all');
  const login = ['--user', 'limited', '--pass', 'secret'];
  const { code, text } = await restore(fixture, ...login);
  t.deepEqual([code, reasons(text).length, await fixture.ask('KEYS', '*')], [1, 100, ['allowed']]);
  t.regex(text, /keys refused: 120\n.*and 20 more/);
  t.is(reasons((await restore(fixture, ...login, '--list-all')).text).length, 120);
});
