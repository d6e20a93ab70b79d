/**
 * HOT PATH (`write`). A store whose journal rows are in files of their own, `node-journal-files.ts`; all others are `inner`'s.
 *
 * That journal rows were deleted is a row of `inner`, kind meta, `journal files`: the place of the last of them. So it is there exactly if
 * all is that was written to `inner` before it, whatever a crash or a loss of power takes: the rows that took the place of journal rows.
 * Journal rows are deleted in their order, and read by scans alone. What else is in a batch takes effect before its deletions.
 */
import { join } from 'node:path';
import type { Log } from '../../ports/log.js';
import type { Room, Store, StoreError, StoreRow, StoreScan, StoreWrite } from '../../ports/store.js';
import { BatchEnd, InnerPart } from './batch-parts.js';
import { markBytes, readMark } from './file-mark.js';
import { isJournalRowKey, journalRowKey, journalRowNumber, LOSS_ROW, STORAGE_KIND, storageKey } from './layout.js';
import { type FilesAhead, JournalFiles, readJournalAhead } from './node-journal-files.js';
import { NotedMark } from './node-noted-mark.js';
import { readRow, writeRows } from './store-calls.js';

const FORGOTTEN_KEY = storageKey(STORAGE_KIND.meta, 0, 0, 'journal files');
/** Is there from a loss on until all that the journal has is written again. */
const LOSS_KEY = storageKey(STORAGE_KIND.meta, 0, 0, 'log loss');
const LOSS = Buffer.from([1]);
const FOLDER = 'journal';
const OLD_ROWS = 256;

type Done = (error: StoreError | undefined) => void;

/** Makes everything in a store safe from a loss of power, without delaying its writes. */
export interface InnerSync {
  /**
   * Syncs the files that the store has besides its log. Otherwise a loss of power could take them, and leave later
   * writes.
   */
  files(done: Done): void;
  /** Makes everything else safe, from damage of the store's log too. */
  flush(): Promise<void>;
}

/** Begins to read the journal's files below `dir`, for `withJournalFiles`, while the rest of the store is opened. */
export function journalAhead(dir: string): FilesAhead {
  return readJournalAhead(join(dir, FOLDER));
}

/** Has the journal begin with `LOSS_ROW` until all of it is settled. Rejects with `StoreError`. */
function noteLoss(inner: Store): Promise<void> {
  return writeRows(inner, [{ key: LOSS_KEY, value: LOSS }], true);
}

/** @param inner has its files in `dir`. Those of the journal are in a folder below, because they belong together. */
export async function withJournalFiles(
  inner: Store,
  dir: string,
  syncInner: InnerSync,
  log: Log,
  ahead?: FilesAhead,
): Promise<Store> {
  const mark = readMark(await readRow(inner, FORGOTTEN_KEY));
  const noted = new NotedMark(dir);
  if (noted.isBehind(mark)) {
    log.error(
      { folder: dir },
      'the store has lost what it was given last; what the journal has of it is written again',
    );
    await noteLoss(inner);
  }
  const { file, upTo: row } = mark;
  const files = new JournalFiles(join(dir, FOLDER), { file, row }, () => syncInner.flush(), log, ahead);
  const hasLoss = (await readRow(inner, LOSS_KEY)) !== undefined;
  return new JournaledStore(inner, files, noted, syncInner, hasLoss);
}

class JournaledStore implements Store {
  readonly room: Room;
  readonly #inner: Store;
  readonly #innerPart: InnerPart;
  readonly #files: JournalFiles;
  readonly #noted: NotedMark;
  readonly #syncInner: InnerSync;
  /** Whether `inner` has journal rows of an earlier version. */
  #hasOld = false;
  readonly #hasLoss: boolean;

  constructor(inner: Store, files: JournalFiles, noted: NotedMark, syncInner: InnerSync, hasLoss: boolean) {
    this.#noted = noted;
    this.#hasLoss = hasLoss;
    this.#inner = inner;
    this.room = inner.room;
    this.#innerPart = new InnerPart(inner);
    this.#files = files;
    this.#syncInner = syncInner;
  }

