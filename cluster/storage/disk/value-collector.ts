/**
 * Gives back the room of long values that were overwritten or deleted. Files are looked through in turn: whether a row of one is still
 * needed is asked of RocksDB, so that nothing about it has to survive a crash. Where at most half of a file is, that is written again,
 * behind all others, and the file goes.
 *
 * For each byte that is written to value files one is looked through, so that they take two to three times what is needed; after
 * writes of other kinds one file at a time, until each was looked at once.
 */
import type { Log } from '../../ports/log.js';
import type { Store, StoreError, StoreWrite } from '../../ports/store.js';
import type { Timer, Timers } from '../../ports/timers.js';
import { type FoundRow, type ValueFile, type ValueFiles, WINDOW_BYTES } from './node-value-files.js';
import type { Readings } from './readings.js';
import { readRow, writeRows } from './store-calls.js';
import { isLong, type ValueLog } from './value-log.js';
import { isSamePlace, readReference, type ValuePlace } from './value-place.js';

/** A file that was left after a few rows counts as so many bytes. */
const LOOK_BYTES_MIN = 1024 * 1024;
/** So many of the newest files wait until nothing long is written: most of what they have may be overwritten soon. */
const YOUNG_FILES = 3;
/** Between one look at some rows and the next, and between one file and the next where nothing long is written. */
const PAUSE_MS = 5;
/** With more than this to look through there is no pause but that for what else the turn has to do, and more is read at once. */
const HURRY_BYTES = 128 * 1024 * 1024;
const HURRIED_WINDOW_BYTES = 4 * 1024 * 1024;
const ROUND_PERIOD_MS = 10_000;
/** Values that are written again at once: so many, or of so many bytes. */
const MOVE_ROWS = 64;
const MOVE_BYTES = 1024 * 1024;

/** What is looked through, and who may need it. */
export interface Collected {
  readonly inner: Store;
  readonly files: ValueFiles;
  readonly values: ValueLog;
  readonly readings: Readings;
  /** Makes what `inner` was given safe from a loss of power and from damage of its log. */
  readonly flushInner: () => Promise<void>;
}

interface PlacedRow {
  readonly key: Buffer;
  readonly place: ValuePlace;
}

export class ValueCollector {
  /** Rows of kind data were written since the last round began. An earlier start may have left some that it did not look at. */
  hasChanged = true;
  /** Resolves when the files that nobody needs any more are gone. */
  removed: Promise<unknown> = Promise.resolve();
  readonly #collected: Collected;
  readonly #timers: Timers;
  readonly #log: Log;
  readonly #round: Timer;
  /** The file that was looked through last; 0: a round has ended. */
  #last = 0;
  /** Something was written to value files since the round's timer ran last, and not in the time before that. */
  #hasGrown = false;
  #isQuiet = true;
  /** How many bytes may be looked through. */
  #allowance = 0;
  #working: Promise<void> | undefined;
  #pause: { readonly timer: Timer; readonly end: () => void } | undefined;
  #isClosed = false;

