/**
 * Which nodes must answer for the keys of a partition. This depends on the N and R of a keyspace, so there is one
 * answer for each kind of keyspace. A walk asks for all kinds at once.
 */

import type { Keyspaces } from '../../placement/keyspaces/keyspaces.js';
import type { Placement } from '../../placement/placement.js';
import type { Target } from '../../placement/target.js';

/** The keyspaces with the same N and the same setting of `sloppy`. */
export interface VoterClass {
  readonly n: number;
  readonly sloppy: boolean;
  /** The highest R among them. */
  readonly r: number;
}

/** A class of keyspaces, and the nodes that are asked about its keys. */
export interface Electorate {
  readonly primaries: readonly Target[];
  /** Nodes that may stand in, in their order. */
  readonly fallbacks: readonly Target[];
  /** How many answers are needed. */
  readonly needed: number;
}

/** The kinds of keyspaces that there are. */
export function voterClasses(keyspaces: Keyspaces): readonly VoterClass[] {
  const classes = new Map<string, VoterClass>();
  for (const row of keyspaces.rows()) {
    const name = `${row.n} ${row.sloppy}`;
    classes.set(name, { n: row.n, sloppy: row.sloppy, r: Math.max(row.r, classes.get(name)?.r ?? 1) });
  }
  return [...classes.values()];
}

/** The class of a key, out of `classes`. */
export function voterClassOf(classes: readonly VoterClass[], keyspaces: Keyspaces, key: string): number {
  if (classes.length === 1) return 0;
  const row = keyspaces.of(key);
  return classes.findIndex(({ n, sloppy }) => n === row.n && sloppy === row.sloppy);
}

export function electorateOf({ r, sloppy }: VoterClass, { targets, n }: Placement): Electorate {
  return {
    primaries: targets.slice(0, n),
    fallbacks: sloppy ? targets.slice(n) : [],
    needed: Math.min(r, n),
  };
}
