/** Tests which data backups and exports preserve, and how they report data that they omit. */

import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import test from 'ava';
import { Redis } from 'ioredis';
import { waitUntil } from '../../../../../scripts/harness/processes/wait.js';
import { crc64 } from '../../../../../server/datatypes/rdb/crc64.js';
import { writeNewFile } from '../../../../../server/migration/import-export/new-file.js';
import { restored } from '../../datatypes/rdb/words.js';
import { addSiblings, cartwheel, FAR_MS, type Fixture, STALLED, siblingsOf, startFixture } from './fixture.js';

/** Enough elements for a collection that is stored in rows. */
const MANY = Array.from({ length: 1500 }, (_, at) => at);

/** Small and large keys with everything that the format of Redis 7.0 lacks. Returns the id of the idempotent entry. */
async function fillRecent(fixture: Fixture): Promise<unknown> {
  const { ask } = fixture;
  await ask('HSET', 'hash', 'stays', 1, 'goes', 2);
  await ask('HSET', 'large hash', 'stays', 1, 'goes', 2, ...MANY.flatMap((at) => [at, at]));
  for (const key of ['hash', 'large hash']) await ask('HPEXPIREAT', key, FAR_MS, 'FIELDS', 1, 'goes');
  await ask('PEXPIREAT', 'large hash', FAR_MS + 5);
  await Promise.all(MANY.map((at) => ask('XADD', 'large stream', `1-${at}`, 'f', at)));
  for (const at of [0, 1, 2]) await ask('XADD', 'stream', `1-${at}`, 'f', at);
  for (const key of ['stream', 'large stream']) {
    await ask('XGROUP', 'CREATE', key, 'group', 0);
    await ask('XGROUP', 'CREATECONSUMER', key, 'group', 'idle');
    await ask('XREADGROUP', 'GROUP', 'group', 'worker', 'COUNT', 3, 'STREAMS', key, '>');
    await ask('XNACK', key, 'group', 'FAIL', 'IDS', 2, '1-2', '1-0');
    await ask('XCFGSET', key, 'IDMP-DURATION', 3600);
  }
  await ask('ARSET', 'array', 7, 'x');
  await addSiblings(fixture, 'cart', ['milk', FAR_MS + 1], ['bread', 0], ['eggs', FAR_MS]);
  await ask('FUNCTION', 'LOAD', '#!lua name=lib\nredis.register_function("one", function() return 1 end)');
  return ask('XADD', 'stream', 'IDMP', 'producer', 'order', '*', 'f', 'v');
}

test.serial(
  'a backup without options keeps field TTLs, sibling TTLs, stream state, arrays and functions',
  async (t) => {
    const [source, target] = [
      await startFixture(t, { reconcile: 'siblings' }),
      await startFixture(t, { reconcile: 'siblings' }),
    ];
    const id = await fillRecent(source);
    t.like(await cartwheel('backup', source.file, '-p', source.port), { code: 0 });
    t.like(await cartwheel('import', source.file, '-p', target.port), { code: 0 });
    const queries = [
      ...['hash', 'large hash'].map((key) => ['HPEXPIRETIME', key, 'FIELDS', 2, 'stays', 'goes']),
      ...['stream', 'large stream'].map((key) => ['XINFO', 'STREAM', key, 'FULL']),
      ['PEXPIRETIME', 'large hash'],
      ['ARGET', 'array', 7],
      ['FCALL', 'one', 0],
    ];
    for (const words of queries) t.deepEqual(await target.ask(...words), await source.ask(...words), words.join(' '));
    t.is(await target.ask('XADD', 'stream', 'IDMP', 'producer', 'order', '*', 'f', 'v'), id);
    const [, ...cart] = (await target.ask('DUMP', 'cart', 'VERSION', 14)) as unknown[];
    t.deepEqual(cart, [FAR_MS, ['siblings'], ['bread', 0, 'milk', FAR_MS + 1]]);
    t.regex((await cartwheel('import', source.file, '-p', source.port)).text, /same value: 6\n/);
  },
);

