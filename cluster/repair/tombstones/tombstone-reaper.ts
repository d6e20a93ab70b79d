/**
 * Tombstone garbage collection. Reaps deleted and expired keys once they are older than the grace period and all
 * primaries hold the same version (README.md). Slowly scans the partitions for which this node is the first primary.
 */

import { BackgroundLoop } from '../../background/loop.js';
import type { Throttle } from '../../background/throttle.js';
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
import { partOfGrace, SCAN_PERIOD_MAX_MS, SCAN_PERIOD_MIN_MS, SCANS_PER_GRACE } from './limits.js';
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

/** A key that is to be reaped, with the N of its keyspace. */
interface Dead extends Candidate {
  readonly n: number;
}

export class TombstoneReaper extends BackgroundLoop {
  readonly #deps: ReaperDependencies;
  readonly #ageMs: number;
  readonly #periodMs: number;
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
    const { keyspaces, replica, rounds, routes, world } = this.#deps;
    const [minN = 1] = keyspaces.ns;
    this.#expired = 0;
    this.#retainedBytes = 0;
    for (const partition of routes.own(minN)) {
      if (this.pause.isStopped) return;
      if (!replica.serves(partition) || !rounds.isFirstPrimary(partition)) continue;
      await replica.scans.scanPartition(partition, (rows) => this.#reapPage(partition, rows));
    }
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

  async #reapPage(partition: Partition, rows: readonly ScannedRow[]): Promise<boolean> {
    const { throttle, hybridClock, keyspaces, rounds, routes, site, world } = this.#deps;
    if (!(await throttle.admit('reaping', rows.length)) || this.pause.isStopped) return false;
    const nowMs = world.clock.nowMs();
    const dead: Dead[] = [];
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
      dead.push({ address, fingerprint: versionFingerprint(record), n });
    }
    for (const n of new Set(dead.map((each) => each.n))) {
      for (const candidates of splitIntoRequests(dead.filter((each) => each.n === n))) {
        if (!(await throttle.admit('reaping', candidates.length)) || this.pause.isStopped) return false;
        await rounds.reap(partition, n, candidates);
      }
    }
    return true;
  }
}
