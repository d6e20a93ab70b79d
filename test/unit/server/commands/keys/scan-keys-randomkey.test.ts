import test from 'ava';
import { longTest } from '../../../../long-test.js';
import { bulks, LiveServer } from '../live-server.js';

test('KEYS is rejected if its reply would be too large, but SCAN still works', async (t) => {
  const live = await LiveServer.start({ partitions: 8, clientOutputBufferLimit: { normal: 64 * 1024 } });
  t.teardown(() => live.stop());
  const client = await live.connect();
  const keys = Array.from({ length: 100 }, (_, index) => `${'k'.repeat(1_000)}${index}`);
  for (const key of keys) await client.ask(`SET ${key} v`);
  t.is(
    await client.ask('KEYS *'),
    '-ERR the reply would be over 65536 bytes long (client-output-buffer-limit); use SCAN\r\n',
  );
  t.regex(await client.ask('SCAN 0 COUNT 10'), /^\*2\r\n\$\d+\r\n[1-9]\d*\r\n\*10\r\n/);
  t.is(await client.ask(`KEYS ${keys[7]}`), bulks(keys[7] ?? ''));
});

longTest('a large KEYS reply is complete and followed by later replies', async (t) => {
  const live = await LiveServer.start({ partitions: 8 });
  t.teardown(() => live.stop());
  const client = await live.connect();
  const count = 12_000;
  for (let at = 0; at < count; at += 1_000) {
    const pairs = Array.from({ length: 1_000 }, (_, index) => `key:${at + index} v`);
    await client.ask(`MSET ${pairs.join(' ')}`);
  }
  const reply = await client.ask('KEYS key:*\r\nPING');
  t.true(reply.startsWith(`*${count}\r\n`) && reply.endsWith('+PONG\r\n'));
  t.is(new Set(reply.match(/key:\d+/g)).size, count);
});

test('SCAN COUNT 1 finds all keys and terminates when the client parses cursors as doubles', async (t) => {
  const live = await LiveServer.start({ partitions: 8 });
  t.teardown(() => live.stop());
  const client = await live.connect();
  const keys = Array.from({ length: 50 }, (_, index) => `key:${index}`);
  for (const key of keys) await client.ask(`SET ${key} v`);
  const seen = new Set<string>();
  let cursor = 0;
  for (let steps = 0; steps === 0 || cursor !== 0; steps++) {
    t.true(steps <= 2 * keys.length);
    const reply = await client.ask(`SCAN ${cursor} COUNT 1`);
    cursor = Number(/^\*2\r\n\$\d+\r\n(\d+)/.exec(reply)?.[1]);
    for (const key of reply.match(/key:\d+/g) ?? []) seen.add(key);
  }
  t.deepEqual([...seen].sort(), keys.sort());
});

test('an out-of-range cursor ends the scan', async (t) => {
  const live = await LiveServer.start({ partitions: 8 });
  t.teardown(() => live.stop());
  const client = await live.connect();
  await client.ask('SET key v');
  for (const cursor of [2n ** 53n, 2n ** 63n + 1n, 2n ** 64n - 1n]) {
    t.is(await client.ask(`SCAN ${cursor}`), '*2\r\n$1\r\n0\r\n*0\r\n');
  }
  t.is(await client.ask('SCAN -1'), '-ERR invalid cursor\r\n');
});

test('SCAN without COUNT gives many keys at a time, so that redis-cli --bigkeys needs few steps', async (t) => {
  const live = await LiveServer.start({ partitions: 8 });
  t.teardown(() => live.stop());
  const client = await live.connect();
  await client.ask(`MSET ${Array.from({ length: 1500 }, (_, index) => `key:${index} v`).join(' ')}`);
  const [, cursor] = /^\*2\r\n\$\d+\r\n([1-9]\d*)\r\n\*100\r\n/.exec(await client.ask('SCAN 0')) ?? [];
  t.regex(await client.ask(`SCAN ${cursor}`), /^\*2\r\n\$\d+\r\n[1-9]\d*\r\n\*1000\r\n/);
});
