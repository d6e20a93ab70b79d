/** Acts as the StatefulSet controller does with `podManagementPolicy: Parallel`. */
import type { ExecutionContext } from 'ava';
import { freePorts } from '../../../scripts/harness/processes/ports.js';
import { waitUntil } from '../../../scripts/harness/processes/wait.js';
import { CATCH_UP_MS } from '../processes.js';
import { ContainerHost, type Variables } from './containers.js';
import { mockApi } from './mock-api.js';
import { renderChart } from './render.js';
import { StatefulSet } from './stateful-set.js';

export const FOUNDERS = [0, 1, 2];

/** Starts three pods. `secrets` holds the operator's own Secrets, by name. */
export async function install(
  t: ExecutionContext,
  values: object,
  secrets: Record<string, Variables> = {},
): Promise<StatefulSet> {
  const [redis, peer, web, sentinel] = await freePorts(4);
  const manifests = await renderChart({
    ports: { redis, peer, console: web, sentinel },
    shutdownDrainMs: 200,
    minReadySeconds: 0,
    options: { partitions: 32, 'transfer-settle-ms': 2000, keyspace: ['strict: strict=yes'] },
    ...values,
  });
  const set = new StatefulSet(new ContainerHost(t), await mockApi(t), manifests);
  t.teardown(() => set.close());
  for (const [name, keys] of Object.entries(secrets)) set.patchSecret(name, keys);
  scaleUp(set, FOUNDERS);
  return set;
}

export function scaleUp(set: StatefulSet, ordinals: readonly number[]): void {
  set.setReplicas(Math.max(...ordinals) + 1);
  for (const ordinal of ordinals) set.start(ordinal);
}

/** Deletes a pod, and creates it again once it has terminated. */
export async function recreate(set: StatefulSet, ordinal: number): Promise<void> {
  await set.delete(ordinal);
  set.start(ordinal);
  set.publish();
}

/**
 * A rolling update by the least careful controller that the chart supports (`updateStatefulSet` in Kubernetes's
 * `stateful_set_control.go`). It waits only for the pods that it has updated, and ignores `minReadySeconds`.
 */
export async function rollOut(set: StatefulSet): Promise<void> {
  const updated: number[] = [];
  for (let ordinal = set.pods.length - 1; ordinal >= 0; ordinal--) {
    await recreate(set, ordinal);
    updated.push(ordinal);
    await waitUntil(
      'the updated pods are ready',
      CATCH_UP_MS,
      () => updated.every((each) => set.isHealthy(each)) || 'no',
    );
  }
}
