/**
 * Deletes expired elements, and the element rows of collections that were deleted, expired or overwritten. Clients
 * already cannot see these rows. The key's leader sweeps them in the background, locking the key for each step.
 * Elements added concurrently on other nodes survive.
 */

import { BackgroundLoop } from '../../background/loop.js';
import type { Throttle } from '../../background/throttle.js';
import type { LargeCollections } from '../../collections/large-collections.js';
import type { QuorumDependencies } from '../../quorum/dependencies.js';
import type { Address } from '../../ring/address.js';
import { CollectionVisits } from './collection-visits.js';
import { FieldSweep } from './field-sweep.js';
import { DELETED_POLL_MS, STOP_MS_MAX, SWEEP_PAUSE_MS, SWEEP_PERIOD_MS } from './limits.js';
import { ObsoleteFilter } from './obsolete-filter.js';
import { RowSweep } from './row-sweep.js';
import { SweepPace, SweepPool } from './sweep-pace.js';
import { type SweepLocks, SweepSteps } from './sweep-steps.js';

export class ElementSweep extends BackgroundLoop {
  readonly #steps: SweepSteps;
  readonly #rows: RowSweep;
  readonly #fields: FieldSweep;
  readonly #visits: CollectionVisits;
  /** Empty collections whose headers stay until the earlier writes of other sites have arrived. */
  readonly #emptied = new Map<string, { readonly owner: Address; readonly at: number }>();

  constructor(
    private readonly node: QuorumDependencies,
    private readonly large: LargeCollections,
    locks: SweepLocks,
    throttle: Throttle,
  ) {
    super(node.world.timers);
    const pace = new SweepPace(throttle, node.world.timers, node.replica.elements);
    const filter = new ObsoleteFilter(node);
    this.#steps = new SweepSteps(node, locks, pace, this.pause, (owner) => filter.forget(owner));
    this.#rows = new RowSweep(node, this.#steps, filter, this.pause);
    this.#fields = new FieldSweep(node, this.#steps, this.pause);
    this.#visits = new CollectionVisits(node, large, this.#steps, filter, this.#rows, this.pause);
  }

  /** Deletes the expired fields that the expiry sweep has found, and the hashes that have no others. */
  expireNow(): Promise<void> {
    return this.#fields.expireNow();
  }

  protected async run(): Promise<void> {
    await this.node.replica.whenWarm();
    const sweeps = Promise.all([
      this.#withPool((pool) => this.#visits.visitAll(pool)),
      this.#withPool((pool) => this.#sweepDeleted(pool)),
      this.#withPool((pool) => this.#fields.sweepExpired(pool)),
      this.#withPool((pool) => this.#sweepEmptied(pool)),
      this.#fields.sweepDueHashes(),
      this.#packCounts(),
    ]);
    // Bound the wait at shutdown: a transaction may never release a lock that the sweep is waiting for.
    await Promise.race([sweeps, this.pause.whenStoppedFor(STOP_MS_MAX)]);
  }

  /** Resolves once `loop` and its tasks have ended, and rejects as soon as one of them throws. */
  #withPool(loop: (pool: SweepPool) => Promise<void>): Promise<void> {
    return new Promise((resolve, reject) => {
      const pool = new SweepPool(this.pause, reject);
      loop(pool)
        .then(() => pool.whenBelow(1))
        .then(resolve, reject);
    });
  }

  async #packCounts(): Promise<void> {
    while (await this.pause.sleep(SWEEP_PERIOD_MS)) {
      for (const _step of this.node.replica.elements.upkeep.packAll())
        if (!(await this.pause.sleep(SWEEP_PAUSE_MS))) return;
    }
  }

  /** Deletes the rows of collections that were just deleted. */
  async #sweepDeleted(pool: SweepPool): Promise<void> {
    const { pendingSweeps } = this.large;
    while (await this.pause.sleep(DELETED_POLL_MS)) {
      for (const [name, owner] of pendingSweeps) {
        if (this.pause.isStopped) return;
        // A key that is deleted again during its sweep rejoins the queue.
        if (pool.has(name)) continue;
        pendingSweeps.delete(name);
        if (this.#steps.isLeader(owner)) await pool.add(name, () => this.#rows.sweep(owner));
      }
    }
  }

  /** A large collection whose elements have all expired, or were removed at several sites, still has a header. */
  async #sweepEmptied(pool: SweepPool): Promise<void> {
    const { hybridClock, replica, site } = this.node;
    while (await this.pause.sleep(SWEEP_PERIOD_MS)) {
      for (const owner of replica.elements.takeEmptied())
        this.#emptied.set(owner.name, { owner, at: hybridClock.nowUs() });
      for (const [name, { owner, at }] of this.#emptied) {
        if (at >= site.horizonOf(owner)) continue;
        this.#emptied.delete(name);
        if (this.#steps.isLeader(owner)) await pool.add(name, () => this.#steps.deleteIfEmpty(owner));
      }
      // `takeEmptied` forgets the clocks that these tasks need.
      await pool.whenBelow(1);
    }
  }
}
