import { StoreError } from '../../ports/store.js';
import { decodeShutdownState, encodeShutdownState } from '../counts/shutdown-state.js';
import type { ReplicaParts } from './replica-parts.js';

/** Starts and stops a replica, and carries its counts from one run to the next. */
export class ReplicaLifecycle {
  readonly #parts: ReplicaParts;

  constructor(parts: ReplicaParts) {
    this.#parts = parts;
  }

  /**
   * Restores the counts from the previous run, for use until the warm-up recounts. Call after the flush watermarks are
   * known and before `start`.
   */
  restoreCounts(): Promise<void> {
    const { collections, identity, savedCounts, watermarks } = this.#parts;
    const { shutdownState } = identity;
    for (const saved of shutdownState === undefined ? [] : decodeShutdownState(shutdownState).collections) {
      if (saved.flushedUpTo === watermarks.of(saved.owner.db)) collections.restore(saved);
    }
    return savedCounts.restore();
  }

  /**
   * Starts background recovery and warm-up. They are CPU-heavy and not needed to serve clients, so call this last
   * during startup.
   */
  start(): void {
    const { filterRebuilder, recovered, savedCounts, warmUp } = this.#parts;
    recovered.start(() => warmUp.start());
    savedCounts.start();
    filterRebuilder.start();
  }

  /** Stops the background work and resolves pending `whenWarm` calls. */
  async stop(): Promise<void> {
    const { damage, expiries, filterRebuilder, recovered, savedCounts, warmUp } = this.#parts;
    expiries.stop();
    recovered.stop();
    savedCounts.stop();
    await Promise.all([damage.stop(), filterRebuilder.stop(), warmUp.stop()]);
  }

  /**
   * Rejects further writes and loads, then flushes. Rejects with `StoreError` if something could not be written. A
   * clean shutdown is `close()`, then `identity.close()`, then `store.close()`.
   */
  async close(): Promise<void> {
    const { health, loader, queue, savedCounts, store } = this.#parts;
    health.isClosed = true;
    await this.stop();
    await loader.whenIdle();
    try {
      await flushReplica(this.#parts);
      await savedCounts.save();
    } finally {
      queue.stop();
      store.stop();
    }
  }

  /** Returns what the next start need not recount, unless the store lacks some writes. Call after `close`. */
  shutdownState(saveTrees: () => Buffer): Buffer | undefined {
    const { collections, health, queue, store, watermarks } = this.#parts;
    if (queue.dirtyEntries > 0 || !store.isEmpty) return undefined;
    const saved = collections.toSaved((db) => watermarks.of(db));
    return encodeShutdownState({ collections: saved, trees: health.isDiskShort ? Buffer.alloc(0) : saveTrees() });
  }
}

/** See `Replica.flush`. */
export async function flushReplica({ queue, recovered, store }: ReplicaParts): Promise<void> {
  await recovered.finish();
  const failure = (await queue.flush()) ?? (await store.whenWritten());
  if (failure?.code === 'StoreFailed') throw new StoreError(failure.reason);
}
