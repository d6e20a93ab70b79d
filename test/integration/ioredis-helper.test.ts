/** Tests the claims of `server/docs/siblings.md`. `installed.long.test.ts` runs its example. */
import { once } from 'node:events';
import { createRequire } from 'node:module';
import test from 'ava';
import * as ioredis6 from 'ioredis';
import { removeDir } from '../../scripts/harness/processes/remove-dir.js';
import { infoField } from '../../scripts/harness/processes/send-command.js';
import { waitUntil } from '../../scripts/harness/processes/wait.js';
import { bufferSiblings, type Siblings, siblings } from '../../server/client/ioredis.js';
import { type Cluster, start } from '../../server/embedded/start.js';
import { longTest } from '../long-test.js';
import { READY_MS, TIMEOUTS, temporaryDir } from './processes.js';

/** Bull 4 depends on ioredis 5. */
const requireFromBull = createRequire(createRequire(import.meta.url).resolve('bull'));
const ioredis5: typeof ioredis6 = requireFromBull('ioredis');
const HOUR_MS = 3_600_000;
const LATER_MS = Date.now() + 24 * HOUR_MS;
const host = '127.0.0.1';

const dir = temporaryDir();
let cluster: Cluster;
let redis: ioredis6.Redis;
let store: Siblings<string>;

const union = (values: string[]): string[] => [...new Set(values.flatMap((value) => value.split(',')))].sort();
const adding = (item: string) => (items: string[]) => [...items, item].join(',');
const valuesOf = async (key: string): Promise<string[]> => (await store.read(key)).values;

/** Adds the item `new`, and runs `interfere` between the read and the write. */
function updateAround(key: string, interfere: () => Promise<unknown>): Promise<string> {
  return store.update(key, union, async (items) => {
    await interfere();
    return adding('new')(items);
  });
}

test.before(async (t) => {
  t.regex(requireFromBull('ioredis/package.json').version, /^5\./);
  cluster = await start({
    nodes: 3,
    dir,
    options: { keyspace: ['siblings: reconcile=siblings', 'strict: strict=yes'], partitions: 16, ...TIMEOUTS },
  });
  for (const { port } of cluster.nodes) {
    await waitUntil(
      'strict mode is on',
      READY_MS,
      async () => (await infoField(port, 'dynamo', 'strict_state')) === 'on' || 'not yet',
    );
  }
  redis = new ioredis6.Redis(cluster.nodes[0].port, host);
  store = siblings(redis);
});

test.after.always(async () => {
  redis?.disconnect();
  await cluster?.stop();
  removeDir(dir);
});

type Connect = (port: number, keyPrefix: string) => ioredis6.Redis | ioredis6.Cluster;
const CLIENTS: Record<string, Connect> = {
  'ioredis 6 over RESP2': (port, keyPrefix) => new ioredis6.Redis({ port, host, keyPrefix, protocol: 2 }),
  'ioredis 6 over RESP3': (port, keyPrefix) => new ioredis6.Redis({ port, host, keyPrefix, protocol: 3 }),
};
for (const [major, { Redis, Cluster }] of Object.entries({ 5: ioredis5, 6: ioredis6 })) {
  CLIENTS[`ioredis ${major}, auto-pipelining and stringNumbers`] = (port, keyPrefix) =>
    new Redis({ port, host, keyPrefix, enableAutoPipelining: true, stringNumbers: true });
  CLIENTS[`the cluster client of ioredis ${major}`] = (port, keyPrefix) =>
    new Cluster([{ port, host }], { redisOptions: { keyPrefix } });
  CLIENTS[`the cluster client of ioredis ${major} and auto-pipelining`] = (port, keyPrefix) =>
    new Cluster([{ port, host }], { keyPrefix, enableAutoPipelining: true });
}

