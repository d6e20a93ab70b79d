/** A plain `SET` whose reply is lost takes effect once. */
import test from 'ava';
import { SEED } from '../../run-mode.js';
import { ROW } from '../fixtures/small-cluster.js';
import type { Machine } from '../world/machine.js';
import { type Command, itemsOf } from './client.js';
import { onHealthyCluster } from './healthy-cluster.js';
import { holdJob } from './held-job.js';
import type { Stage } from './stage.js';

const HELD_US = 400_000;
const STEP_US = 20_000;
const CUT_OFF_US = 600_000_000;

interface Scene {
  readonly key: string;
  readonly leader: Machine;
  readonly origin: Machine;
  /** A primary that is neither of the two. */
  readonly other: Machine;
}

/** What another client does while the `SET` has no reply, and the value that this leaves. */
const MEANWHILE: readonly (readonly [Command | undefined, string | null])[] = [
  [undefined, '100'],
  [['SET', 200], '200'],
  [['INCR'], '101'],
  [['DEL'], null],
];

/** On more than three nodes, the origin is not a primary. */
async function sceneOf(stage: Stage): Promise<Scene> {
  const key = stage.unique('key');
  const [leader, other, third] = stage.cluster.small.cluster.primariesOf(key, 3);
  const origin = stage.origins.find((each) => ![leader, other, third].includes(each)) ?? third;
  for (const machine of [origin, other]) await stage.callAt(machine, ['INCR', key]);
  await stage.sleep(STEP_US);
  return { key, leader, origin, other };
}

function crash(stage: Stage, { leader }: Scene): void {
  const { machines, network } = stage.cluster.small.cluster;
  for (const { host } of machines) network.reset(leader.host, host);
  leader.crash('process');
}

async function valueAfterReturn(stage: Stage, { key, leader }: Scene): Promise<unknown> {
  if (leader.node === undefined) leader.start();
  await stage.sleep(3_000_000);
  await stage.until(() => stage.cluster.isHealthy);
  await stage.cluster.repair();
  return (await stage.readEverywhere('GET', key))[0] ?? null;
}

const FAULTS: Record<string, (stage: Stage, scene: Scene) => void> = {
  'its leader crashes': crash,
  'the link to its leader is reset': (stage, { leader, origin }) =>
    stage.cluster.small.cluster.network.reset(leader.host, origin.host),
};

for (const [nodes, r] of [
  [3, 2],
  [4, 2],
  [4, 1],
]) {
  for (const [fault, inject] of Object.entries(FAULTS)) {
    test.serial(`a SET does not undo later writes if ${fault}: ${nodes} nodes, R = ${r}`, async (t) => {
      const play = async (stage: Stage): Promise<void> => {
        for (const [command, expected] of MEANWHILE) {
          const scene = await sceneOf(stage);
          const { key, leader, origin, other } = scene;
          stage.cluster.small.cluster.network.stall(leader.host, origin.host, HELD_US);
          const written = stage.callAt(origin, ['SET', key, 100]);
          await stage.sleep(STEP_US);
          t.is((await stage.callAt(other, ['GET', key])).value, '100');
          if (command !== undefined) await stage.callAt(other, [command[0], key, ...command.slice(1)]);
          inject(stage, scene);
          const failedUs = stage.nowUs;
          const { value, endedUs } = await written;
          t.is(value, 'OK');
          t.true(endedUs - failedUs < HELD_US + 5 * STEP_US, `${endedUs - failedUs} µs`);
          t.is(await valueAfterReturn(stage, scene), expected, `${command}`);
          await stage.sleep(15_000_000);
        }
        t.is(stage.cluster.paths['plain put, recovered by its dot'], MEANWHILE.length);
      };
      await onHealthyCluster(nodes, SEED, play, { ...ROW, r, durability: 'log' });
    });
  }
}

test.serial(
  'a SET that only its crashed leader has stored is written again, and does not return with it',
  async (t) => {
    const play = async (stage: Stage): Promise<void> => {
      const scene = await sceneOf(stage);
      const { key, leader, origin, other } = scene;
      for (const { host } of [origin, other]) stage.cluster.small.cluster.network.stall(leader.host, host, HELD_US);
      const written = stage.callAt(origin, ['SET', key, 100]);
      await stage.sleep(STEP_US);
      crash(stage, scene);
      const failedUs = stage.nowUs;
      const { value, endedUs } = await written;
      t.is(value, 'OK');
      t.true(endedUs - failedUs < STEP_US, `${endedUs - failedUs} µs`);
      t.is((await stage.callAt(other, ['INCR', key])).value, 101);
      t.is(await valueAfterReturn(stage, scene), '101');
    };
    await onHealthyCluster(3, SEED, play, { ...ROW, durability: 'log' });
  },
);

