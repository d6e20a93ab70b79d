/** Runs the container of a pod as a local process, as the kubelet would. */
import assert from 'node:assert';
import { copyFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { within } from '../../../scripts/harness/processes/wait.js';
import type { Container, ContainerHost, Variables } from './containers.js';
import type { Release } from './release.js';
import type { ContainerSpec, ProbeName } from './render.js';

const PROBE_TIMEOUT_MS = 5_000;

interface Volume {
  name: string;
  secret?: { secretName: string };
  persistentVolumeClaim?: { claimName: string };
  /** Only the service account has such a volume. */
  projected?: object;
}

export interface PodObject {
  metadata: { name: string; uid: string; deletionTimestamp?: string; deletionGracePeriodSeconds?: number };
  spec: {
    containers: [ContainerSpec];
    volumes: Volume[];
    nodeName?: string;
    subdomain?: string;
    serviceAccountName: string;
    restartPolicy: string;
  };
}

export class Pod {
  /** In whole seconds, as the API has it. Undefined if the pod is not ready. */
  readySinceMs: number | undefined;
  #container: Container | undefined;
  readonly #spec: ContainerSpec;

  constructor(
    private readonly host: ContainerHost,
    private readonly release: Release,
    readonly object: PodObject,
  ) {
    [this.#spec] = object.spec.containers;
  }

  get container(): Container {
    return this.#container ?? assert.fail('the pod has not started');
  }

  /** Starts the container, or restarts one that has ended. */
  async start(ip: string): Promise<void> {
    const { metadata, spec } = this.object;
    await this.#writeServiceAccount();
    await this.writeSecrets();
    const fields: Variables = {
      'metadata.name': metadata.name,
      'metadata.namespace': this.release.namespace,
      'spec.nodeName': `${spec.nodeName}`,
      'status.podIP': ip,
    };
    const variables: Record<string, string> = {
      KUBERNETES_SERVICE_HOST: '127.0.0.1',
      KUBERNETES_SERVICE_PORT: `${this.release.plane.port}`,
    };
    const expand = (text: string): string =>
      this.#withMounts(text).replace(/\$\((\w+)\)/g, (all, name: string) => variables[name] ?? all);
    for (const { name, value = '', valueFrom: { fieldRef, secretKeyRef, resourceFieldRef } = {} } of this.#spec.env) {
      if (fieldRef !== undefined) variables[name] = fields[fieldRef.fieldPath] ?? assert.fail(fieldRef.fieldPath);
      else if (resourceFieldRef !== undefined) variables[name] = this.#bytesOf(resourceFieldRef.resource);
      else if (secretKeyRef === undefined) variables[name] = expand(value);
      else variables[name] = (await this.release.secret(secretKeyRef.name))[secretKeyRef.key] ?? assert.fail(name);
    }
    this.#container = this.host.run(`data-${metadata.name}`, ip, this.#spec.args.map(expand), variables);
  }

  /** A running container sees a change of a Secret in its files, but not in its variables. */
  async writeSecrets(): Promise<void> {
    for (const volume of this.object.spec.volumes) {
      if (volume.secret === undefined) continue;
      for (const [key, value] of Object.entries(await this.release.secret(volume.secret.secretName))) {
        const file = join(this.#dirOf(volume), key);
        writeFileSync(`${file}.new`, value);
        renameSync(`${file}.new`, file);
      }
    }
  }

  /** Runs the preStop hook until it or the container ends. */
  async preStop(graceSeconds: number): Promise<void> {
    const hook = this.container.exec(this.#spec.lifecycle.preStop.exec.command);
    await within(Promise.race([hook.exitCode, this.container.main.exitCode]), graceSeconds * 1000);
  }

  port(name: string): number {
    return this.#spec.ports.find((port) => port.name === name)?.containerPort ?? assert.fail(`no port ${name}`);
  }

  /** Returns the HTTP status, or 0 without a response. */
  async probe(name: ProbeName): Promise<number> {
    const { port, path } = this.#spec[name].httpGet;
    const url = `http://${this.container.ip}:${this.port(port)}${path}`;
    return fetch(url, { signal: AbortSignal.timeout(PROBE_TIMEOUT_MS) })
      .then((response) => response.text().then(() => response.status))
      .catch(() => 0);
  }

  /** The token is valid only as long as the pod and its service account exist. */
  async #writeServiceAccount(): Promise<void> {
    const { metadata, spec } = this.object;
    const volume = spec.volumes.find(({ projected }) => projected !== undefined);
    if (volume === undefined) return;
    const { plane, path } = this.release;
    const { status } = await plane.call<{ status: { token: string } }>(
      'POST',
      `${path}/serviceaccounts/${spec.serviceAccountName}/token`,
      { spec: { boundObjectRef: { apiVersion: 'v1', kind: 'Pod', name: metadata.name, uid: metadata.uid } } },
    );
    writeFileSync(join(this.#dirOf(volume), 'token'), status.token);
    copyFileSync(plane.authority.ca, join(this.#dirOf(volume), 'ca.crt'));
  }

  #dirOf({ name, persistentVolumeClaim }: Volume): string {
    return this.host.volume(persistentVolumeClaim?.claimName ?? `${this.object.metadata.uid}-${name}`);
  }

  /** Redirects a path in a mount to its local directory. */
  #withMounts(text: string): string {
    const mount = this.#spec.volumeMounts.find(({ mountPath }) => `${text}/`.includes(`${mountPath}/`));
    const volume = this.object.spec.volumes.find(({ name }) => name === mount?.name);
    return mount && volume ? text.replace(mount.mountPath, this.#dirOf(volume)) : text;
  }

  #bytesOf(resource: string): string {
    const quantity = this.#spec.resources[resource.replace('.memory', '')]?.memory ?? '';
    assert.match(quantity, /^\d+Gi$/);
    return `${Number.parseInt(quantity, 10) * 1024 ** 3}`;
  }
}
