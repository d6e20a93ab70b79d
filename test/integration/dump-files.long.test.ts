/** Tests `cartwheel import` and `cartwheel export` with RDB files of the installed Redis. */
import { copyFile, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import test from 'ava';
import { Redis } from 'ioredis';
import { NODE_PROGRAM, nodeFlags } from '../../scripts/harness/processes/node-start.js';
import { RedisProcess } from '../commands/redis-process.js';
import { byMode } from '../run-mode.js';
import { cartwheel } from '../unit/server/migration/import-export/fixture.js';
import { runProgram, TestCluster } from './processes.js';

const PROGRAM = [...nodeFlags(), NODE_PROGRAM];
const WRITE_PAUSE_MS = 2;
const KEYS = byMode(500, 3000);
/** Enough elements that a collection is imported in several batches. */
const MANY = Array.from({ length: byMode(12_000, 20_000) }, (_, index) => index);

test.serial('a Redis RDB file is imported while clients write, and exported back to Redis', async (t) => {
  const [cluster, redis, dir] = await Promise.all([
    TestCluster.start({ nodeCount: byMode(1, 3) }),
    RedisProcess.start(['--enable-debug-command', 'yes']),
    mkdtemp(join(tmpdir(), 'cartwheel-files-')),
  ]);
  t.teardown(() => Promise.all([cluster.close(), redis.stop(), rm(dir, { recursive: true })]));
  const [port = 0] = cluster.ports;
  const [theirs, ours] = [new Redis(redis.port), new Redis(port)];
  t.teardown(() => [theirs, ours].map((client) => client.disconnect()));
  await fill(theirs);
  const [, redisDir = ''] = (await theirs.config('GET', 'dir')) as string[];
  await theirs.save();
  const file = join(dir, 'dump.rdb');
  await copyFile(join(redisDir, 'dump.rdb'), file);

  await ours.set('s1', 'newer');
  let [writes, inDoubt, isOver] = [0, 0, false];
  const writing = (async () => {
    while (!isOver) {
      await setTimeout(WRITE_PAUSE_MS);
      const reply = await ours.incr('counter').catch((error: Error) => error);
      if (typeof reply === 'number') writes++;
      // On a busy test machine, a node may stall for a second.
      else if (/^INDOUBT /.test(reply.message)) inDoubt++;
      else throw reply;
    }
  })();
  const first = await runProgram(process.execPath, [...PROGRAM, 'import', file, '--port', port]);
  isOver = true;
  await writing;
  const counted = Number(await ours.getdel('counter'));
  t.true(writes <= counted && counted <= writes + inDoubt, `${counted} of ${writes} and ${inDoubt} in doubt`);
  t.is(first.code, 1);
  t.regex(first.errorOutput, /^cartwheel import: db 0 "s1": the cluster has it with another value$/m);
  t.regex(first.output, new RegExp(`^keys written: ${(KEYS + 7).toLocaleString('en-US')}\n`));
  t.is(await ours.get('s1'), 'newer');
  const again = await cartwheel('import', file, '--port', port);
  t.regex(again.text, /^keys written: 0$/m);
  t.is(countIn(again.text, 'function libraries that were there already'), 1);
  t.is(await ours.scard('large'), MANY.length);
  t.is((await cartwheel('import', file, '--port', port, '--replace')).code, 0);
  t.is(await ours.get('s1'), 'v1');

  // Create a sibling, which Redis must ignore when it loads the export.
  const [token] = (await ours.call('GET', 's2', 'CONTEXT')) as [string];
  for (const value of ['another', 'v2']) await ours.call('SET', 's2', value, 'CONTEXT', token);

  const back = join(dir, 'back.rdb');
  const exported = await cartwheel('export', back, '--port', port);
  t.is(exported.code, 0, exported.text);
  const pending = await theirs.xpending('the stream', 'group');
  const before = await theirs.call('DEBUG', 'DIGEST');
  const libraries = await theirs.call('FUNCTION', 'LIST', 'WITHCODE');
  await theirs.flushall();
  await theirs.call('FUNCTION', 'FLUSH');
  await copyFile(back, join(redisDir, 'dump.rdb'));
  await theirs.call('DEBUG', 'RELOAD', 'NOSAVE');
  t.is(await theirs.call('DEBUG', 'DIGEST'), before);
  t.deepEqual(await theirs.xpending('the stream', 'group'), pending);
  t.deepEqual(await theirs.call('FUNCTION', 'LIST', 'WITHCODE'), libraries);
  t.regex((await cartwheel('export', back, '--port', port)).text, /exists already/);

  const bytes = await readFile(file);
  const part = join(dir, 'part.rdb');
  await writeFile(part, bytes.subarray(0, bytes.length / 2));
  await ours.flushall();
  const stopped = await cartwheel('import', part, '--damaged', '--port', port);
  const resumed = await cartwheel('import', file, '--port', port);
  const [half = 0, rest = 0] = [stopped, resumed].map(({ text }) => countIn(text, 'keys written'));
  t.true(half > 0 && rest > 0);
  t.is(half + rest, KEYS + 8);
  t.is(countIn(resumed.text, 'keys that were there already'), half);
});

test.serial('import, export and backup explain invalid arguments', async (t) => {
  t.regex((await cartwheel('import')).text, /^cartwheel import: expected the name of a file\n/);
  t.regex((await cartwheel('export', 'a', 'b')).text, /^cartwheel export: unexpected word 'b'/);
  t.regex((await cartwheel('import', 'a', '--replaces')).text, /did you mean '--replace'\?/);
  t.regex((await cartwheel('import', '/nowhere/a.rdb')).text, /no such file/);
  t.regex((await cartwheel('backup', 'a', '--version', '6')).text, /expected 7, 7.4 or 8/);
  t.regex((await cartwheel('backup', 'a', '--timeout', '0')).text, /--timeout: expected seconds/);
  t.is((await cartwheel('import', '--help')).code, 0);
});

/** Parses the count on the output line that starts with `text`. */
function countIn(output: string, text: string): number {
  return Number(new RegExp(`^${text}.*: ([\\d,]+)$`, 'm').exec(output)?.[1]?.replaceAll(',', ''));
}

/** Fills Redis with every type in every encoding, in two databases, plus TTLs and a function library. */
async function fill(redis: Redis): Promise<void> {
  const pipeline = redis.pipeline();
  for (let at = 0; at < KEYS / 5; at++) {
    pipeline.set(`s${at}`, `v${at}`);
    pipeline.hset(`h${at}`, 'f', at, 'long', 'x'.repeat(at));
    pipeline.sadd(`set${at}`, at, at + 1, ...(at % 2 === 0 ? ['a'] : []));
    pipeline.zadd(`z${at}`, at / 3, 'a', -at, 'b'.repeat(at + 1));
    pipeline.rpush(`l${at}`, ...Array.from({ length: at + 1 }, (_, index) => `element ${index}`));
  }
  pipeline.set('expiring', 'v', 'PXAT', 4_102_444_800_000);
  pipeline.sadd('large', ...MANY.map((index) => `member ${index}`));
  pipeline.rpush('large list', ...MANY.map((index) => `element ${index % 100}`));
  pipeline.hset('large hash', ...MANY.flatMap((index) => [`field ${index}`, index]));
  pipeline.zadd(
    'large zset',
    '-inf',
    'least',
    'inf',
    'greatest',
    ...MANY.flatMap((index) => [index / 7, `member ${index}`]),
  );
  pipeline.pexpireat('large hash', 4_102_444_800_000);
  pipeline.xadd('the stream', '1-1', 'f', 'v');
  pipeline.xgroup('CREATE', 'the stream', 'group', '0');
  pipeline.xreadgroup('GROUP', 'group', 'consumer', 'STREAMS', 'the stream', '>');
  pipeline.function('LOAD', '#!lua name=lib\nredis.register_function("f", function() return 1 end)');
  pipeline.select(3);
  pipeline.set('s1', 'another');
  pipeline.hset('only here', 'f', 'v');
  pipeline.select(0);
  for (const [error] of (await pipeline.exec()) ?? []) if (error !== null) throw error;
}
