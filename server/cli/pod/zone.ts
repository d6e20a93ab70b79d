import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Environment } from '../../client/connection-options.js';
import { fieldOf, readObject } from './kubernetes-api.js';
import { requiredVariable } from './pod.js';

/**
 * Returns the zone label of the pod's Kubernetes node, or undefined if zones are off. Saves it in `dir`, if any, so
 * that a restart does not depend on the API. Rejects if the zone is unknown.
 */
export async function readZone(environment: Environment, dir: string | undefined): Promise<string | undefined> {
  const label = environment.POD_ZONE_LABEL;
  if (label === undefined) return undefined;
  const name = requiredVariable(environment, 'POD_NODE_NAME');
  const file = dir && join(dir, 'zone');
  const saved = file && existsSync(file) ? readFileSync(file, 'utf8') : undefined;
  const node = await readObject(environment, `/api/v1/nodes/${name}`).catch((error: unknown) => {
    if (saved === undefined) throw error;
  });
  const zone = fieldOf(node, 'metadata', 'labels', label) ?? saved;
  if (typeof zone !== 'string' || zone === '') throw new Error(`the Kubernetes node ${name} has no label ${label}`);
  if (file && zone !== saved) {
    writeFileSync(`${file}.new`, zone, { flush: true });
    renameSync(`${file}.new`, file);
  }
  return zone;
}