test.serial(
  'with W = 1, a SET whose coordinator crashes is in doubt only if its key was written meanwhile',
  async (t) => {
    const play = async (stage: Stage): Promise<void> => {
      stage.excuses = () => true;
      for (const [command, expected] of MEANWHILE) {
        const scene = await sceneOf(stage);
        const { key, leader, origin, other } = scene;
        stage.cluster.small.cluster.network.stall(leader.host, origin.host, HELD_US);
        const written = stage.callAt(origin, ['SET', key, 100]);
        await stage.sleep(STEP_US);
        if (command !== undefined) await stage.callAt(other, [command[0], key, ...command.slice(1)]);
        await stage.sleep(STEP_US);
        crash(stage, scene);
        const { value, error } = await written;
        t.is(value ?? error?.split(' ')[0], command === undefined ? 'OK' : 'INDOUBT', `${command}`);
        t.is(await valueAfterReturn(stage, scene), expected, `${command}`);
        await stage.sleep(15_000_000);
      }
    };
    await onHealthyCluster(4, SEED, play, { ...ROW, r: 1, w: 1, durability: 'log' });
  },
);

test.serial('a retried SET NX does not mistake an equal value of another client for its own', async (t) => {
  const play = async (stage: Stage): Promise<void> => {
    stage.excuses = () => true;
    const scene = await sceneOf(stage);
    const { key, leader, origin, other } = scene;
    const lock: Command = ['SET', key, 1, 'NX', 'PX', 60_000];
    await stage.callAt(other, ['DEL', key]);
    stage.cluster.small.cluster.network.stall(origin.host, leader.host, HELD_US);
    const first = stage.callAt(origin, lock);
    await stage.sleep(STEP_US);
    t.is((await stage.callAt(other, lock)).value, 'OK');
    await stage.sleep(STEP_US);
    crash(stage, scene);
    t.regex((await first).error ?? 'no error', /^INDOUBT/);
    t.is(await valueAfterReturn(stage, scene), '1');
  };
  await onHealthyCluster(4, SEED, play, { ...ROW, r: 1, w: 1, durability: 'log' });
});

for (const w of [2, 1]) {
  test.serial(`a SET adds one sibling if its coordinator crashes: W = ${w}`, async (t) => {
    const play = async (stage: Stage): Promise<void> => {
      stage.excuses = () => true;
      for (const isDeleted of [false, true]) {
        const scene = await sceneOf(stage);
        const { key, leader, origin, other } = scene;
        await stage.callAt(other, ['DEL', key]);
        stage.cluster.small.cluster.network.stall(leader.host, origin.host, HELD_US);
        const written = stage.callAt(origin, ['SET', key, 100]);
        await stage.sleep(STEP_US);
        if (isDeleted) t.is((await stage.callAt(other, ['DEL', key])).value, 1);
        await stage.sleep(STEP_US);
        crash(stage, scene);
        const { value, error } = await written;
        t.is(value ?? error?.split(' ')[0], w === 1 && isDeleted ? 'INDOUBT' : 'OK');
        await valueAfterReturn(stage, scene);
        t.like((await stage.callAt(other, ['GET', key])).value, { 1: { length: isDeleted ? 0 : 1 } });
        await stage.sleep(15_000_000);
      }
    };
    await onHealthyCluster(4, SEED, play, { ...ROW, r: w, w, reconcile: 'siblings', durability: 'log' });
  });
}

test.serial('with W = 1, a SET from a node that is no primary waits for a locked key without an error', async (t) => {
  const play = async (stage: Stage): Promise<void> => {
    const { key, leader, origin } = await sceneOf(stage);
    const finish = await holdJob(leader, key);
    const written = stage.callAt(origin, ['SET', key, 100]);
    await stage.sleep(6_000_000);
    await finish();
    const { value, error } = await written;
    t.is(value ?? error, 'OK');
  };
  await onHealthyCluster(4, SEED, play, { ...ROW, r: 1, w: 1 });
});

const DEADLINE_MS = 4_000_000_000_000;
const CLAIMS: readonly (readonly [before: Command, claim: Command, success: unknown])[] = [
  [['DEL', 'k'], ['SET', 'k', 1, 'NX'], 'OK'],
  [['SET', 'k', 5], ['SET', 'k', 6, 'IFEQ', 5], 'OK'],
  [['SET', 'k', 1], ['DEL', 'k'], 1],
  [['SET', 'k', 1], ['PEXPIREAT', 'k', DEADLINE_MS, 'NX'], 1],
  [['HSET', 'k', 'f', 1], ['PEXPIREAT', 'k', DEADLINE_MS, 'LT'], 1],
  [['SET', 'k', 1, 'EX', 100], ['PEXPIREAT', 'k', DEADLINE_MS, 'GT'], 1],
  [['SET', 'k', 1, 'EX', 100], ['PERSIST', 'k'], 1],
  [['SET', 'k', 1], ['EXPIRE', 'k', 0], 1],
];

