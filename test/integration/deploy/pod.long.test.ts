/** Tests `cartwheel pod` without Helm, against a mock of the Kubernetes API. */
import test from 'ava';
import { freePorts } from '../../../scripts/harness/processes/ports.js';
import { removeDir } from '../../../scripts/harness/processes/remove-dir.js';
import { readPod } from '../../../server/cli/pod/pod.js';
import { preStop } from '../../../server/cli/pod/pre-stop.js';
import { readZone } from '../../../server/cli/pod/zone.js';
import { temporaryDir } from '../processes.js';
import { type Container, ContainerHost, settled } from './containers.js';
import { mockApi } from './mock-api.js';

const STATEFUL_SET = '/apis/apps/v1/namespaces/shop/statefulsets/db';
const MACHINE = '/api/v1/nodes/machine';
const ZONED = { POD_NODE_NAME: 'machine', POD_ZONE_LABEL: 'zone' };
const IN_EAST = { metadata: { labels: { zone: 'east' } } };

test('a pod leaves only when it is scaled away, and can return on its old volume', async (t) => {
  const host = new ContainerHost(t);
  const api = await mockApi(t);
  api.objects.set(MACHINE, IN_EAST);
  const [port, peerPort, consolePort] = await freePorts(3);
  const addresses = { 'db-0': host.newAddress(), 'db-1': host.newAddress() };
  host.publish(addresses);
  const start = (name: keyof typeof addresses): Container =>
    host.run(name, addresses[name], 'pod start --partitions 8 --transfer-settle-ms 1000 --n 1 --r 1 --w 1'.split(' '), {
      ...api.variables,
      ...ZONED,
      POD_NAME: name,
      POD_NAMESPACE: 'shop',
      POD_IP: addresses[name],
      POD_FOUNDERS: `db-0:${port}@${peerPort}`,
      CARTWHEEL_ANNOUNCE_HOST: name,
      CARTWHEEL_PORT: `${port}`,
      CARTWHEEL_PEER_PORT: `${peerPort}`,
      CARTWHEEL_CONSOLE_PORT: `${consolePort}`,
      CARTWHEEL_REQUIREPASS: 'sesame',
      CARTWHEEL_CLUSTER_SECRET: 'a-secret-of-this-test',
    });
  const founder = start('db-0');
  await settled([founder]);
  const added = start('db-1');
  await settled([founder, added]);
  t.deepEqual(
    (await added.status()).nodes.map(({ zone, machine }) => `${zone} ${machine}`),
    ['east machine', 'east machine'],
  );
  const keys = [...'abcdefghijklmnop'];
  await added.call('MSET', ...keys.flatMap((key) => [key, key]));

  const otherStops = {
    'a restart': { spec: { replicas: 2 } },
    'scaling to zero': { spec: { replicas: 0 } },
    'an uninstall': 404,
    'a foreground deletion': { metadata: { deletionTimestamp: '2026-01-01T00:00:00Z' }, spec: { replicas: 1 } },
    'a malformed response': { spec: { replicas: '1' } },
  };
  for (const [reason, response] of Object.entries(otherStops)) {
    api.objects.set(STATEFUL_SET, response);
    await preStop(added.variables, t.log);
    t.is((await added.status()).askedState, 'member', reason);
  }
  api.objects.set(STATEFUL_SET, 403);
  await t.throwsAsync(preStop(added.variables, t.log), { message: /Kubernetes API: 403 Forbidden/ });
  api.objects.set(STATEFUL_SET, { spec: { replicas: 1 } });
  await t.throwsAsync(preStop({ ...added.variables, CARTWHEEL_REQUIREPASS: 'wrong' }, t.log), {
    message: /stays a member/,
  });
  t.is((await added.status()).askedState, 'member');

  // The hook waits for a node that is still starting, and outlasts an API failure once the leave has begun.
  await added.kill();
  const hook = preStop(added.variables, t.log);
  const restarted = start('db-1');
  await restarted.logs(/"what":"leave"/);
  api.objects.set(STATEFUL_SET, 500);
  await hook;
  t.regex(restarted.output, /this node has left/);
  t.is(await restarted.main.exitCode, 0);
  t.is(await founder.call('MGET', ...keys), keys.join());

  const returned = start('db-1');
  await settled([founder, returned]);
  t.is(await returned.call('MGET', ...keys), keys.join());
});

test("a pod needs its machine's zone label at first, and remembers it when the API fails", async (t) => {
  const api = await mockApi(t);
  const dir = temporaryDir();
  t.teardown(() => removeDir(dir));
  const zoneWith = (response: object | number): Promise<string | undefined> => {
    api.objects.set(MACHINE, response);
    return readZone({ ...api.variables, ...ZONED }, dir);
  };
  await t.throwsAsync(zoneWith(500), { message: /Kubernetes API: 500/ });
  await t.throwsAsync(zoneWith({ metadata: {} }), { message: 'the Kubernetes node machine has no label zone' });
  t.is(await zoneWith(IN_EAST), 'east');
  t.is(await zoneWith(500), 'east');
  t.is(await zoneWith({ metadata: { labels: { zone: 'west' } } }), 'west');
});

test('cartwheel pod names a missing or malformed variable', (t) => {
  t.throws(() => readPod({}), { message: /POD_NAME is not set/ });
  t.throws(() => readPod({ POD_NAME: 'db' }), { message: /does not end in a StatefulSet ordinal/ });
});
