/** Removes expired values within seconds. Their tombstones remain until they are reaped. */

import { CLEANED_PER_UNIT, CLEANED_PER_WRITE } from '../../background/limits.js';
import { BackgroundLoop } from '../../background/loop.js';
import { Passes } from '../../background/passes.js';
import type { Throttle } from '../../background/throttle.js';
import { StoreError } from '../../ports/store.js';
import type { World } from '../../ports/world.js';
import { EXPIRED_BATCH_SIZE, EXPIRY_ROWS } from '../../storage/counts/limits.js';
import type { Replica } from '../../storage/replica/replica.js';
import { EXPIRY_BATCHES_MAX, EXPIRY_SWEEP_FAST_MS, EXPIRY_SWEEP_MS, STORED_EXPIRY_BATCHES_MAX } from './limits.js';

export class ExpirySweep extends BackgroundLoop {
  readonly #passes = new Passes(this.pause);

  constructor(
    private readonly world: Pick<World, 'clock' | 'timers' | 'log'>,
    private readonly replica: Replica,
    private readonly throttle: Throttle,
  ) {
    super(world.timers);
  }

  /** Resolves once the values that have expired by now are removed, except the fields of large hashes. */
  async expireNow(): Promise<void> {
    await this.replica.whenWarm();
    await this.#passes.request();
  }

  protected async run(): Promise<void> {
    while (await this.#waitForSweep()) {
      await this.#sweepMemory();
      try {
        await this.#sweepStore();
      } catch (error) {
        if (!(error instanceof StoreError)) throw error;
        this.world.log.error({ reason: error.message }, 'the expiry sweep could not read the store');
      }
    }
  }

  /** Sleeps in short steps, so that a new listener need not wait for the slow interval. Returns false once stopped. */
  async #waitForSweep(): Promise<boolean> {
    for (let leftMs = EXPIRY_SWEEP_MS; leftMs > 0; leftMs -= EXPIRY_SWEEP_FAST_MS) {
      if (!(await this.#passes.sleep(Math.min(leftMs, EXPIRY_SWEEP_FAST_MS)))) return false;
      if (this.#hasListeners || this.replica.space.isFull || this.#passes.isAwaited) break;
    }
    return true;
  }

  /** Whether any client subscribes to expiry events or uses client-side caching. */
  get #hasListeners(): boolean {
    const { onExpired, onFieldExpired } = this.replica.expiry;
    return (onExpired ?? onFieldExpired) !== undefined || this.replica.isTracked;
  }

  async #sweepMemory(): Promise<void> {
    const { expired, written } = this.replica;
    for (let batches = 1; ;) {
      const before = written.expiring;
      const ids = expired.scanStep(batches);
      if (ids === undefined || !(await this.#admit(ids.length))) return;
      expired.drop(ids);
      batches = batchesFor(written.expiring - before, EXPIRED_BATCH_SIZE, EXPIRY_BATCHES_MAX);
    }
  }

  async #sweepStore(): Promise<void> {
    const { expired, written } = this.replica;
    const { isAwaited } = this.#passes;
    if (isAwaited) await expired.stored.flush();
    // Keys that expire later wait for the next sweep, or a steady stream of them would keep the cache from being swept.
    // The index has whole seconds, so only the next one includes all keys that are due.
    const nowMs = this.world.clock.nowMs() + (isAwaited ? 1000 : 0);
    for (let batches = 1; ;) {
      const before = written.expiring;
      const due = await expired.stored.readExpired(nowMs, batches);
      if (due.length === 0 || !(await this.#admit(due.length)) || !(await expired.dropStored(due))) return;
      batches = batchesFor(written.expiring - before, EXPIRY_ROWS, STORED_EXPIRY_BATCHES_MAX);
    }
  }

  #admit(keys: number): Promise<boolean> {
    if (keys === 0 || this.replica.space.isTight || this.#passes.isAwaited) return this.pause.sleep(0);
    return this.throttle.admit('expiry', Math.ceil(keys / CLEANED_PER_UNIT));
  }
}

/** Sizes a step to outpace the writes during the last one. A busy node accepts many in each event loop iteration. */
function batchesFor(writes: number, batchSize: number, batchesMax: number): number {
  return Math.min(batchesMax, 1 + Math.floor((writes * CLEANED_PER_WRITE) / batchSize));
}
