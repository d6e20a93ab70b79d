/** Tests how a node serves clients right after starting on existing data. */
import test from 'ava';
import { NodeTimers } from '../../../../cluster/ports/node-timers.js';
import type { Store, StoreScan } from '../../../../cluster/ports/store.js';
import { STORAGE_KIND } from '../../../../cluster/storage/disk/layout.js';
import { MemoryStore } from '../../../simulation/world/memory-store.js';
import { bulk, LiveServer } from './live-server.js';

const KEYS = 100;
const MEMBERS = 600;
const OPTIONS = { partitions: 16, durability: 'log' };

/** A store whose data scans block until `release` is called. */
class SlowScans implements Store {
  readonly diskSpace = { isLow: false };
  readonly #inner: Store;
  readonly #released: Promise<void>;
  release: () => void = () => undefined;

  constructor(inner: Store) {
    this.#inner = inner;
    this.#released = new Promise((resolve) => {
      this.release = resolve;
    });
  }

  readonly get: Store['get'] = (key, done) => this.#inner.get(key, done);
  readonly write: Store['write'] = (writes, sync, done) => this.#inner.write(writes, sync, done);
  readonly close: Store['close'] = () => this.#inner.close();

  scan(from: Buffer, to: Buffer): StoreScan {
    const scan = this.#inner.scan(from, to);
    if (from[0] !== STORAGE_KIND.data) return scan;
    return { close: () => scan.close(), next: (count) => this.#released.then(() => scan.next(count)) };
  }
}

test('after a crash, a node serves commands before it has built its Merkle trees and counted its keys', async (t) => {
  const timers = new NodeTimers();
  const before = new MemoryStore(timers);
  const killed = await LiveServer.start(OPTIONS, undefined, before);
  const writer = await killed.connect();
  for (let i = 0; i < KEYS; i++) t.is(await writer.ask(`SET key:${i} value:${i}`), '+OK\r\n');
  // Snapshot the disk before the clean shutdown, to simulate a crash.
  const rows = new Map(before.disk.rows);
  writer.close();
  await killed.stop();

  const store = new SlowScans(new MemoryStore(timers, { disk: { rows, unsynced: [], synced: rows } }));
  const live = await LiveServer.start(OPTIONS, undefined, store);
  t.teardown(() => live.stop());
  const client = await live.connect();
  t.is(await client.ask('PING'), '+PONG\r\n');
  for (let i = 0; i < KEYS; i += 2) t.is(await client.ask(`GET key:${i}`), bulk(`value:${i}`));
  t.is(await client.ask('GET absent'), '$-1\r\n');
  t.is(await client.ask('SET key:1 later'), '+OK\r\n');
  t.is(await client.ask('GET key:1'), bulk('later'));
  t.regex(await client.ask('INFO dynamo'), /\r\nwarm:0\r\n/);
  t.regex(await client.ask('DYNAMO SYNC'), /\r\npartitions\r\n:16\r\n\$5\r\nbuilt\r\n:0\r\n/);

  store.release();
  await live.server.node.replica.whenWarm();
  t.is(await client.ask('DBSIZE'), `:${KEYS}\r\n`);
  t.is(await client.ask('GET key:1'), bulk('later'));
  t.regex(await client.ask('DYNAMO SYNC'), /\r\npartitions\r\n:16\r\n\$5\r\nbuilt\r\n:16\r\n/);
});

test('after a clean stop, a node has its Merkle trees without reading its rows', async (t) => {
  const timers = new NodeTimers();
  const before = new MemoryStore(timers);
  const stopped = await LiveServer.start(OPTIONS, undefined, before);
  const writer = await stopped.connect();
  for (let i = 0; i < KEYS; i++) t.is(await writer.ask(`SET key:${i} value:${i}`), '+OK\r\n');
  writer.close();
  await stopped.stop();

  const store = new SlowScans(new MemoryStore(timers, { disk: before.disk }));
  const live = await LiveServer.start(OPTIONS, undefined, store);
  t.teardown(() => live.stop());
  const client = await live.connect();
  t.regex(await client.ask('DYNAMO SYNC'), /\r\npartitions\r\n:16\r\n\$5\r\nbuilt\r\n:16\r\n/);
  t.is(await client.ask('DBSIZE'), `:${KEYS}\r\n`);
  store.release();
});

test('a collection deleted and recreated before the startup scan does not regain its old elements', async (t) => {
  const timers = new NodeTimers();
  const before = new MemoryStore(timers);
  const killed = await LiveServer.start(OPTIONS, undefined, before);
  const members = (name: string): string => Array.from({ length: MEMBERS }, (_, at) => `${name}${at}`).join(' ');
  const writer = await killed.connect();
  for (const key of ['a', 'b', 'c']) t.is(await writer.ask(`SADD ${key} ${members('old')}`), `:${MEMBERS}\r\n`);
  const rows = new Map(before.disk.rows);
  writer.close();
  await killed.stop();

  const store = new SlowScans(new MemoryStore(timers, { disk: { rows, unsynced: [], synced: rows } }));
  const live = await LiveServer.start(OPTIONS, undefined, store);
  t.teardown(() => live.stop());
  const client = await live.connect();
  const made = client.ask(`DEL a\r\nSADD a ${members('new')}\r\nSET b v\r\nDEL b\r\nSADD b ${members('new')}`);
  // If the commands did not wait for the startup scan, they would finish during this round trip.
  await (await live.connect()).ask('PING');
  store.release();
  t.is(await made, `:1\r\n:${MEMBERS}\r\n+OK\r\n:1\r\n:${MEMBERS}\r\n`);
  for (const key of ['a', 'b', 'c']) t.is(await client.ask(`SCARD ${key}`), `:${MEMBERS}\r\n`);
});
