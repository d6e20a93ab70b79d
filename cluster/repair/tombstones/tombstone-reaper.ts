/**
 * Tombstone garbage collection. Reaps deleted and expired keys once they are older than the grace period and all
 * primaries hold the same version (README.md). Scans the partitions for which this node is the first primary.
 */

import { CLEANED_PER_UNIT } from '../../background/limits.js';
import { BackgroundLoop } from '../../background/loop.js';
import { Semaphore } from '../../background/semaphore.js';
import type { Throttle } from '../../background/throttle.js';
import { addTo } from '../../bytes/add-to.js';
import type { Keyspaces } from '../../placement/keyspaces/keyspaces.js';
import type { Routes } from '../../placement/routes.js';
import { StoreError } from '../../ports/store.js';
import type { World } from '../../ports/world.js';
import type { SiteView } from '../../quorum/site-view.js';
import type { Partition } from '../../ring/slots.js';
import type { ScannedRow } from '../../storage/replica/partition-scan.js';
import type { Replica } from '../../storage/replica/replica.js';
import { versionFingerprint } from '../../versioning/encoded.js';
import type { HybridClock } from '../../versioning/hybrid-clock.js';
import {
  partOfGrace,
  REAP_BATCHES_MAX,
  REAP_SCANS_MAX,
  SCAN_PERIOD_MAX_MS,
  SCAN_PERIOD_MIN_MS,
  SCANNED_BYTES_PER_UNIT,
  SCANNED_PER_UNIT,
  SCANS_PER_GRACE,
} from './limits.js';
import { type Candidate, splitIntoRequests } from './reap-request.js';
import { isReapable, livenessOf } from './reapable.js';
import type { ReapingRounds } from './reaping-rounds.js';

export interface ReaperDependencies {
  readonly world: Pick<World, 'clock' | 'timers' | 'random' | 'log'>;
  readonly hybridClock: HybridClock;
  readonly replica: Replica;
  readonly routes: Routes;
  readonly keyspaces: Keyspaces;
  readonly throttle: Throttle;
  readonly rounds: ReapingRounds;
  readonly site: SiteView;
}

/** The reaping backlog, for `INFO`. */
export interface ReapingStats {
  /** The current number of keys with only tombstones in this node's partitions. */
  readonly tombstonesPending: number;
  /** Keys that the last scan found expired, in the partitions of which this node is the first primary. */
  readonly expiredPending: number;
  /** When the last scan ended, in Unix ms, or 0 if none has. */
  readonly lastScanMs: number;
}

/** Keys that are to be reaped, by the N of their keyspace. */
type DeadKeys = Map<number, Candidate[]>;

export class TombstoneReaper extends BackgroundLoop {
  readonly #deps: ReaperDependencies;
  readonly #ageMs: number;
  readonly #periodMs: number;
  readonly #scans = new Semaphore(REAP_SCANS_MAX);
  readonly #batches = new Semaphore(REAP_BATCHES_MAX);
  #expired = 0;
  #expiredPending = 0;
  #retainedBytes = 0;
  #lastScanMs = 0;

  /** `ageMs`: see `reapingAgeMs`. */
  constructor(deps: ReaperDependencies, graceMs: number, ageMs: number) {
    super(deps.world.timers);
    this.#deps = deps;
    this.#ageMs = ageMs;
    this.#periodMs = partOfGrace(graceMs, SCANS_PER_GRACE, SCAN_PERIOD_MIN_MS, SCAN_PERIOD_MAX_MS);
  }

  stats(): ReapingStats {
    const { keyspaces, replica, routes } = this.#deps;
    const owned = new Set(keyspaces.ns.flatMap((n) => routes.own(n)));
    return {
      tombstonesPending: replica.counts.dead([...owned]),
      expiredPending: this.#expiredPending,
      lastScanMs: this.#lastScanMs,
    };
  }

