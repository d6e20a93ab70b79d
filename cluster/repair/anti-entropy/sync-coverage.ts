/**
 * Decides whether a node has synced with enough peers to have every acknowledged write of its partitions. See "Reads
 * after downtime" in `cluster/quorum/eligibility/README.md`.
 */
import { isDeepStrictEqual } from 'node:util';
import { type Member, type Membership, machineOf } from '../../membership/membership.js';
import type { KeyspaceAgreement } from '../../placement/keyspaces/keyspace-agreement.js';
import type { KeyspaceRow, Keyspaces } from '../../placement/keyspaces/keyspaces.js';
import { secondMachine } from '../../placement/machines.js';
import type { Placement } from '../../placement/placement.js';
import type { Routes } from '../../placement/routes.js';
import { canAcknowledge, type WriteRule, weakestRule } from '../../quorum/write-rule.js';
import type { NodeId } from '../../ring/ring.js';
import type { SyncRecord } from './sync-record.js';

interface CoverageDependencies {
  readonly membership: Pick<Membership, 'nodes' | 'self'>;
  readonly keyspaces: Pick<Keyspaces, 'rows'>;
  readonly routes: Pick<Routes, 'own' | 'placement'>;
  readonly agreement: Pick<KeyspaceAgreement, 'writeZonesOf'>;
  /**
   * Whether the upgrade is finalized. Nodes of release 1.1.0 neither wait for a second machine nor announce their rule.
   */
  readonly isFinalized: () => boolean;
  /** The length of the membership log. */
  readonly eventCount: () => number;
  /** Makes the replica's rows durable, and then the record. Rejects with `StoreError`. */
  readonly save: (record: SyncRecord) => Promise<void>;
}

/** The peers that a node has synced with, each with whether it was caught up throughout that sync. */
export type Synced = ReadonlyMap<NodeId, boolean>;

export class SyncCoverage {
  /** Whether a replicated keyspace has W = 1, so that any peer may have the only copy of a write. */
  readonly needsAllPeers: boolean;
  /** Reads do not wait for keyspaces with W = 1. */
  readonly #rows: readonly KeyspaceRow[];

  constructor(
    private readonly deps: CoverageDependencies,
    private record: SyncRecord | undefined,
  ) {
    const rows = deps.keyspaces.rows();
    this.needsAllPeers = rows.some(({ n, w }) => n > 1 && w === 1);
    this.#rows = rows.filter(({ w }) => w > 1);
  }

  /** The record that a sync with all peers would justify now, unless it is stored already or would not help. */
  dueRecord(): SyncRecord | undefined {
    const { agreement, eventCount, isFinalized, membership } = this.deps;
    if (this.#rows.length === 0 || !isFinalized()) return undefined;
    const { writeZones, writeMachines } = this.#currentRule();
    const record = { events: eventCount(), writeZones, writeMachines };
    if ((writeZones === 1 && writeMachines === 1) || isDeepStrictEqual(record, this.record)) return undefined;
    const hasReported = ({ id }: Member): boolean =>
      id === membership.self.id || agreement.writeZonesOf(id) !== undefined;
    const isMoving = this.#rows.some((row) => this.#placementsOf(row).some((placement) => placement.isMoving));
    return isMoving || !membership.nodes().every(hasReported) ? undefined : record;
  }

  /** This node's placements, which stay the same objects while no holder changes. Undefined while one is moving. */
  stablePlacements(): Placement[] | undefined {
    const placements = this.deps.keyspaces.rows().flatMap((row) => this.#placementsOf(row));
    return placements.some(({ isMoving }) => isMoving) ? undefined : placements;
  }

  /** Rejects with `StoreError`. */
  async keep(record: SyncRecord): Promise<void> {
    await this.deps.save(record);
    this.record = record;
  }

  isEnough(synced: Synced): boolean {
    const { eventCount, membership } = this.deps;
    const absent = membership
      .nodes()
      .filter(({ id }) => id !== membership.self.id && !synced.has(id))
      .map((node) => ({ ...node, machine: machineOf(node) }));
    if (!canAcknowledge(absent, { w: weakestRule(this.#rows).w })) return true;
    const rule = this.#currentRule();
    if (canAcknowledge(absent, rule)) return false;
    // Earlier writes may be in one zone or on one machine. A caught-up primary has them, as does a node with a valid
    // record.
    if (this.#hasSources(synced)) return true;
    const { record } = this;
    return record?.events === eventCount() && !canAcknowledge(absent, weakestRule([rule, { ...record, w: rule.w }]));
  }

  /** Whether fallbacks may have acknowledged writes that none of these peers had as a primary. */
  needsFallbacks(synced: Synced): boolean {
    const nodeCount = this.deps.membership.nodes().length;
    return this.#rows.some(({ n }) => n < nodeCount) && !this.#hasSources(synced);
  }

  /** The nodes that receive the writes to any of this node's partitions. */
  fellowReplicas(): Set<NodeId> {
    const placements = this.#rows.flatMap((row) => this.#placementsOf(row));
    return new Set(placements.flatMap(({ targets, written }) => targets.slice(0, written).map(({ id }) => id)));
  }

  /** Whether each of this node's partitions was synced with a caught-up primary. */
  #hasSources(synced: Synced): boolean {
    return this.#rows.every((row) => this.#placementsOf(row).every((placement) => hasSource(placement, synced)));
  }

  /** What every new write to this node's partitions needs, whichever node coordinates it. */
  #currentRule(): Required<WriteRule> {
    const { agreement, isFinalized, membership } = this.deps;
    const { w, writeZones } = weakestRule(this.#rows);
    const reported = membership.nodes().flatMap(({ id }) => agreement.writeZonesOf(id) ?? []);
    const needsTwoMachines = (row: KeyspaceRow): boolean =>
      this.#placementsOf(row).every((placement) => secondMachine(placement, row) === 'required');
    const writeMachines = isFinalized() && this.#rows.every(needsTwoMachines) ? 2 : 1;
    return { w, writeZones: Math.min(writeZones, ...reported), writeMachines };
  }

  #placementsOf({ n }: KeyspaceRow): Placement[] {
    const { routes } = this.deps;
    return routes.own(n).map((partition) => routes.placement(partition, n));
  }
}

function hasSource({ targets, n }: Placement, synced: Synced): boolean {
  return targets.slice(0, n).some(({ id }) => synced.get(id) === true);
}
