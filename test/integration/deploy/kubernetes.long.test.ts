/** Runs real nodes from the rendered Helm chart. */
import test, { type ExecutionContext } from 'ava';
import { freePorts } from '../../../scripts/harness/processes/ports.js';
import { pause } from '../../../scripts/harness/processes/wait.js';
import { type Container, ContainerHost } from './containers.js';
import { mockApi } from './mock-api.js';
import { manifestOf, renderChart } from './render.js';
import { StatefulSet } from './stateful-set.js';

const FOUNDERS = [0, 1, 2];
const ADDED = [3, 4];
const LEAVES = /"what":"leave"/;
const ZONES = { enabled: true, writeZones: 2 };

async function install(t: ExecutionContext, values: object): Promise<StatefulSet> {
  const [redis, peer, web, sentinel] = await freePorts(4);
  const manifests = await renderChart({
    ports: { redis, peer, console: web, sentinel },
    shutdownDrainMs: 200,
    options: { partitions: 32, 'transfer-settle-ms': 2000, keyspace: ['strict: strict=yes'] },
    ...values,
  });
  const set = new StatefulSet(new ContainerHost(t), await mockApi(t), manifests);
  scaleUp(set, FOUNDERS);
  return set;
}

function scaleUp(set: StatefulSet, ordinals: readonly number[]): void {
  set.setReplicas(Math.max(...ordinals) + 1);
  for (const ordinal of ordinals) set.start(ordinal);
}

/** Keeps writing new keys through all pods, including those that are starting or leaving. */
class Load {
  readonly acknowledged: string[] = [];
  readonly #writers: Promise<void>[];
  #isStopped = false;

  constructor(t: ExecutionContext, set: StatefulSet) {
    this.#writers = ['a', 'b', 'c', 'strict'].map((prefix) => this.#write(set, prefix));
    t.teardown(() => this.stop());
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#writers);
  }

  async #write(set: StatefulSet, prefix: string): Promise<void> {
    for (let count = 0; !this.#isStopped; count++) {
      const key = `${prefix}:${count}`;
      const reply = await set.pods[count % set.pods.length]?.call('SET', key, key).catch(() => undefined);
      if (reply === 'OK') this.acknowledged.push(key);
      await pause(20);
    }
  }
}

async function lostKeys(pod: Container, keys: readonly string[]): Promise<string[]> {
  const values = (await pod.call('MGET', ...keys)).split(',');
  return keys.filter((key, index) => values[index] !== key);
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
