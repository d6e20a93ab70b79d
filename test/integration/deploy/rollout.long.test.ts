/** Deletes the pods of the rendered Helm chart while other pods are down. */
import test from 'ava';
import { FOUNDERS, install, recreate, rollOut, scaleUp } from './controller.js';
import { Load, lostKeys } from './load.js';
import type { StatefulSet } from './stateful-set.js';

/** Returns a growing list that has, for each stop, the other pods that were not available. */
function watchStops(set: StatefulSet): number[][] {
  const ordinals = [...set.pods.keys()];
  const stops: number[][] = [];
  set.onStop = (ordinal) => stops.push(ordinals.filter((other) => other !== ordinal && !set.isAvailable(other)));
  return stops;
}

test.serial('a rollout waits for pod 0 to refill, and for minReadySeconds', async (t) => {
  const set = await install(t, { minReadySeconds: 8 });
  scaleUp(set, [3, 4]);
  await set.ready();
  const load = new Load(t, set);
  const stops = watchStops(set);
  await set.loseVolume(0);
  const first = set.pod(4);
  const rollout = rollOut(set);
  await first.logs(/waiting: UNSAFE/);
  set.start(0);
  set.publish();
  await rollout;
  await load.stop();
  t.deepEqual(stops, [[], [], [], [], []]);
  t.true(load.acknowledged.length > 0);
  t.deepEqual(await lostKeys(set.pod(0), load.acknowledged), []);
});

test.serial('pods that are deleted together stop in turn, also if a keyspace has no copy to spare', async (t) => {
  const set = await install(t, { options: { partitions: 32, keyspace: ['cache: n=1 r=1 w=1'] } });
  await set.ready();
  const stops = watchStops(set);
  await Promise.all([recreate(set, 0), recreate(set, 2)]);
  t.deepEqual(stops, [[], []]);
});

test.serial('a waiting pod stops on an uninstall, and on scaling to zero', async (t) => {
  const set = await install(t, {});
  await set.ready();
  await set.pod(0).kill();
  for (const stopAll of [() => set.revokeAccess(), () => set.setReplicas(0)]) {
    set.setReplicas(FOUNDERS.length);
    const deleted = set.delete(2);
    await set.pod(2).logs(/waiting: UNSAFE/);
    stopAll();
    t.is(await deleted, 0);
    set.start(2);
    set.publish();
    await set.pod(2).logs(/ready to accept connections/);
  }
});

test.serial('a waiting pod stops cleanly before its grace period ends, and says so', async (t) => {
  const set = await install(t, { terminationGracePeriodSeconds: 95 });
  await set.ready();
  await set.pod(0).kill();
  const pod = set.pod(2);
  t.is(await set.delete(2), 0);
  t.regex(pod.output, /the node stops, although UNSAFE/);
});
