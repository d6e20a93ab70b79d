/** A write command that finds nothing to change needs a write quorum too. */
import test from 'ava';
import { SEED } from '../../run-mode.js';
import { ROW } from '../fixtures/small-cluster.js';
import type { Machine } from '../world/machine.js';
import type { Command } from './client.js';
import { onHealthyCluster } from './healthy-cluster.js';
import type { Stage } from './stage.js';

const SETTLED_US = 400_000;
const DETECTED_US = 10_000_000;
const CUT_OFF_US = 600_000_000;
const TAG = '{t}';
const REPEAT_US = 20_000;
const MESSAGE_BYTES = 4_096;
const MANY = Array.from({ length: 600 }, (_, at) => at);
const ALL_REPLICAS = { ...ROW, w: 3, sloppy: false };

const WRITES: readonly ((key: string) => readonly [before: Command, write: Command])[] = [
  (key) => [
    ['SET', key, 1],
    ['DEL', key],
  ],
  (key) => [
    ['SET', key, 1, 'EX', 1_000],
    ['PERSIST', key],
  ],
  (key) => [
    ['SETBIT', key, 1, 1],
    ['SETBIT', key, 0, 1],
  ],
  (key) => [
    ['HSET', key, 'f', 1, 'g', 1],
    ['HDEL', key, 'f'],
  ],
  (key) => [
    ['SADD', key, 'a'],
    ['SREM', key, 'a'],
  ],
  (key) => [
    ['SADD', key, 'a'],
    ['SADD', key, 'b'],
  ],
  (key) => [
    ['SADD', key, ...MANY],
    ['SREM', key, MANY[0]],
  ],
  (key) => [
    ['SADD', key, 'a'],
    ['SMOVE', key, `${key}:target`, 'a'],
  ],
  (key) => [
    ['XGROUP', 'CREATE', key, 'g', '$', 'MKSTREAM'],
    ['XGROUP', 'DESTROY', key, 'g'],
  ],
  (key) => [
    ['SET', `${key}:other`, 1],
    ['MSETNX', key, 1, `${key}:second`, 1],
  ],
  (key) => [
    ['SADD', key, 'a'],
    ['COPY', key, `${key}:target`],
  ],
  (key) => [
    ['SET', key, 1],
    ['MOVE', key, 1],
  ],
  (key) => [
    ['SET', key, 1],
    ['RENAME', key, `${key}:target`],
  ],
  (key) => [
    ['PFADD', key, 'a'],
    ['PFADD', key, 'b'],
  ],
  (key) => [
    ['SET', key, 1],
    ['EVAL', "return redis.call('del', KEYS[1])", 1, key],
  ],
];

/** Each fault leaves these nodes with a read quorum, but no write quorum. */
const FAULTS = [
  {
    name: 'in a zone that is cut off',
    nodes: 6,
    keyspace: { ...ROW, writeZones: 2 },
    others: { zones: 3 },
    insideOf(stage: Stage): Machine[] {
      const { cluster, machines } = stage.cluster.small;
      return machines.filter((each) => cluster.zoneOf(each) === cluster.zoneOf(stage.leaderOf(TAG)));
    },
  },
  {
    name: 'with W = N and one replica cut off',
    nodes: 3,
    keyspace: ALL_REPLICAS,
    others: {},
    insideOf: (stage: Stage): readonly Machine[] => stage.cluster.small.cluster.primariesOf(TAG, 2),
  },
];

function cutOff(stage: Stage, inside: readonly Machine[]): void {
  const { cluster, machines } = stage.cluster.small;
  stage.excuses = () => true;
  for (const { host } of inside) {
    for (const other of machines.filter((each) => !inside.includes(each))) {
      cluster.network.drop(host, other.host, CUT_OFF_US);
      cluster.network.drop(other.host, host, CUT_OFF_US);
    }
  }
}

