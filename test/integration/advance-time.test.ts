/** Tests `advanceTime` of `server/docs/embedding.md`. Nothing here waits for a promised result of an advance. */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { Redis } from 'ioredis';
import { NODE_PROGRAM } from '../../scripts/harness/processes/node-start.js';
import { removeDir } from '../../scripts/harness/processes/remove-dir.js';
import { infoField, sendCommand } from '../../scripts/harness/processes/send-command.js';
import { waitUntil } from '../../scripts/harness/processes/wait.js';
import { SeededRandom } from '../../scripts/harness/seeded-random.js';
import { type Cluster, type StartOptions, start } from '../../server/embedded/start.js';
import { byMode, SEED } from '../run-mode.js';
import { launchLine } from './launch.js';
import { portPairs, READY_MS, runProgram, TIMEOUTS, temporaryDir } from './processes.js';

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;
/** More than a hash can hold in one row. */
const LARGE_FIELDS = 600;
const SECRET = 'the secret of this test, which is long enough';

async function started(t: ExecutionContext, { options, ...rest }: StartOptions = {}): Promise<Cluster> {
  const cluster = await start({ ...rest, options: { ...TIMEOUTS, ...options } });
  t.teardown(cluster.stop);
  return cluster;
}

async function connect(t: ExecutionContext, { url }: { url: string }): Promise<Redis> {
  const redis = new Redis(url, { protocol: 2, retryStrategy: () => null });
  t.teardown(() => redis.disconnect());
  await redis.ping();
  return redis;
}

function scratchDir(t: ExecutionContext): string {
  const dir = temporaryDir();
  t.teardown(() => removeDir(dir));
  return dir;
}

/** How many whole hours the node's `TIME` is ahead. */
async function hoursAhead({ port }: { port: number }): Promise<number> {
  const [seconds] = [await sendCommand(port, 'TIME')].flat();
  return Math.abs(Math.round((Number(seconds) * 1000 - Date.now()) / HOUR_MS));
}

test.serial('keys and fields expire with their events and invalidations, as a model says', async (t) => {
  const { nodes, advanceTime } = await started(t, { nodes: 3, options: { 'notify-keyspace-events': 'Exh' } });
  const random = new SeededRandom(SEED);
  const clients = await Promise.all(nodes.map((node) => connect(t, node)));
  const [subscriber, reader] = [await connect(t, nodes[1]), await connect(t, nodes[1])];
  const [events, invalidated] = [[] as string[], new Set<string>()];
  await reader.client('TRACKING', 'ON', 'REDIRECT', await subscriber.client('ID'));
  await subscriber.subscribe('__keyevent@0__:expired', '__keyevent@0__:hexpired', '__redis__:invalidate');
  subscriber.on('message', (channel, key) => {
    if (channel === '__redis__:invalidate') for (const name of key.split(',')) invalidated.add(name);
    else events.push(`${channel.split(':')[1]} ${key}`);
  });
  const fields = (count: number) => Array.from({ length: count }, (_, at) => `f${at}`);
  const hashOf = (count: number) => Object.fromEntries(fields(count).map((name) => [name, 'v']));
  /** The number of fields, or 0 for a string, and how many of them have the TTL, or 0 if the key has it. */
  const shapes = [
    [0, 0],
    [0, 0],
    [3, 0],
    [3, 1],
    [3, 3],
    [LARGE_FIELDS, 0],
    [LARGE_FIELDS, 2],
    [LARGE_FIELDS, LARGE_FIELDS],
  ];
  const model = new Map<string, { dueHour: number; size: number; expiring: number }>();
  for (let round = 0, hour = 0; round < byMode(6, 40); round++) {
    for (const [at, [size, expiring]] of shapes.entries()) {
      const [key, client, hours] = [`k${round}-${at}`, clients[random.below(3)], 1 + random.below(48)];
      await (size === 0 ? client.set(key, 'v') : client.hset(key, hashOf(size)));
      if (expiring === 0) await client.pexpire(key, hours * HOUR_MS);
      else await client.call('HPEXPIRE', key, hours * HOUR_MS, 'FIELDS', expiring, ...fields(expiring));
      await (size === 0 ? reader.get(key) : reader.hget(key, 'f0'));
      model.set(key, { dueHour: hour + hours, size, expiring });
    }
    // The invalidation for a write can arrive after the read that follows it, and then ends the key's tracking.
    for (let isTracked = false; !isTracked;) {
      await advanceTime(0);
      await subscriber.ping();
      const early = [...model].filter(([key, { dueHour }]) => dueHour > hour && invalidated.has(key));
      invalidated.clear();
      for (const [key, { size }] of early) await (size === 0 ? reader.get(key) : reader.hget(key, 'f0'));
      isTracked = early.length === 0;
    }
    const before = hour;
    hour += 1 + random.below(30);
    await advanceTime((hour - before) * HOUR_MS);
    await subscriber.ping();
    const due = [...model].filter(([, { dueHour }]) => dueHour > before && dueHour <= hour);
    const expected = due.map(([key, { expiring }]) => `${expiring === 0 ? '' : 'h'}expired ${key}`);
    for (const [key, { size, expiring }] of due) if (size === 3 && expiring === 3) expected.push(`expired ${key}`);
    // The fields of a large hash may take several events.
    const seen = events.splice(0).filter((event, at, all) => event.startsWith('e') || all.indexOf(event) === at);
    t.deepEqual(seen.sort(), expected.sort());
    t.deepEqual(
      due.flatMap(([key]) => (invalidated.has(key) ? [] : key)),
      [],
    );
    for (const [key, { size, expiring }] of due) if (expiring === 0 || expiring === size) model.delete(key);
    for (const [at, client] of clients.entries()) {
      t.deepEqual((await client.scanStream().toArray()).flat().sort(), [...model.keys()].sort());
      t.is(await hoursAhead(nodes[at]), hour);
      // `DBSIZE` asks one replica, which need not be among those that have acknowledged the deletion of an empty hash.
      await waitUntil('expired keys leave DBSIZE', READY_MS, async () => {
        const count = await client.dbsize();
        return count === model.size || `${count} instead of ${model.size}`;
      });
    }
    for (const [key, { dueHour, size, expiring }] of model)
      if (size > 0) t.is(await clients[0].hlen(key), dueHour <= hour ? size - expiring : size, key);
  }
});

