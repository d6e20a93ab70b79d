/**
 * Decides whether a node has synced with enough peers to have every acknowledged write of its partitions. See "Reads
 * after downtime" in `cluster/quorum/eligibility/README.md`.
 */
import { type Membership, machineOf } from '../../membership/membership.js';
import type { KeyspaceAgreement } from '../../placement/keyspaces/keyspace-agreement.js';
import type { KeyspaceRow, Keyspaces } from '../../placement/keyspaces/keyspaces.js';
import { secondMachine } from '../../placement/machines.js';
import type { Placement } from '../../placement/placement.js';
import type { Routes } from '../../placement/routes.js';
import { canAcknowledge, type WriteRule, weakestRule } from '../../quorum/write-rule.js';
import type { NodeId } from '../../ring/ring.js';

interface CoverageDependencies {
  readonly membership: Pick<Membership, 'nodes' | 'self'>;
  readonly keyspaces: Pick<Keyspaces, 'rows'>;
  readonly routes: Pick<Routes, 'own' | 'placement'>;
  readonly agreement: Pick<KeyspaceAgreement, 'writeZonesMin' | 'writeZonesOf'>;
  /** Whether all nodes wait for a second machine. Those of release 1.1.0 do not. */
  readonly countsMachines: () => boolean;
  /** See `GossipMembership.relocations`. */
  readonly relocations: () => number;
}

/** The peers that a node has synced with, each with whether it was caught up throughout that sync. */
export type Synced = ReadonlyMap<NodeId, boolean>;

export class SyncCoverage {
  /** Whether a replicated keyspace has W = 1, so that any peer may have the only copy of a write. */
  readonly needsAllPeers: boolean;
  /** Reads do not wait for keyspaces with W = 1. */
  readonly #rows: readonly KeyspaceRow[];
  /** The circumstances in which this process last caught up. */
  #caughtUp: { readonly rule: WriteRule; readonly relocations: number } | undefined;

  constructor(private readonly deps: CoverageDependencies) {
    const rows = deps.keyspaces.rows();
    this.needsAllPeers = rows.some(({ n, w }) => n > 1 && w === 1);
    this.#rows = rows.filter(({ w }) => w > 1);
  }

  markCaughtUp(): void {
    this.#caughtUp = { rule: this.#currentRule(), relocations: this.deps.relocations() };
  }

  isEnough(synced: Synced): boolean {
    const { agreement, membership } = this.deps;
    const absent = membership
      .nodes()
      .filter(({ id }) => id !== membership.self.id && !synced.has(id))
      .map((node) => ({ ...node, machine: machineOf(node) }));
    if (!canAcknowledge(absent, { w: weakestRule(this.#rows).w })) return true;
    const rule = this.#currentRule();
    if (canAcknowledge(absent, rule)) return false;
    // Earlier writes may be in one zone or on one machine. Only a replica that has been caught up has them all.
    if (this.#rows.every((row) => this.#placementsOf(row).every((placement) => hasSource(placement, synced))))
      return true;
    // Nodes that have moved may now be together, although they were apart when they acknowledged a write.
    if (this.#caughtUp?.relocations !== this.deps.relocations()) return false;
    const lowestSeen = { ...rule, writeZones: agreement.writeZonesMin };
    return !canAcknowledge(absent, weakestRule([rule, this.#caughtUp.rule, lowestSeen]));
  }

  /** What every new write to this node's partitions needs, whichever node coordinates it. */
  #currentRule(): WriteRule {
    const { agreement, countsMachines, membership } = this.deps;
    const { w, writeZones } = weakestRule(this.#rows);
    const reported = membership.nodes().flatMap(({ id }) => agreement.writeZonesOf(id) ?? []);
    const needsTwoMachines = (row: KeyspaceRow): boolean =>
      this.#placementsOf(row).every((placement) => secondMachine(placement, row) === 'required');
    const writeMachines = countsMachines() && this.#rows.every(needsTwoMachines) ? 2 : 1;
    return { w, writeZones: Math.min(writeZones, ...reported), writeMachines };
  }

  #placementsOf({ n }: KeyspaceRow): Placement[] {
    const { routes } = this.deps;
    return routes.own(n).map((partition) => routes.placement(partition, n));
  }
}

/** Whether the partition was synced with a caught-up primary. */
function hasSource({ targets, n }: Placement, synced: Synced): boolean {
  return targets.slice(0, n).some(({ id }) => synced.get(id) === true);
}
