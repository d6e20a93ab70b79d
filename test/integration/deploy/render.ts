/** Renders the deployment files with Helm and Docker Compose, which get no access to a cluster or an engine. */
import assert from 'node:assert';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseAllDocuments } from 'yaml';
import { removeDir } from '../../../scripts/harness/processes/remove-dir.js';
import { runProgram, temporaryDir } from '../processes.js';
import type { Variables } from './containers.js';

export const DEPLOY_DIR = fileURLToPath(new URL('../../../../scripts/deploy/', import.meta.url));
export const CHART = join(DEPLOY_DIR, 'chart');
export const NAMESPACE = 'shop';

export type ProbeName = 'startupProbe' | 'livenessProbe' | 'readinessProbe';

export interface SecretKey {
  name: string;
  key: string;
}

export interface ContainerSpec extends Record<ProbeName, { httpGet: { path: string; port: string } }> {
  image: string;
  args: string[];
  env: {
    name: string;
    value?: string;
    valueFrom?: { fieldRef?: { fieldPath: string }; secretKeyRef?: SecretKey; resourceFieldRef?: { resource: string } };
  }[];
  ports: { name: string; containerPort: number }[];
  resources: Record<string, { memory?: string }>;
  volumeMounts: { name: string; mountPath: string }[];
  lifecycle: { preStop: { exec: { command: string[] } } };
}

/** The fields that the tests read, by kind. */
interface Kinds {
  StatefulSet: {
    spec: {
      serviceName: string;
      minReadySeconds: number;
      podManagementPolicy: string;
      template: {
        metadata: { labels: Variables };
        spec: {
          containers: [ContainerSpec];
          terminationGracePeriodSeconds: number;
          volumes: { name: string; secret?: { secretName: string } }[];
        };
      };
    };
  };
  CronJob: {
    spec: {
      jobTemplate: {
        spec: {
          template: { metadata: { labels: Variables }; spec: { containers: [ContainerSpec]; volumes: object[] } };
        };
      };
    };
  };
  Service: { spec: { selector: Variables } };
  PodDisruptionBudget: { spec: { selector: { matchLabels: Variables } } };
  Secret: { data: Variables };
  Role: { rules: object[] };
  ClusterRole: { rules: object[] };
  ServiceMonitor: {
    spec: {
      selector: { matchLabels: Variables };
      endpoints: [{ port: string; path: string; basicAuth: { username: SecretKey; password: SecretKey } }];
    };
  };
}

export interface Manifest {
  kind: string;
  metadata: { name: string; labels: Variables };
}

/** Returns the tool's output, or rejects with its error message. */
export async function runTool(tool: 'HELM' | 'DOCKER_COMPOSE', args: readonly string[], input = ''): Promise<string> {
  const program = process.env[tool];
  assert(program, `${tool} is not set: use npm run test:long`);
  const home = temporaryDir();
  const variables = [`HOME=${home}`, `DOCKER_HOST=unix://${home}/none`];
  const { code, output, errorOutput } = await runProgram('env', ['-i', ...variables, program, ...args], input);
  removeDir(home);
  if (code !== 0) throw new Error(output + errorOutput);
  return output;
}

/** `values` is an object or YAML text. */
export async function renderChart(values: object | string, chart = CHART): Promise<Manifest[]> {
  const args = ['template', 'cartwheel', chart, '-n', NAMESPACE, '--set', 'image.repository=cartwheel', '-f', '-'];
  const output = await runTool('HELM', args, typeof values === 'string' ? values : JSON.stringify(values));
  return parseAllDocuments(output).map((document) => {
    assert.deepEqual(document.errors, []);
    return document.toJS();
  });
}

export function manifestOf<K extends keyof Kinds>(
  all: readonly Manifest[],
  kind: K,
  name = 'cartwheel',
): Manifest & Kinds[K] {
  const found = all.find((each): each is Manifest & Kinds[K] => each.kind === kind && each.metadata.name === name);
  assert(found, `there is no ${kind} ${name}`);
  return found;
}
