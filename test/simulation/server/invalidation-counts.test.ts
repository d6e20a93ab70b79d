/** On a healthy cluster, one change gives a tracking client one invalidation, as in Redis. */
import test from 'ava';
import { ROW } from '../fixtures/small-cluster.js';
import type { Command } from './client.js';
import { onHealthyCluster } from './healthy-cluster.js';
import { TrackingClient } from './tracking-client.js';
import { evict } from './workloads/evicted-keys.js';

/** Long enough for the sweeps of expired values and of deleted elements. */
const SETTLE_US = 12_000_000;
const MODES = ['', 'OPTIN', 'OPTOUT', 'NOLOOP', 'BCAST', 'REDIRECT', 'BCAST REDIRECT'];
const members = (from: number, count: number): string => Array.from({ length: count }, (_, at) => from + at).join(' ');
const FIELDS = members(0, 1_200);
const LARGE = `SADD # ${members(0, 600)}`;

/** The commands that create the key, the read, and the command that changes it, unless it expires or is evicted. */
const CHANGES: Record<string, readonly [setUp: readonly string[], read: string, change?: string]> = {
  creation: [[], 'GET #', 'SET # v'],
  overwrite: [['SET # v'], 'GET #', 'SET # w'],
  increment: [['SET # 1'], 'MGET # other', 'INCR #'],
  deletion: [['SET # v'], 'EXISTS #', 'DEL #'],
  'small hash': [['HSET # a 1'], 'HGETALL #', 'HSET # b 2 c 3'],
  script: [['SET # v'], "EVAL return(redis.call('GET',KEYS[1])) 1 #", "EVAL redis.call('SET',KEYS[1],1) 2 # #2"],
  'several keys': [['SET # v'], 'GET #', 'MSET # w #2 w #3 w'],
  conversion: [['SADD # a'], 'SCARD #', LARGE],
  'large creation': [[], 'SCARD #', LARGE],
  'large addition': [[LARGE], 'SCARD #', `SADD # ${members(600, 100)}`],
  'large removal': [[LARGE], 'SCARD #', 'SREM # 1 2 3'],
  'large deletion': [[LARGE], 'SCARD #', 'DEL #'],
  'large overwrite': [[LARGE], 'TYPE #', 'SET # v'],
  'large list': [[`RPUSH # ${members(0, 600)}`], 'LLEN #', 'LPOP #'],
  eviction: [['SET # v'], 'GET #'],
  expiry: [['SET # v EX 16'], 'GET #'],
  'large expiry': [[LARGE, 'EXPIRE # 16'], 'SCARD #'],
  'field expiry': [['HSET # a 1 b 2', 'HEXPIRE # 16 FIELDS 1 a'], 'HLEN #'],
  'large field expiry': [[`HSET # ${FIELDS}`, 'HEXPIRE # 16 FIELDS 1 0'], 'HLEN #'],
};

const commandOf = (line: string, key: string): Command => line.split(' ').map((word) => word.replace('#', key));

for (const [nodes, keyspace] of [
  [1, ROW],
  [3, { ...ROW, hasLeases: true }],
  [6, ROW],
  [4, { ...ROW, r: 1, w: 1 }],
] as const) {
  test.serial(`each change gives one invalidation on ${nodes} nodes with R = ${keyspace.r}`, (t) =>
    onHealthyCluster(
      nodes,
      nodes,
      async (stage) => {
        const writer = await stage.connect();
        const changes = Object.entries(CHANGES);
        for (const [key, [setUp]] of changes) for (const line of setUp) await writer.call(...commandOf(line, key));
        await stage.sleep(SETTLE_US);
        const clients = await Promise.all(MODES.map((mode) => TrackingClient.open(stage, mode)));
        for (const client of clients) {
          for (const [key, [, read]] of changes) await client.keepReading(key, commandOf(read, key));
        }
        for (const [key, [, , change]] of changes) if (change) await writer.call(...commandOf(change, key));
        evict(stage, 'eviction');
        await stage.sleep(SETTLE_US);
        const countsOf = (client: TrackingClient) => changes.map(([key]) => `${key}: ${client.countOf(key)}`);
        for (const [at, client] of clients.entries())
          t.deepEqual(
            countsOf(client),
            changes.map(([key]) => `${key}: 1`),
            MODES[at],
          );
        for (const flush of [['SWAPDB', 0, 1], ['FLUSHDB'], ['FLUSHALL']]) {
          await writer.call(...flush);
          await stage.sleep(1_000_000);
          t.deepEqual(
            clients.map((client) => client.received.splice(0).filter((keys) => keys === null).length),
            MODES.map(() => 1),
            `${flush}`,
          );
        }
      },
      keyspace,
    ),
  );
}

test.serial('a NOLOOP client is notified of all writes but its own SET, through every node', (t) =>
  onHealthyCluster(5, 1, async (stage) => {
    const other = await stage.connect();
    for (const machine of stage.origins) {
      for (const mode of ['NOLOOP', 'NOLOOP BCAST']) {
        const tracking = await TrackingClient.open(stage, mode, machine);
        await tracking.client.call('GET', 'k');
        for (const options of [[], ['EX', 100], ['XX'], ['GET']]) {
          await tracking.client.call('SET', 'k', 'own', ...options);
          await stage.sleep(200_000);
          t.is(tracking.countOf('k'), 0, `${machine.host} ${mode} ${options}`);
        }
        await Promise.all([tracking.client.call('SET', 'k', 'own', 'NX'), other.call('SET', 'k', 'own')]);
        await stage.sleep(200_000);
        t.is(tracking.countOf('k'), 1);
        tracking.client.close();
      }
    }
  }),
);

test.serial(
  "a replica's client gets the invalidation with the reply to its own write, even if a replica is slow",
  (t) =>
    onHealthyCluster(3, 1, async (stage) => {
      const { cluster } = stage.cluster.small;
      const [leader, second, slow] = cluster.primariesOf('k', 3);
      for (const machine of [leader, second]) {
        const tracking = await TrackingClient.open(stage, '', machine);
        await tracking.client.call('GET', 'k');
        await stage.sleep(10_000);
        cluster.network.stall(slow.host, machine.host, 50_000);
        await tracking.client.call('SET', 'k', 'v');
        t.is(tracking.countOf('k'), 1);
      }
    }),
);
