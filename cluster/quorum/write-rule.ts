/**
 * The one rule for "enough nodes". The nodes that respond have every acknowledged write between them, unless the absent
 * nodes alone could have acknowledged one. Pure.
 */

import type { NodeId } from '../ring/ring.js';

/** What a write needs before it is acknowledged. A keyspace is one. */
export interface WriteRule {
  readonly w: number;
  readonly writeZones?: number;
  /** The number of machines that must have the write (`placement/machines.ts`). */
  readonly writeMachines?: number;
}

/** A node without a zone has '' or undefined, and adds no zone. A node without a machine has one of its own. */
interface Located {
  readonly id: NodeId;
  readonly zone?: string | undefined;
  readonly machine?: string | undefined;
}

/**
 * Whether `nodes` alone can acknowledge a write under `rule`. Stored data may be older than the rules for zones and
 * machines, so a question about all of it passes only `w`.
 */
export function canAcknowledge(
  nodes: readonly Located[],
  { w, writeZones = 1, writeMachines = 1 }: WriteRule,
): boolean {
  if (nodes.length < w) return false;
  if (writeZones > 1 && new Set(nodes.flatMap(({ zone }) => zone || [])).size < writeZones) return false;
  return writeMachines === 1 || new Set(nodes.map(({ id, machine }) => machine ?? id)).size >= writeMachines;
}

/** A rule that every write to the keyspace meets. A strict write needs only a majority, whatever W is. */
export function ruleOf(row: WriteRule & { readonly n: number; readonly strict?: boolean }): WriteRule {
  return row.strict === true ? { ...row, w: Math.min(row.w, (row.n >> 1) + 1) } : row;
}

/** A rule that every write under one of `rules` meets. No nodes meet it if there are no `rules`. */
export function weakestRule(rules: readonly WriteRule[]): Required<WriteRule> {
  return {
    w: Math.min(...rules.map(({ w }) => w)),
    writeZones: Math.min(...rules.map(({ writeZones = 1 }) => writeZones)),
    writeMachines: Math.min(...rules.map(({ writeMachines = 1 }) => writeMachines)),
  };
}
