/** What `server/docs/backup.md` promises: a file that is made while clients write, and comes into clusters of other sizes. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import test from 'ava';
import { Redis } from 'ioredis';
import { NODE_PROGRAM, nodeFlags } from '../../scripts/harness/processes/node-start.js';
import { removeDir } from '../../scripts/harness/processes/remove-dir.js';
import { byMode } from '../run-mode.js';
import { READY_MS, runProgram, TestCluster, temporaryFolder } from './processes.js';

const KEYS = 1_000;
const COUNTERS = 50;
const AGAIN_MS = 200;
const EXPIRY_MS = 4_102_444_800_000;
/** Of the user that the page recommends. */
const RIGHTS = /ACL SETUSER backup on '>secret' (.*)/.exec(readFileSync('server/docs/backup.md', 'utf8'))?.[1] ?? '';

const cartwheel = (...words: (string | number)[]) =>
  runProgram(process.execPath, [...nodeFlags(), NODE_PROGRAM, ...words]);

test.serial(
  'a backup is made while clients write and a node dies, and restored into clusters of other sizes',
  async (t) => {
    const folder = temporaryFolder();
    t.teardown(() => removeDir(folder));
    const file = join(folder, 'backup.rdb');
    const [before, after] = await backUp(file);
    const checked = await cartwheel('import', file, '--check');
    t.deepEqual(
      [checked.code, checked.output],
      [0, `libraries of functions: 1\nkeys: ${(KEYS + COUNTERS + 2).toLocaleString('en-US')}\n`],
    );

    for (const nodeCount of byMode([1], [1, 5])) {
      const cluster = await TestCluster.start({ nodeCount });
      const [port = 0] = cluster.ports;
      const client = new Redis(port);
      try {
        const restored = await cartwheel('import', file, '--port', port);
        t.is(restored.code, 0, restored.errorOutput);
        t.deepEqual(await surely(() => client.mget(names('key', KEYS))), names('value', KEYS));
        t.is(await surely(() => client.pexpiretime('key:0')), EXPIRY_MS);
        t.is(await client.fcall('one', 0), 1);
        const [, siblings] = (await surely(() => client.call('GET', 'cart', 'CONTEXT'))) as [string, string[]];
        t.deepEqual(siblings, ['eggs', 'bread', 'milk']);
        const counted = (await surely(() => client.mget(names('counter', COUNTERS)))).map(Number);
        t.true(
          counted.every((count, at) => count >= (before[at] ?? 0) && count <= (after[at] ?? 0)),
          `${counted}`,
        );
        await client.select(3);
        t.is(await surely(() => client.get('elsewhere')), 'too');
      } finally {
        client.disconnect();
        await cluster.close();
      }
    }
  },
);

/** Gives how far the counters were when it began, and when it was over. */
async function backUp(file: string): Promise<[before: number[], after: number[]]> {
  // Cluster clients often need this, and a backup is whole all the same.
  const cluster = await TestCluster.start({ args: ['--scan-scope', 'node'] });
  const [port = 0, other = 0] = cluster.ports;
  const client = new Redis(other);
  const counts = async () => (await surely(() => client.mget(names('counter', COUNTERS)))).map(Number);
  // Of an increment that a dying node was at work on, nobody can say whether it counts. The bounds hold for it too.
  const count = () => Promise.all(names('counter', COUNTERS).map((name) => client.incr(name).catch(() => undefined)));
  try {
    await surely(() => client.mset(names('key', KEYS).flatMap((name, at) => [name, `value:${at}`])));
    await surely(() => client.pexpireat('key:0', EXPIRY_MS));
    const [token] = (await surely(() => client.call('GET', 'cart', 'CONTEXT'))) as [string];
    for (const item of ['milk', 'bread', 'eggs']) await client.call('SET', 'cart', item, 'CONTEXT', token);
    await client.function('LOAD', '#!lua name=lib\nredis.register_function("one", function() return 1 end)');
    await client.select(3);
    await surely(() => client.set('elsewhere', 'too'));
    await client.select(0);
    await surely(() => client.mset(names('counter', COUNTERS).flatMap((name) => [name, 1])));
    const user = new Redis(port);
    await user.acl('SETUSER', 'backup', 'on', '>secret', ...RIGHTS.replaceAll("'", '').split(' '));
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

/** Nodes that have no processor for a second seem dead to the others, and commands are refused for that long. */
async function surely<T>(ask: () => Promise<T>): Promise<T> {
  const deadline = Date.now() + READY_MS;
  for (;;) {
    try {
      return await ask();
    } catch (error) {
      if (Date.now() > deadline) throw error;
      await setTimeout(AGAIN_MS);
    }
  }
}
