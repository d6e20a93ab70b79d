/** Renders the chart without a cluster. */
import assert from 'node:assert';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseAllDocuments } from 'yaml';
import type { Variables } from './containers.js';
import { runTool } from './tools.js';

export const DEPLOY_DIR = fileURLToPath(new URL('../../../../scripts/deploy/', import.meta.url));
export const CHART = join(DEPLOY_DIR, 'chart');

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
      podManagementPolicy: string;
      template: {
        metadata: { labels: Variables };
        spec: { containers: [ContainerSpec] };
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

/** `values` is an object or YAML text. */
export async function renderChart(values: object | string): Promise<Manifest[]> {
  const args = ['template', 'cartwheel', CHART, '-n', 'shop', '--set', 'image.repository=cartwheel', '-f', '-'];
  return parseManifests(await runTool('HELM_4', args, typeof values === 'string' ? values : JSON.stringify(values)));
}

export function parseManifests(text: string): Manifest[] {
  return parseAllDocuments(text).map((document) => {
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