for (const [name, connect] of Object.entries(CLIENTS)) {
  test.serial(`with ${name}, binary siblings are written, merged and deleted under a key prefix`, async (t) => {
    const client = connect(cluster.nodes[1].port, name);
    t.teardown(() => client.disconnect());
    const binary = bufferSiblings(client);
    const key = Buffer.of(0xff, 0, 0xfe);
    const { token, values } = await binary.read(key);
    t.deepEqual(values, []);
    const next = await binary.write(key, Buffer.of(0x80), token);
    await binary.write(key, Buffer.of(0x81), next);
    await binary.write(key, Buffer.of(0x82), token);
    t.deepEqual(await binary.update(key, Buffer.concat, (bytes) => bytes), Buffer.of(0x82, 0x81));
    t.deepEqual(await redis.getBuffer(Buffer.concat([Buffer.from(name), key])), Buffer.of(0x82, 0x81));
    t.false(await binary.delete(key, next));
    t.true(await binary.delete(key, (await binary.read(key)).token));
    t.deepEqual((await binary.read(key)).values, []);
  });

  test.serial(`with ${name}, concurrent updates lose neither an item nor the TTL`, async (t) => {
    for (const prefix of ['newest:', 'siblings:', 'strict:']) {
      const clients = cluster.nodes.slice(1).map(({ port }) => connect(port, prefix));
      for (const client of clients) t.teardown(() => client.disconnect());
      await redis.set(prefix + name, 'é', 'PXAT', LATER_MS);
      const items = [...'abcdef'];
      await Promise.all(items.map((item, at) => siblings(clients[at % 2]).update(name, union, adding(item))));
      t.deepEqual(union(await valuesOf(prefix + name)), [...items, 'é'], prefix);
      t.is(await redis.pexpiretime(prefix + name), LATER_MS, prefix);
      t.is(await siblings(clients[0]).update(name, union, () => null), null);
      t.deepEqual(await valuesOf(prefix + name), [], prefix);
    }
  });
}

for (const mode of ['newest', 'siblings', 'strict']) {
  test.serial(`${mode}: a new key has no TTL, and ttlMs sets or removes one`, async (t) => {
    const key = `${mode}:ttl`;
    await store.update(key, union, () => null);
    t.is(await store.update(key, union, adding('a')), 'a');
    t.is(await redis.pttl(key), -1);
    await store.update(key, union, adding('b'), { ttlMs: HOUR_MS });
    await store.write(key, 'c', (await store.read(key)).token);
    const ttlMs = await redis.pttl(key);
    t.true(ttlMs > HOUR_MS / 2 && ttlMs < 2 * HOUR_MS);
    await store.update(key, union, adding('d'), { ttlMs: null });
    t.is(await redis.pttl(key), -1);
  });

  test.serial(`${mode}: an update respects a concurrent EXPIRE or PERSIST`, async (t) => {
    const key = `${mode}:expire`;
    await redis.set(key, 'old');
    for (const expiryMs of [LATER_MS, LATER_MS + 1, -1]) {
      await updateAround(key, () => (expiryMs < 0 ? redis.persist(key) : redis.pexpireat(key, expiryMs)));
      t.is(await redis.pexpiretime(key), expiryMs);
    }
    t.deepEqual(union(await valuesOf(key)), ['new', 'old']);
  });
}

