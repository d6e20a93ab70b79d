/** Checks the manifests that the Helm chart renders. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { readFileOptions } from '../../../server/cli/file-options.js';
import { CHART, DEPLOY_DIR, manifestOf, renderChart } from './render.js';
import { HELMS, runTool } from './tools.js';

test('the chart passes helm lint, with and without its optional parts', async (t) => {
  for (const more of [
    '',
    ',backup.enabled=true,backup.remote=s3:a,backup.envSecret=a',
    ',zones.enabled=true,sentinel.enabled=true,serviceMonitor.enabled=true',
    ',options.aclfile=a,serviceMonitor.enabled=true,sites.enabled=true,sites.name=a,sites.secret=a,sites.tlsSecret=a',
  ]) {
    for (const helm of HELMS)
      t.regex(
        await runTool(helm, ['lint', '--strict', CHART, '--set', `image.repository=x${more}`]),
        /0 chart\(s\) failed/,
      );
  }
});

test("the chart's default image tag is the package's version", async (t) => {
  const { version } = JSON.parse(readFileSync(join(DEPLOY_DIR, '../../package.json'), 'utf8'));
  t.is(manifestOf(await renderChart({}), 'StatefulSet').spec.template.spec.containers[0].image, `cartwheel:${version}`);
});

test('each pod learns its machine, also without zones', async (t) => {
  const [{ env }] = manifestOf(await renderChart({}), 'StatefulSet').spec.template.spec.containers;
  t.like(
    env.find(({ name }) => name === 'POD_NODE_NAME'),
    { valueFrom: { fieldRef: { fieldPath: 'spec.nodeName' } } },
  );
});

test('pods find each other before they are ready, and all selectors match', async (t) => {
  const all = await renderChart({ serviceMonitor: { enabled: true, labels: { release: 'monitoring' } } });
  const { serviceName, podManagementPolicy, template } = manifestOf(all, 'StatefulSet').spec;
  const headless = manifestOf(all, 'Service', serviceName);
  const monitor = manifestOf(all, 'ServiceMonitor');
  t.is(podManagementPolicy, 'Parallel');
  t.like(headless.spec, { clusterIP: 'None', publishNotReadyAddresses: true });
  t.like(template.metadata.labels, headless.spec.selector);
  t.like(template.metadata.labels, manifestOf(all, 'Service').spec.selector);
  t.like(template.metadata.labels, manifestOf(all, 'PodDisruptionBudget').spec.selector.matchLabels);
  t.like(headless.metadata.labels, monitor.spec.selector.matchLabels);
  t.is(monitor.metadata.labels.release, 'monitoring');
});

test('the backup job reaches the Service as its own user, and is not mistaken for a node', async (t) => {
  const backup = { enabled: true, existingClaim: 'saved', keep: 3, user: 'backup', passwordKey: 'backup-password' };
  const all = await renderChart({ backup });
  const { metadata, spec } = manifestOf(all, 'CronJob', 'cartwheel-backup').spec.jobTemplate.spec.template;
  const [{ args, env, volumeMounts }] = spec.containers;
  t.like(readFileOptions(args.slice(1), { REDISCLI_AUTH: 'secret' }, 'backup'), {
    file: volumeMounts[1]?.mountPath,
    addsToStore: true,
    keep: 3,
    address: { host: 'cartwheel.shop.svc.cluster.local', port: 6379, credentials: { user: 'backup' } },
  });
  t.deepEqual(env, [
    { name: 'REDISCLI_AUTH', valueFrom: { secretKeyRef: { name: 'cartwheel', key: 'backup-password' } } },
  ]);
  t.deepEqual(spec.volumes[1], { name: 'backup', persistentVolumeClaim: { claimName: 'saved' } });
  t.true(
    Object.entries(manifestOf(all, 'Service').spec.selector).some(([name, value]) => metadata.labels[name] !== value),
  );
});

test('the backup job is optional, and needs exactly one destination', async (t) => {
  for (const values of [{}, { backup: null }])
    t.false((await renderChart(values)).some(({ kind }) => kind === 'CronJob'));
  for (const places of [{}, { remote: 's3:a', existingClaim: 'a' }])
    await t.throwsAsync(renderChart({ backup: { enabled: true, ...places } }), { message: /set either backup.remote/ });
});

test('pods may read only their StatefulSet and pods, and with zones the Kubernetes nodes', async (t) => {
  const plain = await renderChart({});
  t.deepEqual(manifestOf(plain, 'Role').rules, [
    { apiGroups: ['apps'], resources: ['statefulsets'], resourceNames: ['cartwheel'], verbs: ['get'] },
    { apiGroups: [''], resources: ['pods'], verbs: ['list'] },
  ]);
  t.false(plain.some(({ kind }) => kind.startsWith('Cluster')));
  t.deepEqual(manifestOf(await renderChart({ zones: { enabled: true } }), 'ClusterRole', 'cartwheel:shop').rules, [
    { apiGroups: [''], resources: ['nodes'], verbs: ['get'] },
  ]);
});

test('each new installation gets its own secrets', async (t) => {
  const { data } = manifestOf(await renderChart({}), 'Secret');
  t.not(manifestOf(await renderChart({}), 'Secret').data.password, data.password);
});

test('existingSecret replaces the generated Secret', async (t) => {
  const all = await renderChart({
    existingSecret: 'mine',
    sentinel: { enabled: true },
    serviceMonitor: { enabled: true },
  });
  const [{ env }] = manifestOf(all, 'StatefulSet').spec.template.spec.containers;
  t.false(all.some(({ kind }) => kind === 'Secret'));
  t.deepEqual(new Set(env.flatMap(({ valueFrom }) => valueFrom?.secretKeyRef?.name ?? [])), new Set(['mine']));
});

test("options survive YAML's booleans and numbers", async (t) => {
  const all = await renderChart(
    'options: {n: 5, hint-window-ms: 10800000, keyspace: ["a: w=1", "b: r=1"], sloppy: no}',
  );
  const [{ args }] = manifestOf(all, 'StatefulSet').spec.template.spec.containers;
  t.deepEqual(args.slice(2).sort(), [
    '--hint-window-ms=10800000',
    '--keyspace=a: w=1',
    '--keyspace=b: r=1',
    '--n=5',
    '--sloppy=no',
  ]);
});

test('the cache follows the memory limit, or else the request', async (t) => {
  const sourceWith = async (resources: object | null): Promise<string | undefined> => {
    const [{ env }] = manifestOf(await renderChart({ resources }), 'StatefulSet').spec.template.spec.containers;
    return env.find(({ name }) => name === 'POD_MEMORY_BYTES')?.valueFrom?.resourceFieldRef?.resource;
  };
  t.is(await sourceWith({ limits: { memory: '8Gi' } }), 'limits.memory');
  t.is(await sourceWith({ limits: { cpu: 2 } }), 'requests.memory');
  t.is(await sourceWith(null), 'requests.memory');
});

test('the values of chart 1.0.0 still work, and the fields that an upgrade cannot change are as they were', async (t) => {
  const { spec } = manifestOf(await renderChart({ sites: null, options: { 'site-name': 'fra' } }), 'StatefulSet');
  const mutable = ['replicas', 'template', 'minReadySeconds'];
  t.deepEqual(Object.fromEntries(Object.entries(spec).filter(([field]) => !mutable.includes(field))), {
    serviceName: 'cartwheel-nodes',
    podManagementPolicy: 'Parallel',
    selector: { matchLabels: { 'app.kubernetes.io/name': 'cartwheel', 'app.kubernetes.io/instance': 'cartwheel' } },
    volumeClaimTemplates: [
      {
        metadata: { name: 'data' },
        spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '10Gi' } } },
      },
    ],
  });
});

test('the chart rejects bad values by name', async (t) => {
  await t.throwsAsync(runTool('HELM_4', ['template', CHART]), { message: /set image.repository/ });
  await t.throwsAsync(renderChart({ replicas: 2 }), { message: /replicas/ });
  await t.throwsAsync(renderChart({ replicaCount: 5 }), { message: /replicaCount/ });
  await t.throwsAsync(renderChart({ options: { peers: 'a:1' } }), { message: /options.peers is set by the chart/ });
  await t.throwsAsync(renderChart({ zones: { writeZones: 2 } }), { message: /needs zones.enabled/ });
  await t.throwsAsync(renderChart({ zones: { enabled: true, writeZones: 3 } }), { message: /more than options.w/ });
  await t.throwsAsync(renderChart({ ports: { console: 6379 } }), { message: /must differ/ });
  const sites = { enabled: true, name: 'fra', secret: 'link', plaintext: true };
  await t.throwsAsync(renderChart({ sites: { ...sites, name: '' } }), { message: /needs sites.name/ });
  await t.throwsAsync(renderChart({ sites: { ...sites, secret: '' } }), { message: /needs sites.secret/ });
  await t.throwsAsync(renderChart({ sites: { ...sites, plaintext: false } }), { message: /either sites.tlsSecret/ });
  await t.throwsAsync(renderChart({ sites: { ...sites, port: 6379 } }), { message: /sites.port must differ/ });
  await t.throwsAsync(renderChart({ sites, options: { 'site-name': 'a' } }), { message: /set by the chart/ });
});
