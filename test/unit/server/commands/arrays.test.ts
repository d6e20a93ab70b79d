/**
 * Array behaviour that the recorded replies do not cover: large arrays, limits, keyspace events, ACLs, import and
 * export.
 */

import test, { type ExecutionContext } from 'ava';
import { NodeTimers } from '../../../../cluster/ports/node-timers.js';
import { NodeClient } from '../../../../server/client/node-client.js';
import { FileParser } from '../../../../server/datatypes/rdb/file-parser.js';
import { appendFooter } from '../../../../server/datatypes/rdb/payload.js';
import { RDB_VERSION } from '../../../../server/datatypes/rdb/rdb-codec.js';
import { KeyExport } from '../../../../server/migration/import-export/export-keys.js';
import { KeyImport } from '../../../../server/migration/import-export/import-keys.js';
import { longTest } from '../../../long-test.js';
import { MemoryStore } from '../../../simulation/world/memory-store.js';
import { restored } from '../datatypes/rdb/words.js';
import { bulk, LiveServer } from './live-server.js';

const LARGE_COUNT = 100_000;
const BATCH_SIZE = 5_000;
/** Distance between elements, chosen so that the last element is near the maximum index. */
const INDEX_STRIDE = 184_467_440_737_095n;
const INDEX_MAX = '18446744073709551614';

async function startServer(t: ExecutionContext, ...given: Parameters<typeof LiveServer.start>): Promise<LiveServer> {
  const live = await LiveServer.start(...given);
  t.teardown(() => live.stop());
  return live;
}

async function clientOf(t: ExecutionContext, { port }: LiveServer): Promise<NodeClient> {
  const client = await NodeClient.open({ host: '127.0.0.1', port, credentials: undefined, tls: undefined });
  t.teardown(() => client.close());
  return client;
}

/** Stores each number n below `count` at index n * `INDEX_STRIDE`, in shuffled order. */
async function fill(client: NodeClient, key: string, count: number): Promise<void> {
  for (let first = 0; first < count; first += BATCH_SIZE) {
    const numbers = Array.from({ length: BATCH_SIZE }, (_, at) => ((first + at) * 7_919) % count);
    await client.call('ARMSET', key, ...numbers.flatMap((number) => [`${BigInt(number) * INDEX_STRIDE}`, `${number}`]));
  }
}

async function exportKeys(client: NodeClient, version: number): Promise<readonly [KeyExport, Buffer, string[]]> {
  const losses: string[] = [];
  const pieces: Buffer[] = [];
  const keys = new KeyExport(
    client,
    async (bytes) => void pieces.push(bytes),
    version,
    (_db, name, loss) => losses.push(`${name} ${loss}`),
  );
  await keys.run(() => undefined);
  return [keys, Buffer.concat(pieces), losses];
}

longTest(
  `a sparse array of ${LARGE_COUNT} elements stays ordered, and an update writes only a few bytes`,
  async (t) => {
    const store = new MemoryStore(new NodeTimers());
    const write = store.write.bind(store);
    let storedBytes = 0;
    store.write = (rows, ...rest) => {
      for (const { value } of rows) storedBytes += value?.length ?? 0;
      write(rows, ...rest);
    };
    const client = await clientOf(t, await startServer(t, {}, undefined, store));
    await fill(client, 'long', LARGE_COUNT);
    t.is(await client.call('ARCOUNT', 'long'), LARGE_COUNT);
    t.is(String(await client.call('ARLEN', 'long')), `${BigInt(LARGE_COUNT - 1) * INDEX_STRIDE + 1n}`);
    t.is(String(await client.call('AROP', 'long', '0', INDEX_MAX, 'SUM')), `${(LARGE_COUNT * (LARGE_COUNT - 1)) / 2}`);
    t.is(
      String(await client.call('ARSCAN', 'long', `${2n * INDEX_STRIDE}`, '1')),
      `${2n * INDEX_STRIDE},2,${INDEX_STRIDE},1`,
    );
    t.deepEqual(await client.call('ARGREP', 'long', '-', '+', 'RE', '^0*3$'), [Number(3n * INDEX_STRIDE)]);
    const costs: number[] = [];
    for (let at = 1; at <= 9; at++) {
      storedBytes = 0;
      t.is(await client.call('ARSET', 'long', `${at}`, 'new'), 1);
      costs.push(storedBytes);
    }
    // Use the minimum, because the node occasionally writes unrelated rows.
    t.true(Math.min(...costs) > 0 && Math.min(...costs) < 300, `${costs}`);
    t.is(await client.call('ARDELRANGE', 'long', '1', INDEX_MAX), LARGE_COUNT - 1 + costs.length);
    t.is(await client.call('ARLEN', 'long'), 1);
  },
);

test.serial('an array too large to load still serves commands with explicit indexes', async (t) => {
  const client = await (
    await startServer(t, {}, undefined, undefined, { smallElementsMax: 8, loadedElementsMax: 200 })
  ).connect();
  await client.ask('ARINSERT k a b');
  for (let at = 2; at < 300; at++) await client.ask(`ARSET k ${at} v${at}`);
  t.regex(await client.ask('ARSCAN k 0 1'), /^-ERR this key has too many elements/);
  t.is(await client.ask('ARSET k 299 x y'), ':1\r\n');
  t.is(await client.ask('ARDEL k 0 900'), ':1\r\n');
  t.is(await client.ask('ARMGET k 0 300'), `*2\r\n$-1\r\n${bulk('y')}`);
  t.is(await client.ask('ARCOUNT k'), ':300\r\n');
  t.is(await client.ask('ARNEXT k'), ':2\r\n');
});