for (const mode of ['newest', 'siblings']) {
  test.serial(`${mode}: a key that expires during an update stays expired`, async (t) => {
    const key = `${mode}:expired`;
    const expiry = () =>
      waitUntil('the key expires', READY_MS, async () => (await redis.exists(key)) === 0 || 'not yet');
    // On a slow machine, the key can expire before it is read.
    for (let ttlMs = 100, written = ''; written !== 'old,new'; ttlMs *= 2) {
      await store.update(key, union, () => 'old', { ttlMs });
      written = await updateAround(key, expiry);
    }
    t.deepEqual(await valuesOf(key), []);
  });

  test.serial(`${mode}: an update wins over a concurrent DEL, with the expiry that it read`, async (t) => {
    const key = `${mode}:deleted`;
    await redis.set(key, 'old', 'PXAT', LATER_MS);
    await updateAround(key, () => redis.del(key));
    t.deepEqual(await valuesOf(key), ['old,new']);
    t.is(await redis.pexpiretime(key), LATER_MS);
  });

  test.serial(`${mode}: merged siblings get the TTL of the newest one that has not expired`, async (t) => {
    for (const expiries of [
      [LATER_MS + 1, LATER_MS],
      [LATER_MS - 1, LATER_MS, 1],
    ]) {
      const key = `${mode}:ttls:${expiries.length}`;
      const { token } = await store.read(key);
      for (const [at, ms] of expiries.entries()) await redis.call('SET', key, at, 'CONTEXT', token, 'PXAT', ms);
      await store.update(key, union, adding('new'));
      t.deepEqual(await valuesOf(key), ['0,1,new']);
      t.is(await redis.pexpiretime(key), LATER_MS);
    }
  });

  test.serial(`${mode}: an update that deletes spares a concurrent value`, async (t) => {
    const key = `${mode}:spared`;
    const { token } = await store.read(key);
    await store.write(key, 'seen', token);
    await store.update(key, union, () => store.write(key, 'unseen', token).then(() => null));
    t.deepEqual(await valuesOf(key), ['unseen']);
  });
}

test.serial('a write that ioredis resends leaves a duplicate, and change runs once', async (t) => {
  const client = new ioredis6.Redis(cluster.nodes[1].port, host);
  t.teardown(() => client.disconnect());
  await once(client, 'ready');
  await siblings(client).update('resent', union, (items) => {
    // Lose the reply to the write.
    client.stream.removeAllListeners('data').once('data', () => client.stream.destroy());
    return adding('a')(items);
  });
  t.deepEqual(await valuesOf('resent'), ['a', 'a']);
});

test.serial('an update of a strict key starts again after a conflict, and may modify Buffers in place', async (t) => {
  const key = 'strict:counter';
  const increment = () =>
    bufferSiblings(redis).update(
      key,
      ([bytes = Buffer.of(0)]) => bytes,
      (bytes) => bytes.fill(bytes[0] + 1),
    );
  await Promise.all(Array.from({ length: 10 }, increment));
  t.deepEqual(await redis.getBuffer(key), Buffer.of(10));
});

longTest('an update of a strict key fails after 100 conflicts', async (t) => {
  const { random } = Math;
  t.teardown(() => void Object.assign(Math, { random }));
  // No backoff.
  Math.random = () => 0;
  await t.throwsAsync(
    updateAround('strict:busy', () => redis.incr('strict:busy')),
    { message: /^TRYAGAIN/ },
  );
  t.is(await redis.get('strict:busy'), '100');
});

test.serial('bad input is rejected and nothing is written', async (t) => {
  await redis.set('kept', 'old');
  await redis.hset('hash', 'field', 'old');
  await t.throwsAsync(store.update('hash', union, adding('a')), { message: /^WRONGTYPE/ });
  await t.throwsAsync(store.write('kept', 'a', (await store.read('other')).token), { message: /^BADCONTEXT/ });
  await t.throwsAsync(store.update('kept', union, adding('a'), { ttlMs: 0 }), { instanceOf: RangeError });
  await t.throwsAsync(
    updateAround('kept', () => Promise.reject(new Error('sold out'))),
    { message: 'sold out' },
  );
  for (const wrong of [undefined, ['a']]) {
    const change = () => wrong;
    // @ts-expect-error: JavaScript callers can return anything.
    await t.throwsAsync(store.update('kept', union, change), { message: /must be a string or a Buffer/ });
  }
  for (const words of [['WITHMETA'], ['CONTEXT', 'OTHER'], ['CONTEXT', 'WITHMETA', 'WITHMETA']]) {
    await t.throwsAsync(redis.call('GET', 'kept', ...words), { message: /wrong number of arguments/ });
  }
  t.deepEqual([await valuesOf('kept'), await redis.hget('hash', 'field')], [['old'], 'old']);
});
