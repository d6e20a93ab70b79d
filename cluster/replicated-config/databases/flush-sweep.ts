/**
 * Reclaims the space of flushed data in the background, by scanning the flushed databases in every partition. Resumes
 * after a restart.
 */

import { BackgroundLoop } from '../../background/loop.js';
import type { Throttle } from '../../background/throttle.js';
import type { Counters } from '../../counters.js';
import { StoreError } from '../../ports/store.js';
import type { World } from '../../ports/world.js';
import { type Address, elementsOf } from '../../ring/address.js';
import type { Partition } from '../../ring/slots.js';
import type { FlushedRows } from '../../storage/replica/flushed-rows.js';
import type { Replica } from '../../storage/replica/replica.js';
import type { Databases, Unswept } from './databases.js';
import { SWEEP_KEYS, SWEEP_RETRY_MS } from './limits.js';

export interface SweepDependencies {
  readonly world: Pick<World, 'timers' | 'log'>;
  readonly replica: Replica;
  readonly throttle: Throttle;
  readonly counters: Counters;
  readonly partitionCount: number;
}

export class FlushSweep extends BackgroundLoop {
  readonly #deps: SweepDependencies;
  readonly #databases: Databases;
  #partitionsLeft = 0;
  #wake: (() => void) | undefined;

  constructor(deps: SweepDependencies, databases: Databases) {
    super(deps.world.timers);
    this.#deps = deps;
    this.#databases = databases;
    databases.onFlushed(() => this.#wakeUp());
  }

  override async stop(): Promise<void> {
    const stopped = super.stop();
    this.#wakeUp();
    await stopped;
    await this.#databases.stop();
  }

  /** Partitions that are still to be swept. 0: no flushed data are left here. */
  get partitionsLeft(): number {
    return this.#databases.unswept().length === 0 ? 0 : this.#partitionsLeft || this.#deps.partitionCount;
  }

  protected async run(): Promise<void> {
    const { replica } = this.#deps;
    await replica.whenWarm();
    while (!this.pause.isStopped) {
      const unswept = this.#databases.unswept();
      if (unswept.length === 0)
        await new Promise<void>((resolve) => {
          this.#wake = resolve;
        });
      else if (await this.#sweepAll(unswept)) await this.#databases.markSwept(unswept);
    }
  }

  /** Returns whether the sweep completed. */
  async #sweepAll(unswept: readonly Unswept[]): Promise<boolean> {
    const { counters, partitionCount, replica } = this.#deps;
    const removedBefore = counters.flushed_keys;
    const dbs = unswept.map(({ db }) => db);
    const elements = dbs.map(elementsOf);
    for (this.#partitionsLeft = partitionCount; this.#partitionsLeft > 0; this.#partitionsLeft--) {
      const partition = (partitionCount - this.#partitionsLeft) as Partition;
      while (!((await this.#sweepOne(partition, dbs)) && (await this.#sweepOne(partition, elements)))) {
        if (this.pause.isStopped || !(await this.pause.sleep(SWEEP_RETRY_MS))) return false;
      }
    }
    replica.afterFlushSweep(counters.flushed_keys - removedBefore);
    return true;
  }

  /** Returns whether nothing of these databases is left in the partition. */
  async #sweepOne(partition: Partition, dbs: readonly number[]): Promise<boolean> {
    const { throttle, replica, world } = this.#deps;
    const rows = replica.flushedRows();
    let isClean = true;
    const takeKeys = async (keys: readonly Address[], scanned: number): Promise<boolean> => {
      if (!replica.space.isTight && !(await throttle.admit('flushing', scanned))) this.pause.stop();
      for (let at = 0; at < keys.length && !this.pause.isStopped; at += SWEEP_KEYS) {
        const slice = keys.slice(at, at + SWEEP_KEYS);
        const gone = await Promise.all(slice.map((each) => this.#sweepKey(rows, each)));
        isClean &&= gone.every(Boolean);
      }
      return !this.pause.isStopped;
    };
    try {
      await rows.scan(partition, dbs, takeKeys);
    } catch (error) {
      if (!(error instanceof StoreError)) throw error;
      world.log.error({ reason: error.message }, 'flushed data could not be swept');
      return false;
    }
    return isClean && !this.pause.isStopped;
  }

  /** Removes the flushed siblings of a key. Resolves to true once that is stored, or to false if it must be retried. */
  #sweepKey(rows: FlushedRows, address: Address): Promise<boolean> {
    const { counters, replica } = this.#deps;
    return new Promise((resolve) => {
      const stored = (failure: unknown): void => {
        if (failure === undefined) counters.flushed_keys++;
        resolve(failure === undefined);
      };
      const sweep = (): boolean => {
        const sweeping = rows.sweep(address, { stored });
        if (sweeping === 'clean' || sweeping === 'busy') resolve(sweeping === 'clean');
        return sweeping !== 'not in memory';
      };
      if (sweep()) return;
      replica.load(address, {
        loaded: (failure) => {
          if (failure !== undefined || !sweep()) resolve(false);
        },
      });
    });
  }

  #wakeUp(): void {
    this.#wake?.();
    this.#wake = undefined;
  }
}