  get(key: Buffer, done: (error: StoreError | undefined, value: Buffer | undefined) => void): void {
    this.#inner.get(key, done);
  }

  write(writes: readonly StoreWrite[], sync: boolean, done: (error: StoreError | undefined) => void): void {
    const others: StoreWrite[] = [];
    const oldDeletions: StoreWrite[] = [];
    let deletedTo = 0;
    const outcome = new BatchEnd((error) => {
      if (error !== undefined || deletedTo === 0) done(error);
      else this.#forget(deletedTo, oldDeletions, sync, done);
    });
    let hasRows = false;
    for (const write of writes) {
      const { key, value } = write;
      if (!isJournalRowKey(key)) others.push(write);
      else if (journalRowNumber(key) === LOSS_ROW) others.push({ key: LOSS_KEY, value });
      else if (value === undefined) {
        deletedTo = journalRowNumber(key);
        if (this.#hasOld) oldDeletions.push({ key: Buffer.from(key), value });
      } else {
        hasRows = true;
        this.#files.append(key, value, sync, outcome.part());
      }
    }
    // A synced batch also syncs everything before it, in both stores.
    if (sync && !hasRows) this.#files.sync(outcome.part());
    if (others.length > 0 || (!hasRows && !sync)) this.#innerPart.write(others, sync, outcome.part());
    else if (sync) this.#innerPart.sync(outcome);
  }

  /**
   * Forgets journal rows. Later journal rows, or rows that `inner` has in files, may have replaced them, so these are
   * synced first. Otherwise `inner` could have the deletion on disk already, and a loss of power would take both the
   * old and the new rows.
   */
  #forget(upTo: number, oldDeletions: readonly StoreWrite[], sync: boolean, done: Done): void {
    const place = this.#files.placeOf(upTo);
    const mark = place && { file: place.file, upTo: place.row };
    const write = (fault: StoreError | undefined): void => {
      if (fault !== undefined) {
        done(fault);
        return;
      }
      const row = mark === undefined ? [] : [{ key: FORGOTTEN_KEY, value: markBytes(mark) }];
      this.#innerPart.write([...oldDeletions, ...row], sync, (error) => {
        if (error === undefined && place !== undefined) this.#files.forget(place);
        done(error);
      });
    };
    const synced = new BatchEnd((fault) => {
      // Not earlier: to a start that finds only this mark `inner` seems to have lost something.
      if (fault === undefined && mark !== undefined) this.#noted.write(mark, write);
      else write(fault);
    });
    this.#files.syncBehind(synced.part());
    this.#syncInner.files(synced.part());
  }

  scan(from: Buffer, to: Buffer, isBack?: boolean): StoreScan {
    const scan = this.#inner.scan(from, to, isBack);
    return from[0] === STORAGE_KIND.journal ? this.#journalScan(scan) : scan;
  }

  async close(): Promise<void> {
    await this.#files.close();
    this.#noted.close();
    await this.#inner.close();
  }

  #journalScan(old: StoreScan): StoreScan {
    const rows = this.#journalRows(old);
    return {
      next: async (count) => {
        const taken: StoreRow[] = [];
        while (taken.length < count) {
          const { done, value } = await rows.next();
          if (done === true) break;
          taken.push(value);
        }
        return taken;
      },
      close: async () => {
        await rows.return(undefined);
        await old.close();
      },
    };
  }

  async *#journalRows(old: StoreScan): AsyncGenerator<StoreRow> {
    if (this.#hasLoss) yield { key: journalRowKey(LOSS_ROW), value: LOSS };
    // What an earlier version has left in `inner`.
    for (let some = await old.next(OLD_ROWS); some.length > 0; some = await old.next(OLD_ROWS)) {
      this.#hasOld = true;
      yield* some;
    }
    yield* this.#files.rows();
  }
}
