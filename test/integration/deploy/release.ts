/** A Helm release named `cartwheel`, in a namespace of its own. */
import { randomUUID } from 'node:crypto';
import type { Variables } from './containers.js';
import type { ControlPlane } from './control-plane.js';
import { CHART, type Manifest, parseManifests } from './render.js';
import { type Helm, runTool } from './tools.js';

interface LiveStatefulSet {
  metadata: { generation: number };
  spec: { replicas: number; minReadySeconds?: number; template: object };
  status: { observedGeneration?: number; updatedReplicas?: number; readyReplicas?: number };
}

export class Release {
  readonly namespace = `shop-${randomUUID().slice(0, 8)}`;
  /** The path of the namespace in the core API. */
  readonly path = `/api/v1/namespaces/${this.namespace}`;

  private constructor(
    readonly plane: ControlPlane,
    /** The version of Helm for the next command. */
    public tool: Helm,
  ) {}

  /** Creates the namespace, which admits only pods that meet the strictest Pod Security Standard. */
  static async prepare(plane: ControlPlane, tool: Helm): Promise<Release> {
    const release = new Release(plane, tool);
    const labels = { 'pod-security.kubernetes.io/enforce': 'restricted' };
    await plane.call('POST', '/api/v1/namespaces', { metadata: { name: release.namespace, labels } });
    return release;
  }

  install(values: object = {}, chart = CHART): Promise<string> {
    return this.#deploy(['install', 'cartwheel', chart], values);
  }

  upgrade(values: object = {}, ...flags: readonly string[]): Promise<string> {
    return this.#deploy(['upgrade', 'cartwheel', CHART, ...flags], values);
  }

  helm(command: 'rollback' | 'uninstall', ...args: readonly string[]): Promise<string> {
    return runTool(this.tool, [...this.#target, command, 'cartwheel', ...args]);
  }

  kubectl(...args: readonly string[]): Promise<string> {
    return runTool('KUBECTL', [...this.#target, ...args]);
  }

  async manifests(): Promise<Manifest[]> {
    return parseManifests(await runTool(this.tool, [...this.#target, 'get', 'manifest', 'cartwheel']));
  }

  statefulSet(): Promise<LiveStatefulSet> {
    return this.plane.call('GET', `/apis/apps/v1/namespaces/${this.namespace}/statefulsets/cartwheel`);
  }

  async secret(name: string): Promise<Variables> {
    const { data } = await this.plane.call<{ data: Variables }>('GET', `${this.path}/secrets/${name}`);
    return Object.fromEntries(Object.entries(data).map(([key, value]) => [key, atob(value)]));
  }

  async patchSecret(name: string, stringData: Variables): Promise<void> {
    await this.plane.call('PATCH', `${this.path}/secrets/${name}`, { stringData });
  }

  get #target(): string[] {
    return [`--kubeconfig=${this.plane.kubeconfig}`, `--namespace=${this.namespace}`];
  }

  #deploy(args: readonly string[], values: object): Promise<string> {
    const all = [...this.#target, ...args, '--set', 'image.repository=cartwheel', '--values', '-'];
    return runTool(this.tool, all, JSON.stringify(values));
  }
}
