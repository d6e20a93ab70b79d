import test from 'ava';
import type { Unswept } from '../../../../../cluster/replicated-config/databases/databases.js';
import { Evictor } from '../../../../../cluster/services/eviction/evictor.js';
import type { EvictionPolicy } from '../../../../../cluster/storage/cache/eviction-policy.js';
import { joinBytes } from '../../../../../cluster/versioning/encoded.js';
import { addressAt } from '../../../address-at.js';
import { valuesOf } from '../../../fake-peer.js';
import { actorNamed, counterAt, objectWith, ScriptedNode } from '../../../scripted-node.js';

const MEMORY_BYTES = 200_000;
const VALUE = 'v'.repeat(800);
const SINGLE_NODE = { n: 1, r: 1, w: 1 } as const;

function dependenciesOf({ node, core }: ScriptedNode, flushed: Unswept[] = []) {
  const databases = { ...core.routing.databases, unswept: () => flushed };
  return { ...node, databases, strict: core.strict, table: core.routing.table, openSession: () => core.openSession() };
}

async function openSingleNode(policy: EvictionPolicy) {
  const scripted = await ScriptedNode.open({ nodes: 1, keyspace: SINGLE_NODE, memoryBytesMax: MEMORY_BYTES });
  const evictor = new Evictor(dependenciesOf(scripted), policy);
  evictor.start();
  await scripted.advance(100);
  return { scripted, evictor, client: scripted.openClient() };
}

test('writing twice maxmemory stays within the limit, and keys that are read survive', async (t) => {
  const { scripted, evictor, client } = await openSingleNode('allkeys-lru');
  const { replica } = scripted.node;
  for (let i = 0; i < 400; i++) {
    client.put(`k${i}`, VALUE);
    await scripted.advance(100);
    client.get('k3');
    t.true(replica.space.bytes < MEMORY_BYTES, `${replica.space.bytes} bytes`);
  }
  t.true(evictor.evicted > 200, `${evictor.evicted}`);
  t.deepEqual(scripted.heldValues('k3'), [VALUE]);
  t.deepEqual(scripted.heldValues('k399'), [VALUE]);
  t.deepEqual(scripted.heldValues('k4'), ['†']);
  await evictor.stop();
});

test('flushed keys are freed first and do not count as evictions', async (t) => {
  const scripted = await ScriptedNode.open({ nodes: 1, keyspace: SINGLE_NODE, memoryBytesMax: MEMORY_BYTES });
  const { counters, hybridClock, replica } = scripted.node;
  const flushed: Unswept[] = [];
  const evictor = new Evictor(dependenciesOf(scripted, flushed), 'allkeys-lru');
  evictor.start();
  const client = scripted.openClient();
  for (let i = 0; i < 400; i++) {
    client.put(`old${i}`, VALUE);
    await scripted.advance(20);
  }
  await scripted.advance(1_000);
  const { evicted } = evictor;
  t.true(evicted > 0);
  const upTo = hybridClock.next();
  replica.flushUpTo(0, upTo);
  replica.setMemoryLimit(replica.space.bytes * 1.05);
  await scripted.advance(200);
  t.is(counters.flushed_keys, 0, 'nothing is freed before the flush is stored');
  flushed.push({ db: 0, upTo });
  await scripted.advance(1_000);
  t.true(counters.flushed_keys > 0);
  t.true(replica.space.bytes < replica.memoryBytesMax * 0.9, `${replica.space.bytes}`);
  t.is(evictor.evicted, evicted);
  // The remaining flushed keys exist only in the store and will be swept.
  replica.setMemoryLimit(replica.space.bytes / 2);
  await scripted.advance(5_000);
  t.false(evictor.isOutOfMemory);
  await evictor.stop();
});

test('allkeys-lfu keeps frequently used keys over recently used ones', async (t) => {
  const { scripted, client } = await openSingleNode('allkeys-lfu');
  for (let i = 0; i < 300; i++) client.get('none');
  client.put('often', VALUE);
  for (let i = 0; i < 2_000; i++) client.get('often');
  for (let i = 0; i < 400; i++) {
    client.put(`k${i}`, VALUE);
    await scripted.advance(20);
  }
  t.deepEqual(scripted.heldValues('often'), [VALUE]);
});

test('volatile-ttl evicts the keys that expire soonest, and rejects writes once no key has an expiry', async (t) => {
  const { scripted, evictor, client } = await openSingleNode('volatile-ttl');
  const { replica, world } = scripted.node;
  const putUntil = (key: string, expiryMs: number): void =>
    client.session.put(
      addressAt(0, 0, key),
      undefined,
      { tombstone: false, expiryMs, value: Buffer.from(VALUE) },
      0,
      () => undefined,
    );
  for (let i = 0; i < 50; i++) {
    putUntil(`soon${i}`, world.clock.nowMs() + 3_600_000);
    putUntil(`late${i}`, world.clock.nowMs() + 7_200_000);
    await scripted.advance(20);
  }
  for (let i = 0; i < 110; i++) {
    client.put(`always${i}`, VALUE);
    await scripted.advance(20);
  }
  await scripted.advance(1_000);
  const left = (name: string): number =>
    Array.from(
      { length: 110 },
      (_, i) => scripted.heldValues(`${name}${i}`).filter((value) => value === VALUE).length,
    ).reduce((sum, n) => sum + n, 0);
  t.is(left('always'), 110);
  t.true(left('soon') < left('late'), `${left('soon')} ${left('late')}`);
  t.false(evictor.isOutOfMemory);
  for (let i = 110; i < 260; i++) {
    client.put(`always${i}`, VALUE);
    await scripted.advance(20);
  }
  await scripted.advance(1_000);
  t.is(left('soon') + left('late'), 0);
  t.true(evictor.isOutOfMemory);
  t.false(replica.space.isAwaited, 'writes do not wait for memory that cannot be freed');
  evictor.policy = 'noeviction';
  t.false(evictor.isOutOfMemory);
  evictor.policy = 'allkeys-random';
  await scripted.advance(1_000);
  t.false(evictor.isOutOfMemory);
  t.true(evictor.evicted > 100);
});

