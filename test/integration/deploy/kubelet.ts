/**
 * Does for one namespace what the scheduler, the kubelets and DNS would do. Unlike a kubelet, it leaves it to the test
 * to restart a container.
 */
import { pause } from '../../../scripts/harness/processes/wait.js';
import type { ContainerHost } from './containers.js';
import { Pod, type PodObject } from './pod.js';
import type { Release } from './release.js';

const PERIOD_MS = 400;
const ZONE_COUNT = 3;

export class Kubelet {
  /** The started pods, by name. */
  readonly pods = new Map<string, Pod>();
  /** While this is set, DNS keeps its old records. */
  isDnsFrozen = true;
  /** Called just before a deleted pod gets SIGTERM. */
  onStop: (name: string) => void = () => undefined;
  /** A request can fail because its object has just changed. The next round repeats it. */
  lastError: unknown;
  readonly #stopping = new Map<Pod, 'stopping' | 'stopped'>();
  readonly #reported = new Map<Pod, string>();
  readonly #running: Promise<void>;
  readonly #machines = new Set<string>();
  #isClosed = false;

  constructor(
    private readonly host: ContainerHost,
    private readonly release: Release,
  ) {
    this.#running = this.#run();
  }

  close(): Promise<void> {
    this.#isClosed = true;
    return this.#running;
  }

  async #run(): Promise<void> {
    for (; !this.#isClosed; await pause(PERIOD_MS)) {
      try {
        const { items } = await this.release.plane.call<{ items: PodObject[] }>('GET', `${this.release.path}/pods`);
        for (const object of items) await this.#sync(object);
        if (!this.isDnsFrozen) this.#publish();
      } catch (error) {
        this.lastError = error;
      }
    }
  }

  async #sync(object: PodObject): Promise<void> {
    const { name, deletionTimestamp, deletionGracePeriodSeconds = 0 } = object.metadata;
    const pod = this.pods.get(name);
    if (deletionTimestamp !== undefined) {
      if (pod === undefined || this.#stopping.get(pod) === 'stopped') return this.#remove(object);
      if (!this.#stopping.has(pod)) void this.#stop(pod, deletionGracePeriodSeconds);
    }
    if (pod === undefined) return this.#start(object);
    await pod.writeSecrets();
    await this.#report(pod);
  }

  async #start(object: PodObject): Promise<void> {
    object.spec.nodeName ??= await this.#schedule(object.metadata.name);
    const pod = new Pod(this.host, this.release, object);
    await pod.start(this.host.newAddress());
    this.pods.set(object.metadata.name, pod);
  }

  /** Each pod has a machine of its own, in the zone that its ordinal determines. */
  async #schedule(podName: string): Promise<string> {
    const { plane, path, namespace } = this.release;
    const name = `${namespace}-${podName}`;
    const labels = { 'topology.kubernetes.io/zone': `zone-${Number(/\d*$/.exec(podName)) % ZONE_COUNT}` };
    if (!this.#machines.has(name)) await plane.call('POST', '/api/v1/nodes', { metadata: { name, labels } });
    this.#machines.add(name);
    await plane.call('POST', `${path}/pods/${podName}/binding`, { metadata: { name: podName }, target: { name } });
    return name;
  }

  async #stop(pod: Pod, graceSeconds: number): Promise<void> {
    this.#stopping.set(pod, 'stopping');
    await pod.preStop(graceSeconds);
    this.onStop(pod.object.metadata.name);
    await pod.container.stop();
    await pod.container.kill();
    this.#stopping.set(pod, 'stopped');
  }

  async #remove({ metadata: { name } }: PodObject): Promise<void> {
    await this.release.plane.call('DELETE', `${this.release.path}/pods/${name}`, { gracePeriodSeconds: 0 });
    this.pods.delete(name);
  }

  async #report(pod: Pod): Promise<void> {
    const status = pod.object.spec.restartPolicy === 'Never' ? jobStatusOf(pod) : await nodeStatusOf(pod);
    if (this.#reported.get(pod) === JSON.stringify(status)) return;
    await this.release.plane.call('PATCH', `${this.release.path}/pods/${pod.object.metadata.name}/status`, { status });
    this.#reported.set(pod, JSON.stringify(status));
  }

  /** The name of the clients' Service resolves to a ready pod. */
  #publish(): void {
    const domain = `${this.release.namespace}.svc.cluster.local`;
    const records: Record<string, string> = {};
    for (const [name, { object, container, readySinceMs }] of this.pods) {
      records[`${name}.${object.spec.subdomain}.${domain}`] = container.ip;
      if (readySinceMs !== undefined) records[`cartwheel.${domain}`] = container.ip;
    }
    this.host.publish(records);
  }
}

function jobStatusOf({ container }: Pod): object {
  const { exitCode } = container.main.child;
  return { phase: exitCode === null ? 'Running' : exitCode === 0 ? 'Succeeded' : 'Failed' };
}

async function nodeStatusOf(pod: Pod): Promise<object> {
  const isReady = (await pod.probe('readinessProbe')) === 200;
  pod.readySinceMs = isReady ? (pod.readySinceMs ?? Math.floor(Date.now() / 1000) * 1000) : undefined;
  const ready =
    pod.readySinceMs === undefined
      ? { status: 'False' }
      : { status: 'True', lastTransitionTime: new Date(pod.readySinceMs) };
  return { phase: 'Running', conditions: [{ type: 'Ready', ...ready }] };
}
