/** Runs etcd, the Kubernetes API server and its controllers on loopback. There is no scheduler and no kubelet. */
import { type ChildProcess, spawn } from 'node:child_process';
import { generateKeyPairSync, randomUUID } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { request } from 'node:https';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { freePorts } from '../../../scripts/harness/processes/ports.js';
import { waitUntil } from '../../../scripts/harness/processes/wait.js';
import { TestAuthority } from '../certificates.js';
import { READY_MS } from '../processes.js';
import { pathOf, type Tool } from './tools.js';

const CONTROLLERS = ['statefulset', 'job', 'garbagecollector', 'serviceaccount', 'pvc-protection'];

/** Takes the place of the Prometheus Operator's definition, and accepts any fields. */
const SERVICE_MONITORS = {
  metadata: { name: 'servicemonitors.monitoring.coreos.com' },
  spec: {
    group: 'monitoring.coreos.com',
    scope: 'Namespaced',
    names: { kind: 'ServiceMonitor', plural: 'servicemonitors' },
    versions: [
      {
        name: 'v1',
        served: true,
        storage: true,
        schema: { openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true } },
      },
    ],
  },
};

export class ControlPlane {
  /** The path of an administrator's configuration for Helm and kubectl. */
  readonly kubeconfig: string;
  readonly #token = randomUUID();
  readonly #servers: { child: ChildProcess; ended: Promise<unknown> }[] = [];
  #output = '';

  private constructor(
    readonly authority: TestAuthority,
    readonly port: number,
  ) {
    this.kubeconfig = join(authority.dir, 'kubeconfig');
  }

  static async start(): Promise<ControlPlane> {
    const [port] = await freePorts(1);
    const plane = new ControlPlane(await TestAuthority.make(), port);
    // The servers must also end if the test process fails.
    process.on('exit', () => plane.#kill());
    try {
      await plane.#launch();
    } catch (error) {
      await plane.close();
      throw new Error(`${error}\n${plane.#output}`);
    }
    return plane;
  }

  /** Sends a request as the administrator. Returns the parsed response, and rejects unless it is a success. */
  async call<T>(method: 'GET' | 'POST' | 'PATCH' | 'DELETE', path: string, body?: object): Promise<T> {
    const payload = body === undefined ? '' : JSON.stringify(body);
    const headers = {
      authorization: `Bearer ${this.#token}`,
      'content-type': method === 'PATCH' ? 'application/merge-patch+json' : 'application/json',
      'content-length': Buffer.byteLength(payload),
    };
    const options = { host: '127.0.0.1', port: this.port, method, path, headers, ca: readFileSync(this.authority.ca) };
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      request(options, resolve).on('error', reject).end(payload);
    });
    const reply = await text(response);
    if ((response.statusCode ?? 500) >= 300) throw new Error(`${method} ${path}: ${reply}`);
    return JSON.parse(response.headers['content-type'] === 'application/json' ? reply : 'null');
  }

  async close(): Promise<void> {
    this.#kill();
    await Promise.all(this.#servers.map(({ ended }) => ended));
    this.authority.close();
  }

  async #launch(): Promise<void> {
    const [clients, peers] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`);
    this.#serve('ETCD', {
      'data-dir': join(this.authority.dir, 'etcd'),
      'listen-client-urls': clients,
      'advertise-client-urls': clients,
      'listen-peer-urls': peers,
      'initial-advertise-peer-urls': peers,
      'initial-cluster': `default=${peers}`,
    });
    const { cert, key } = await this.authority.issue('api');
    const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
    const signingKey = this.#write('accounts.key', `${privateKey.export({ type: 'sec1', format: 'pem' })}`);
    this.#serve('KUBE_APISERVER', {
      'etcd-servers': clients,
      'bind-address': '127.0.0.1',
      'advertise-address': '127.0.0.1',
      'endpoint-reconciler-type': 'none',
      'secure-port': `${this.port}`,
      'tls-cert-file': cert,
      'tls-private-key-file': key,
      'token-auth-file': this.#write('tokens', `${this.#token},admin,1,system:masters\n`),
      'authorization-mode': 'RBAC',
      'service-cluster-ip-range': '10.96.0.0/16',
      'service-account-key-file': signingKey,
      'service-account-signing-key-file': signingKey,
      'service-account-issuer': 'test',
    });
    await waitUntil('the API server is ready', READY_MS, () => this.call('GET', '/readyz').then(() => true));
    await this.call('POST', '/apis/apiextensions.k8s.io/v1/customresourcedefinitions', SERVICE_MONITORS);
    const cluster = { server: `https://127.0.0.1:${this.port}`, 'certificate-authority': this.authority.ca };
    const config = {
      'current-context': 'test',
      clusters: [{ name: 'test', cluster }],
      users: [{ name: 'test', user: { token: this.#token } }],
      contexts: [{ name: 'test', context: { cluster: 'test', user: 'test' } }],
    };
    this.#serve('KUBE_CONTROLLER_MANAGER', {
      kubeconfig: this.#write('kubeconfig', JSON.stringify(config)),
      controllers: CONTROLLERS.join(),
      'secure-port': '0',
      'leader-elect': 'false',
    });
    await waitUntil('the controllers run', READY_MS, async () => {
      await this.call('GET', '/apis/monitoring.coreos.com/v1/servicemonitors');
      await this.call('GET', '/api/v1/namespaces/default/serviceaccounts/default');
      return true as const;
    });
  }

  #serve(tool: Tool, options: Record<string, string>): void {
    const args = Object.entries(options).map(([name, value]) => `--${name}=${value}`);
    const child = spawn(pathOf(tool), args, { env: {}, stdio: ['ignore', 'ignore', 'pipe'] });
    child.stderr.on('data', (chunk) => {
      this.#output = `${this.#output}${chunk}`.slice(-4000);
    });
    this.#servers.push({ child, ended: new Promise((resolve) => child.on('close', resolve)) });
  }

  #write(name: string, content: string): string {
    const path = join(this.authority.dir, name);
    writeFileSync(path, content, { mode: 0o600 });
    return path;
  }

  #kill(): void {
    for (const { child } of this.#servers) child.kill('SIGKILL');
  }
}
