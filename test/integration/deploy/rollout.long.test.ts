/** Deletes the pods of the Helm chart while other pods are down. */
import test from 'ava';
import { ControlPlane } from './control-plane.js';
import { Load, lostKeys } from './load.js';
import { StatefulSet } from './stateful-set.js';

let plane: ControlPlane;

test.before(async () => {
  plane = await ControlPlane.start();
});

test.after.always(() => plane?.close());

test.serial('a rollout waits for pod 0 to refill, and for minReadySeconds', async (t) => {
  const set = await StatefulSet.install(t, plane, { replicas: 5, minReadySeconds: 8 });
  await set.ready();
  const load = new Load(t, set);
  const stops = set.watchStops(8000);
  await set.loseVolume(0);
  const refill = set.pod(4).logs(/waiting: UNSAFE/);
  await Promise.all([set.rollOut(), refill.then(() => set.restart(0))]);
  await load.stop();
  t.deepEqual(
    stops,
    [4, 3, 2, 1, 0].map((ordinal) => ({ ordinal, unavailable: [] })),
  );
  t.true(load.acknowledged.length > 0);
  t.deepEqual(await lostKeys(set.pod(0), load.acknowledged), []);
});

test.serial('pods that are deleted together stop in turn, also if a keyspace has no copy to spare', async (t) => {
  const set = await StatefulSet.install(t, plane, { options: { partitions: 32, keyspace: ['cache: n=1 r=1 w=1'] } });
  await set.ready();
  const stops = set.watchStops();
  await Promise.all([set.recreate(0), set.recreate(2)]);
  t.deepEqual(
    stops.map(({ unavailable }) => unavailable),
    [[], []],
  );
});

for (const [reason, stopAll] of [
  ['an uninstall', (set: StatefulSet) => set.release.helm('uninstall')],
  ['scaling to zero', (set: StatefulSet) => set.scale(0)],
] as const) {
  test.serial(`a waiting pod stops on ${reason}`, async (t) => {
    const set = await StatefulSet.install(t, plane, {});
    await set.ready();
    await set.pod(0).kill();
    const pod = set.pod(2);
    await set.delete(2);
    await pod.logs(/waiting: UNSAFE/);
    await stopAll(set);
    t.is(await pod.main.exitCode, 0);
  });
}

test.serial('a waiting pod stops cleanly before its grace period ends, and says so', async (t) => {
  const set = await StatefulSet.install(t, plane, { terminationGracePeriodSeconds: 95 });
  await set.ready();
  await set.pod(0).kill();
  const pod = set.pod(2);
  t.is(await set.recreate(2), 0);
  t.regex(pod.output, /the node stops, although UNSAFE/);
});
