/**
 * Setup for strict-key scenarios. Importing this module patches `StrictRpc` so that tests can drop selected requests
 * between nodes.
 */
import type { KeyspaceRow } from '../../../cluster/placement/keyspaces/keyspaces.js';
import type { NodeId } from '../../../cluster/ring/ring.js';
import { type Queries, queriesOf } from '../../../cluster/strict/queries.js';
import { StrictRpc } from '../../../cluster/strict/rpc.js';
import { Scenario } from '../fixtures/scenario.js';
import type { Machine } from '../world/machine.js';
import { awaitConvergence, STRICT_KEYS } from './strict.js';

type Name = Exclude<keyof Queries, 'kept' | 'given'>;

const QUERIES = queriesOf(1);
let isLost: (code: number, to: NodeId) => boolean = () => false;
let refusedCode: number | undefined;

const { on } = StrictRpc.prototype;
StrictRpc.prototype.on = function losing(this: StrictRpc, query, handler) {
  const self = Reflect.get(this, 'self') as NodeId;
  on.call(this, query, (request, from) => {
    if (query.code === refusedCode) return Promise.resolve(undefined);
    return isLost(query.code, self) ? new Promise(() => undefined) : handler(request as never, from);
  });
};

/** Makes the named request fail at all nodes, until `deliverAll`. Unlike a lost request, it is retried. */
export function refuse(name: Name): void {
  refusedCode = QUERIES[name].code;
}

/** Delivers the named requests only to these machines, until the next call. */
export function deliverOnlyTo(machines: readonly Machine[], ...names: readonly Name[]): void {
  isLost = (code, to) => names.some((name) => QUERIES[name].code === code) && machines.every(({ id }) => id !== to);
}

export function deliverAll(): void {
  refusedCode = undefined;
  deliverOnlyTo([]);
}

/** Starts a cluster and waits until it serves strict keys. */
export async function strictScenario(
  more: Parameters<typeof Scenario.begin>[2] & { readonly nodes?: number; readonly rows?: readonly KeyspaceRow[] } = {},
): Promise<Scenario> {
  const { nodes, rows = [STRICT_KEYS], ...others } = more;
  deliverAll();
  const scenario = await Scenario.begin(rows, nodes, others);
  await settle(scenario);
  return scenario;
}

export async function settle({ small }: Scenario): Promise<void> {
  const left = await awaitConvergence(small);
  if (left.length > 0) throw new Error(left.join('\n'));
}

/** Restarts a node with all its keyspaces strict, or with none. */
export async function restartWith(scenario: Scenario, machine: Machine, strict: boolean): Promise<void> {
  machine.crash('process');
  machine.options = { ...machine.options, keyspaces: machine.options.keyspaces.map((row) => ({ ...row, strict })) };
  machine.start();
  await scenario.until('a start', () => machine.node !== undefined);
}