test.serial('a plain DUMP and RESTORE keep field TTLs and the IDMP, XCFGSET and XNACK state of streams', async (t) => {
  const fixture = await startFixture(t, { reconcile: 'siblings' });
  const id = await fillRecent(fixture);
  const client = new Redis(Number(fixture.port));
  t.teardown(() => client.disconnect());
  for (const key of ['hash', 'large hash', 'large stream', 'stream']) {
    const stateOf = (name: string): Promise<unknown> =>
      key.endsWith('hash')
        ? client.call('HPEXPIRETIME', name, 'FIELDS', 2, 'stays', 'goes')
        : client.call('XINFO', 'STREAM', name, 'FULL');
    await client.restore('copy', 0, await client.dumpBuffer(key), 'REPLACE');
    t.deepEqual(await stateOf('copy'), await stateOf(key), key);
  }
  t.is(await client.call('XADD', 'copy', 'IDMP', 'producer', 'order', '*', 'f', 'v'), id);
});

test.serial('a backup defaults to the oldest RDB version that can hold its keys', async (t) => {
  const { ask, file, port } = await startFixture(t);
  const backUp = async (redis: string, ...options: readonly string[]): Promise<Buffer> => {
    const { code, text } = await cartwheel('backup', file + redis, '-p', port, ...options);
    t.is(code, 0);
    if (options.length === 0) t.true(text.includes(`loads in Redis ${redis} or later`), text);
    const bytes = readFileSync(file + redis);
    t.deepEqual(bytes.subarray(-8), crc64(bytes, bytes.length - 8));
    return bytes;
  };
  await ask('XADD', 'stream', '1-1', 'f', 'v');
  await ask('XGROUP', 'CREATE', 'stream', 'group', 0);
  await ask('XREADGROUP', 'GROUP', 'group', 'worker', 'STREAMS', 'stream', '>');
  // Only the newer stream format can record that a consumer has never been active.
  await ask('XGROUP', 'CREATECONSUMER', 'stream', 'group', 'idle');
  t.regex((await backUp('7.0')).toString('latin1'), /^REDIS0010/);
  t.true((await backUp('any', '--version', '8')).includes('\x15\x06stream'));
  await ask('HSET', 'hash', 'goes', 2);
  await ask('HPEXPIREAT', 'hash', FAR_MS, 'FIELDS', 1, 'goes');
  t.regex((await backUp('7.4')).toString('latin1'), /^REDIS0012/);
  await ask('ARSET', 'array', 7, 'x');
  t.regex((await backUp('8.8')).toString('latin1'), /^REDIS0012/);
});

test.serial('an export for an older Redis lists the data that it cannot represent, and fails', async (t) => {
  const fixture = await startFixture(t, { reconcile: 'siblings' });
  await fillRecent(fixture);
  const named = async (version: string): Promise<string[]> => {
    const { code, text } = await cartwheel('export', fixture.file + version, '--version', version, '-p', fixture.port);
    t.is(code, 1);
    return Array.from(
      text.matchAll(/db 0 "(.*)": .*(TTLs|XNACK|idempotency|array|siblings)/g),
      (m) => `${m[1]} ${m[2]}`,
    );
  };
  const streams = ['stream', 'large stream'].flatMap((key) => [`${key} XNACK`, `${key} idempotency`]);
  const always = ['array array', 'cart siblings', ...streams];
  t.deepEqual((await named('7.4')).sort(), [...always].sort());
  t.deepEqual((await named('7')).sort(), [...always, 'hash TTLs', 'large hash TTLs'].sort());
});

test.serial('DUMP omits a hash field that has expired', async (t) => {
  const { ask } = await startFixture(t);
  await ask('HSET', 'hash', 'stays', 1, 'goes', 2);
  await ask('HPEXPIRE', 'hash', 20, 'FIELDS', 1, 'goes');
  await waitUntil(
    'the field expires',
    60_000,
    async () => (await ask('HLEN', 'hash')) === 1 || 'the field still exists',
  );
  const [versioned] = (await ask('DUMP', 'hash', 'VERSION', 10)) as [string];
  for (const payload of [versioned, String(await ask('DUMP', 'hash'))]) {
    const value = restored(Buffer.from(payload, 'latin1'), 100);
    t.deepEqual(typeof value === 'object' && value.words.map(String), ['stays', '1']);
  }
});

test.serial('DUMP and RESTORE reject invalid versions and siblings', async (t) => {
  const { ask } = await startFixture(t);
  await ask('SADD', 'set', 'a');
  const payload = Buffer.from(String(await ask('DUMP', 'set')), 'latin1');
  await t.throwsAsync(ask('DUMP', 'set', 'VERSION', 9), { message: /from 10 to 14/ });
  await t.throwsAsync(ask('DUMP', 'set', 'VERSION'), { message: /wrong number of arguments for 'dump'/ });
  await t.throwsAsync(ask('RESTORE', 'k', 0, payload, 'SIBLING', 'v', 0), { message: /only strings/ });
  await t.throwsAsync(ask('RESTORE', 'k', 0, payload, 'SIBLING', 'v', -1), { message: /not an integer/ });
  await t.throwsAsync(ask('RESTORE', 'k', 0, payload, 'SIBLING', 'v'), { message: /syntax error/ });
  t.is(await ask('DUMP', 'k', 'VERSION', 14), null);
});