test.serial(
  'timeouts, idle times, stream ids and scripts follow the time, and bad arguments change nothing',
  async (t) => {
    const { nodes, advanceTime, stop } = await started(t);
    const [redis, popper, patient, claimer, waiter] = await Promise.all(
      [0, 0, 0, 0, 0].map(() => connect(t, nodes[0])),
    );
    for (const ms of [-1, 0.5, Number.NaN, Number.POSITIVE_INFINITY, 100 * 365 * DAY_MS])
      await t.throwsAsync(advanceTime(ms), { instanceOf: RangeError });
    for (const ms of ['1', undefined, 1n, new Date()])
      await t.throwsAsync(Reflect.apply(advanceTime, undefined, [ms]), { instanceOf: TypeError });
    await redis.set('idle', 'v');
    await redis.xgroup('CREATE', 's', 'g', '$', 'MKSTREAM');
    const id = await redis.xadd('s', '*', 'f', 'v');
    await redis.xreadgroup('GROUP', 'g', 'first', 'STREAMS', 's', '>');
    // These need not have blocked yet.
    const popped = popper.blpop('empty', 86_400);
    const later = patient.blpop('empty', 40 * 86_400);
    const waited = waiter.wait(5, DAY_MS);
    const claimed = claimer.call(
      'XREADGROUP',
      'GROUP',
      'g',
      'second',
      'BLOCK',
      0,
      'CLAIM',
      DAY_MS,
      'STREAMS',
      's',
      '>',
    );
    await advanceTime(DAY_MS);
    t.deepEqual([await popped, await waited], [null, 0]);
    t.true(JSON.stringify(await claimed).includes(`${id}`));
    const days = (ms: unknown) => Math.round(Number(ms) / DAY_MS);
    await advanceTime(2 * DAY_MS);
    t.is(await infoField(nodes[0].port, 'clients', 'blocked_clients'), '1');
    t.is(days(Number(await redis.object('IDLETIME', 'idle')) * 1000), 3);
    t.is(days((await redis.xpending('s', 'g', '-', '+', 1)).flat()[2]), 2);
    t.true(JSON.stringify(await redis.xautoclaim('s', 'g', 'third', DAY_MS, 0)).includes(`${id}`));
    t.is(days(Number.parseInt(`${await redis.xadd('s', '*', 'f', 'v')}`, 10) - Date.now()), 3);
    t.is(days(Number(await redis.eval("return redis.call('TIME')[1]", 0)) * 1000 - Date.now()), 3);
    await redis.client('PAUSE', DAY_MS, 'WRITE');
    const paused = redis.set('k', 'v');
    await advanceTime(37 * DAY_MS);
    t.deepEqual([await later, await paused], [null, 'OK']);
    await stop();
    await t.throwsAsync(advanceTime(1), { message: /has been stopped/ });
  },
);