  constructor(collected: Collected, timers: Timers, log: Log) {
    this.#collected = collected;
    this.#timers = timers;
    this.#log = log;
    this.#round = timers.every(ROUND_PERIOD_MS, () => {
      this.#isQuiet = !this.#hasGrown;
      this.#hasGrown = false;
      if (!this.hasChanged && this.#last === 0) return;
      this.#allowance = Math.max(1, this.#allowance);
      this.#begin();
    });
  }

  /** HOT PATH. So many bytes were written to value files. */
  written(bytes: number): void {
    this.#hasGrown = true;
    this.#isQuiet = false;
    this.#allowance += bytes;
    if (this.#allowance > 0) this.#begin();
  }

  /** Ends what is under way, as soon as it can be left. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#round.stop();
    this.#pause?.timer.stop();
    this.#pause?.end();
    await this.#working;
  }

  #begin(): void {
    if (this.#working !== undefined || this.#isClosed) return;
    this.#working = this.#work().finally(() => {
      this.#working = undefined;
    });
  }

  async #work(): Promise<void> {
    while (this.#allowance > 0 && !this.#isClosed) {
      const file = this.#next() ?? (this.hasChanged ? this.#next() : undefined);
      if (file === undefined) {
        this.#allowance = 0;
        break;
      }
      try {
        const bytes = await this.#lookThrough(file);
        // Not in one with the line above: what is written meanwhile counts too.
        this.#allowance -= Math.max(LOOK_BYTES_MIN, bytes);
      } catch (error) {
        this.#allowance = 0;
        this.hasChanged = true;
        const { message: reason } = error as StoreError;
        this.#log.warn({ file: file.path, reason }, 'a value file could not be looked through for room to give back');
      }
    }
  }

  /** The next file that is due. Undefined: the round is at its end. */
  #next(): ValueFile | undefined {
    const { files, values } = this.#collected;
    // What is not settled may have taken the place of values that RocksDB still names.
    if (this.#last === 0) this.hasChanged = !values.fresh.isEmpty;
    if (this.#isQuiet && files.isOpenLong) files.beginAnew();
    const full = files.all.filter((file) => !files.isOpen(file) && !file.isDamaged && !file.isRemoved);
    const due = (this.#isQuiet ? full : full.slice(0, -YOUNG_FILES)).filter((file) => values.isSettled(file));
    const next = due.find((file) => file.number > this.#last);
    this.#last = next?.number ?? 0;
    // The others are due later.
    if (next === undefined && (due.length < full.length || files.isOpenLong)) this.hasChanged = true;
    return next;
  }

  /** Removes the file if at most half of it is needed. Gives how many bytes it has looked through. Rejects with `StoreError`. */
  async #lookThrough(file: ValueFile): Promise<number> {
    const { files } = this.#collected;
    const size = await files.sizeOf(file);
    const needed: PlacedRow[] = [];
    let neededBytes = 0;
    let end = 0;
    const windowBytes = this.#isHurried() ? HURRIED_WINDOW_BYTES : WINDOW_BYTES;
    for await (const rows of files.rows(file, 0, windowBytes)) {
      for (const row of await this.#named(rows.flatMap(placedRow))) {
        needed.push({ key: Buffer.from(row.key), place: row.place });
        neededBytes += row.place.length;
      }
      end = rows.at(-1)?.place?.at ?? end;
      if (neededBytes > size / 2) return end;
      await this.#rest();
      if (this.#isClosed) return end;
    }
    if (file.isDamaged)
      this.#log.error({ file: file.path }, 'a value file is damaged; it is kept for what can still be read of it');
    else if (await this.#moveAll(needed)) await this.#remove(file);
    else this.hasChanged = true;
    return size;
  }

  /** Those that RocksDB has references to. */
  async #named(rows: readonly PlacedRow[]): Promise<PlacedRow[]> {
    const stored = await Promise.all(rows.map(({ key }) => readRow(this.#collected.inner, key)));
    return rows.filter(({ place }, index) => {
      const value = stored[index];
      return value !== undefined && isSamePlace(readReference(value), place);
    });
  }

  /** Whether RocksDB has references to none of them any more. */
  async #moveAll(rows: readonly PlacedRow[]): Promise<boolean> {
    if (rows.length === 0) return true;
    let some: PlacedRow[] = [];
    let bytes = 0;
    for (const row of rows) {
      some.push(row);
      bytes += row.place.length;
      if (bytes < MOVE_BYTES && some.length < MOVE_ROWS && row !== rows.at(-1)) continue;
      await this.#move(some, bytes);
      await this.#rest();
      if (this.#isClosed) return false;
      some = [];
      bytes = 0;
    }
    await this.#collected.values.settle();
    return (await this.#named(rows)).length === 0;
  }

  /** Writes the values of those keys again, behind all others, that still have them. */
  async #move(rows: readonly PlacedRow[], bytes: number): Promise<void> {
    const { inner, files, values } = this.#collected;
    const held = new Map(rows.map((row) => [row, values.fresh.hold(row.key)]));
    try {
      // RocksDB may have been given something about these keys that it has not done yet. From now on that goes to the files.
      await writeRows(inner, [], false);
      const memory = Buffer.allocUnsafeSlow(bytes);
      const writes = new Map<PlacedRow, StoreWrite>();
      let used = 0;
      // All at once: one after the other they would take a turn each.
      const loading = (await this.#named(rows)).map(async (row) => {
        const from = used;
        used += row.place.length;
        writes.set(row, { key: row.key, value: await files.load(row.place, memory.subarray(from)) });
      });
      await Promise.all(loading);
      // Those of which something later is on its way, or there, are not needed any more once that is settled.
      for (const [row, { holders, latest }] of held) if (holders > 1 || latest !== undefined) writes.delete(row);
      if (writes.size > 0)
        await writeRows({ write: (...batch) => values.append(...batch) }, [...writes.values()], false);
    } finally {
      for (const fresh of held.values()) values.fresh.release(fresh);
    }
  }

  /** Behind all who read now. */
  async #remove(file: ValueFile): Promise<void> {
    const { files, readings, flushInner } = this.#collected;
    // A loss of power, or a damaged log, may else bring references to it back.
    await flushInner();
    file.isRemoved = true;
    const removed = readings
      .behind(file.number)
      .then(() => files.remove(file))
      .catch((error: Error) => {
        file.isRemoved = false;
        this.#log.warn({ file: file.path, reason: error.message }, 'an old value file could not be removed');
      });
    this.removed = Promise.all([this.removed, removed]).then(() => undefined);
  }

  #isHurried(): boolean {
    return this.#allowance > HURRY_BYTES;
  }

  #rest(): Promise<void> {
    if (this.#isClosed) return Promise.resolve();
    return new Promise((resolve) => {
      this.#pause = { timer: this.#timers.after(this.#isHurried() ? 0 : PAUSE_MS, resolve), end: resolve };
    });
  }
}

function placedRow({ key, place }: FoundRow): PlacedRow[] {
  return place !== undefined && isLong(key, place.length) ? [{ key, place }] : [];
}