for (const [before, claim, success] of CLAIMS) {
  test.serial(`only one ${claim.join(' ')} succeeds if the leader and a second node fail`, async (t) => {
    await onHealthyCluster(5, SEED, async (stage) => {
      const { cluster, machines } = stage.cluster.small;
      const [leader, ...origins] = cluster.primariesOf('k', 3);
      await stage.callAt(leader, before);
      stage.excuses = () => true;
      machines.find((each) => each !== leader && !origins.includes(each))?.crash('process');
      await stage.sleep(4_000_000);
      for (const { host } of origins) cluster.network.stall(host, leader.host, HELD_US);
      const replies = Promise.all([...origins, ...origins].map((origin) => stage.callAt(origin, claim)));
      await stage.sleep(STEP_US);
      leader.crash('process');
      t.is((await replies).filter(({ value }) => value === success).length, 1);
    });
  });
}

test.serial('a retried SET IFEQ does not deny a write on which another client has built', async (t) => {
  const play = async (stage: Stage): Promise<void> => {
    const scene = await sceneOf(stage);
    const { key, leader, origin, other } = scene;
    await stage.callAt(leader, ['SET', key, 5]);
    stage.excuses = () => true;
    stage.cluster.small.cluster.network.stall(leader.host, origin.host, HELD_US);
    const reply = stage.callAt(origin, ['SET', key, 6, 'IFEQ', 5]);
    await stage.sleep(STEP_US);
    t.is((await stage.callAt(other, ['SET', key, 7, 'IFEQ', 6])).value, 'OK');
    crash(stage, scene);
    const { error, value } = await reply;
    t.regex(`${error ?? value}`, /^(OK|INDOUBT)/);
  };
  await onHealthyCluster(4, SEED, play, { ...ROW, r: 3, w: 1 });
});

test.serial('a SET NX whose value was incremented does not reply nil when its leader fails: W = 1', async (t) => {
  const play = async (stage: Stage): Promise<void> => {
    const scene = await sceneOf(stage);
    const { key, leader, origin, other } = scene;
    await stage.callAt(other, ['DEL', key]);
    await stage.sleep(STEP_US);
    stage.excuses = () => true;
    stage.cluster.small.cluster.network.stall(leader.host, origin.host, HELD_US);
    const written = stage.callAt(origin, ['SET', key, 100, 'NX']);
    await stage.sleep(STEP_US);
    t.is((await stage.callAt(other, ['INCR', key])).value, 101);
    crash(stage, scene);
    const { error, value } = await written;
    t.regex(`${error ?? value}`, /^(OK|INDOUBT)/);
  };
  await onHealthyCluster(5, SEED, play, { ...ROW, r: 3, w: 1 });
});

test.serial('an unlock with a token does not reply 0 if the lock was taken again and its leader fails', async (t) => {
  const play = async (stage: Stage): Promise<void> => {
    const scene = await sceneOf(stage);
    const { key, leader, origin, other } = scene;
    const [token] = itemsOf((await stage.callAt(origin, ['GET', key, 'CONTEXT'])).value);
    stage.excuses = () => true;
    stage.cluster.small.cluster.network.stall(leader.host, origin.host, HELD_US);
    const unlocked = stage.callAt(origin, ['DELEX', key, 'CONTEXT', `${token}`]);
    await stage.sleep(STEP_US);
    t.is((await stage.callAt(other, ['SET', key, 'theirs', 'NX'])).value, 'OK');
    crash(stage, scene);
    const { error, value } = await unlocked;
    t.regex(`${error ?? value}`, /^(1$|INDOUBT)/);
    t.is(await valueAfterReturn(stage, scene), 'theirs');
  };
  await onHealthyCluster(5, SEED, play, { ...ROW, r: 3, w: 1 });
});

for (const bytes of [10, 5_000]) {
  test.serial(`a retried SET of ${bytes} bytes is not acknowledged in a zone that is cut off`, async (t) => {
    const play = async (stage: Stage): Promise<void> => {
      const { cluster, machines } = stage.cluster.small;
      const leader = stage.leaderOf('k');
      const inside = machines.filter((each) => cluster.zoneOf(each) === cluster.zoneOf(leader));
      const origin = inside.filter((each) => each !== leader)[0];
      await stage.callAt(origin, ['SET', 'k', 'old']);
      await stage.sleep(HELD_US);
      stage.excuses = () => true;
      for (const { host } of inside) {
        for (const other of machines.filter((each) => !inside.includes(each))) {
          cluster.network.drop(host, other.host, CUT_OFF_US);
          cluster.network.drop(other.host, host, CUT_OFF_US);
        }
      }
      const { error, value } = await stage.callAt(origin, ['SET', 'k', 'x'.repeat(bytes)]);
      t.regex(`${error ?? value}`, /^INDOUBT/);
    };
    await onHealthyCluster(6, SEED, play, { ...ROW, writeZones: 2 }, {}, { zones: 3 });
  });
}
