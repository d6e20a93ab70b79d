/** What the Kubernetes API says about the pod's StatefulSet. */
import type { Environment } from '../../client/connection-options.js';
import { fieldOf, readObject } from './kubernetes-api.js';
import { readPod, requiredVariable } from './pod.js';

export interface StatefulSet {
  readonly replicas: number;
  readonly minReadyMs: number;
}

export interface PodStatus {
  readonly ordinal: number;
  /** Undefined if the pod is not ready. */
  readonly readySinceMs: number | undefined;
  /** When the pod was deleted, in whole seconds, and when its grace period ends. */
  readonly deletion: { readonly atMs: number; readonly deadlineMs: number } | undefined;
}

/** Returns undefined if the whole cluster is being stopped: it is uninstalled, or has fewer replicas than founders. */
export async function readStatefulSet(environment: Environment): Promise<StatefulSet | undefined> {
  const { statefulSet, founders } = readPod(environment);
  const namespace = requiredVariable(environment, 'POD_NAMESPACE');
  const object = await readObject(environment, `/apis/apps/v1/namespaces/${namespace}/statefulsets/${statefulSet}`);
  if (typeof fieldOf(object, 'metadata', 'deletionTimestamp') === 'string') return undefined;
  const replicas = fieldOf(object, 'spec', 'replicas');
  if (typeof replicas !== 'number' || replicas < founders.length) return undefined;
  return { replicas, minReadyMs: Number(fieldOf(object, 'spec', 'minReadySeconds') ?? 0) * 1000 };
}

export async function readPods(environment: Environment): Promise<PodStatus[]> {
  const { statefulSet } = readPod(environment);
  const namespace = requiredVariable(environment, 'POD_NAMESPACE');
  const selector = encodeURIComponent('app.kubernetes.io/name=cartwheel');
  const list = await readObject(environment, `/api/v1/namespaces/${namespace}/pods?labelSelector=${selector}`);
  return itemsOf(fieldOf(list, 'items')).flatMap((pod) => {
    const [, owner, digits] = /^(.+)-(\d+)$/.exec(String(fieldOf(pod, 'metadata', 'name'))) ?? [];
    if (owner !== statefulSet) return [];
    return { ordinal: Number(digits), readySinceMs: readySinceMs(pod), deletion: deletionOf(pod) };
  });
}

function readySinceMs(pod: unknown): number | undefined {
  const ready = itemsOf(fieldOf(pod, 'status', 'conditions')).find((each) => fieldOf(each, 'type') === 'Ready');
  return fieldOf(ready, 'status') === 'True' ? Date.parse(String(fieldOf(ready, 'lastTransitionTime'))) : undefined;
}

/** Despite its name, `deletionTimestamp` is the end of the grace period. */
function deletionOf(pod: unknown): PodStatus['deletion'] {
  const timestamp = fieldOf(pod, 'metadata', 'deletionTimestamp');
  if (typeof timestamp !== 'string') return undefined;
  const deadlineMs = Date.parse(timestamp);
  return { atMs: deadlineMs - Number(fieldOf(pod, 'metadata', 'deletionGracePeriodSeconds') ?? 0) * 1000, deadlineMs };
}

function itemsOf(list: unknown): readonly unknown[] {
  return Array.isArray(list) ? list : [];
}
