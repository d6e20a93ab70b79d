/** Tests Keyv over @keyv/redis: structured values, TTLs and namespaces. */
import KeyvRedis from '@keyv/redis';
import test, { type ExecutionContext } from 'ava';
import { Keyv } from 'keyv';
import { waitUntil } from '../../../scripts/harness/processes/wait.js';
import { READY_MS } from '../processes.js';
import { cluster } from '../shared-cluster.js';
import { runWithNodeKill } from './run-with-node-kill.js';

const VICTIM = 2;
const MANY = 200;

function open(t: ExecutionContext, store: KeyvRedis<unknown>, namespace: string): Keyv {
  const keyv = new Keyv({ store, namespace });
  keyv.on('error', (error: Error) => t.fail(error.message));
  t.teardown(() => keyv.disconnect());
  return keyv;
}

function nodeStore(index: number): KeyvRedis<unknown> {
  return new KeyvRedis(`redis://127.0.0.1:${cluster.node(index).port}`);
}

function clusterStore(): KeyvRedis<unknown> {
  return new KeyvRedis({ rootNodes: cluster.ports.map((port) => ({ url: `redis://127.0.0.1:${port}` })) });
}

const KINDS = [
  { name: 'through one node', store: () => nodeStore(0) },
  { name: 'as a cluster client', store: clusterStore },
];

for (const { name, store } of KINDS) {
  test.serial(`@keyv/redis: values are set, read, iterated and cleared ${name}`, async (t) => {
    const keyv = open(t, store(), name);
    const other = open(t, nodeStore(1), `${name} too`);
    const value = { list: [1, 'two', null], text: 'µ' };
    t.true(await keyv.set('value', value));
    t.deepEqual(await keyv.get('value'), value);
    t.is(await other.get('value'), undefined);
    await other.set('value', 'kept');
    t.true(await keyv.has('value'));
    t.true(await keyv.delete('value'));
    t.false(await keyv.delete('value'));
    t.is(await keyv.get('value'), undefined);

    const keys = Array.from({ length: MANY }, (_, index) => `many:${index}`);
    await Promise.all(keys.map((key, index) => keyv.set(key, index)));
    t.deepEqual(await keyv.getMany(['none', ...keys]), [undefined, ...keys.keys()]);
    const found = new Map<unknown, unknown>();
    for await (const [key, number] of keyv.iterator()) found.set(key, number);
    t.deepEqual([...found.keys()].sort(), [...keys].sort());
    t.is(found.get('many:7'), 7);
    await keyv.clear();
    t.deepEqual(await keyv.getMany(keys.slice(0, 3)), [undefined, undefined, undefined]);
    t.is(await other.get('value'), 'kept');
  });

  test.serial(`@keyv/redis: values expire ${name}`, async (t) => {
    const keyv = open(t, store(), name);
    await keyv.set('short', 'v', 500_000);
    t.is(await keyv.get('short'), 'v');
    await keyv.set('short', 'v', 50);
    await waitUntil('the value has expired', READY_MS, async () => !(await keyv.has('short')) || 'it still exists');
    t.is(await keyv.get('short'), undefined);
  });
}

test.serial('@keyv/redis: batch operations that use a transaction succeed', async (t) => {
  const keyv = new Keyv({ store: nodeStore(0), namespace: 'batch' });
  t.teardown(() => keyv.disconnect());
  const errors: Error[] = [];
  keyv.on('error', (error: Error) => errors.push(error));
  await keyv.setMany([
    { key: 'a', value: 1 },
    { key: 'b', value: 2 },
  ]);
  t.deepEqual(await keyv.getMany(['a', 'b', 'c']), [1, 2, undefined]);
  t.deepEqual(await keyv.hasMany(['a', 'c']), [true, false]);
  t.deepEqual(errors, []);
});

test.serial('@keyv/redis: values survive a node being killed and restarted', async (t) => {
  const keyv = open(t, nodeStore(0), 'kept');
  await runWithNodeKill(cluster, VICTIM, async (index) => {
    await keyv.set(`key:${index}`, { index }, 600_000);
    t.deepEqual(await keyv.get(`key:${index}`), { index });
    t.true(await keyv.delete(`key:${index}`));
  });
});
