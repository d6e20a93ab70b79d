/**
 * Decides whether a node has synced with enough peers to have every acknowledged write of its partitions. See "Reads
 * after downtime" in `cluster/quorum/eligibility/README.md`.
 */
import type { Membership } from '../../membership/membership.js';
import type { KeyspaceAgreement } from '../../placement/keyspaces/keyspace-agreement.js';
import type { Keyspaces } from '../../placement/keyspaces/keyspaces.js';
import type { Routes } from '../../placement/routes.js';
import { canAcknowledge, type WriteRule, weakestRule } from '../../quorum/write-rule.js';
import type { NodeId } from '../../ring/ring.js';

interface CoverageDependencies {
  readonly membership: Pick<Membership, 'nodes' | 'self'>;
  readonly keyspaces: Pick<Keyspaces, 'rows'>;
  readonly routes: Pick<Routes, 'own' | 'placement'>;
  readonly agreement: Pick<KeyspaceAgreement, 'writeZonesMin' | 'writeZonesOf'>;
}

/** The peers that a node has synced with, each with whether it was caught up throughout that sync. */
export type Synced = ReadonlyMap<NodeId, boolean>;

export class SyncCoverage {
  /** Whether a replicated keyspace has W = 1, so that any peer may have the only copy of a write. */
  readonly needsAllPeers: boolean;
  /** Reads do not wait for keyspaces with W = 1. */
  readonly #rule: Required<WriteRule>;
  /** The N of the other keyspaces. */
  readonly #ns: readonly number[];

  constructor(private readonly deps: CoverageDependencies) {
    const rows = deps.keyspaces.rows();
    const awaited = rows.filter(({ w }) => w > 1);
    this.needsAllPeers = rows.some(({ n, w }) => n > 1 && w === 1);
    this.#rule = weakestRule(awaited);
    this.#ns = [...new Set(awaited.map(({ n }) => n))];
  }

  /** `wasCaughtUp`: whether this process has been caught up before. */
  isEnough(synced: Synced, wasCaughtUp: boolean): boolean {
    const { agreement, membership } = this.deps;
    const { w, writeZones } = this.#rule;
    const others = membership.nodes().filter(({ id }) => id !== membership.self.id);
    const absent = others.filter(({ id }) => !synced.has(id));
    if (!canAcknowledge(absent, { w })) return true;
    const excludes = (...zones: number[]): boolean =>
      !canAcknowledge(absent, { w, writeZones: Math.min(writeZones, ...zones) });
    // Writes from before `write-zones` was raised may be in one zone. Only a replica that was caught up since has them all.
    if (wasCaughtUp && excludes(agreement.writeZonesMin)) return true;
    return excludes(...others.flatMap(({ id }) => agreement.writeZonesOf(id) ?? [])) && this.#hasSources(synced);
  }

  /** Whether each partition of this node was synced with a caught-up primary. */
  #hasSources(synced: Synced): boolean {
    const { routes } = this.deps;
    return this.#ns.every((n) =>
      routes.own(n).every((partition) => {
        const placement = routes.placement(partition, n);
        return placement.targets.slice(0, placement.n).some(({ id }) => synced.get(id) === true);
      }),
    );
  }
}
