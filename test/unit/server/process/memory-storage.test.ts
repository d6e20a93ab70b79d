import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { removeDir } from '../../../../scripts/harness/processes/remove-dir.js';
import { waitUntil } from '../../../../scripts/harness/processes/wait.js';
import { filesOnDisk } from '../../../../server/config/config-files.js';
import { loadConfig } from '../../../../server/config/load-config.js';
import { openStore, STORE_DIR } from '../../../../server/process/open-store.js';
import { CATCH_UP_MS, temporaryDir } from '../../../integration/processes.js';
import { LiveServer } from '../commands/live-server.js';

const MB = 1024 ** 2;
const configOf = (...args: string[]) =>
  loadConfig({ argv: ['--storage', 'memory', ...args], environment: {}, files: filesOnDisk });

test('options that promise durability are refused', (t) => {
  const refused = [
    '--durability fsync',
    '--durability fsync-one',
    '--keyspace a: durability=fsync',
    '--strict yes',
    '--keyspace a: strict=yes',
    '--appendonly yes',
    '--save 60 1',
    '--site-name east --link-secret-file secret',
  ];
  for (const line of refused) t.throws(() => configOf(...line.split(' ')), { message: /needs a disk/ }, line);
  t.notThrows(() => configOf('--save', '', '--appendonly', 'no'));
});

test('a directory that holds data is refused', (t) => {
  const dir = temporaryDir();
  t.teardown(() => removeDir(dir));
  mkdirSync(join(dir, STORE_DIR));
  writeFileSync(join(dir, STORE_DIR, 'CURRENT'), '');
  t.throws(() => openStore(configOf('--dir', dir), () => undefined), { message: /holds a node's data/ });
});

test('a running node promises no durability', async (t) => {
  const live = await LiveServer.start({ storage: 'memory' });
  t.teardown(() => live.stop());
  const client = await live.connect();
  await client.ask('SET k v');
  t.regex(await client.ask('CONFIG SET appendonly yes'), /needs a disk/);
  t.regex(await client.ask('WAITAOF 1 0 0'), /appendonly is disabled/);
  t.is(await client.ask('WAITAOF 0 1 10'), '*2\r\n:0\r\n:0\r\n');
  t.regex(await client.ask('INFO persistence'), /store_engine:memory/);
});

test('a full node replies OOM, and deletions return all its memory', async (t) => {
  const live = await LiveServer.start({ storage: 'memory', maxmemory: 8 * MB });
  t.teardown(() => live.stop());
  const client = await live.connect();
  const { replica } = live.server.node;
  await replica.whenWarm();
  const keys = Array.from({ length: 16 }, (_, at) => `k${at}`);
  for (const key of keys) t.regex(await client.ask(`SETRANGE ${key} ${MB / 2} v`), /^:/);
  t.regex(await client.ask('SET more v'), /^-OOM/);
  t.is(await client.ask(`DEL ${keys.join(' ')}`), ':16\r\n');
  await waitUntil(
    'the tombstones are reaped',
    CATCH_UP_MS,
    () => replica.space.bytes === 0 || `${replica.space.bytes}`,
  );
  t.true(Number(replica.storeMemory?.bytes) < MB / 2);
  t.is(await client.ask('SET more v'), '+OK\r\n');
});

test('a store far above a lowered limit refuses growth from any source', async (t) => {
  const live = await LiveServer.start({ storage: 'memory' });
  t.teardown(() => live.stop());
  const client = await live.connect();
  for (let at = 0; at < 42; at++) await client.ask(`SETRANGE k${at} ${MB / 2} v`);
  await client.ask('CONFIG SET maxmemory 8mb');
  t.true(live.server.node.replica.health.isDiskShort);
  t.is(await client.ask('DEL k0'), ':1\r\n');
  await client.ask('CONFIG SET maxmemory 0');
  t.is(await client.ask('SET more v'), '+OK\r\n');
});
