/** Bloom filters and count-min sketches move whole, in every direction. */

import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { buffer } from 'node:stream/consumers';
import test, { type ExecutionContext } from 'ava';
import type { Redis } from 'ioredis';
import { FaultyProxy } from '../../../scripts/harness/faulty-proxy.js';
import { ModuleWriter } from '../../../server/datatypes/rdb/module-parts.js';
import { appendFooter } from '../../../server/datatypes/rdb/payload.js';
import { PayloadWriter } from '../../../server/datatypes/rdb/payload-writer.js';
import { encodeString } from '../../../server/datatypes/rdb/rdb-writer.js';
import { CELLS_MAX } from '../../../server/types/count-min/limits.js';
import { REFUSED_TYPES } from '../../../server/types/refused-types.js';
import { cartwheel, FAR_MS, type Fixture, startFixture } from '../../unit/server/migration/import-export/fixture.js';
import { TestCluster } from '../processes.js';
import { connectEmptied, FollowRun } from './follow-fixtures.js';
import { InProcessCopy } from './follow-to-run.js';
import { ModuleMaster } from './module-master.js';
import { runVerify } from './verify-run.js';

const KEYS = ['small', 'layers', 'empty', 'dense', 'counts', 'wide'];
const MIB = 2 ** 20;

let cluster: TestCluster;

// The dense filter exceeds the bulk limit, and the size from which an import takes steps.
test.before(async () => {
  cluster = await TestCluster.start({ nodeCount: 1, args: ['--proto-max-bulk-len', '1mb'] });
});

test.after.always(() => cluster.close());

async function emptyTarget(t: ExecutionContext): Promise<{ readonly port: number; readonly client: Redis }> {
  const { port } = cluster.node(0);
  return { port, client: await connectEmptied(t, port) };
}

/** Starts a server with small, sparse and large values of both types. */
async function filled(t: ExecutionContext): Promise<Fixture> {
  const source = await startFixture(t);
  const { ask } = source;
  const items = Array.from({ length: 600 }, (_, at) => `item ${at}`);
  await ask('BF.ADD', 'small', 'one');
  await ask('BF.INSERT', 'layers', 'CAPACITY', 20, 'ITEMS', ...items);
  await ask('BF.RESERVE', 'empty', 0.01, 10_000_000);
  await ask('BF.RESERVE', 'dense', 0.01, 4_000_000);
  // The gaps make chunks that are partly or entirely zero.
  for (const offset of [100, 1.1 * MIB, 2.1 * MIB, 4 * MIB].map(Math.floor))
    await ask('BF.LOADCHUNK', 'dense', offset + MIB + 1, randomBytes(MIB));
  await ask('BF.MADD', 'dense', ...items);
  await ask('PEXPIREAT', 'dense', FAR_MS);
  await ask('CMS.INITBYDIM', 'counts', 10, 3);
  await ask('CMS.INITBYDIM', 'wide', 20_000, 8);
  for (const key of ['counts', 'wide']) await ask('CMS.INCRBY', key, ...items.flatMap((item, at) => [item, at + 1]));
  return source;
}

async function assertEqual(t: ExecutionContext, source: Pick<Fixture, 'port'>, target: Pick<Fixture, 'port'>) {
  const { isSame, output } = await runVerify(source.port, target.port);
  t.true(isSame, output);
}

test.serial('DUMP, its pieces, RESTORE, COPY and RENAME keep the values', async (t) => {
  const { ask } = await filled(t);
  for (const key of KEYS) {
    const payload = (await ask('DUMP', key)) as string;
    let [joined, cursor] = ['', '0'];
    do {
      const reply = (await ask('DUMP', key, 'VERSION', 10, 'CURSOR', cursor)) as string[];
      [joined, cursor] = [joined + reply[0], reply[4]];
    } while (cursor !== '0');
    t.true(joined.slice(0, -8) === payload.slice(0, -8), key);
    await ask('RESTORE', 'restored', 0, Buffer.from(payload, 'latin1'), 'REPLACE');
    t.true((await ask('DUMP', 'restored')) === payload, key);
    await ask('COPY', 'restored', 'copy', 'REPLACE');
    await ask('RENAME', 'copy', 'renamed');
    t.true((await ask('DUMP', 'renamed')) === payload, key);
  }
});

