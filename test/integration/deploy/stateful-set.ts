/** Starts, probes and deletes the pods of a rendered chart, as the kubelet would. */
import assert from 'node:assert';
import { waitUntil } from '../../../scripts/harness/processes/wait.js';
import { READY_MS } from '../processes.js';
import { type Container, type ContainerHost, settled, type Variables } from './containers.js';
import type { MockApi } from './mock-api.js';
import { type ContainerSpec, type Manifest, manifestOf, NAMESPACE, type ProbeName, type SecretKey } from './render.js';

export class StatefulSet {
  readonly #pods = new Map<number, Container>();
  readonly #spec: ContainerSpec;

  constructor(
    private readonly host: ContainerHost,
    private readonly api: MockApi,
    readonly manifests: readonly Manifest[],
  ) {
    [this.#spec] = manifestOf(manifests, 'StatefulSet').spec.template.spec.containers;
  }

  get pods(): Container[] {
    return [...this.#pods.values()];
  }

  pod(ordinal: number): Container {
    return this.#pods.get(ordinal) ?? assert.fail(`there is no pod ${ordinal}`);
  }

  /** Changes only what the API reports. */
  setReplicas(replicas: number): void {
    this.api.objects.set(`/apis/apps/v1/namespaces/${NAMESPACE}/statefulsets/cartwheel`, { spec: { replicas } });
  }

  /** Starts a pod in one of three zones. Its DNS record is unchanged until `publish`. */
  start(ordinal: number, ip = this.host.newAddress()): void {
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
      text.replace(/\$\((\w+)\)/g, (all, name: string) => variables[name] ?? all);
    for (const { name, value = '', valueFrom: { fieldRef, secretKeyRef } = {} } of this.#spec.env) {
      if (fieldRef !== undefined) variables[name] = fields[fieldRef.fieldPath] ?? assert.fail(fieldRef.fieldPath);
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

  /** Runs the preStop hook, and then sends SIGTERM. Returns the node's exit code. */
  async delete(ordinal: number): Promise<number | null> {
    const pod = this.pod(ordinal);
    await Promise.race([pod.exec(this.#spec.lifecycle.preStop.exec.command).exitCode, pod.main.exitCode]);
    const exitCode = await pod.stop();
    await pod.kill();
    this.#pods.delete(ordinal);
    return exitCode;
  }

  secret({ name, key }: SecretKey): string {
    return atob(manifestOf(this.manifests, 'Secret', name).data[key] ?? assert.fail(`the Secret has no ${key}`));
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
}
