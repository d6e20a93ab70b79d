/** A zone is cut off under load, as when its uplink fails first, and then all its nodes and disks are destroyed. */

import test, { type ExecutionContext } from 'ava';
import { Redis } from 'ioredis';
import { removeDir } from '../../scripts/harness/processes/remove-dir.js';
import { infoField } from '../../scripts/harness/processes/send-command.js';
import { pause, waitUntil } from '../../scripts/harness/processes/wait.js';
import { DEFAULT_PEER_TIMEOUT, dirOf, READY_MS, TestCluster, waitUntilCaughtUp } from './processes.js';

const MANY = Array.from({ length: 600 }, (_, index) => `${index}`);
const SCRIPT = "redis.call('INCR', KEYS[1]) redis.call('LPUSH', KEYS[2], 'x')";
/** Each takes another path to the replicas, and returns the keys that it has written. */
const WRITES: ((client: Redis, one: string, other: string) => Promise<string[]>)[] = [
  (client, one) => client.set(one, 'x').then(() => [one]),
  (client, one) => client.incr(one).then(() => [one]),
  (client, one) => client.hset(one, 'field', 'x').then(() => [one]),
  (client, one, other) => client.mset(one, 'x', other, 'x').then(() => [one, other]),
  (client, one, other) => client.eval(SCRIPT, 2, one, other).then(() => [one, other]),
  (client, one, other) =>
    client
      .multi()
      .incr(one)
      .sadd(other, 'x')
      .exec()
      .then((replies) => (replies?.every(([error]) => !error) ? [one, other] : [])),
];

async function lostWithZone(t: ExecutionContext, zones: string[], writeZones: number) {
  const args = [
    ...DEFAULT_PEER_TIMEOUT,
    '--request-timeout-ms',
    '2000',
    '--partitions',
    '16',
    '--enable-debug-command',
    'yes',
    '--write-zones',
    `${writeZones}`,
  ];
  const cluster = await TestCluster.start({ nodeCount: zones.length, zones, args });
  t.teardown(() => cluster.close());
  const clients = cluster.ports.map((port) =>
    new Redis(port, { retryStrategy: () => null }).on('error', () => undefined),
  );
  let isOver = false;
  t.teardown(() => {
    isOver = true;
    for (const client of clients) client.disconnect();
  });
  await waitUntilCaughtUp(cluster.ports);
  await waitUntil('a large set exists', READY_MS, () => clients[0].sadd('large', MANY).then(() => true));
  const [keys, members]: string[][] = [[], []];
  const addMember = async (client: Redis, member: string) => {
    await client.sadd('large', member);
    members.push(member);
    return [];
  };
  const workers = clients.flatMap((client, node) =>
    [...WRITES, addMember].map(async (write, kind) => {
      for (let round = 0; !isOver; round++) {
        const name = `${node}:${kind}:${round}`;
        keys.push(...(await write(client, name, `${name}:other`).catch(() => [])));
        await pause(50);
      }
    }),
  );
  await waitUntil('the load runs', READY_MS, () => keys.length > 500 || `${keys.length} keys`);

  const doomed = cluster.nodes.filter((_, index) => zones[index] === 'a');
  await cluster.dropTraffic(doomed, READY_MS);
  await waitUntil('the zone finds itself alone', READY_MS, async () => {
    const reachable = await infoField(doomed[0].port, 'dynamo', 'nodes_reachable');
    return Number(reachable) <= doomed.length || reachable;
  });
  const lastReply = await clients[0].set('last', 'x').catch((error: Error) => error.message);
  if (lastReply === 'OK') keys.push('last');
  await Promise.all(doomed.map((node) => node.kill()));
  for (const node of doomed) removeDir(dirOf(node));
  isOver = true;
  await Promise.all(workers);

  const survivor = clients[zones.indexOf('b')];
  let lost: string[] = [];
  await waitUntil('the other zones serve all keys', READY_MS, async (): Promise<true> => {
    const found = await Promise.all([
      ...keys.map((key) => survivor.exists(key)),
      survivor.smismember('large', members),
    ]);
    lost = found.flat().flatMap((count, at) => (count === 1 ? [] : (keys[at] ?? members[at - keys.length])));
    return true;
  });
  t.log(`${lost.length} of ${keys.length + members.length} acknowledged writes are lost`);
  return { lost, lastReply, survivor };
}

test.serial(
  'with write-zones 2, no acknowledged write is lost with one of three zones, and writes go on',
  async (t) => {
    const { lost, lastReply, survivor } = await lostWithZone(t, ['a', 'a', 'b', 'c'], 2);
    t.deepEqual(lost, []);
    t.regex(lastReply, /^NOREPLICAS/);
    await waitUntil('writes go on', READY_MS, () => survivor.incr('later').then(() => true));
  },
);

test.serial('with write-zones 2, no acknowledged write is lost with one of two zones', async (t) => {
  const { lost, survivor } = await lostWithZone(t, ['a', 'a', 'b', 'b'], 2);
  t.deepEqual(lost, []);
  await t.throwsAsync(survivor.set('later', 'x'), { message: /^NOREPLICAS/ });
  t.regex(await survivor.cluster('INFO'), /cluster_state:fail/);
});

test.serial('without write-zones, the same failure loses acknowledged writes', async (t) => {
  t.not((await lostWithZone(t, ['a', 'a', 'b', 'c'], 1)).lost.length, 0);
});