test.serial('a backup is restored within the bulk limit, and a second import compares the values', async (t) => {
  const [source, target] = [await filled(t), await emptyTarget(t)];
  const exported = await cartwheel('backup', source.file, '-p', source.port);
  t.regex(exported.text, /^Bloom filters, for which Redis must be 8.0 or later, or have RedisBloom: 4$/m);
  t.regex(exported.text, /^count-min sketches, for which .*: 2$/m);
  t.like(await cartwheel('restore', source.file, '-p', target.port), { code: 0, text: 'keys written: 6\n' });
  await assertEqual(t, source, target);

  // The random bits can make an item a false positive, which changes nothing.
  for (let at = 0; (await target.client.call('BF.ADD', 'dense', `another ${at}`)) === 0;) at++;
  await target.client.call('CMS.INCRBY', 'wide', 'another', 1);
  const again = await cartwheel('import', source.file, '-p', target.port);
  t.regex(again.text, /with the same value: 4\nkeys that differ from the file .*: 2\n/);
  const { findings } = await runVerify(source.port, target.port);
  t.regex(findings.join('\n'), /^different: db 0 "dense".*\ndifferent: db 0 "wide".*$/);
});

test.serial('an import completes a filter that an interrupted one has left', async (t) => {
  const [source, target] = [await filled(t), await startFixture(t)];
  await cartwheel('export', source.file, '-p', source.port);
  t.is((await target.disturbed('BF.LOADCHUNK', (proxy) => proxy.close(), 'import', source.file)).code, 1);
  const { code, text } = await cartwheel('import', source.file, '-p', target.port);
  t.is(code, 0, text);
  for (const key of KEYS) t.true((await source.ask('DUMP', key)) === (await target.ask('DUMP', key)), key);
});

test.serial('an import fails if its chunks may have overwritten what a client added', async (t) => {
  const [source, target] = [await filled(t), await startFixture(t)];
  await cartwheel('export', source.file, '-p', source.port);
  const add = () => target.ask('BF.ADD', 'dense', 'meanwhile');
  const { code, text } = await target.disturbed('BF.LOADCHUNK', add, 'import', source.file);
  t.is(code, 1);
  t.regex(text, /"dense": it was deleted, evicted or changed while it was written/);
});

test.serial('an interrupted MIGRATE keeps the filter, and its part at the target expires', async (t) => {
  const [source, target] = [await filled(t), await emptyTarget(t)];
  await source.ask('PERSIST', 'dense');
  const proxy = await FaultyProxy.start(target.port);
  t.teardown(() => proxy.close());
  proxy.onRequest = (chunk) => void (chunk.includes('BF.LOADCHUNK') && proxy.close());
  await t.throwsAsync(source.ask('MIGRATE', '127.0.0.1', proxy.port, 'dense', 0, 60_000), { message: /^IOERR/ });
  t.true((await target.client.pttl('dense')) > 0);
  t.is(await source.ask('MIGRATE', '127.0.0.1', target.port, 'dense', 0, 60_000, 'REPLACE'), 'OK');
  t.is(await target.client.pttl('dense'), -1);
});

test.serial('MIGRATE sends a filter in chunks if the target needs that', async (t) => {
  const [source, target] = [await filled(t), await emptyTarget(t)];
  t.is(await source.ask('MIGRATE', '127.0.0.1', target.port, '', 0, 60_000, 'COPY', 'KEYS', ...KEYS), 'OK');
  await assertEqual(t, source, target);
});

test.serial('follow --to sends a filter in chunks if the target needs that, and then each change', async (t) => {
  const [source, target] = [await filled(t), await emptyTarget(t)];
  const copy = new InProcessCopy(t, source.port, target.port);
  await copy.waitForStatus(/nothing behind/);
  await source.ask('BF.ADD', 'layers', 'later');
  await source.ask('CMS.MERGE', 'counts', 2, 'counts', 'counts');
  t.deepEqual(await copy.stop(), []);
  await assertEqual(t, source, target);
});

test.serial('the dump file of SYNC has the values', async (t) => {
  const [source, target] = [await filled(t), await emptyTarget(t)];
  // This creates the directory in which `SYNC` spools large keys.
  await source.ask('SAVE');
  const socket = connect(source.port, '127.0.0.1');
  socket.write('REPLCONF capa eof rdb-only 1\r\nSYNC\r\n');
  const received = await buffer(socket);
  writeFileSync(source.file, received.subarray(received.indexOf('REDIS')));
  const { code, text } = await cartwheel('import', source.file, '-p', target.port);
  t.is(code, 0, text);
  await assertEqual(t, source, target);
});

test.serial('the payload of the largest sketch fits in a request under the default limit', async (t) => {
  const { ask } = await startFixture(t);
  const [, limit] = (await ask('CONFIG', 'GET', 'client-query-buffer-limit')) as string[];
  t.true(4 * CELLS_MAX + MIB < Number(limit));
});

