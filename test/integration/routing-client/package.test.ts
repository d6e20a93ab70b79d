/** The built `cartwheel/ioredis`, as applications compile and load it. */
import { cpSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { removeDir } from '../../../scripts/harness/processes/remove-dir.js';
import { runProgram, temporaryDir } from '../processes.js';
import { cluster } from '../shared-cluster.js';

const LIBRARIES = `
import { Queue, Worker } from 'bullmq';
import Default, { Redis, type RedisOptions } from 'cartwheel/ioredis';
import { RedisStore } from 'connect-redis-8';
import { Redis as Plain } from 'ioredis';
import { RateLimiterRedis } from 'rate-limiter-flexible';

async function main(): Promise<void> {
  const redis: Redis = new Default(${cluster.ports[0]}, { maxRetriesPerRequest: null });
  const options: RedisOptions = redis.options;
  // @ts-expect-error
  const wrong = () => redis.get();
  const name = 'queue' + process.pid;
  const [queue, worker] = [new Queue(name, { connection: redis }), new Worker(name, async () => 7, { connection: redis })];
  const completed = new Promise((resolve) => worker.on('completed', (_, result) => resolve(result)));
  await queue.add('job', {});
  const limiter = new RateLimiterRedis({ storeClient: redis, points: 5, duration: 60 });
  const store = new RedisStore({ client: redis });
  await store.set(name, { cookie: { originalMaxAge: 1 } });
  const results = [await completed, (await limiter.consume(name)).remainingPoints, (await store.get(name)).cookie.originalMaxAge];
  console.log(...results, Default === Redis, redis.duplicate({ lazyConnect: true }) instanceof Redis, redis instanceof Plain);
  await Promise.all([worker.close(), queue.close()]);
  await redis.quit();
}
void main();
`;
const WITHOUT_IOREDIS = `
import { Redis, type Siblings, siblings } from 'cartwheel/ioredis';
const helper: (client: never) => Siblings<string> = siblings;
try {
  new Redis();
} catch (error) {
  console.log(typeof helper, (error as Error).message);
}
`;

/** Compiles the source as an ES module and as CommonJS, and returns what each prints. */
async function outputsOf(t: ExecutionContext, source: string, packages: readonly string[]): Promise<string[]> {
  const dir = temporaryDir();
  t.teardown(() => removeDir(dir));
  mkdirSync(join(dir, 'node_modules'));
  for (const path of ['package.json', 'dist/helper'])
    cpSync(path, join(dir, 'node_modules/cartwheel', path), { recursive: true });
  for (const name of ['@types', ...packages])
    symlinkSync(resolve('node_modules', name), join(dir, 'node_modules', name));
  const compilerOptions = { strict: true, module: 'nodenext', types: ['node'], skipLibCheck: packages.length > 0 };
  writeFileSync(join(dir, 'tsconfig.json'), JSON.stringify({ compilerOptions }));
  for (const name of ['main.mts', 'main.cts']) writeFileSync(join(dir, name), source);
  const compiled = await runProgram(process.execPath, [resolve('node_modules/typescript/bin/tsc'), '--project', dir]);
  t.is(compiled.output, '');
  const results = await Promise.all(
    ['main.mjs', 'main.cjs'].map((name) => runProgram(process.execPath, [join(dir, name)])),
  );
  return results.map(({ output, errorOutput }) => (output + errorOutput).trim());
}

test('the client compiles and runs with BullMQ, connect-redis and rate-limiter-flexible', async (t) => {
  const packages = ['ioredis', 'bullmq', 'connect-redis-8', 'rate-limiter-flexible'];
  for (const output of await outputsOf(t, LIBRARIES, packages)) t.is(output, '7 4 1 true true true');
});

test('without ioredis, the siblings helper compiles and loads, and the client says what is missing', async (t) => {
  for (const output of await outputsOf(t, WITHOUT_IOREDIS, []))
    t.regex(output, /^function .* needs the package ioredis/);
});
