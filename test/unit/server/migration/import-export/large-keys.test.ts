/** Tests the dump of large collections in pieces, and the export and import that use it. */

import { open } from 'node:fs/promises';
import { setTimeout as pause } from 'node:timers/promises';
import test, { type ExecutionContext } from 'ava';
import { NodeClient } from '../../../../../server/client/node-client.js';
import { DUMP_PIECE, decodePiece } from '../../../../../server/datatypes/dump-pieces.js';
import { encodeRequest } from '../../../../../server/datatypes/key-function.js';
import { type FileKey, FileParser } from '../../../../../server/datatypes/rdb/file-parser.js';
import { RDB_VERSION } from '../../../../../server/datatypes/rdb/rdb-codec.js';
import { KeyExport } from '../../../../../server/migration/import-export/export-keys.js';
import { KeyImport } from '../../../../../server/migration/import-export/import-keys.js';
import { keyDifference } from '../../../../../server/migration/import-export/key-difference.js';
import type { KeySnapshot } from '../../../../../server/migration/import-export/key-snapshot.js';
import { LiveServer } from '../../commands/live-server.js';
import { startFixture } from './fixture.js';

const COUNT = 700;
const NAMES = Array.from({ length: COUNT }, (_, at) => `n${at}`);

async function start(t: ExecutionContext, nodes = 1): Promise<NodeClient> {
  const overrides = { smallElementsMax: 8, thresholds: { dumpRowsMax: 1 } };
  const servers =
    nodes === 1
      ? [await LiveServer.start({}, undefined, undefined, overrides)]
      : await LiveServer.startCluster(nodes, {}, overrides);
  const client = await NodeClient.open({
    host: '127.0.0.1',
    port: servers[0].port,
    credentials: undefined,
    tls: undefined,
  });
  t.teardown(async () => {
    client.close();
    await Promise.all(servers.map((server) => server.stop()));
  });
  return client;
}

async function fill(client: NodeClient, entryBytes: number): Promise<void> {
  await client.call('HSET', 'hash', ...NAMES.flatMap((name) => [name, `value of ${name}`]));
  await client.call('HPEXPIREAT', 'hash', '9000000000000', 'FIELDS', '1', 'n699');
  await client.call('SADD', 'set', ...NAMES);
  await client.call('ZADD', 'zset', ...NAMES.flatMap((name, at) => [`${at % 7}`, name]));
  await client.call('RPUSH', 'list', ...NAMES.map((name) => name.padEnd(600, '.')));
  await client.call('LINSERT', 'list', 'AFTER', 'n0'.padEnd(600, '.'), 'inserted');
  await Promise.all(
    NAMES.map((name, at) => client.call('XADD', 'stream', `${at + 1}-1`, name, 'v'.repeat(entryBytes))),
  );
  await client.call('XGROUP', 'CREATE', 'stream', 'readers', '300');
  await client.call('XREADGROUP', 'GROUP', 'readers', 'one', 'COUNT', '5', 'STREAMS', 'stream', '>');
  await client.call('XDEL', 'stream', '301-1', `${COUNT}-1`);
  await client.call('PEXPIREAT', 'stream', '9000000000000');
}

/** `onPiece` is called before each piece but the first of a key is requested, and may replace the cursor. */
async function exportKeys(
  client: NodeClient,
  onPiece: (key: string, cursor: string) => Promise<string>,
  spoolFile?: string,
): Promise<FileKey[]> {
  let file = Buffer.alloc(0);
  const call = async (...words: readonly (Buffer | string)[]) =>
    words[0] === 'DUMP' && words[5] !== '0'
      ? client.call(...words.slice(0, 5), await onPiece(`${words[1]}`, `${words[5]}`))
      : client.call(...words);
  const keys = new KeyExport(
    { call },
    async (bytes) => {
      file = Buffer.concat([file, bytes]);
    },
    RDB_VERSION.redis88,
  );
  if (spoolFile !== undefined) keys.openSpool = () => open(spoolFile, 'w+');
  else
    keys.truncate = async (length) => {
      file = file.subarray(0, length);
    };
  await keys.run(() => undefined);
  await client.call('SELECT', '0');
  const parser = new FileParser();
  const entries = [...parser.push(file), ...parser.flush()];
  parser.end();
  return entries.filter((entry) => entry.kind === 'key');
}

async function wholeDumps(client: NodeClient): Promise<Record<string, KeySnapshot>> {
  const dumps: Record<string, KeySnapshot> = {};
  for (const name of ['hash', 'list', 'set', 'stream', 'zset']) {
    const [payload, expiryMs] = ((await client.call('DUMP', name, 'VERSION', '14')) ?? []) as [Buffer, number];
    dumps[name] = { payload, expiryMs, losses: [], siblings: [] };
  }
  return dumps;
}

function differences(keys: readonly FileKey[], dumps: Record<string, KeySnapshot>): string[] {
  return keys
    .map((key) => `${key.name} ${keyDifference(key, dumps[`${key.name}`], Date.now())?.what ?? 'equal'}`)
    .sort();
}