longTest('a large array round-trips through a Redis 8 RDB file, and a 7.0 export reports it as omitted', async (t) => {
  const client = await clientOf(t, await startServer(t));
  await fill(client, 'long', 2 * BATCH_SIZE);
  await client.call('ARSEEK', 'long', '77');
  await client.call('SET', 'text', 'x');
  const payload = await client.call('DUMP', 'long');
  const [older, , losses] = await exportKeys(client, RDB_VERSION.redis70);
  t.deepEqual([older.written, older.arrays, losses], [1, 1, ['long array']]);
  const [, file] = await exportKeys(client, RDB_VERSION.redis88);
  await client.call('FLUSHALL');
  const [keys, parser] = [new KeyImport(client, false), new FileParser()];
  for (const entry of [...parser.push(file), ...parser.flush()]) await keys.take(entry);
  await keys.end();
  t.is(keys.counts.written, 2);
  t.is(await client.call('COPY', 'long', 'copy'), 1);
  t.is(String(await client.call('RESTORE', 'restored', '0', payload as Buffer)), 'OK');
  for (const key of ['long', 'copy', 'restored']) t.deepEqual(await client.call('DUMP', key), payload, key);
  t.is(await client.call('ARNEXT', 'long'), 77);
  t.is(await client.call('TTL', 'long'), -1);
});

test('an array payload is rejected if it is empty or has a duplicate or out-of-range index', (t) => {
  const element = [0, 1, 97];
  const highest = [0x81, ...Array(8).fill(255)];
  const of = (...bytes: number[]) => restored(appendFooter([Buffer.of(28, ...bytes)], 14), 100);
  t.like(of(1, 0, 5, ...element), { type: 'array' });
  t.is(of(0, 1, 5), 'data');
  t.is(of(2, 0, 5, ...element, 5, ...element), 'data');
  t.is(of(1, 0, ...highest, ...element), 'data');
  t.is(of(1, 1, ...highest, 5, ...element), 'data');
  t.is(of(1, 0, 5, 4, 1, 97), 'data');
});

test.serial('ARGREP avoids catastrophic backtracking and rejects patterns that are too expensive', async (t) => {
  const client = await clientOf(t, await startServer(t));
  const grep = (expression: string) => client.call('ARGREP', 'k', '-', '+', 'RE', expression);
  await client.call('ARSET', 'k', '0', 'a'.repeat(100_000));
  t.deepEqual(await grep('(a+)+b'), []);
  t.deepEqual(await grep(`${'('.repeat(1_000)}a${')'.repeat(1_000)}`), [0]);
  t.regex(String(await grep('((a{255}){255}){255}')), /too large, maximum is 10000 states$/);
  t.regex(String(await grep('(a{255}){10}')), /a value of 100000 bytes is too long for these patterns$/);
  t.regex(String(await grep('a{~1}')), /approximate regular expressions are not supported$/);
});

test.serial('arrays support keyspace events, an ACL category, SCAN TYPE and MEMORY USAGE', async (t) => {
  const live = await startServer(t, { loginDelayMaxMs: 0 });
  const [client, subscriber] = [await live.connect(), await live.connect()];
  await client.ask('CONFIG SET notify-keyspace-events Kag');
  await subscriber.ask('HELLO 3');
  await subscriber.ask('SUBSCRIBE __keyspace@0__:k');
  const lines = ['ARSEEK k 1', 'ARSET k 0 a', 'ARMSET k 1 b', 'ARDEL k 9', 'ARDEL k 0', 'ARSEEK k 2', 'ARINSERT k c'];
  for (const line of [...lines, 'ARRING k 9 d', 'ARDELRANGE k 0 9']) await client.ask(line);
  let received = '';
  while (!received.includes(bulk('del'))) received += await subscriber.ask('PING');
  const events = Array.from(received.matchAll(/:k\r\n\$\d+\r\n(\w+)/g), ([, event]) => event);
  t.is(events.join(' '), 'arset armset ardel arseek arinsert arring ardelrange del');

  await client.ask('ACL SETUSER some on nopass ~* +@array');
  t.regex(await client.ask('ACL LIST'), /user some .* -@all \+@array\r\n/);
  t.is(await client.ask('ACL DRYRUN some ARSET k 0 a'), '+OK\r\n');
  t.regex(await client.ask('ACL DRYRUN some GET k'), /no permissions/);
  t.regex(await client.ask('ACL CAT array'), /^\*18\r\n/);

  await client.ask('ARSET k 0 a');
  await client.ask('HSET h a 1');
  t.is(await client.ask('SCAN 0 TYPE array'), `*2\r\n${bulk('0')}*1\r\n${bulk('k')}`);
  const usage = async (): Promise<number> => Number((await client.ask('MEMORY USAGE k')).slice(1));
  const before = await usage();
  await client.ask(`ARSET k 1 ${'v'.repeat(1_000)}`);
  t.is((await usage()) - before, 1_024);
});
