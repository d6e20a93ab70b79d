/**
 * Backs up, restores, imports and exports random data while the CLI is stalled, disconnected, killed and rerun.
 * `cartwheel verify` checks the result.
 */
import { spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { copyFileSync, existsSync } from 'node:fs';
import { join } from 'node:path';
import anyTest, { type ExecutionContext, type TestFn } from 'ava';
import { FaultyProxy } from '../../../scripts/harness/faulty-proxy.js';
import { NODE_PROGRAM, nodeFlags } from '../../../scripts/harness/processes/node-start.js';
import { sendCommand } from '../../../scripts/harness/processes/send-command.js';
import { RedisProcess } from '../../commands/redis-process.js';
import { byMode, SEED } from '../../run-mode.js';
import { Prng } from '../../simulation/world/prng.js';
import { runProgram, TestCluster } from '../processes.js';
import { RandomWriter } from './random-writer.js';

const SEEDS = Array.from({ length: byMode(1, 2) }, (_, at) => SEED + at);
const STEPS = byMode(500, 4000);
const PROGRAM = [...nodeFlags(), NODE_PROGRAM];
const STALL_MS = 200;
/** Incompressible and over 128 KiB together, so that these collections are imported in steps. */
const MANY = Array.from({ length: 4500 }, (_, at) => createHash('md5').update(`${at}`).digest('hex'));

interface Context {
  /** Holds the original data. */
  readonly source: TestCluster;
  readonly target: TestCluster;
  readonly redis: RedisProcess;
}

const test = anyTest as TestFn<Context>;

test.before(async (t) => {
  const args = ['--keyspace', 'cart: reconcile=siblings'];
  await Promise.all([
    TestCluster.start({ nodeCount: byMode(1, 3), args }).then((source) => Object.assign(t.context, { source })),
    TestCluster.start({ nodeCount: byMode(1, 3), args }).then((target) => Object.assign(t.context, { target })),
    RedisProcess.start(['--enable-debug-command', 'yes']).then((redis) => Object.assign(t.context, { redis })),
  ]);
});

test.after.always(({ context: { source, target, redis } }) =>
  Promise.all([source?.close(), target?.close(), redis?.stop()]).then(() => undefined),
);

test.beforeEach(async ({ context: { source, target, redis } }) => {
  for (const port of [source.ports[0], target.ports[0], redis.port]) {
    await sendCommand(port, 'FLUSHALL');
    await sendCommand(port, 'FUNCTION', 'FLUSH');
  }
});

async function fill(port: number, seed: number, redis8: boolean): Promise<void> {
  await new RandomWriter(port, { seed, keysPerType: 12, redis8, arrays: redis8, shortTtlMs: [50, 3000] }).write(STEPS);
  await sendCommand(port, 'RPUSH', 'long list', ...MANY);
  await sendCommand(port, 'ZADD', 'long zset', ...MANY.flatMap((member, at) => [`${at / 7}`, member]));
}

/**
 * Runs a command three times through a proxy. Each run stalls once. The first two are also cut or killed at a random
 * byte of their requests, and must fail with a message unless they were killed. The last run must succeed. The offsets
 * stay below `bounds`.
 */
async function runWithFaults(t: ExecutionContext, random: Prng, port: number, bounds: number[], words: string[]) {
  const faults = random.chance(0.5) ? ['cut', 'kill', 'none'] : ['kill', 'cut', 'none'];
  for (const [run, fault] of faults.entries()) {
    const bytes = bounds[Math.min(run, 1)];
    const proxy = await FaultyProxy.start(port);
    const child = spawn(process.execPath, [...PROGRAM, ...words, '-p', `${proxy.port}`]);
    let text = '';
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (text += chunk));
    const [stallAt, faultAt] = [random.below(bytes), random.below(bytes)];
    let sent = 0;
    proxy.onRequest = ({ length }) => {
      const reaches = (offset: number): boolean => sent <= offset && offset < sent + length;
      if (reaches(stallAt)) {
        proxy.stall();
        setTimeout(() => proxy.resume(), STALL_MS);
      }
      if (reaches(faultAt) && fault === 'kill') child.kill('SIGKILL');
      if (reaches(faultAt) && fault !== 'none') proxy.cut();
      sent += length;
    };
    const [code] = await once(child, 'close');
    await proxy.close();
    t.is(code, { cut: 1, kill: null, none: 0 }[fault], `${words[0]}, fault ${fault} at byte ${faultAt}: ${text}`);
    if (fault === 'cut') t.regex(text, /has closed the connection|can't be reached/);
    if (words[0] === 'backup' || words[0] === 'export') t.is(existsSync(words[1]), fault === 'none');
  }
}

async function verify(t: ExecutionContext, sourcePort: number, port: number): Promise<void> {
  const words = ['verify', `redis://127.0.0.1:${sourcePort}`, '-p', port];
  const { code, output, errorOutput } = await runProgram(process.execPath, [...PROGRAM, ...words]);
  t.is(code, 0, output + errorOutput);
}

async function dumpFileOf({ port }: RedisProcess): Promise<string> {
  const [, dir] = (await sendCommand(port, 'CONFIG', 'GET', 'dir')) as string[];
  return join(dir, 'dump.rdb');
}

/**
 * Lower bounds on the request bytes sent by the first run and by a rerun. A rerun of an import may send only the first
 * step of a large collection.
 */
const EXPORT_BYTES = [6000, 6000];
const IMPORT_BYTES = [380_000, 100_000];

for (const seed of SEEDS) {
  test.serial(`an interrupted backup and restore reproduce the cluster (seed ${seed})`, async (t) => {
    const [[source], [target]] = [t.context.source.ports, t.context.target.ports];
    const random = new Prng(seed);
    const file = join(t.context.source.dir, `backup-${seed}.rdb`);
    await fill(source, seed, true);
    for (let at = 0; at < 30; at++) {
      const ttl = random.chance(0.5) ? ['PX', `${random.chance(0.5) ? 3_600_000 : 1 + random.below(3000)}`] : [];
      await sendCommand(source, 'SET', `cart:${random.below(10)}`, `item ${at}`, ...ttl);
    }
    await runWithFaults(t, random, source, EXPORT_BYTES, ['backup', file]);
    const replace = random.chance(0.5) ? ['--replace'] : [];
    await runWithFaults(t, random, target, IMPORT_BYTES, ['restore', file, ...replace]);
    await verify(t, source, target);
  });

  test.serial(
    `an interrupted import reproduces a Redis, and an interrupted export the cluster (seed ${seed})`,
    async (t) => {
      const { redis, target } = t.context;
      const [port] = target.ports;
      const random = new Prng(seed);
      const dump = await dumpFileOf(redis);
      await fill(redis.port, seed, false);
      await sendCommand(redis.port, 'SAVE');
      await runWithFaults(t, random, port, IMPORT_BYTES, ['import', dump]);
      await verify(t, redis.port, port);

      await new RandomWriter(port, { seed: seed + 1, keysPerType: 12 }).write(STEPS / 2);
      const file = join(target.dir, `export-${seed}.rdb`);
      await runWithFaults(t, random, port, EXPORT_BYTES, ['export', file]);
      copyFileSync(file, dump);
      await sendCommand(redis.port, 'FUNCTION', 'FLUSH');
      await sendCommand(redis.port, 'DEBUG', 'RELOAD', 'NOSAVE');
      await verify(t, redis.port, port);
    },
  );
}
