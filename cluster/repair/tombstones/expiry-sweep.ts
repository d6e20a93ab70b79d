/** Removes expired values within seconds. Their tombstones remain until they are reaped. */

import { BackgroundLoop } from '../../background/loop.js';
import type { Throttle } from '../../background/throttle.js';
import { StoreError } from '../../ports/store.js';
import type { World } from '../../ports/world.js';
import type { Replica } from '../../storage/replica/replica.js';
import { EXPIRED_PER_UNIT, EXPIRY_SWEEP_FAST_MS, EXPIRY_SWEEP_MS } from './limits.js';

export class ExpirySweep extends BackgroundLoop {
  constructor(
    private readonly world: Pick<World, 'clock' | 'timers' | 'log'>,
    private readonly replica: Replica,
    private readonly throttle: Throttle,
  ) {
    super(world.timers);
  }

  protected async run(): Promise<void> {
    while (await this.pause.sleep(this.#hasListeners ? EXPIRY_SWEEP_FAST_MS : EXPIRY_SWEEP_MS)) {
      await this.#sweepMemory();
      try {
        await this.#sweepStore();
      } catch (error) {
        if (!(error instanceof StoreError)) throw error;
        this.world.log.error({ reason: error.message }, 'the expiry sweep could not read the store');
      }
    }
  }

  /** Whether any client subscribes to expiry events or uses client-side caching. */
  get #hasListeners(): boolean {
    const { onExpired, onFieldExpired } = this.replica.expiry;
    return (onExpired ?? onFieldExpired) !== undefined || this.replica.isTracked;
  }

  async #sweepMemory(): Promise<void> {
    const { expired } = this.replica;
    for (let ids = expired.scanStep(); ids !== undefined; ids = expired.scanStep()) {
      // Charge the throttle less per key, because the sweep must keep up even if every write has a TTL.
      const units = Math.ceil(ids.length / EXPIRED_PER_UNIT);
      if (!(await (units === 0 ? this.pause.sleep(0) : this.throttle.admit('expiry', units)))) return;
      expired.drop(ids);
    }
  }

  async #sweepStore(): Promise<void> {
    const { expired } = this.replica;
    for (;;) {
      const due = await expired.stored.readExpired(this.world.clock.nowMs());
      if (due.length === 0 || !(await this.throttle.admit('expiry', due.length))) return;
      if (!(await expired.dropStored(due))) return;
    }
  }
}