for (const { name, nodes, keyspace, others, insideOf } of FAULTS) {
  test.serial(`a write that is repeated after INDOUBT is not acknowledged ${name}`, async (t) => {
    const play = async (stage: Stage): Promise<void> => {
      const inside = insideOf(stage);
      const cases = inside.flatMap((origin) => WRITES.map((of) => ({ origin, commands: of(stage.unique(TAG)) })));
      for (const { origin, commands } of cases) await stage.callAt(origin, commands[0]);
      await stage.sleep(SETTLED_US);
      cutOff(stage, inside);
      const repeated = cases.map(async ({ origin, commands: [, write] }) => {
        for (const expected of [/^INDOUBT/, /^NOREPLICAS/]) {
          const { error, value } = await stage.callAt(origin, write);
          t.regex(`${error ?? value}`, expected, write.join(' '));
        }
      });
      await Promise.all(repeated);
    };
    await onHealthyCluster(nodes, SEED, play, keyspace, {}, others);
  });

  test.serial(`transactions still read, and blocking pops still wait, ${name}`, async (t) => {
    const play = async (stage: Stage): Promise<void> => {
      const inside = insideOf(stage);
      await stage.callAt(inside[0], ['HSET', TAG, 'f', 'v']);
      await stage.sleep(SETTLED_US);
      cutOff(stage, inside);
      await stage.sleep(DETECTED_US);
      for (const origin of inside) {
        const client = await stage.connect([origin]);
        t.deepEqual((await client.multi([['HGET', TAG, 'f']])).value, ['v']);
        t.is((await client.call('BLPOP', `${TAG}jobs`, 1)).error, undefined);
        t.is((await client.call('BLMOVE', `${TAG}jobs`, `${TAG}taken`, 'LEFT', 'LEFT', 1)).error, undefined);
      }
    };
    await onHealthyCluster(nodes, SEED, play, keyspace, {}, others);
  });
}

/** Two of the three replicas are no write quorum, and the two that share a zone or machine stay connected. */
const SILENCES = [
  { name: 'W = N', keyspace: ALL_REPLICAS, others: {} },
  { name: 'two replicas in one zone', keyspace: { ...ROW, writeZones: 2 }, others: { zones: 2 } },
];

for (const { name, keyspace, others } of SILENCES)
  test.serial(
    `with ${name}, a repeated write is not acknowledged before a silent replica counts as down`,
    async (t) => {
      const play = async (stage: Stage): Promise<void> => {
        const { cluster, machines } = stage.cluster.small;
        const inside = machines
          .filter((one) => machines.some((other) => other !== one && cluster.zoneOf(one) === cluster.zoneOf(other)))
          .slice(0, 2);
        let tag = TAG;
        while (!inside.includes(stage.leaderOf(tag))) tag = `{${stage.unique('t')}}`;
        const casesOf = () =>
          inside.flatMap((origin) => WRITES.map((of) => ({ origin, commands: of(stage.unique(tag)) })));
        const [healthy, cases] = [casesOf(), casesOf()];
        for (const { origin, commands } of [...healthy, ...cases]) await stage.callAt(origin, commands[0]);
        stage.checksErrors = false;
        for (const { origin, commands } of [...healthy, ...healthy])
          t.regex((await stage.callAt(origin, commands[1])).error ?? '', /^$|no such key/);
        await stage.sleep(SETTLED_US);
        cutOff(stage, inside);
        const repeated = cases.map(async ({ origin, commands: [, write] }) => {
          const first = stage.callAt(origin, write);
          await stage.sleep(REPEAT_US);
          for (const { error, value } of await Promise.all([first, stage.callAt(origin, write)]))
            t.regex(`${error ?? value}`, /^INDOUBT|^NOREPLICAS/, write.join(' '));
        });
        await Promise.all(repeated);
      };
      await onHealthyCluster(3, SEED, play, keyspace, {}, others);
    },
  );

test.serial('an unchanged value that exceeds a message is sent whole only to a replica that lacks it', async (t) => {
  const play = async (stage: Stage): Promise<void> => {
    const [leader, , third] = stage.cluster.small.cluster.primariesOf(TAG, 3);
    const count = (path: 'large record' | 'record resent without patches') => leader.node?.paths[path];
    await stage.callAt(leader, ['SET', TAG, 'v'.repeat(2 * MESSAGE_BYTES)]);
    const before = count('large record');
    t.is((await stage.callAt(leader, ['SETNX', TAG, 1])).value, 0);
    t.deepEqual([count('large record'), count('record resent without patches')], [before, 0]);
    stage.checksErrors = false;
    third.isDiskLow = true;
    await stage.callAt(leader, ['SET', TAG, 'w'.repeat(3 * MESSAGE_BYTES)]);
    t.regex(`${(await stage.callAt(leader, ['SETNX', TAG, 1])).error}`, /^INDOUBT/);
    t.is(count('record resent without patches'), 1);
    third.isDiskLow = false;
    t.is((await stage.callAt(leader, ['SETNX', TAG, 1])).value, 0);
  };
  await onHealthyCluster(3, SEED, play, ALL_REPLICAS, { batchBytesMax: MESSAGE_BYTES });
});