test.serial('a backup of release 0.3.0 restores, with the TTL of the key on every sibling', async (t) => {
  const fixture = await startFixture(t, { reconcile: 'siblings' });
  writeFileSync(fixture.file, Buffer.from(RELEASED_BACKUP, 'base64'));
  t.like(await cartwheel('import', fixture.file, '-p', fixture.port), { code: 0 });
  t.deepEqual(await siblingsOf(fixture, 'cart'), ['bread', 'milk']);
  t.deepEqual(((await fixture.ask('DUMP', 'cart', 'VERSION', 14)) as unknown[])[3], ['milk', FAR_MS]);
  t.deepEqual(await fixture.ask('HPEXPIRETIME', 'hash', 'FIELDS', 2, 'stays', 'goes'), [-1, FAR_MS]);
  t.is(await fixture.ask('XLEN', 'stream'), 1);
  t.is(await fixture.ask('ARGET', 'array', 7), 'x');
});

/** Written by `cartwheel export --version 8` of that release. */
const RELEASED_BACKUP =
  'UkVESVMwMDEy+glyZWRpcy12ZXIGNy4wLjE1/gAYBGhhc2gA2MMsuwMAAAIABXN0YXlzwAEBBGdvZXPAAhMGc3RyZWFtARAAAAAAAAAAAQAAAAAAAAABHR0AAAAKAAEBAAEBAYFmAgABAgEAAQABgXYCBAH/AQEBAQEAAAEAHAVhcnJheQEABwABePoRY2FydHdoZWVsLXNpYmxpbmcEbWlsa/wA2MMsuwMAAAAEY2FydAVicmVhZP/UYbtxPrNp0g==';

for (const [command, message] of [
  [['FLUSHDB'], /database 0 was flushed during this run/],
  [['SWAPDB', 0, 1], /databases were swapped during this run/],
] as const) {
  test.serial(`a backup fails if ${command[0]} runs meanwhile`, async (t) => {
    const { ask, file, disturbed } = await startFixture(t);
    await ask('SET', 'key', 'value');
    const { code, text } = await disturbed('SCAN', () => ask(...command), 'backup', file);
    t.is(code, 1);
    t.regex(text, message);
  });
}

test.serial('a backup fails and leaves no file if its node stalls or disconnects', async (t) => {
  const { ask, file, disturbed } = await startFixture(t);
  await ask('SET', 'key', 'value');
  const cut = await disturbed('VERSION', (proxy) => proxy.cut(), 'backup', file);
  t.regex(cut.text, /has closed the connection|can't be reached/);
  const stalled = await disturbed('PING', () => STALLED, 'backup', file, '--timeout', 0.05);
  t.regex(stalled.text, /has not replied for 0.05 s/);
  t.deepEqual([cut.code, stalled.code, readdirSync(dirname(file))], [1, 1, []]);
});

test.serial('a user with the permissions of earlier releases can still back up, with a warning', async (t) => {
  const { ask, file, port } = await startFixture(t);
  await ask('SET', 'key', 'value');
  const permissions = '~* +select +dbsize +scan +dump +get +pexpiretime +hpexpiretime +function|dump'.split(' ');
  await ask('ACL', 'SETUSER', 'backup', 'on', '>secret', ...permissions);
  const { code, text } = await cartwheel('backup', file, '-p', port, '--user', 'backup', '--pass', 'secret');
  t.is(code, 0);
  t.regex(text, /would go unnoticed: NOPERM.*\n.*\nkeys written: 1\n$/);
});

test.serial('if two runs write the same file, one fails and the file stays intact', async (t) => {
  const { file } = await startFixture(t);
  const first = writeNewFile(file, async (write) => {
    await write(Buffer.from('first, '));
    await writeNewFile(file, (other) => other(Buffer.from('second')));
    await write(Buffer.from('continued'));
  });
  await t.throwsAsync(first, { message: /replaced by another run/ });
  t.is(readFileSync(file, 'utf8'), 'second');
  t.false(existsSync(`${file}.unfinished`));
});
