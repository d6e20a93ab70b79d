/** Runs real nodes under the real StatefulSet controller, while Helm scales and rolls back their release. */
import { readdirSync } from 'node:fs';
import test from 'ava';
import { ControlPlane } from './control-plane.js';
import { Load, lostKeys } from './load.js';
import { StatefulSet } from './stateful-set.js';

const LEFT = /this node has left/;

test('a rollback to fewer nodes loses no write, because those leave before any other restarts', async (t) => {
  const plane = await ControlPlane.start();
  t.teardown(() => plane.close());
  const backup = { enabled: true, existingClaim: 'saved' };
  const set = await StatefulSet.install(t, plane, { zones: { enabled: true }, backup });
  await set.ready();
  const load = new Load(t, set);

  await set.release.upgrade({ replicas: 5, podAnnotations: { revision: 'second' } }, '--reuse-values');
  await set.ready();
  t.deepEqual(await lostKeys(set.pod(4), [...load.acknowledged]), []);

  const before = set.pods;
  const stops = set.watchStops();
  await set.release.helm('rollback');
  await set.ready();
  await load.stop();
  t.deepEqual(await Promise.all(before.map(({ main }) => main.exitCode)), [0, 0, 0, 0, 0]);
  t.deepEqual(
    before.map(({ output }) => LEFT.test(output)),
    [false, false, false, true, true],
  );
  t.deepEqual(
    stops.slice(2).map(({ ordinal }) => ordinal),
    [2, 1, 0],
  );
  t.true(load.acknowledged.length > 0);
  t.deepEqual(await lostKeys(set.pod(0), load.acknowledged), []);

  await set.release.kubectl('create', 'job', 'first-backup', '--from', 'cronjob/cartwheel-backup');
  await set.release.kubectl('wait', 'job/first-backup', '--for=condition=Complete', '--timeout=2m');
  t.regex(readdirSync(set.host.volume('saved')).join(), /^cartwheel-[\w.]+\.rdb$/);
});
