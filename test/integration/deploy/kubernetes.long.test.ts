/** Runs real nodes from the rendered Helm chart. */
import test from 'ava';
import { waitUntil } from '../../../scripts/harness/processes/wait.js';
import { READY_MS } from '../processes.js';
import { FOUNDERS, install, recreate, scaleUp } from './controller.js';
import { Load, lostKeys } from './load.js';
import { manifestOf } from './render.js';
import type { StatefulSet } from './stateful-set.js';

const ADDED = [3, 4];
const LEAVES = /"what":"leave"/;
const ZONES = { enabled: true, writeZones: 2 };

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
  const set = await install(t, { zones: ZONES, sentinel: { enabled: true }, serviceMonitor: { enabled: true } });
  for (const pod of set.pods) {
    await pod.logs(/ready to accept connections/);
    t.is(await set.probe(pod, 'startupProbe'), 200);
    t.is(await set.probe(pod, 'livenessProbe'), 200);
    t.is(await set.probe(pod, 'readinessProbe'), 503);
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

  const [{ port, path, basicAuth }] = manifestOf(set.manifests, 'ServiceMonitor').spec.endpoints;
  const url = `http://${pod.ip}:${set.port(port)}${path}`;
  const authorization = `Basic ${btoa(`${set.secret(basicAuth.username)}:${set.secret(basicAuth.password)}`)}`;
  t.is((await fetch(url)).status, 401);
  t.regex(await (await fetch(url, { headers: { authorization } })).text(), /^cartwheel_nodes_reachable 3$/m);
});

test.serial('all pods restart at new addresses, and then at swapped ones, while DNS is stale', async (t) => {
  const set = await install(t, {});
  const all = [...FOUNDERS, 3];
  scaleUp(set, [3]);
  await set.ready();
  const keys = Array.from({ length: 500 }, (_, index) => `key:${index}`);
  await set.pod(0).call('MSET', ...keys.flatMap((key) => [key, key]));
  const { events } = await set.pod(0).status();

  set.setReplicas(0);
  t.deepEqual(await Promise.all(all.map((ordinal) => set.delete(ordinal))), [0, 0, 0, 0]);
  scaleUp(set, all);
  for (const pod of set.pods) await pod.logs(/ECONNREFUSED/);
  await set.ready();
  t.deepEqual(await lostKeys(set.pod(3), keys), []);

  const addresses = all.map((ordinal) => set.pod(ordinal).ip);
  await Promise.all(set.pods.map((pod) => pod.kill()));
  for (const ordinal of all) set.start(ordinal, addresses.at(ordinal - 1));
  for (const pod of set.pods) await pod.logs(/dialled node \w+, but \w+ answered|both sides are node/);
  await set.ready();
  t.deepEqual(await lostKeys(set.pod(1), keys), []);
  t.is((await set.pod(0).status()).events, events, 'the membership has not changed');
});

test.serial(
  'scaling from three to five, back and up again under load loses nothing, even if a leave is cut short',
  async (t) => {
    const set = await install(t, { zones: ZONES });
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

    scaleUp(set, ADDED);
    await check('five nodes');

    t.is(await set.delete(4), 0);
    set.start(4);
    await check('a restart');
    t.notRegex(set.pod(0).output, LEAVES);

    set.setReplicas(3);
    t.deepEqual(await Promise.all(ADDED.map((ordinal) => set.delete(ordinal))), [0, 0]);
    await check('three nodes');

    scaleUp(set, ADDED);
    await check('five nodes on the old volumes');

    set.setReplicas(4);
    const deleted = set.delete(4);
    await set.pod(4).logs(LEAVES);
    await set.pod(4).kill();
    t.is(await deleted, null);
    scaleUp(set, [4]);
    set.publish();
    // The node finishes its leave and exits. The kubelet then restarts the container.
    t.is(await set.pod(4).main.exitCode, 0);
    t.notRegex(set.pod(4).output, /with an empty store/);
    set.start(4, set.pod(4).ip);
    await check('a leave that was cut short');
  },
);

test.serial('founders return after they were forgotten or have left, and never form a second cluster', async (t) => {
  const set = await install(t, {});
  await set.ready();
  const keys = Array.from({ length: 200 }, (_, index) => `${index % 4 === 0 ? 'strict' : 'key'}:${index}`);
  for (const key of keys) await set.pod(0).call('SET', key, key);
  const check = async (step: string): Promise<void> => {
    await set.ready();
    t.deepEqual(await lostKeys(set.pod(0), keys), [], step);
  };

  await loseAndForget(set, 0, 1);
  set.unpublish();
  set.start(0);
  await set.pod(0).logs(/ready to accept connections/);
  await check('pod 0 reached no other at its start');
  t.regex(set.pod(0).output, /joining again/);
  await recreate(set, 0);
  await check('a restart');
  await set.loseVolume(0);
  set.start(0);
  await check('a second lost volume');

  scaleUp(set, ADDED);
  await set.ready();
  for (const ordinal of FOUNDERS) await set.pod(ordinal).call('DYNAMO', 'LEAVE');
  for (const ordinal of FOUNDERS) t.is(await set.pod(ordinal).main.exitCode, 0);
  for (const ordinal of FOUNDERS) set.start(ordinal, set.pod(ordinal).ip);
  await check('all founders have left');
  for (const ordinal of FOUNDERS) t.regex(set.pod(ordinal).output, /received the membership log/);
});