const ALL_EQUAL = ['hash equal', 'list equal', 'set equal', 'stream equal', 'zset equal'];
const WRITES: Record<string, string[]> = {
  hash: ['HDEL', 'hash', 'n99'],
  list: ['RPOP', 'list'],
  set: ['SADD', 'set', 'zzz'],
  stream: ['XTRIM', 'stream', 'MAXLEN', '3'],
  zset: ['ZINCRBY', 'zset', '1', 'n99'],
};

test('an export in pieces shows each key at one moment, although it is written meanwhile', async (t) => {
  const client = await start(t, 3);
  await fill(client, 2_000);
  const before = await wholeDumps(client);
  const written = new Set<string>();
  const keys = await exportKeys(client, async (key, cursor) => {
    await client.call(...WRITES[key]);
    written.add(key);
    return cursor;
  });
  t.is(written.size, 5);
  t.deepEqual(differences(keys, before), ALL_EQUAL);
});

test('an export writes a key again if its dump is lost, wherever that happens', async (t) => {
  const client = await start(t);
  await fill(client, 2_000);
  const dumps = await wholeDumps(client);
  for (const lostAt of [1, 4, 5, 6]) {
    const hasLost = new Set<string>();
    const keys = await exportKeys(client, async (key, cursor) => {
      const isLost = cursor.endsWith(`-${lostAt}`) && !hasLost.has(key);
      if (isLost) hasLost.add(key);
      return isLost ? `${'0'.repeat(16)}-${lostAt}` : cursor;
    });
    t.true(hasLost.size > 0);
    t.deepEqual(differences(keys, dumps), ALL_EQUAL);
  }
});

test('an export to a stream leaves out a key that is deleted halfway, and a hash whose fields have expired', async (t) => {
  const [client, { file }] = [await start(t), await startFixture(t)];
  await fill(client, 2_000);
  await client.call('HPEXPIRE', 'hash', '1', 'FIELDS', `${COUNT}`, ...NAMES);
  await pause(5);
  const dumps = await wholeDumps(client);
  const deleteStream = async (key: string, cursor: string): Promise<string> => {
    if (key === 'stream' && cursor.endsWith('-6')) await client.call('DEL', key);
    return cursor;
  };
  t.deepEqual(differences(await exportKeys(client, deleteStream, file), dumps), [
    'list equal',
    'set equal',
    'zset equal',
  ]);
});

test('each leader names its own snapshot, also for the same request', async (t) => {
  const live = await LiveServer.start({}, undefined, undefined, {
    smallElementsMax: 8,
    thresholds: { dumpRowsMax: 1 },
  });
  t.teardown(() => live.stop());
  await (await live.connect()).ask(`SADD set ${NAMES.join(' ')}`);
  const keys = live.server.node.openSession();
  const request = encodeRequest([DUMP_PIECE, ...['14', 'same', '0'].map((word) => Buffer.from(word))], 2);
  const address = keys.addressOf(keys.storedDatabase(0), Buffer.from('set'));
  const firstPiece = () =>
    new Promise((done) =>
      keys.command(address, request, (_failure, reply) => done(reply && decodePiece(Buffer.from(reply)))),
    );
  t.notDeepEqual(await firstPiece(), await firstPiece());
});

test('a consumer that claims entries during an import loses none of the pending ones', async (t) => {
  const [source, target] = [await start(t), await start(t)];
  await fill(source, 7_000);
  await source.call('XNACK', 'stream', 'readers', 'FAIL', 'IDS', '1', '303-1');
  const stream = (await exportKeys(source, async (_key, cursor) => cursor)).find(({ name }) => `${name}` === 'stream');
  const call = target.call.bind(target);
  target.call = async (...words) => {
    const reply = await call(...words);
    if (words[0] === 'RESTORE') await call('XAUTOCLAIM', 'stream', 'readers', 'other', '0', '0');
    return reply;
  };
  const importing = new KeyImport(target, false);
  if (stream !== undefined) await importing.take(stream);
  await importing.end();
  // One of the five was deleted at the source.
  t.deepEqual(await call('XPENDING', 'stream', 'readers'), [
    4,
    Buffer.from('300-1'),
    Buffer.from('304-1'),
    [[Buffer.from('one'), Buffer.from('3')]],
  ]);
});

test('a large stream is imported in steps, with its groups where they were', async (t) => {
  const [source, target] = [await start(t), await start(t)];
  await fill(source, 7_000);
  const keys = await exportKeys(source, async (_key, cursor) => cursor);
  const importing = new KeyImport(target, false);
  for (const key of keys) await importing.take(key);
  await importing.end();
  t.like(importing.counts, { written: 5, refused: 0 });
  t.regex(`${await target.call('INFO', 'commandstats')}`, /cmdstat_xadd:calls=698,/);
  t.deepEqual(differences(keys, await wholeDumps(target)), ALL_EQUAL);
  const read = ['XREADGROUP', 'GROUP', 'readers', 'two', 'STREAMS', 'stream', '>'];
  t.deepEqual(await target.call(...read), await source.call(...read));
});
