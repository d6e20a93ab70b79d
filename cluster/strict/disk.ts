/**
 * What a node keeps of strict keys beside their rows: rows of the kind `strict`, by name. All that waits shares one sync.
 *
 * | name | value |
 * |---|---|
 * | `folder` | who this folder is (`folders.ts`). Each batch has it |
 * | `configured` | the strict keyspaces that the configuration had at the last start (`turning.ts`) |
 * | `place N` | a `PlaceRecord` |
 * | `vote ID` | a `Vote` |
 */

import { pagesOf } from '../background/store-pages.js';
import type { Log } from '../ports/log.js';
import type { Store, StoreWrite } from '../ports/store.js';
import type { Timer } from '../ports/timers.js';
import type { World } from '../ports/world.js';
import { kindRange, STORAGE_KIND, storageKey, storedKey } from '../storage/disk/layout.js';
import { writeRows } from '../storage/disk/store-calls.js';
import { QuietLog } from '../wire/quiet-log.js';
import { ROWS_A_STEP, SYNC_LATER_MS } from './limits.js';

export type StrictRows = ReadonlyMap<string, Buffer>;

/** Who has a damaged row may have forgotten a promise, and begins as a new folder. Rejects with `StoreError`. */
export async function loadStrictRows(store: Store, log: Log): Promise<StrictRows> {
  const rows = new Map<string, Buffer>();
  for await (const page of pagesOf(store, kindRange(STORAGE_KIND.strict), ROWS_A_STEP)) {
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
  /** Called before each batch. What it returns is called once that is synced. */
  beforeBatch: () => () => void = () => () => undefined;
  readonly #world: Pick<World, 'timers'>;
  readonly #store: Store;
  readonly #quietLog: QuietLog;
  #writes = new Map<string, Buffer | undefined>();
  #waiting: ((isSynced: boolean) => void)[] = [];
  #isDue = false;
  #flying: Promise<void> | undefined;
  #later: Timer | undefined;
  #isStopped = false;

  constructor(world: Pick<World, 'clock' | 'log' | 'timers'>, store: Store) {
    this.#world = world;
    this.#store = store;
    this.#quietLog = new QuietLog(world.clock, world.log);
  }

  /** The next batch has it. Undefined: the row is deleted. */
  put(name: string, value: Buffer | undefined): void {
    this.#writes.set(name, value);
  }

  /** Resolves to true when all that the store was given before, by anybody, is safe from a loss of power. */
  sync(): Promise<boolean> {
    this.#hurry();
    return this.#next();
  }

  /** As `sync`, for who can wait a moment. */
  syncLater(): Promise<boolean> {
    if (!this.#isDue && !this.#isStopped) this.#later ??= this.#world.timers.after(SYNC_LATER_MS, () => this.#hurry());
    return this.#next();
  }

  /** Writes what is left. */
  async stop(): Promise<void> {
    const last = this.#writes.size > 0 || this.#waiting.length > 0 ? this.sync() : this.#flying;
    this.#isStopped = true;
    await last;
  }

  #next(): Promise<boolean> {
    return this.#isStopped ? Promise.resolve(false) : new Promise((resolve) => this.#waiting.push(resolve));
  }

  #hurry(): void {
    if (this.#isDue || this.#isStopped) return;
    this.#isDue = true;
    this.#later?.stop();
    this.#later = undefined;
    if (this.#flying === undefined) this.#world.timers.endOfTurn(() => this.#write());
  }

  #write(): void {
    const synced = this.beforeBatch();
    const [writes, waiting] = [this.#writes, this.#waiting];
    [this.#writes, this.#waiting, this.#isDue] = [new Map(), [], false];
    const rows = Array.from(writes, ([name, value]) => rowOf(name, value));
    this.#flying = new Promise((landed) => {
      this.#store.write(rows, true, (error) => {
        this.#flying = undefined;
        if (error === undefined) synced();
        else {
          this.#writes = new Map([...writes, ...this.#writes]);
          this.#quietLog.warn('store', { reason: error.message }, 'votes on strict keys could not be stored');
        }
        if (this.#isDue) this.#world.timers.endOfTurn(() => this.#write());
        for (const resolve of waiting) resolve(error === undefined);
        landed();
      });
    });
  }
}
