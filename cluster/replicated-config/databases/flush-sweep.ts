/**
 * Frees the space of flushed data. Goes through all partitions of the flushed databases, in the background, and removes
 * what no client can see any more. After a restart it continues.
 */
import type { Governor } from '../../background/governor.js';
import { BackgroundLoop } from '../../background/loop.js';
import type { Counters } from '../../counters.js';
import { StoreError } from '../../ports/store.js';
import type { World } from '../../ports/world.js';
import { type Address, elementsOf } from '../../ring/address.js';
import type { Partition } from '../../ring/slots.js';
import type { FlushedRows } from '../../storage/replica/flushed-rows.js';
import type { Replica } from '../../storage/replica/replica.js';
import type { Databases, Unswept } from './databases.js';
import { SWEEP_AGAIN_MS, SWEEP_KEYS } from './limits.js';

export interface SweepParts {
  readonly world: Pick<World, 'timers' | 'log'>;
  readonly replica: Replica;
  readonly governor: Governor;
  readonly counters: Counters;
  readonly partitionCount: number;
}

export class FlushSweep extends BackgroundLoop {
  readonly #parts: SweepParts;
  readonly #databases: Databases;
  #partitionsLeft = 0;
  #wake: (() => void) | undefined;

  constructor(parts: SweepParts, databases: Databases) {
    super(parts.world.timers);
    this.#parts = parts;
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
    return this.#databases.unswept().length === 0 ? 0 : this.#partitionsLeft || this.#parts.partitionCount;
  }

  protected async run(): Promise<void> {
    const { replica } = this.#parts;
    await replica.whenWarm();
    while (!this.pause.isStopped) {
      const unswept = this.#databases.unswept();
      if (unswept.length === 0)
        await new Promise<void>((resolve) => {
          this.#wake = resolve;
        });
      else if (await this.#sweepAll(unswept)) await this.#databases.sweptAll(unswept);
    }
  }

  /** Returns whether nothing is left. */
  async #sweepAll(unswept: readonly Unswept[]): Promise<boolean> {
    const { partitionCount } = this.#parts;
    const dbs = unswept.map(({ db }) => db);
    const elements = dbs.map(elementsOf);
    for (this.#partitionsLeft = partitionCount; this.#partitionsLeft > 0; this.#partitionsLeft--) {
      const partition = (partitionCount - this.#partitionsLeft) as Partition;
      while (!((await this.#sweepOne(partition, dbs)) && (await this.#sweepOne(partition, elements)))) {
        if (this.pause.isStopped || !(await this.pause.sleep(SWEEP_AGAIN_MS))) return false;
      }
    }
    return true;
  }

  /** Returns whether nothing of these databases is left in the partition. */
  async #sweepOne(partition: Partition, dbs: readonly number[]): Promise<boolean> {
    const { governor, replica, world } = this.#parts;
    const rows = replica.flushedRows();
    let isClean = true;
    const takeKeys = async (keys: readonly Address[], looked: number): Promise<boolean> => {
      if (!(await governor.admit('flushing', looked))) this.pause.stop();
      for (let at = 0; at < keys.length && !this.pause.isStopped; at += SWEEP_KEYS) {
        const slice = keys.slice(at, at + SWEEP_KEYS);
        const gone = await Promise.all(slice.map((each) => this.#letGo(rows, each)));
        isClean &&= gone.every(Boolean);
      }
      return !this.pause.isStopped;
    };
    try {
      await rows.scan(partition, dbs, takeKeys);
    } catch (error) {
      if (!(error instanceof StoreError)) throw error;
      world.log.error({ reason: error.message }, 'what was flushed could not be swept');
      return false;
    }
    return isClean && !this.pause.isStopped;
  }

  /** Removes the flushed part of a key. Resolves when the store has done so; false: not possible now. */
  #letGo(rows: FlushedRows, address: Address): Promise<boolean> {
    const { counters, replica } = this.#parts;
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
