/**
 * Persists the strict-mode protocol state, as named rows of kind `strict`. Pending writes share one sync.
 *
 * ```
 *   folder       the data directory's id and sync count (directory-ids.ts); written with every batch
 *   configured   the strict keyspaces configured at the last start (transition.ts)
 *   place N      a GroupRecord
 *   vote ID      a PreparedWrite
 * ```
 */

import { pagesOf } from '../background/store-pages.js';
import type { Log } from '../ports/log.js';
import type { Store, StoreWrite } from '../ports/store.js';
import type { Timer } from '../ports/timers.js';
import type { World } from '../ports/world.js';
import { kindRange, STORAGE_KIND, storageKey, storedKey } from '../storage/disk/layout.js';
import { writeRows } from '../storage/disk/store-calls.js';
import { RateLimitedLog } from '../wire/rate-limited-log.js';
import { ROWS_PER_STEP, SYNC_LATER_MS } from './limits.js';

export type StrictRows = ReadonlyMap<string, Buffer>;

/**
 * Loads all rows. If any is corrupt, the node may have lost a promise, so all are deleted and it gets a new directory
 * id. Rejects with `StoreError`.
 */
export async function loadStrictRows(store: Store, log: Log): Promise<StrictRows> {
  const rows = new Map<string, Buffer>();
  for await (const page of pagesOf(store, kindRange(STORAGE_KIND.strict), ROWS_PER_STEP)) {
    for (const { key, value } of page) rows.set(storedKey(key), value);
  }
  if ([...rows.values()].every(({ length }) => length > 0)) return rows;
  log.error({}, 'a row of votes is damaged: this node copies strict keys from others before it votes');
  await writeRows(
    store,
    Array.from(rows.keys(), (name) => rowOf(name, undefined)),
    true,
  );
  return new Map();
}

function rowOf(name: string, value: Buffer | undefined): StoreWrite {
  return { key: storageKey(STORAGE_KIND.strict, 0, 0, name), value };
}

export class StrictDisk {
  /** Called before each batch. The returned function is called once the batch is synced. */
  beforeBatch: () => () => void = () => () => undefined;
  readonly #world: Pick<World, 'timers'>;
  readonly #store: Store;
  readonly #quietLog: RateLimitedLog;
  #writes = new Map<string, Buffer | undefined>();
  #waiting: ((isSynced: boolean) => void)[] = [];
  #isDue = false;
  #inFlight: Promise<void> | undefined;
  #delayTimer: Timer | undefined;
  #isStopped = false;

  constructor(world: Pick<World, 'clock' | 'log' | 'timers'>, store: Store) {
    this.#world = world;
    this.#store = store;
    this.#quietLog = new RateLimitedLog(world.clock, world.log);
  }

  /** Adds a row to the next batch. An undefined value deletes it. */
  put(name: string, value: Buffer | undefined): void {
    this.#writes.set(name, value);
  }

  /** Resolves to true once all earlier writes to the store, from any component, are durable. */
  sync(): Promise<boolean> {
    this.#schedule();
    return this.#next();
  }

  /** Like `sync`, but waits briefly in order to share another caller's sync. */
  syncLater(): Promise<boolean> {
    if (!this.#isDue && !this.#isStopped)
      this.#delayTimer ??= this.#world.timers.after(SYNC_LATER_MS, () => this.#schedule());
    return this.#next();
  }

  /** Syncs any pending writes and stops. */
  async stop(): Promise<void> {
    const last = this.#writes.size > 0 || this.#waiting.length > 0 ? this.sync() : this.#inFlight;
    this.#isStopped = true;
    await last;
  }

  #next(): Promise<boolean> {
    return this.#isStopped ? Promise.resolve(false) : new Promise((resolve) => this.#waiting.push(resolve));
  }

  #schedule(): void {
    if (this.#isDue || this.#isStopped) return;
    this.#isDue = true;
    this.#delayTimer?.stop();
    this.#delayTimer = undefined;
    if (this.#inFlight === undefined) this.#world.timers.endOfTick(() => this.#write());
  }

  #write(): void {
    const synced = this.beforeBatch();
    const [writes, waiting] = [this.#writes, this.#waiting];
    [this.#writes, this.#waiting, this.#isDue] = [new Map(), [], false];
    const rows = Array.from(writes, ([name, value]) => rowOf(name, value));
    this.#inFlight = new Promise((finished) => {
      this.#store.write(rows, true, (error) => {
        this.#inFlight = undefined;
        if (error === undefined) synced();
        else {
          this.#writes = new Map([...writes, ...this.#writes]);
          this.#quietLog.warn('store', { reason: error.message }, 'votes on strict keys could not be stored');
        }
        if (this.#isDue) this.#world.timers.endOfTick(() => this.#write());
        for (const resolve of waiting) resolve(error === undefined);
        finished();
      });
    });
  }
}