test('if the data on disk exceeds maxmemory, uncached keys are evicted first', async (t) => {
  const { scripted, evictor, client } = await openSingleNode('noeviction');
  for (let i = 0; i < 600; i++) {
    client.put(`k${i}`, VALUE);
    await scripted.advance(20);
  }
  await scripted.advance(120_000);
  t.true(scripted.node.replica.space.bytes > 2 * MEMORY_BYTES);
  evictor.policy = 'allkeys-lru';
  await scripted.advance(5_000);
  t.true(scripted.node.replica.space.bytes < MEMORY_BYTES * 1.3, `${scripted.node.replica.space.bytes}`);
  t.deepEqual(scripted.heldValues('k599'), [VALUE]);
  t.true(scripted.opened.count() > 50, `${scripted.opened.count()}`);
});

test('noeviction never evicts', async (t) => {
  const { scripted, evictor, client } = await openSingleNode('noeviction');
  for (let i = 0; i < 400; i++) {
    client.put(`k${i}`, VALUE);
    await scripted.advance(5);
  }
  await scripted.advance(1_000);
  t.is(scripted.opened.count(), 400);
  t.is(evictor.evicted, 0);
});

test('without a quorum, keys stay and eviction retries at a limited rate', async (t) => {
  const scripted = await ScriptedNode.open({ memoryBytesMax: MEMORY_BYTES, keyspace: { sloppy: false } });
  for (let i = 0; i < 300; i++) {
    scripted.hold(`k${i}`, objectWith({ actor: actorNamed('e'), counter: counterAt(scripted.world), value: VALUE }));
    await scripted.advance(20);
  }
  for (const peer of scripted.peers) peer.up = false;
  const { counters } = scripted.node;
  const evictor = new Evictor(dependenciesOf(scripted), 'allkeys-lru');
  evictor.start();
  await scripted.advance(10_000);
  t.is(evictor.evicted, 0);
  t.true(counters.coordinated_puts > 0 && counters.coordinated_puts < 3_000, `${counters.coordinated_puts}`);
  t.is(scripted.opened.count(), 300);
});

test('an eviction is replicated, and loses to a concurrent write on another node', async (t) => {
  const scripted = await ScriptedNode.open({ keyspace: { durability: 'buffer' } });
  const evictor = new Evictor(dependenciesOf(scripted), 'allkeys-lru');
  const written = { actor: actorNamed('e'), counter: counterAt(scripted.world, -5_000), value: 'old' };
  scripted.hold('k', objectWith(written));
  await scripted.advance(10);
  const record = scripted.held('k');
  if (record == null) throw new Error('the key is missing');
  evictor.evict({ address: addressAt(0, 0, 'k'), record, bytes: record.length });
  t.deepEqual(scripted.heldValues('k'), ['†']);
  const [put] = scripted.peer(0).puts;
  t.deepEqual(put && valuesOf(put.object), ['†']);
  const concurrent = objectWith({ actor: actorNamed('f'), counter: written.counter + 1_000, value: 'new' });
  const joined = joinBytes(concurrent, put?.object ?? concurrent);
  t.is(valuesOf(joined)[0], 'new');
});

test('a key is not evicted while a command holds its lock', async (t) => {
  const scripted = await ScriptedNode.open({ keyspace: { durability: 'buffer' } });
  const dependencies = dependenciesOf(scripted);
  const evictor = new Evictor(dependencies, 'allkeys-lru');
  const record = objectWith({ actor: actorNamed('e'), counter: counterAt(scripted.world), value: 'old' });
  scripted.hold('k', record);
  await scripted.advance(10);
  const victim = { address: addressAt(0, 0, 'k'), record, bytes: record.length };
  t.true(dependencies.table.tryLock(victim.address.name));
  evictor.evict(victim);
  t.deepEqual(scripted.heldValues('k'), ['old']);
  dependencies.table.unlock(victim.address.name);
  evictor.evict(victim);
  t.deepEqual(scripted.heldValues('k'), ['†']);
});

test('old keys that a burst pushed out of memory are still evicted', async (t) => {
  const { scripted, client } = await openSingleNode('allkeys-lru');
  const write = async (prefix: string, count: number): Promise<string[]> => {
    const keys = Array.from({ length: count }, (_, i) => `${prefix}${i}`);
    for (const key of keys) {
      client.put(key, VALUE);
      await scripted.advance(100);
    }
    return keys;
  };
  const old = await write('old', 220);
  await scripted.advance(120_000);
  for (let i = 0; i < 50; i++) client.put(`burst${i}`, VALUE);
  await scripted.advance(1);
  t.true(scripted.node.replica.stats().evictions > 0);
  await write('new', 400);
  for (const key of old) client.get(key);
  await scripted.advance(10);
  t.deepEqual(
    old.filter((key) => scripted.heldValues(key).includes(VALUE)),
    [],
  );
});

test('eviction starts at nine tenths of maxmemory, also if the scan of the store finds nothing', async (t) => {
  const { scripted, evictor, client } = await openSingleNode('allkeys-lru');
  const { space } = scripted.node.replica;
  for (let i = 0; space.bytes < MEMORY_BYTES * 0.93; i++) client.put(`k${i}`, VALUE);
  await scripted.advance(1_000);
  t.true(evictor.evicted > 0);
});
