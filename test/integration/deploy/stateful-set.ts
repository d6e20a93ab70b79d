/** Starts, probes and deletes the pods of a rendered chart, as the kubelet would. */
import assert from 'node:assert';
import { renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { removeDir } from '../../../scripts/harness/processes/remove-dir.js';
import { pause, waitUntil, within } from '../../../scripts/harness/processes/wait.js';
import { READY_MS } from '../processes.js';
import { type Container, type ContainerHost, settled, type Variables } from './containers.js';
import type { MockApi } from './mock-api.js';
import { type ContainerSpec, type Manifest, manifestOf, NAMESPACE, type ProbeName, type SecretKey } from './render.js';

const SET_PATH = `/apis/apps/v1/namespaces/${NAMESPACE}/statefulsets/cartwheel`;
const PODS_PATH = `/api/v1/namespaces/${NAMESPACE}/pods?labelSelector=app.kubernetes.io%2Fname%3Dcartwheel`;
const PROBE_PERIOD_MS = 500;

/** The API's times are whole seconds. */
function timestamp(ms: number): string {
  return new Date(ms).toISOString().replace(/\.\d+/, '');
}

export class StatefulSet {
  /** Called just before a deleted pod gets SIGTERM. */
  onStop: (ordinal: number) => void = () => undefined;
  readonly #pods = new Map<number, Container>();
  readonly #spec: ContainerSpec;
  readonly #secrets = new Map<string, Variables>();
  readonly #readySinceMs = new Map<Container, number>();
  readonly #deletedMs = new Map<Container, number>();
  #isClosed = false;

  constructor(
    private readonly host: ContainerHost,
    private readonly api: MockApi,
    readonly manifests: readonly Manifest[],
  ) {
    [this.#spec] = manifestOf(manifests, 'StatefulSet').spec.template.spec.containers;
    if (manifests.some(({ kind }) => kind === 'Secret')) {
      const entries = Object.entries(manifestOf(manifests, 'Secret').data);
      this.patchSecret('cartwheel', Object.fromEntries(entries.map(([key, value]) => [key, atob(value)])));
    }
    void this.#probeReadiness();
  }

  close(): void {
    this.#isClosed = true;
  }

  /** Running pods see the change in their files, but not in their variables. */
  patchSecret(name: string, values: Variables): void {
    this.#secrets.set(name, { ...this.#secrets.get(name), ...values });
    for (const [key, value] of Object.entries(values)) {
      const file = join(this.host.volume(`secret-${name}`), key);
      writeFileSync(`${file}.new`, value);
      renameSync(`${file}.new`, file);
    }
  }

  /** Helm deletes the service account along with the StatefulSet. */
  revokeAccess(): void {
    this.api.objects.set(SET_PATH, 401);
  }

  async loseVolume(ordinal: number): Promise<void> {
    await this.pod(ordinal).kill();
    removeDir(this.host.volume(`data-${ordinal}`));
  }

  /** Whether the pod has been ready for `minReadySeconds`. */
  isAvailable(ordinal: number): boolean {
    const pod = this.#pods.get(ordinal);
    const sinceMs = pod && this.#readySinceMs.get(pod);
    const { minReadySeconds } = manifestOf(this.manifests, 'StatefulSet').spec;
    return sinceMs !== undefined && Date.now() >= Date.parse(timestamp(sinceMs)) + minReadySeconds * 1000;
  }

  /** Whether the pod is ready and not terminating. */
  isHealthy(ordinal: number): boolean {
    const pod = this.#pods.get(ordinal);
    return pod !== undefined && this.#readySinceMs.has(pod) && !this.#deletedMs.has(pod);
  }

  get pods(): Container[] {
    return [...this.#pods.values()];
  }

  pod(ordinal: number): Container {
    return this.#pods.get(ordinal) ?? assert.fail(`there is no pod ${ordinal}`);
  }

  /** Changes only what the API reports. */
  setReplicas(replicas: number): void {
    this.api.objects.set(SET_PATH, { spec: { ...manifestOf(this.manifests, 'StatefulSet').spec, replicas } });
  }

  /** Starts a pod in one of three zones. Its DNS record is unchanged until `publish`. */
  start(ordinal: number, ip = this.host.newAddress()): void {
    assert(!this.#isClosed, 'the test has ended');
    const labels = { 'topology.kubernetes.io/zone': `zone-${ordinal % 3}` };
    this.api.objects.set(`/api/v1/nodes/machine-${ordinal}`, { metadata: { labels } });
    const fields: Variables = {
      'metadata.name': `cartwheel-${ordinal}`,
      'metadata.namespace': NAMESPACE,
      'spec.nodeName': `machine-${ordinal}`,
      'status.podIP': ip,
    };
    const variables: Record<string, string> = {};
    const expand = (text: string): string =>
      this.#withMounts(text).replace(/\$\((\w+)\)/g, (all, name: string) => variables[name] ?? all);
    for (const { name, value = '', valueFrom: { fieldRef, secretKeyRef, resourceFieldRef } = {} } of this.#spec.env) {
      if (fieldRef !== undefined) variables[name] = fields[fieldRef.fieldPath] ?? assert.fail(fieldRef.fieldPath);
      else if (resourceFieldRef !== undefined) variables[name] = this.#bytesOf(resourceFieldRef.resource);
      else variables[name] = secretKeyRef === undefined ? expand(value) : this.secret(secretKeyRef);
    }
    const args = this.#spec.args.map(expand);
    this.#pods.set(ordinal, this.host.run(`data-${ordinal}`, ip, args, { ...variables, ...this.api.variables }));
  }

  publish(): void {
    const domain = `${manifestOf(this.manifests, 'StatefulSet').spec.serviceName}.${NAMESPACE}.svc.cluster.local`;
    const records = [...this.#pods].map(([ordinal, { ip }]) => [`cartwheel-${ordinal}.${domain}`, ip]);
    this.host.publish(Object.fromEntries(records));
  }

  unpublish(): void {
    this.host.publish({});
  }

  /** Runs the preStop hook for at most the grace period, and then sends SIGTERM. Returns the node's exit code. */
  async delete(ordinal: number): Promise<number | null> {
    const pod = this.pod(ordinal);
    this.#deletedMs.set(pod, Date.now());
    this.#reportPods();
    const hook = pod.exec(this.#spec.lifecycle.preStop.exec.command);
    await within(Promise.race([hook.exitCode, pod.main.exitCode]), this.#graceSeconds * 1000);
    this.onStop(ordinal);
    this.#readySinceMs.delete(pod);
    const exitCode = await pod.stop();
    await pod.kill();
    this.#pods.delete(ordinal);
    return exitCode;
  }

  secret({ name, key }: SecretKey): string {
    return this.#secrets.get(name)?.[key] ?? assert.fail(`the Secret has no ${key}`);
  }

  port(name: string): number {
    return this.#spec.ports.find((port) => port.name === name)?.containerPort ?? assert.fail(`no port ${name}`);
  }

  async probe({ ip }: Container, name: ProbeName): Promise<number> {
    const { port, path } = this.#spec[name].httpGet;
    const response = await fetch(`http://${ip}:${this.port(port)}${path}`);
    await response.text();
    return response.status;
  }

  /** Publishes the pods' addresses, and waits until they are ready and form a settled cluster. */
  async ready(): Promise<void> {
    this.publish();
    await settled(this.pods);
    for (const pod of this.pods) {
      await waitUntil(
        'the pod is ready',
        READY_MS,
        async () => (await this.probe(pod, 'readinessProbe')) === 200 || pod.ip,
      );
    }
  }

  get #graceSeconds(): number {
    return manifestOf(this.manifests, 'StatefulSet').spec.template.spec.terminationGracePeriodSeconds;
  }

  /** Redirects paths in the mounts of Secrets to local directories. */
  #withMounts(text: string): string {
    const { volumes } = manifestOf(this.manifests, 'StatefulSet').spec.template.spec;
    for (const { name, mountPath } of this.#spec.volumeMounts) {
      const secret = volumes.find((volume) => volume.name === name)?.secret;
      if (secret !== undefined && `${text}/`.includes(`${mountPath}/`))
        return text.replace(mountPath, this.host.volume(`secret-${secret.secretName}`));
    }
    return text;
  }

  #bytesOf(resource: string): string {
    const quantity = this.#spec.resources[resource.replace('.memory', '')]?.memory ?? '';
    assert.match(quantity, /^\d+Gi$/);
    return `${Number.parseInt(quantity, 10) * 1024 ** 3}`;
  }

  async #probeReadiness(): Promise<void> {
    for (; !this.#isClosed; await pause(PROBE_PERIOD_MS)) {
      for (const pod of this.pods) {
        if ((await this.probe(pod, 'readinessProbe').catch(() => 0)) !== 200) this.#readySinceMs.delete(pod);
        else if (!this.#readySinceMs.has(pod)) this.#readySinceMs.set(pod, Date.now());
      }
      this.#reportPods();
    }
  }

  #reportPods(): void {
    const items = [...this.#pods].map(([ordinal, pod]) => {
      const [deletedMs, readyMs] = [this.#deletedMs.get(pod), this.#readySinceMs.get(pod)];
      const deletion = deletedMs !== undefined && {
        deletionTimestamp: timestamp(deletedMs + this.#graceSeconds * 1000),
        deletionGracePeriodSeconds: this.#graceSeconds,
      };
      const ready =
        readyMs === undefined ? { status: 'False' } : { status: 'True', lastTransitionTime: timestamp(readyMs) };
      return {
        metadata: { name: `cartwheel-${ordinal}`, ...deletion },
        status: { conditions: [{ type: 'Ready', ...ready }] },
      };
    });
    this.api.objects.set(PODS_PATH, { items });
  }
}
