/**
 * The one rule for "enough nodes". The nodes that respond have every acknowledged write between them, unless the absent
 * nodes alone could have acknowledged one. Pure.
 */

import type { NodeId } from '../ring/ring.js';

/** What a write needs before it is acknowledged. A keyspace is one. */
export interface WriteRule {
  readonly w: number;
  readonly writeZones?: number;
}

/** A node without a zone has '' or undefined, and adds no zone. */
interface Located {
  readonly id: NodeId;
  readonly zone?: string | undefined;
}

/**
 * Whether `nodes` alone can acknowledge a write under `rule`. Stored data may be older than its keyspace's
 * `write-zones`, so a question about all of it passes only `w`.
 */
export function canAcknowledge(nodes: readonly Located[], { w, writeZones = 1 }: WriteRule): boolean {
  if (nodes.length < w) return false;
  return writeZones === 1 || new Set(nodes.flatMap(({ zone }) => zone || [])).size >= writeZones;
}

/** A rule that every write under one of `rules` meets. No nodes meet it if there are no `rules`. */
export function weakestRule(rules: readonly WriteRule[]): Required<WriteRule> {
  return {
    w: Math.min(...rules.map(({ w }) => w)),
    writeZones: Math.min(...rules.map(({ writeZones = 1 }) => writeZones)),
  };
}