test.serial('under load, the nodes notice no advance, and lose no write', async (t) => {
  const dir = scratchDir(t);
  const logfile = join(dir, 'log');
  const options = { logfile, loglevel: 'warning', keyspace: 'strict: strict=yes', partitions: 16 };
  const { nodes, advanceTime } = await started(t, { nodes: 3, dir, options });
  const clients = await Promise.all(nodes.map((node) => connect(t, node)));
  const logged = readFileSync(logfile, 'utf8');
  let [isRunning, rounds] = [true, 0];
  const load = clients.map(async (client) => {
    for (; isRunning; rounds++) {
      await Promise.all([
        client.incr('plain'),
        client.incr('strict:n'),
        client.multi().incr('a').incr('b').set('short', 'v', 'EX', 60).exec(),
        client.eval("redis.call('INCR', KEYS[1]) redis.call('HINCRBY', KEYS[2], 'n', 1)", 2, 'c', 'd'),
        client.get('plain'),
      ]);
    }
  });
  const steps = byMode(25, 300);
  for (let step = 0; step < steps; step++) await advanceTime(DAY_MS + (step % 2));
  isRunning = false;
  await Promise.all(load);
  t.deepEqual(
    [...(await clients[0].mget('plain', 'strict:n', 'a', 'b', 'c')), await clients[1].hget('d', 'n')],
    Array(6).fill(`${rounds}`),
  );
  for (const node of nodes) {
    t.is(await hoursAhead(node), 24 * steps);
    t.is(await infoField(node.port, 'server', 'clock'), 'right');
  }
  t.notRegex(readFileSync(logfile, 'utf8').slice(logged.length), /reachable|clock|timestamp/);
});

test.serial('once a node has shown a key as expired, no other node still has it', async (t) => {
  const { nodes, advanceTime } = await started(t, { nodes: 3 });
  const clients = await Promise.all(nodes.map((node) => connect(t, node)));
  const keys = [...'abcdef'];
  const returned: string[] = [];
  for (let round = 0; round < 50; round++) {
    await Promise.all(keys.map((key) => clients[0].set(key, 'v', 'PX', HOUR_MS)));
    let hasExpired = false;
    const poll = async (client: Redis, key: string): Promise<void> => {
      for (let isLive = true; isLive; hasExpired ||= !isLive) {
        const wasExpired = hasExpired;
        isLive = (await client.get(key)) !== null;
        if (isLive && wasExpired) returned.push(`${key} in round ${round}`);
      }
    };
    await Promise.all([advanceTime(DAY_MS), ...clients.flatMap((client) => keys.map((key) => poll(client, key)))]);
  }
  t.deepEqual(returned, []);
});

test.serial('a node that was down or cut off gets the time, and so does the next start', async (t) => {
  const dir = scratchDir(t);
  const logfile = join(dir, 'log');
  const options = { logfile, partitions: 16, 'exchange-period-ms': 0 };
  const { nodes, port, advanceTime, stop } = await started(t, { nodes: 3, dir, options });
  await sendCommand(port, 'SET', 'short', 'v', 'EX', '86400');
  await sendCommand(port, 'SET', 'long', 'v', 'EX', `${100 * 86_400}`);
  await nodes[2].kill();
  await waitUntil(
    'the others take over',
    READY_MS,
    async () => (await sendCommand(port, 'SET', 'k', 'v')) === 'OK' || 'refused',
  );
  // More than the hybrid clock keeps apart.
  for (let day = 0; day < 20; day++) await advanceTime(DAY_MS);
  await Promise.all([nodes[2].restart(), advanceTime(DAY_MS)]);
  t.is(await hoursAhead(nodes[2]), 21 * 24);
  await Promise.all(nodes.map(({ kill }) => kill()));
  await advanceTime(9 * DAY_MS);
  await stop();
  const next = await started(t, { nodes: 3, dir, options });
  for (const node of next.nodes) {
    t.is(await hoursAhead(node), 30 * 24);
    t.deepEqual(await sendCommand(node.port, 'MGET', 'short', 'long', 'k'), [null, 'v', 'v']);
    t.is(Math.round(Number(await sendCommand(node.port, 'PTTL', 'long')) / DAY_MS), 70);
  }
  t.notRegex(readFileSync(logfile, 'utf8'), /"since":|clock/, 'no node has seen a long downtime or a wrong clock');
});

test.serial('a TTL from before an advance does not end the later writes of another side of a partition', async (t) => {
  const { nodes, advanceTime, partition, heal } = await start({ nodes: 3, options: { r: 1, w: 1 } }).then((cluster) => {
    t.teardown(cluster.stop);
    return cluster;
  });
  await partition([nodes[0]]);
  await sendCommand(nodes[0].port, 'SADD', 's', 'early');
  await sendCommand(nodes[0].port, 'EXPIRE', 's', '3600');
  await advanceTime(DAY_MS);
  await sendCommand(nodes[1].port, 'SADD', 's', 'late');
  await heal();
  for (const { port } of nodes) t.deepEqual(await sendCommand(port, 'SMEMBERS', 's'), ['late']);
});

