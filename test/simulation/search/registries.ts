/** Gives the nodes of a simulated cluster an `IndexRegistry`. */

import assert from 'node:assert/strict';
import type { ClusterNode } from '../../../cluster/node.js';
import type { Log } from '../../../cluster/ports/log.js';
import { parseDefinition } from '../../../server/search/definition/parse-definition.js';
import { IndexRegistry } from '../../../server/search/registry/index-registry.js';
import type { Scenario } from '../fixtures/scenario.js';
import type { Machine } from '../world/machine.js';

const registries = new WeakMap<ClusterNode, IndexRegistry>();
const SILENT = { error: () => undefined } as unknown as Log;

export function nodeAt({ node }: Machine): ClusterNode {
  assert(node !== undefined, 'the node is down');
  return node;
}

export function registryAt(machine: Machine): IndexRegistry {
  const node = nodeAt(machine);
  const registry = registries.get(node) ?? new IndexRegistry(node, parseDefinition, SILENT);
  registries.set(node, registry);
  return registry;
}

/** Defines an index with one field. Resolves to `OK`, or to the text of the error. */
export async function create(machine: Machine, name: string, field = 'f'): Promise<string> {
  const args = [name, 'SCHEMA', field, 'TAG'].map((word) => Buffer.from(word));
  const outcome = await registryAt(machine).create(parseDefinition(args));
  return outcome instanceof Error ? outcome.message : outcome === undefined ? 'OK' : `${Object.values(outcome)}`;
}

/** The field of the index as a client of this node finds it, or the code of the failure. */
export async function fieldAt(scenario: Scenario, machine: Machine, name: string): Promise<string | undefined> {
  const found = await scenario.waitFor(registryAt(machine).find(name));
  return found && ('code' in found ? found.code : found.definition.fields[0].name);
}

/** Each running node must have exactly these `name:field` pairs, without asking another. */
export function expectEverywhere(scenario: Scenario, expected: readonly string[]): void {
  for (const machine of scenario.machines.filter(({ node }) => node)) {
    const known = registryAt(machine).list();
    const pairs = known.map(({ definition }) => `${definition.name}:${definition.fields[0].name}`);
    assert.deepEqual(pairs, expected, `at ${machine.host}`);
  }
}
