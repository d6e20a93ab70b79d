/** Removes expired values within seconds. Their tombstones stay until the reaper comes. */
import type { Governor } from '../../background/governor.js';
import { BackgroundLoop } from '../../background/loop.js';
import { StoreError } from '../../ports/store.js';
import type { World } from '../../ports/world.js';
import type { Replica } from '../../storage/replica/replica.js';
import { EXPIRED_A_UNIT, EXPIRY_HEARD_MS, EXPIRY_SWEEP_MS } from './limits.js';

export class ExpirySweep extends BackgroundLoop {
  constructor(
    private readonly world: Pick<World, 'clock' | 'timers' | 'log'>,
    private readonly replica: Replica,
    private readonly governor: Governor,
  ) {
    super(world.timers);
  }

  protected async run(): Promise<void> {
    while (await this.pause.sleep(this.#isHeard ? EXPIRY_HEARD_MS : EXPIRY_SWEEP_MS)) {
      await this.#sweepMemory();
      try {
        await this.#sweepStore();
      } catch (error) {
        if (!(error instanceof StoreError)) throw error;
        this.world.log.error({ reason: error.message }, 'expired values could not be looked for');
      }
    }
  }

  /** Whether clients have subscribed to expired keys, or may have cached one. */
  get #isHeard(): boolean {
    return this.replica.expiry.heard !== undefined || this.replica.isTracked;
  }

  async #sweepMemory(): Promise<void> {
    const { expired } = this.replica;
    for (let ids = expired.look(); ids !== undefined; ids = expired.look()) {
      // Clients can write as many expiring values as others. So the sweep must not fall behind for long.
      const units = Math.ceil(ids.length / EXPIRED_A_UNIT);
      if (!(await (units === 0 ? this.pause.sleep(0) : this.governor.admit('expiry', units)))) return;
      expired.letGo(ids);
    }
  }

  async #sweepStore(): Promise<void> {
    const { expired } = this.replica;
    for (;;) {
      const places = await expired.stored.over(this.world.clock.nowMs());
      if (places.length === 0 || !(await this.governor.admit('expiry', places.length))) return;
      if (!(await expired.letGoOfStored(places))) return;
    }
  }
}