test.serial('follow replays the commands of RedisBloom', async (t) => {
  const [source, target] = [await ModuleMaster.start(t), await emptyTarget(t)];
  const run = new FollowRun(t, source.url, target.port);
  await source.write('BF.RESERVE f 0.01 10', 'BF.MADD f a b c', 'BF.INSERT g CAPACITY 2 ITEMS a b c d e');
  await source.write('BF.LOADCHUNK f 9 abcdefgh', 'CMS.INITBYDIM a 20 4', 'CMS.INITBYDIM b 20 4', 'CMS.INCRBY a x 3');
  await source.write('CMS.INCRBY b y 2', 'CMS.MERGE b 2 a b WEIGHTS 2 3');
  await run.until(/nothing behind/);
  t.deepEqual(source.dumped, []);
  // The first command is not replayed, so the merge has a stale source.
  await source.write('CMS.INITBYPROB c 0.1 0.07', 'CMS.INCRBY c z 5', 'CMS.MERGE a 2 b c');
  t.is(await run.end(), 0, run.output);
  t.deepEqual(await target.client.call('CMS.QUERY', 'a', 'z'), [5]);
  t.true((await runVerify(source.storeUrl, target.port)).isSame);
});

test.serial('follow reads a filter again if the cluster rejects one item of a command', async (t) => {
  const [source, target] = [await ModuleMaster.start(t), await emptyTarget(t)];
  const run = new FollowRun(t, source.url, target.port);
  await source.write('BF.RESERVE f 0.01 1 NONSCALING');
  await run.until(/nothing behind/);
  // Only the source gets room, as if the next layer were too large for the cluster.
  const store = await connectEmptied(t, Number(new URL(source.storeUrl).port));
  await store.call('BF.RESERVE', 'f', 0.01, 10);
  await source.write('BF.MADD f a b c');
  t.is(await run.end(), 0, run.output);
  t.deepEqual(await target.client.call('BF.MEXISTS', 'f', 'a', 'b', 'c'), [1, 1, 1]);
});

test.serial('follow reads a key instead of replaying a command that is too long for the cluster', async (t) => {
  const [source, target] = [await ModuleMaster.start(t), await emptyTarget(t)];
  const run = new FollowRun(t, source.url, target.port);
  await source.write('BF.RESERVE f 0.01 4000000');
  await run.until(/nothing behind/);
  await source.write(`BF.LOADCHUNK f ${5 * MIB + 1} ${randomBytes(2.5 * MIB).toString('hex')}`);
  t.is(await run.end(), 0, run.output);
  t.deepEqual(source.dumped, ['f']);
  t.true((await runVerify(source.storeUrl, target.port)).isSame);
});

test.serial('follow never replays the commands of valkey-bloom', async (t) => {
  const [source, target] = [await ModuleMaster.start(t), await emptyTarget(t)];
  source.extraInfo = 'valkey_version:9.0.0\r\n';
  const run = new FollowRun(t, source.url, target.port);
  await run.until(/nothing behind/);
  await source.write('BF.ADD f a');
  await run.end();
  t.deepEqual(source.dumped, ['f']);
});

test.serial('RESTORE and import refuse the other types by name, and say what to use', async (t) => {
  const { ask, file, port } = await startFixture(t);
  const cases = [
    ...REFUSED_TYPES.map(({ name, advice }) => [name, `${name}, a module type: ${advice}`]),
    ['MBbloom--', 'MBbloom--, in encoding 1; only encoding 4 is supported'],
  ];
  const entries: Buffer[] = [];
  for (const [name, text] of cases) {
    const to = new ModuleWriter(new PayloadWriter());
    to.begin({ name, version: 1 });
    to.end();
    const value = Buffer.concat(to.payload.pieces);
    const { message } = await t.throwsAsync(ask('RESTORE', name, 0, appendFooter([value])));
    t.true(message.endsWith(text), message);
    entries.push(value.subarray(0, 1), ...encodeString(Buffer.from(name)), value.subarray(1));
  }
  writeFileSync(file, Buffer.concat([Buffer.from('REDIS0010'), ...entries, Buffer.of(255), Buffer.alloc(8)]));
  const run = await cartwheel('import', file, '-p', port);
  t.is(run.code, 1);
  for (const [name, text] of cases) t.true(run.text.includes(`"${name}": its type is ${text}`), run.text);
  t.is(await ask('DBSIZE'), 0);
});
