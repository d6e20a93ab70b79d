/**
 * Forgets what was deleted or has expired, once it is older than the grace and all primaries hold it (README.md). Walks,
 * slowly, through the partitions of which this node is the first primary.
 */
import type { Governor } from '../../background/governor.js';
import { BackgroundLoop } from '../../background/loop.js';
import type { Keyspaces } from '../../placement/keyspaces/keyspaces.js';
import type { Routes } from '../../placement/routes.js';
import { StoreError } from '../../ports/store.js';
import type { World } from '../../ports/world.js';
import type { Partition } from '../../ring/slots.js';
import type { ScannedRow } from '../../storage/replica/partition-scan.js';
import type { Replica } from '../../storage/replica/replica.js';
import { versionFingerprint } from '../../versioning/encoded.js';
import type { HybridClock } from '../../versioning/hybrid-clock.js';
import { fateOf, isReapable } from './age.js';
import { partOfGrace, SCAN_PERIOD_MAX_MS, SCAN_PERIOD_MIN_MS, SCANS_A_GRACE } from './limits.js';
import { type Candidate, cutToQuestions } from './reap-question.js';
import type { ReapingRounds } from './rounds.js';

export interface ReaperParts {
  readonly world: Pick<World, 'clock' | 'timers' | 'random' | 'log'>;
  readonly hybridClock: HybridClock;
  readonly replica: Replica;
  readonly routes: Routes;
  readonly keyspaces: Keyspaces;
  readonly governor: Governor;
  readonly rounds: ReapingRounds;
}

/** What waits to be forgotten, for `INFO`. */
export interface ReapingStats {
  /** Keys with only tombstones, in the partitions of this node. The present number. */
  readonly tombstonesPending: number;
  /** Keys that the last scan found expired, in the partitions of which this node is the first primary. */
  readonly expiredPending: number;
  /** When the last scan ended, in ms since 1970. 0: there was none. */
  readonly lastScanMs: number;
}

/** A key that is to be reaped, with the N of its keyspace. */
interface Dead extends Candidate {
  readonly n: number;
}

export class Reaper extends BackgroundLoop {
  readonly #parts: ReaperParts;
  readonly #ageMs: number;
  readonly #periodMs: number;
  #expired = 0;
  #expiredPending = 0;
  #lastScanMs = 0;

  /** `ageMs`: see `reapingAgeMs`. */
  constructor(parts: ReaperParts, graceMs: number, ageMs: number) {
    super(parts.world.timers);
    this.#parts = parts;
    this.#ageMs = ageMs;
    this.#periodMs = partOfGrace(graceMs, SCANS_A_GRACE, SCAN_PERIOD_MIN_MS, SCAN_PERIOD_MAX_MS);
  }

  stats(): ReapingStats {
    const { keyspaces, replica, routes } = this.#parts;
    const owned = new Set(keyspaces.ns.flatMap((n) => routes.own(n)));
    return {
      tombstonesPending: replica.counts.dead([...owned]),
      expiredPending: this.#expiredPending,
      lastScanMs: this.#lastScanMs,
    };
  }

  /** One scan. Rejects with `StoreError`. */
  async scan(): Promise<void> {
    const { keyspaces, replica, rounds, routes, world } = this.#parts;
    const [leastN = 1] = keyspaces.ns;
    this.#expired = 0;
    for (const partition of routes.own(leastN)) {
      if (this.pause.isStopped) return;
      if (!replica.serves(partition) || !rounds.isFirstPrimary(partition)) continue;
      await replica.scans.scanPartition(partition, (rows) => this.#take(partition, rows));
    }
    if (this.pause.isStopped) return;
    this.#expiredPending = this.#expired;
    this.#lastScanMs = world.clock.nowMs();
  }

  protected async run(): Promise<void> {
    const { random, log } = this.#parts.world;
    // The nodes of a cluster often start at the same time.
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

  async #take(partition: Partition, rows: readonly ScannedRow[]): Promise<boolean> {
    const { governor, hybridClock, keyspaces, rounds, world } = this.#parts;
    if (!(await governor.admit('reaping', rows.length)) || this.pause.isStopped) return false;
    const nowMs = world.clock.nowMs();
    const dead: Dead[] = [];
    for (const { address, record } of rows) {
      const fate = fateOf(record, nowMs);
      if (fate === 'expired') this.#expired++;
      if (fate === 'live' || !isReapable(record, nowMs, hybridClock, this.#ageMs)) continue;
      dead.push({ address, fingerprint: versionFingerprint(record), n: keyspaces.ofRow(address).n });
    }
    for (const n of new Set(dead.map((each) => each.n))) {
      for (const candidates of cutToQuestions(dead.filter((each) => each.n === n))) {
        if (!(await governor.admit('reaping', candidates.length)) || this.pause.isStopped) return false;
        await rounds.reap(partition, n, candidates);
      }
    }
    return true;
  }
}
