/** A stock ioredis client sees no errors while one of three nodes is killed and restarted. */

import test, { type ExecutionContext } from 'ava';
import { Cluster, Redis } from 'ioredis';
import { byMode, sampledVariants } from '../run-mode.js';
import { cluster } from './shared-cluster.js';

const KEYS = byMode(600, 10_000);
const WORKERS = 50;
const KILL_AFTER = byMode(120, 2000);
const REVIVE_AFTER = byMode(300, 5000);
const VICTIM = 2;

interface Kind {
  readonly name: string;
  readonly connect: (ports: readonly number[]) => Redis | Cluster;
}

const KINDS: readonly Kind[] = [
  { name: 'Redis in RESP3, its default', connect: ([port = 0]) => new Redis(port, '127.0.0.1') },
  { name: 'Redis with protocol 2', connect: ([port = 0]) => new Redis(port, '127.0.0.1', { protocol: 2 }) },
  {
    name: 'Redis.Cluster',
    connect: (ports) => new Cluster(ports.map((port) => ({ host: '127.0.0.1', port }))),
  },
];

for (const { name, connect } of sampledVariants(KINDS, 2)) {
  test.serial(`${name} sets and gets ${KEYS} keys while a node is killed and comes back`, async (t) => {
    const client = connect(cluster.ports);
    t.teardown(() => client.disconnect());
    const errors: Error[] = [];
    client.on('error', (error: Error) => errors.push(error));

    await runLoadWithKill(client);
    t.deepEqual(errors, []);
    await verifyOnAllNodes(t);
  });
}

test.serial('a pipelined MGET does not see a later SET in the same pipeline', async (t) => {
  const client = new Redis(cluster.ports[0] ?? 0, '127.0.0.1');
  t.teardown(() => client.disconnect());
  const others = Array.from({ length: 10 }, (_, index) => `other:${index}`);
  for (let round = 1000; round < 1100; round++) {
    const replies = await client
      .pipeline()
      .set('m', round)
      .mget('m', ...others)
      .get('n')
      .set('m', round + 1)
      .exec();
    t.deepEqual(replies?.[1], [null, [`${round}`, ...others.map(() => null)]]);
  }
});

function valueFor(index: number): string {
  return `value ${index}`;
}

/** Sets and reads back every key concurrently, while a node is killed and restarted. Rejects if any command fails. */
async function runLoadWithKill(client: Redis | Cluster): Promise<void> {
  let done = 0;
  let revived: Promise<void> | undefined;
  let killed: Promise<void> | undefined;
  const worker = async (first: number): Promise<void> => {
    for (let index = first; index < KEYS; index += WORKERS) {
      await client.set(`key:${index}`, valueFor(index));
      const value = await client.get(`key:${index}`);
      if (value !== valueFor(index)) throw new Error(`key:${index} is ${value} right after it was set`);
      done += 1;
      if (done >= KILL_AFTER) killed ??= cluster.node(VICTIM).kill();
      if (done >= REVIVE_AFTER) revived ??= Promise.resolve(killed).then(() => cluster.revive(VICTIM));
    }
  };
  await Promise.all(Array.from({ length: WORKERS }, (_, first) => worker(first)));
  await revived;
}

async function verifyOnAllNodes(t: ExecutionContext): Promise<void> {
  const keys = Array.from({ length: KEYS }, (_, index) => `key:${index}`);
  for (const port of cluster.ports) {
    const client = new Redis(port, '127.0.0.1');
    t.teardown(() => client.disconnect());
    const values = await Promise.all(keys.map((key) => client.get(key)));
    const wrong = keys.filter((_, index) => values[index] !== valueFor(index));
    t.deepEqual(wrong, [], `through port ${port}`);
  }
}
