/** Checks each large collection that is due: drops its settled base, and has it swept unless it is clean. */

import type { Pause } from '../../background/pause.js';
import type { LargeCollections } from '../../collections/large-collections.js';
import { GROWTH_ROWS_PER_STEP } from '../../collections/limits.js';
import { storeFailure } from '../../collections/row-source.js';
import type { QuorumDependencies } from '../../quorum/dependencies.js';
import type { Address } from '../../ring/address.js';
import { isRegular } from '../../storage/counts/collection-counts.js';
import type { ObjectBytes } from '../../versioning/codec.js';
import { siblingCount } from '../../versioning/encoded.js';
import { firstExpiryMs } from '../../versioning/expired.js';
import { LARGE } from '../../versioning/kinds.js';
import { decodeHeader } from '../../versioning/large-collection.js';
import { hasMergedBase, withoutSettledBase } from '../../versioning/merging/base.js';
import { covers, isLive, type VersionVector } from '../../versioning/object.js';
import { BASE_RECHECK_MS, RECOUNTED_ROWS_MAX, SWEEP_FULL_PERIOD_MS, SWEEP_PERIOD_MS } from './limits.js';
import { type ObsoleteFilter, owningValue } from './obsolete-filter.js';
import type { RowSweep } from './row-sweep.js';
import type { SweepPool } from './sweep-pace.js';
import type { SweepSteps } from './sweep-steps.js';

const NOTHING: VersionVector = new Map();

/** A collection is `clean` if the local replica has a live header, and no rows that this header has logically deleted. */
type Finding = 'clean' | 'suspect' | 'uncounted';

export class CollectionVisits {
  constructor(
    private readonly node: QuorumDependencies,
    private readonly large: Pick<LargeCollections, 'prune'>,
    private readonly steps: SweepSteps,
    private readonly filter: ObsoleteFilter,
    private readonly rows: RowSweep,
    private readonly pause: Pause,
  ) {}

  async visitAll(pool: SweepPool): Promise<void> {
    const { replica, world } = this.node;
    const { elements, space } = replica;
    for (let waitedMs = 0; await this.pause.sleep(SWEEP_FULL_PERIOD_MS);) {
      waitedMs += SWEEP_FULL_PERIOD_MS;
      const isDue = waitedMs >= SWEEP_PERIOD_MS;
      if (!isDue && !space.isFull) continue;
      this.large.prune();
      const nowMs = world.clock.nowMs();
      this.filter.retain((owner) => elements.upkeep.isDue(owner, nowMs));
      for (const owner of elements.upkeep.due(nowMs)) {
        await pool.add(owner.name, () => this.#visit(owner));
        if (this.pause.isStopped) return;
      }
      if (isDue) waitedMs = 0;
    }
  }

  /** Every replica checks its own rows, so that it need not visit a clean collection again. Only the leader sweeps. */
  async #visit(owner: Address): Promise<void> {
    const { elements } = this.node.replica;
    if (this.#dropSettledBase(owner) === 'not absorbed') {
      await this.steps.deleteIfEmpty(owner);
      this.#dropSettledBase(owner);
    }
    let finding = await this.#checkLocally(owner);
    // A count costs less than a sweep, which locks the key, reads its header from a quorum and caches its rows.
    if (finding === 'uncounted' && (await this.#recount(owner))) finding = await this.#checkLocally(owner);
    if (finding !== 'clean') {
      if (this.steps.isLeader(owner)) await this.rows.sweep(owner);
      await this.#recount(owner);
      // A pass may sweep many collections, and must not keep all their headers until it ends.
      if (this.filter.hasSweptHeader(owner) && !this.pause.isStopped) await this.#checkLocally(owner);
    }
    if (!elements.upkeep.isDue(owner, this.node.world.clock.nowMs())) this.filter.forget(owner);
    elements.upkeep.pack(owner);
  }

  /** Only the leader drops a merged base, after applying it. Other replicas keep it, because they may take over. */
  #dropSettledBase(owner: Address): 'not absorbed' | undefined {
    let isAbsorbed = true;
    this.node.replica.shrink(owner, (header) => {
      const shrunk = withoutSettledBase(header, this.#settledUpTo(owner));
      if (!hasMergedBase(header)) return shrunk;
      if (!this.steps.isLeader(owner)) return header;
      isAbsorbed = this.steps.locks.reader.isAbsorbed(owner, header);
      return isAbsorbed ? shrunk : header;
    });
    return isAbsorbed ? undefined : 'not absorbed';
  }

  /** After a start or a flush, only a count can show that a collection is clean or gone. Returns whether it counted. */
  async #recount(owner: Address): Promise<boolean> {
    const { elements } = this.node.replica;
    const rows = elements.knownRows(owner) ?? GROWTH_ROWS_PER_STEP;
    if (this.pause.isStopped || elements.knownSummary(owner) !== undefined || rows > RECOUNTED_ROWS_MAX) return false;
    await this.steps.pace.run(rows, async () => this.pause.isStopped || elements.summary(owner).catch(storeFailure));
    await this.steps.pace.pay('flushing', Math.min(rows, elements.knownRows(owner) ?? rows), 0);
    return !this.pause.isStopped;
  }

  #settledUpTo(owner: Address): number {
    return this.node.horizon.settling(owner, this.node.hybridClock.nowUs()).settled;
  }

  /** The check does not count as an access for eviction. */
  #checkLocally(owner: Address): Promise<Finding> {
    return new Promise((resolve) => {
      this.node.replica.readWithoutCaching(owner, {
        loaded: (_failure, header) => resolve(header === undefined ? 'suspect' : this.#check(owner, header)),
      });
    });
  }

  #check(owner: Address, header: ObjectBytes): Finding {
    const { replica, world } = this.node;
    const { elements } = replica;
    const nowMs = world.clock.nowMs();
    const newest = owningValue(this.node, owner, header, nowMs);
    if (newest?.kind !== LARGE || !isLive(newest, nowMs)) return 'suspect';
    const { hidden } = decodeHeader(newest.value);
    // On another replica, a command may be counting the rows under a newer header that it has from the leader.
    const isCurrent = siblingCount(header) === 1 && covers(hidden, elements.upkeep.peek(owner)?.hidden ?? NOTHING);
    if (!isCurrent && !this.steps.isLeader(owner)) return 'suspect';
    elements.hide(owner, hidden);
    const notClean = elements.knownSummary(owner) === undefined ? 'uncounted' : 'suspect';
    if (elements.hasHidden(owner)) return notClean;
    // If no row has siblings or is partly deleted, the counts prove that there is nothing to sweep.
    if (!isRegular(elements.extent(owner, replica.flushedUpTo(owner.db))))
      return this.filter.wasSwept(owner, newest.value) ? 'clean' : notClean;
    elements.upkeep.markClean(owner, this.#nextVisitMs(owner, header, nowMs));
    return 'clean';
  }

  /** When time alone can give the sweep work in a clean collection. Concurrent headers are checked in every pass. */
  #nextVisitMs(owner: Address, header: ObjectBytes, nowMs: number): number {
    if (siblingCount(header) > 1) return 0;
    const expiryMs = firstExpiryMs(header) || Number.POSITIVE_INFINITY;
    if (withoutSettledBase(header, Number.POSITIVE_INFINITY) === header) return expiryMs;
    const isSettled = withoutSettledBase(header, this.#settledUpTo(owner)) !== header;
    return isSettled ? Math.min(expiryMs, nowMs + BASE_RECHECK_MS) : 0;
  }
}
