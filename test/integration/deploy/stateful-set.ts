/** An installation of the chart whose pods run real nodes. */
import assert from 'node:assert';
import type { ExecutionContext } from 'ava';
import { freePorts } from '../../../scripts/harness/processes/ports.js';
import { removeDir } from '../../../scripts/harness/processes/remove-dir.js';
import { waitUntil } from '../../../scripts/harness/processes/wait.js';
import { CATCH_UP_MS } from '../processes.js';
import { type Container, ContainerHost, settled, type Variables } from './containers.js';
import type { ControlPlane } from './control-plane.js';
import { Kubelet } from './kubelet.js';
import type { Pod } from './pod.js';
import { Release } from './release.js';
import { manifestOf, type ProbeName, type SecretKey } from './render.js';

export class StatefulSet {
  readonly kubelet: Kubelet;

  private constructor(
    readonly host: ContainerHost,
    readonly release: Release,
  ) {
    this.kubelet = new Kubelet(host, release);
  }

  /** Resolves once the pods have started. Their names do not resolve yet. `secrets` holds the operator's own, by name. */
  static async install(
    t: ExecutionContext,
    plane: ControlPlane,
    values: object,
    secrets: Record<string, Variables> = {},
  ): Promise<StatefulSet> {
    const release = await Release.prepare(plane, 'HELM_4');
    for (const [name, stringData] of Object.entries(secrets))
      await plane.call('POST', `${release.path}/secrets`, { metadata: { name }, stringData });
    const [redis, peer, web, sentinel] = await freePorts(4);
    await release.install({
      ports: { redis, peer, console: web, sentinel },
      shutdownDrainMs: 200,
      minReadySeconds: 0,
      options: { partitions: 32, 'transfer-settle-ms': 2000, keyspace: ['strict: strict=yes'] },
      ...values,
    });
    const set = new StatefulSet(new ContainerHost(t), release);
    t.teardown(async () => {
      await set.kubelet.close();
      if (!t.passed) t.log('The last error of the kubelet:', set.kubelet.lastError);
    });
    await set.started();
    return set;
  }

  /** The ordinals of the started pods. */
  get ordinals(): number[] {
    const digits = [...this.kubelet.pods.keys()].flatMap((name) => /^cartwheel-(\d+)$/.exec(name)?.[1] ?? []);
    return digits.map(Number).sort((a, b) => a - b);
  }

  get pods(): Container[] {
    return this.ordinals.map((ordinal) => this.pod(ordinal));
  }

  pod(ordinal: number): Container {
    return this.#podOf(ordinal).container;
  }

  port(name: string): number {
    return this.#podOf(0).port(name);
  }

  probe(ordinal: number, name: ProbeName): Promise<number> {
    return this.#podOf(ordinal).probe(name);
  }

  /** Requests a pod's metrics as the ServiceMonitor says. */
  async scrape(ordinal: number): Promise<string> {
    const [{ port, path, basicAuth }] = manifestOf(await this.release.manifests(), 'ServiceMonitor').spec.endpoints;
    const read = async ({ name, key }: SecretKey): Promise<string> => (await this.release.secret(name))[key];
    const authorization = `Basic ${btoa(`${await read(basicAuth.username)}:${await read(basicAuth.password)}`)}`;
    const url = `http://${this.pod(ordinal).ip}:${this.port(port)}${path}`;
    return (await fetch(url, { headers: { authorization } })).text();
  }

  /** Returns a growing list that has, for each stop, the other pods that had not been ready for `minReadyMs`. */
  watchStops(minReadyMs = 0): { ordinal: number; unavailable: number[] }[] {
    const { ordinals } = this;
    const stops: { ordinal: number; unavailable: number[] }[] = [];
    const isAvailable = (ordinal: number): boolean =>
      Date.now() >= (this.kubelet.pods.get(`cartwheel-${ordinal}`)?.readySinceMs ?? Infinity) + minReadyMs;
    this.kubelet.onStop = (name) => {
      const ordinal = Number(name.split('-').at(-1));
      stops.push({ ordinal, unavailable: ordinals.filter((other) => other !== ordinal && !isAvailable(other)) });
    };
    return stops;
  }

  /** Does not wait for the pods. */
  async scale(replicas: number): Promise<void> {
    const scaleDownFrom = (await this.release.statefulSet()).spec.replicas;
    await this.release.upgrade({ replicas, scaleDownFrom }, '--reuse-values');
  }

  async rollOut(): Promise<void> {
    await this.release.kubectl('rollout', 'restart', 'statefulset', 'cartwheel');
    await this.ready();
  }

  /** Deletes a pod, and waits until its successor has started. Returns the exit code of the old node. */
  async recreate(ordinal: number): Promise<number | null> {
    const old = this.pod(ordinal);
    await this.delete(ordinal);
    await waitUntil('the pod is replaced', CATCH_UP_MS, () => this.pod(ordinal) !== old || old.output.slice(-500));
    return old.main.exitCode;
  }

  /** Does not wait for the pod to stop. */
  async delete(ordinal: number): Promise<void> {
    await this.release.plane.call('DELETE', `${this.release.path}/pods/cartwheel-${ordinal}`);
  }

  /** Restarts a container that has ended. */
  restart(ordinal: number, ip = this.pod(ordinal).ip): Promise<void> {
    return this.#podOf(ordinal).start(ip);
  }

  async loseVolume(ordinal: number): Promise<void> {
    await this.pod(ordinal).kill();
    removeDir(this.host.volume(`data-cartwheel-${ordinal}`));
  }

  /** Waits until there are as many pods as the StatefulSet asks for. */
  started(): Promise<void> {
    return waitUntil('the pods have started', CATCH_UP_MS, async () => {
      return this.ordinals.length === (await this.release.statefulSet()).spec.replicas || `pods ${this.ordinals}`;
    });
  }

  /** Lets DNS follow the pods, and waits until all are up to date, are ready and form a settled cluster. */
  async ready(): Promise<void> {
    this.kubelet.isDnsFrozen = false;
    await this.started();
    await this.#rolledOut();
    await settled(this.pods);
  }

  #rolledOut(): Promise<void> {
    return waitUntil('the rollout is complete', CATCH_UP_MS * this.ordinals.length, async () => {
      const { metadata, spec, status } = await this.release.statefulSet();
      const isCurrent = status.observedGeneration === metadata.generation && status.updatedReplicas === spec.replicas;
      return (isCurrent && status.readyReplicas === spec.replicas) || JSON.stringify(status);
    });
  }

  #podOf(ordinal: number): Pod {
    return this.kubelet.pods.get(`cartwheel-${ordinal}`) ?? assert.fail(`there is no pod ${ordinal}`);
  }
}