  /** One scan. Rejects with `StoreError`. */
  async scan(): Promise<void> {
    const { keyspaces, routes, world } = this.#deps;
    const [minN = 1] = keyspaces.ns;
    this.#expired = 0;
    this.#retainedBytes = 0;
    const results = await Promise.allSettled(
      routes.own(minN).map((partition) => this.#scans.run(1, () => this.#scanPartition(partition))),
    );
    await this.#batches.drained();
    for (const result of results) if (result.status === 'rejected') throw result.reason;
    if (this.pause.isStopped) return;
    this.#expiredPending = this.#expired;
    this.#deps.site.retained.tombstoneBytes = this.#retainedBytes;
    this.#lastScanMs = world.clock.nowMs();
  }

  protected async run(): Promise<void> {
    const { random, log } = this.#deps.world;
    // Start after a random delay, because the nodes of a cluster often start together.
    await this.pause.sleep(1 + random.below(this.#periodMs));
    while (!this.pause.isStopped) {
      try {
        await this.scan();
      } catch (error) {
        if (!(error instanceof StoreError)) throw error;
        log.error({ reason: error.message }, 'the reaper could not read the store');
      }
      await this.pause.sleep(this.#periodMs);
    }
  }

  async #scanPartition(partition: Partition): Promise<void> {
    const { replica, rounds } = this.#deps;
    if (this.pause.isStopped || !replica.serves(partition) || !rounds.isFirstPrimary(partition)) return;
    const dead: DeadKeys = new Map();
    await replica.scans.scanPartition(partition, async (rows) => {
      if (!(await this.#admit(scanUnits(rows)))) return false;
      this.#findDead(partition, rows, dead);
      return this.#startRounds(partition, dead, false);
    });
    await this.#startRounds(partition, dead, true);
  }

  #findDead(partition: Partition, rows: readonly ScannedRow[], dead: DeadKeys): void {
    const { hybridClock, keyspaces, routes, site, world } = this.#deps;
    const nowMs = world.clock.nowMs();
    for (const { address, record } of rows) {
      const liveness = livenessOf(record, nowMs);
      if (liveness === 'expired') this.#expired++;
      if (liveness === 'live' || !isReapable(record, nowMs, hybridClock, this.#ageMs)) continue;
      const { n } = keyspaces.ofRow(address);
      if (site.isShared(address)) {
        // The expiry time counts too, because a write that only sets a TTL keeps the date of its value.
        const diedBefore = (time: number): boolean => isReapable(record, nowMs, hybridClock, hybridClock.ageMs(time));
        // The node holds about N times as many rows as it scans.
        if (!diedBefore(site.horizon))
          this.#retainedBytes += routes.placement(partition, n).n * (address.key.length + record.length);
        if (!diedBefore(site.reapableBefore)) continue;
      }
      addTo(dead, n, { address, fingerprint: versionFingerprint(record) });
    }
  }

  /**
   * Starts reaping the keys without waiting for the responses. Until `isLast`, the final batch stays in `dead` for
   * later pages to fill. Returns false if the node is stopping.
   */
  async #startRounds(partition: Partition, dead: DeadKeys, isLast: boolean): Promise<boolean> {
    for (const [n, candidates] of dead) {
      const batches = splitIntoRequests(candidates);
      if (!isLast) dead.set(n, batches.pop() ?? []);
      const keys = batches.reduce((sum, batch) => sum + batch.length, 0);
      if (keys > 0 && !(await this.#admit(Math.ceil(keys / CLEANED_PER_UNIT)))) return false;
      for (const batch of batches) {
        await this.#batches.acquire();
        void this.#deps.rounds.reap(partition, n, batch).finally(() => this.#batches.release());
      }
    }
    return true;
  }

  async #admit(units: number): Promise<boolean> {
    return (await this.#deps.throttle.admit('reaping', units)) && !this.pause.isStopped;
  }
}

/** The throttle's charge for a page: at most one unit per row. */
function scanUnits(rows: readonly ScannedRow[]): number {
  const bytes = rows.reduce((sum, { record }) => sum + record.length, 0);
  return Math.min(rows.length, Math.ceil(Math.max(rows.length / SCANNED_PER_UNIT, bytes / SCANNED_BYTES_PER_UNIT)));
}
