/**
 * The rule that two machines have a write before it is acknowledged. It matters only if W >= 2 and nodes share
 * machines.
 *
 * ```
 *   machines of the primaries   machines of the nodes that may acknowledge   second machine
 *   1                           any                                          ignored     no write goes elsewhere
 *   2                           2                                            awaited     unless none responds
 *   2 or more                   3 or more                                    required    one machine can still fail
 * ```
 *
 * Fallbacks may acknowledge only in a sloppy keyspace.
 */
import type { NodeId } from '../ring/ring.js';
import type { KeyspaceRow } from './keyspaces/keyspaces.js';
import type { MachineCounts, Placement } from './placement.js';
import { isReachable, type Target } from './target.js';

export type SecondMachine = 'ignored' | 'awaited' | 'required';

type Replicas = Pick<Placement, 'targets' | 'n' | 'written' | 'sharedMachines'>;
type WriteRule = Pick<KeyspaceRow, 'w' | 'sloppy'>;

/**
 * A fallback keeps its copy only until the primary that it replaces has it. That primary's machine is the
 * `destination`.
 */
export interface Copy {
  readonly machine: string;
  readonly destination: string;
}

const MACHINES_TO_REQUIRE_TWO = 3;

/** Whether the loss of any one machine leaves one of the copies, and the primary that it is meant for. */
export function areIndependent(a: Copy, b: Copy): boolean {
  return [a.machine, a.destination].every((machine) => machine !== b.machine && machine !== b.destination);
}

/** A target without a machine counts as one of its own. */
export function machineOfTarget({ id, machine }: Target): string {
  return machine ?? id;
}

export function machineIn({ targets }: Pick<Placement, 'targets'>, id: NodeId): string {
  for (const target of targets) if (target.id === id) return machineOfTarget(target);
  return id;
}

function countMachines(targets: readonly Target[]): number {
  return new Set(targets.map(machineOfTarget)).size;
}

/** The value of `Placement.sharedMachines`. The first `n` targets are the primaries. */
export function sharedMachinesOf(targets: readonly Target[], n: number): MachineCounts | undefined {
  const [ofPrimaries, ofTargets] = [countMachines(targets.slice(0, n)), countMachines(targets)];
  return ofPrimaries > 1 && ofTargets < targets.length ? { ofPrimaries, ofTargets } : undefined;
}

/** HOT PATH. */
export function secondMachine({ sharedMachines }: Replicas, { w, sloppy }: WriteRule): SecondMachine {
  if (sharedMachines === undefined || w < 2) return 'ignored';
  const machines = sloppy ? sharedMachines.ofTargets : sharedMachines.ofPrimaries;
  return machines >= MACHINES_TO_REQUIRE_TWO ? 'required' : 'awaited';
}

/** HOT PATH. Whether a write requires two machines, and the nodes that are up and may acknowledge it are on fewer. */
export function lacksSecondMachine(
  placement: Replicas,
  rule: WriteRule,
  isUp: (target: Target) => boolean = isReachable,
): boolean {
  if (secondMachine(placement, rule) !== 'required') return false;
  const { targets, written } = placement;
  let first: string | undefined;
  for (let position = 0; position < (rule.sloppy ? targets.length : written); position++) {
    if (!isUp(targets[position])) continue;
    const machine = machineOfTarget(targets[position]);
    first ??= machine;
    if (machine !== first) return false;
  }
  return true;
}

/** Whether a row stays on two machines, if it is on two now, when this node deletes it and only `holders` keep it. */
export function keepsSecondMachine(
  placement: Placement,
  rule: WriteRule,
  holders: readonly { readonly id: NodeId }[],
): boolean {
  if (secondMachine(placement, rule) === 'ignored') return true;
  const machines = new Set(holders.map(({ id }) => machineIn(placement, id)));
  const own = placement.targets[placement.ownPosition];
  return machines.size > 1 || (own !== undefined && machines.has(machineOfTarget(own)));
}
