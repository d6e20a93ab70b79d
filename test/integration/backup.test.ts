/**
 * Tests the claims of `server/docs/backup.md`: a backup taken under write load restores into clusters of other sizes.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import test from 'ava';
import { Redis } from 'ioredis';
import { NODE_PROGRAM, nodeFlags } from '../../scripts/harness/processes/node-start.js';
import { removeDir } from '../../scripts/harness/processes/remove-dir.js';
import { byMode } from '../run-mode.js';
import { READY_MS, runProgram, TestCluster, temporaryDir } from './processes.js';

const KEYS = 1_000;
const COUNTERS = 50;
const RETRY_DELAY_MS = 200;
const EXPIRY_MS = 4_102_444_800_000;
/** The ACL rules that the manual recommends for the backup user. */
const ACL_RULES = /ACL SETUSER backup on '>secret' (.*)/.exec(readFileSync('server/docs/backup.md', 'utf8'))?.[1] ?? '';

const cartwheel = (...words: (string | number)[]) =>
  runProgram(process.execPath, [...nodeFlags(), NODE_PROGRAM, ...words]);

test.serial(
  'a backup is made while clients write and a node dies, and restored into clusters of other sizes',
  async (t) => {
    const dir = temporaryDir();
    t.teardown(() => removeDir(dir));
    const file = join(dir, 'backup.rdb');
    const [before, after] = await backUp(file);
    const checked = await cartwheel('import', file, '--check');
    t.deepEqual(
      [checked.code, checked.output],
      [0, `function libraries: 1\nkeys: ${(KEYS + COUNTERS + 2).toLocaleString('en-US')}\n`],
    );

    for (const nodeCount of byMode([1], [1, 5])) {
      const cluster = await TestCluster.start({ nodeCount });
      const [port = 0] = cluster.ports;
      const client = new Redis(port);
      try {
        const restored = await cartwheel('import', file, '--port', port);
        t.is(restored.code, 0, restored.errorOutput);
        t.deepEqual(await withRetries(() => client.mget(names('key', KEYS))), names('value', KEYS));
        t.is(await withRetries(() => client.pexpiretime('key:0')), EXPIRY_MS);
        t.is(await client.fcall('one', 0), 1);
        const [, siblings] = (await withRetries(() => client.call('GET', 'cart', 'CONTEXT'))) as [string, string[]];
        t.deepEqual(siblings, ['eggs', 'bread', 'milk']);
        const counted = (await withRetries(() => client.mget(names('counter', COUNTERS)))).map(Number);
        t.true(
          counted.every((count, at) => count >= (before[at] ?? 0) && count <= (after[at] ?? 0)),
          `${counted}`,
        );
        await client.select(3);
        t.is(await withRetries(() => client.get('elsewhere')), 'too');
      } finally {
        client.disconnect();
        await cluster.close();
      }
    }
  },
);

/** Takes a backup under load. Returns the counter values before and after it. */
async function backUp(file: string): Promise<[before: number[], after: number[]]> {
  // Cluster clients often need this option. The backup must still be complete.
  const cluster = await TestCluster.start({ args: ['--scan-scope', 'node'] });
  const [port = 0, other = 0] = cluster.ports;
  const client = new Redis(other);
  const counts = async () => (await withRetries(() => client.mget(names('counter', COUNTERS)))).map(Number);
  // An INCR in flight on the killed node may or may not be applied. The bounds hold either way.
  const count = () => Promise.all(names('counter', COUNTERS).map((name) => client.incr(name).catch(() => undefined)));
  try {
    await withRetries(() => client.mset(names('key', KEYS).flatMap((name, at) => [name, `value:${at}`])));
    await withRetries(() => client.pexpireat('key:0', EXPIRY_MS));
    const [token] = (await withRetries(() => client.call('GET', 'cart', 'CONTEXT'))) as [string];
    for (const item of ['milk', 'bread', 'eggs']) await client.call('SET', 'cart', item, 'CONTEXT', token);
    await client.function('LOAD', '#!lua name=lib\nredis.register_function("one", function() return 1 end)');
    await client.select(3);
    await withRetries(() => client.set('elsewhere', 'too'));
    await client.select(0);
    await withRetries(() => client.mset(names('counter', COUNTERS).flatMap((name) => [name, 1])));
    const user = new Redis(port);
    await user.acl('SETUSER', 'backup', 'on', '>secret', ...ACL_RULES.replaceAll("'", '').split(' '));
    user.disconnect();

    const before = await counts();
    let isOver = false;
    const writing = (async () => {
      while (!isOver) await count();
    })();
    const exporting = cartwheel('backup', file, '--port', port, '--user', 'backup', '--pass', 'secret');
    await cluster.node(2).kill();
    const { code, output, errorOutput } = await exporting;
    isOver = true;
    await writing;
    if (code !== 0) throw new Error(errorOutput || output);
    return [before, await counts()];
  } finally {
    client.disconnect();
    await cluster.close();
  }
}

function names(word: string, count: number): string[] {
  return Array.from({ length: count }, (_, at) => `${word}:${at}`);
}

/** Retries until `READY_MS` has passed, because commands fail while a CPU-starved node is considered down. */
async function withRetries<T>(send: () => Promise<T>): Promise<T> {
  const deadline = Date.now() + READY_MS;
  for (;;) {
    try {
      return await send();
    } catch (error) {
      if (Date.now() > deadline) throw error;
      await setTimeout(RETRY_DELAY_MS);
    }
  }
}
