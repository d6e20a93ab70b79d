/** Installs, upgrades, scales and rolls back the chart on a real API server, with each version of Helm. No node runs. */
import { join } from 'node:path';
import test from 'ava';
import { waitUntil } from '../../../scripts/harness/processes/wait.js';
import { READY_MS } from '../processes.js';
import { ControlPlane } from './control-plane.js';
import { Release } from './release.js';
import { DEPLOY_DIR } from './render.js';
import { HELMS } from './tools.js';

const CHART_1_2_0 = join(DEPLOY_DIR, '../../test/integration/released/chart-1.2.0.tgz');
const CHANGE = { options: { maxmemory: '300mb' } };
const ALL_PARTS = {
  zones: { enabled: true, writeZones: 2 },
  sentinel: { enabled: true },
  serviceMonitor: { enabled: true },
  backup: { enabled: true, remote: 's3:bucket', envSecret: 'rclone' },
  sites: { enabled: true, name: 'fra', secret: 'link', tlsSecret: 'tls', serviceType: 'LoadBalancer' },
};

let plane: ControlPlane;

test.before(async () => {
  plane = await ControlPlane.start();
});

test.after.always(() => plane?.close());

async function replicasOf(release: Release): Promise<number> {
  return (await release.statefulSet()).spec.replicas;
}

function waitForCount(release: Release, kind: 'pods' | 'persistentvolumeclaims', count: number): Promise<void> {
  return waitUntil(`there are ${count} ${kind}`, READY_MS, async () => {
    const { items } = await plane.call<{ items: object[] }>('GET', `${release.path}/${kind}`);
    return items.length === count || `there are ${items.length}`;
  });
}

for (const helm of HELMS) {
  const name = helm.replace('HELM_', 'Helm ');

  test.serial(
    `${name}: an upgrade adds all optional parts, a rollback removes them, and the secrets stay`,
    async (t) => {
      const release = await Release.prepare(plane, helm);
      await release.install();
      await waitForCount(release, 'pods', 3);
      const secret = await release.secret('cartwheel');
      const { template } = (await release.statefulSet()).spec;

      await release.upgrade({ ...ALL_PARTS, replicas: 4 });
      await release.kubectl('create', 'job', 'first-backup', '--from', 'cronjob/cartwheel-backup');
      await waitForCount(release, 'pods', 5);
      t.deepEqual(await release.secret('cartwheel'), secret);

      await release.helm('rollback');
      t.deepEqual((await release.statefulSet()).spec.template, template);
      t.is(await release.kubectl('get', 'cronjobs,servicemonitors', '--output=name'), '');
      t.deepEqual(await release.secret('cartwheel'), secret);

      await release.patchSecret('cartwheel', { password: 'rotated' });
      await release.upgrade(CHANGE);
      t.like(await release.secret('cartwheel'), { password: 'rotated' });
    },
  );

  test.serial(`${name}: only a confirmed upgrade or a rollback lowers the number of nodes`, async (t) => {
    const release = await Release.prepare(plane, helm);
    await release.install();
    const { template } = (await release.statefulSet()).spec;
    await release.upgrade({ replicas: 5 });
    t.like((await release.statefulSet()).spec, { replicas: 5, template });
    await release.upgrade(CHANGE);
    t.is(await replicasOf(release), 5, 'an upgrade without the value');
    await release.helm('rollback');
    t.is(await replicasOf(release), 5, 'its rollback');

    for (const values of [{ replicas: 3 }, { replicas: 3, scaleDownFrom: 4 }])
      await t.throwsAsync(release.upgrade(values), { message: /has 5 nodes. Set replicas=5 .* or scaleDownFrom=5/ });
    t.is(await replicasOf(release), 5);
    await release.upgrade({ replicas: 4, scaleDownFrom: 5 });
    t.is(await replicasOf(release), 4);
    await t.throwsAsync(release.upgrade({ replicas: 3 }, '--reuse-values'), { message: /scaleDownFrom=4/ });

    await release.upgrade({ replicas: 5 }, '--reuse-values');
    await t.throwsAsync(release.upgrade({ replicas: 4 }, '--reuse-values'), { message: /from an earlier upgrade/ });
    await release.upgrade({ replicas: 5, scaleDownFrom: 0 }, '--reuse-values');
    await release.upgrade({ replicas: 4, scaleDownFrom: 5 }, '--reuse-values');
    t.is(await replicasOf(release), 4);
    await release.helm('rollback', '1');
    t.is(await replicasOf(release), 3);
  });

  test.serial(`${name}: a stopped or uninstalled cluster returns with all its nodes and its secrets`, async (t) => {
    const release = await Release.prepare(plane, helm);
    await release.install({ replicas: 5 });
    await waitForCount(release, 'persistentvolumeclaims', 5);
    const secret = await release.secret('cartwheel');
    const refusal = { message: /stopped cluster has volumes for 5 nodes/ };

    await release.upgrade({ replicas: 0 });
    await release.upgrade(CHANGE);
    t.is(await replicasOf(release), 0);
    await t.throwsAsync(release.upgrade({ replicas: 3, scaleDownFrom: 5 }), refusal);
    await release.upgrade({ replicas: 5 });

    await release.helm('uninstall');
    await t.throwsAsync(release.install({ replicas: 3 }), refusal);
    await release.install();
    t.is(await replicasOf(release), 5);
    t.deepEqual(await release.secret('cartwheel'), secret);
  });

  for (const installer of new Set(['HELM_3', helm] as const)) {
    const origin = installer.replace('HELM_', 'Helm ');
    test.serial(`${name}: a release of chart 1.2.0 and ${origin} keeps the nodes that kubectl added`, async (t) => {
      const release = await Release.prepare(plane, installer);
      await release.install(ALL_PARTS, CHART_1_2_0);
      const secret = await release.secret('cartwheel');
      await release.kubectl('scale', 'statefulset', 'cartwheel', '--replicas', '5');
      release.tool = helm;

      // This flag brings back the old chart's default of three.
      await t.throwsAsync(release.upgrade({}, '--reuse-values'), { message: /has 5 nodes/ });
      await release.upgrade(ALL_PARTS);
      t.is(await replicasOf(release), 5);
      t.deepEqual(await release.secret('cartwheel'), secret);

      // With server-side apply, kubectl still owns the field.
      const isOwned = installer === 'HELM_4';
      if (isOwned) await t.throwsAsync(release.upgrade({ replicas: 6 }, '--reuse-values'), { message: /conflict/ });
      await release.upgrade({ replicas: 6 }, '--reuse-values', ...(isOwned ? ['--force-conflicts'] : []));
      await release.upgrade({ replicas: 7 }, '--reuse-values');
      t.is(await replicasOf(release), 7);

      await release.helm('rollback', '1');
      t.is(await replicasOf(release), 3);
      t.deepEqual(await release.secret('cartwheel'), secret);
    });
  }
}