test.serial('keys that are only on disk expire too', async (t) => {
  const { nodes, port, advanceTime } = await started(t, { dir: scratchDir(t), options: { maxmemory: '8mb' } });
  const redis = await connect(t, nodes[0]);
  const value = 'v'.repeat(4096);
  await Promise.all(Array.from({ length: 4000 }, (_, at) => redis.set(`k${at}`, value, 'EX', 86_400)));
  await nodes[0].restart();
  await advanceTime(DAY_MS);
  t.is(await sendCommand(port, 'DBSIZE'), 0);
  t.is(await infoField(port, 'stats', 'expired_keys'), '4000');
});

test.serial('a dump from before an advance is restored whole, except for what has expired since', async (t) => {
  const dir = scratchDir(t);
  const { nodes, port, advanceTime } = await started(t, { dir });
  const redis = await connect(t, nodes[0]);
  const names = Array.from({ length: 20_000 }, (_, at) => `element ${at}`);
  await redis.rpush('list', ...names);
  await redis.hset('hash', Object.fromEntries(names.map((name) => [name, 'v'])));
  await redis.call('HEXPIRE', 'hash', 3600, 'FIELDS', names.length - 1, ...names.slice(1));
  await redis.set('short', 'v', 'EX', 3600);
  await redis.save();
  const savedS = await redis.lastsave();
  await advanceTime(DAY_MS);
  const restore = [NODE_PROGRAM, 'restore', join(dir, 'dump.rdb'), '-p', `${port}`];
  for (const options of [['--replace'], []]) {
    const { code, output, errorOutput } = await runProgram(process.execPath, [...restore, ...options]);
    t.is(code, 0, errorOutput);
    t.regex(output, /keys that have expired since: 1/);
    t.deepEqual([await redis.llen('list'), await redis.hkeys('hash')], [names.length, [names[0]]]);
  }
  await redis.save();
  t.true((await redis.lastsave()) - savedS >= DAY_MS / 1000);
  t.deepEqual(
    readdirSync(dir).filter((name) => name.includes('.rdb')),
    ['dump.rdb'],
  );
});

test.serial('an advance is refused with a node of another start(), and no such node joins after one', async (t) => {
  const [{ peerPort }, { peerPort: advancedPort }] = await portPairs(2);
  const shared = { 'cluster-secret': SECRET, partitions: 16 };
  const seed = await started(t, { options: { ...shared, 'peer-port': peerPort } });
  const joined = await started(t, { options: { ...shared, seeds: `127.0.0.1:${peerPort}` } });
  for (const cluster of [joined, seed]) {
    await t.throwsAsync(cluster.advanceTime(DAY_MS), { message: /cannot move the time of the node at 127.0.0.1:/ });
    t.is(await hoursAhead(cluster), 0);
  }
  const advanced = await started(t, { options: { ...shared, 'peer-port': advancedPort } });
  await advanced.advanceTime(DAY_MS);
  const [{ port, peerPort: latePort }] = await portPairs(1);
  const { printed } = launchLine(
    t,
    `'${process.execPath}' '${NODE_PROGRAM}' --storage memory --port ${port} --peer-port ${latePort} --partitions 16 ` +
      `--cluster-secret '${SECRET}' --seeds 127.0.0.1:${advancedPort}`,
  );
  await waitUntil(
    'the node is refused',
    READY_MS,
    async () => /a test has advanced the time/.test(printed()) || printed(),
  );
  t.is(await infoField(advanced.port, 'dynamo', 'nodes_reachable'), '1');
});

test.serial('an advance and a link between sites exclude each other', async (t) => {
  const dir = scratchDir(t);
  writeFileSync(join(dir, 'secret'), SECRET, { mode: 0o600 });
  const ports = await portPairs(3);
  const [first, second, advanced] = await Promise.all(
    ports.map(({ port }, at) => {
      const options = { 'site-name': `site${at}`, 'link-port': port, 'link-secret-file': join(dir, 'secret') };
      return started(t, { dir: join(dir, `${at}`), options: { ...options, partitions: 16 } });
    }),
  );
  const link = ({ port }: Cluster) =>
    runProgram(process.execPath, [NODE_PROGRAM, 'link', 'add', `127.0.0.1:${ports[0].port}`, '-p', `${port}`]);
  await advanced.advanceTime(DAY_MS);
  t.regex((await link(advanced)).errorOutput, /has a time that a test has advanced/);
  t.like(await link(second), { code: 0 });
  for (const site of [first, second])
    await t.throwsAsync(site.advanceTime(DAY_MS), { message: /cannot move the time of a linked site/ });
});
