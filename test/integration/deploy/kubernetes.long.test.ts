/** Runs real nodes from the Helm chart. */
import test from 'ava';
import { waitUntil } from '../../../scripts/harness/processes/wait.js';
import { READY_MS } from '../processes.js';
import { ControlPlane } from './control-plane.js';
import { Load, lostKeys } from './load.js';
import { StatefulSet } from './stateful-set.js';

const FOUNDERS = [0, 1, 2];
const ADDED = [3, 4];
const LEAVES = /"what":"leave"/;
const ZONES = { enabled: true, writeZones: 2 };

let plane: ControlPlane;

test.before(async () => {
  plane = await ControlPlane.start();
});

test.after.always(() => plane?.close());

async function loseAndForget(set: StatefulSet, ordinal: number, survivor: number): Promise<void> {
  const id = await set.pod(ordinal).call('CLUSTER', 'MYID');
  await set.loseVolume(ordinal);
  await waitUntil('the node is forgotten', READY_MS, () =>
    set
      .pod(survivor)
      .call('CLUSTER', 'FORGET', id)
      .then(() => true),
  );
}

test.serial('the chart forms a cluster although names resolve late, with zones, Sentinel and metrics', async (t) => {
  const set = await StatefulSet.install(t, plane, {
    zones: ZONES,
    sentinel: { enabled: true },
    serviceMonitor: { enabled: true },
  });
  for (const ordinal of FOUNDERS) {
    await set.pod(ordinal).logs(/ready to accept connections/);
    t.is(await set.probe(ordinal, 'startupProbe'), 200);
    t.is(await set.probe(ordinal, 'livenessProbe'), 200);
    t.is(await set.probe(ordinal, 'readinessProbe'), 503);
  }
  await set.ready();
  const pod = set.pod(0);
  t.deepEqual((await pod.status()).nodes.map(({ zone }) => zone).sort(), ['zone-0', 'zone-1', 'zone-2']);
  t.is(await pod.call('CONFIG', 'GET', 'write-zones'), 'write-zones,2');
  t.is(await pod.call('CONFIG', 'GET', 'maxmemory'), `maxmemory,${362 * 1024 ** 2}`);
  t.is(await pod.call('SET', 'key', 'value'), 'OK');
  t.is(await set.pod(1).call('GET', 'key'), 'value');

  const sentinel = await pod.connect(set.port('sentinel'));
  t.regex(
    String(await sentinel.call('SENTINEL', 'GET-MASTER-ADDR-BY-NAME', 'mymaster')),
    /^cartwheel-\d\.cartwheel-nodes\./,
  );
  sentinel.close();

  t.is((await fetch(`http://${pod.ip}:${set.port('console')}/metrics`)).status, 401);
  t.regex(await set.scrape(0), /^cartwheel_nodes_reachable 3$/m);
});

test.serial('all pods restart at new addresses, and then at swapped ones, while DNS is stale', async (t) => {
  const set = await StatefulSet.install(t, plane, { replicas: 4 });
  const all = [...FOUNDERS, 3];
  await set.ready();
  const keys = Array.from({ length: 500 }, (_, index) => `key:${index}`);
  await set.pod(0).call('MSET', ...keys.flatMap((key) => [key, key]));
  const { events } = await set.pod(0).status();

  const exitCodes = set.pods.map(({ main }) => main.exitCode);
  set.kubelet.isDnsFrozen = true;
  await set.scale(0);
  t.deepEqual(await Promise.all(exitCodes), [0, 0, 0, 0]);
  await set.started();
  await set.scale(4);
  await set.started();
  for (const pod of set.pods) await pod.logs(/ECONNREFUSED/);
  await set.ready();
  t.deepEqual(await lostKeys(set.pod(3), keys), []);

  const addresses = all.map((ordinal) => set.pod(ordinal).ip);
  set.kubelet.isDnsFrozen = true;
  await Promise.all(set.pods.map((pod) => pod.kill()));
  for (const ordinal of all) await set.restart(ordinal, addresses.at(ordinal - 1));
  for (const pod of set.pods) await pod.logs(/dialled node \w+, but \w+ answered|both sides are node/);
  await set.ready();
  t.deepEqual(await lostKeys(set.pod(1), keys), []);
  t.is((await set.pod(0).status()).events, events, 'the membership has not changed');
});

test.serial(
  'scaling from three to five, back and up again under load loses nothing, even if a leave is cut short',
  async (t) => {
    const set = await StatefulSet.install(t, plane, { zones: ZONES });
    await set.ready();
    const load = new Load(t, set);
    let checked = 0;
    const check = async (step: string): Promise<void> => {
      await set.ready();
      t.true(load.acknowledged.length > checked, `writes succeeded: ${step}`);
      checked = load.acknowledged.length;
      t.deepEqual(await lostKeys(set.pod(0), [...load.acknowledged]), [], step);
      t.log(`${step}: ${checked} keys`);
    };

    await set.scale(5);
    await check('five nodes');

    t.is(await set.recreate(4), 0);
    await check('a restart');
    t.notRegex(set.pod(0).output, LEAVES);

    const exitCodes = ADDED.map((ordinal) => set.pod(ordinal).main.exitCode);
    await set.scale(3);
    t.deepEqual(await Promise.all(exitCodes), [0, 0]);
    await check('three nodes');

    await set.scale(5);
    await check('five nodes on the old volumes');

    const leaving = set.pod(4);
    await Promise.all([set.scale(4), leaving.logs(LEAVES).then(() => leaving.kill())]);
    t.is(await leaving.main.exitCode, null);
    await set.started();
    await set.scale(5);
    await set.started();
    // The node finishes its leave and exits. The kubelet then restarts the container.
    t.is(await set.pod(4).main.exitCode, 0);
    t.notRegex(set.pod(4).output, /with an empty store/);
    await set.restart(4);
    await check('a leave that was cut short');
  },
);

test.serial('founders return after they were forgotten or have left, and never form a second cluster', async (t) => {
  const set = await StatefulSet.install(t, plane, {});
  await set.ready();
  const keys = Array.from({ length: 200 }, (_, index) => `${index % 4 === 0 ? 'strict' : 'key'}:${index}`);
  for (const key of keys) await set.pod(0).call('SET', key, key);
  const check = async (step: string): Promise<void> => {
    await set.ready();
    t.deepEqual(await lostKeys(set.pod(0), keys), [], step);
  };

  await loseAndForget(set, 0, 1);
  set.kubelet.isDnsFrozen = true;
  set.host.publish({});
  await set.restart(0);
  await set.pod(0).logs(/ready to accept connections/);
  await check('pod 0 reached no other at its start');
  t.regex(set.pod(0).output, /joining again/);
  await set.recreate(0);
  await check('a restart');
  await set.loseVolume(0);
  await set.restart(0);
  await check('a second lost volume');

  await set.scale(5);
  await set.ready();
  for (const ordinal of FOUNDERS) await set.pod(ordinal).call('DYNAMO', 'LEAVE');
  for (const ordinal of FOUNDERS) t.is(await set.pod(ordinal).main.exitCode, 0);
  for (const ordinal of FOUNDERS) await set.restart(ordinal);
  await check('all founders have left');
  for (const ordinal of FOUNDERS) t.regex(set.pod(ordinal).output, /received the membership log/);
});
