/**
 * HOT PATH (`write`). A store wrapper that keeps journal rows in separate files (`node-journal-files.ts`) and all other
 * rows in `inner`.
 *
 * Deleting journal rows writes a trim watermark to `inner`, the meta row `journal files`. It therefore survives a crash
 * only if all earlier writes to `inner` do, including the checkpointed rows. Journal rows must be deleted in order, and
 * can be read only by scans. A batch's other writes take effect before its journal deletions.
 */
import { join } from 'node:path';
import type { Log } from '../../ports/log.js';
import type { DiskSpace, Store, StoreError, StoreRow, StoreScan, StoreWrite } from '../../ports/store.js';
import { BatchCompletion, InnerPart } from './batch-parts.js';
import { decodeFileWatermark, encodeFileWatermark } from './file-watermark.js';
import { isJournalRowKey, journalRowKey, journalRowNumber, LOSS_ROW, STORAGE_KIND, storageKey } from './layout.js';
import { type FilesAhead, JournalFiles, readJournalAhead } from './node-journal-files.js';
import { TrimFile } from './node-trim-file.js';
import { readRow, writeRows } from './store-calls.js';

const TRIMMED_KEY = storageKey(STORAGE_KIND.meta, 0, 0, 'journal files');
/** Present from the detection of lost writes until the whole journal has been replayed. */
const LOSS_KEY = storageKey(STORAGE_KIND.meta, 0, 0, 'log loss');
const LOSS = Buffer.from([1]);
const SUBDIR = 'journal';
const OLD_ROWS = 256;

type Done = (error: StoreError | undefined) => void;

/** Syncs a store to disk without blocking its writes. */
export interface InnerSync {
  /**
   * Syncs the store's files other than its log. Otherwise a power failure could lose their data but keep later writes.
   */
  files(done: Done): void;
  /** Makes all other data durable, even against corruption of the store's log. */
  flush(): Promise<void>;
}

/** Begins to read the journal's files below `dir`, for `withJournalFiles`, while the rest of the store is opened. */
export function journalAhead(dir: string): FilesAhead {
  return readJournalAhead(join(dir, SUBDIR));
}

/** Makes journal scans start with `LOSS_ROW` until the journal is fully checkpointed. Rejects with `StoreError`. */
function recordLoss(inner: Store): Promise<void> {
  return writeRows(inner, [{ key: LOSS_KEY, value: LOSS }], true);
}

/** @param inner a store in `dir`. The journal goes in a subdirectory, because the two must stay together. */
export async function withJournalFiles(
  inner: Store,
  dir: string,
  syncInner: InnerSync,
  log: Log,
  ahead?: FilesAhead,
): Promise<Store> {
  const watermark = decodeFileWatermark(await readRow(inner, TRIMMED_KEY));
  const trimFile = new TrimFile(dir);
  if (trimFile.isAheadOf(watermark)) {
    log.error({ folder: dir }, 'the store has lost its latest writes; replaying those that are in the journal');
    await recordLoss(inner);
  }
  const { file, upTo: row } = watermark;
  const files = new JournalFiles(join(dir, SUBDIR), { file, row }, () => syncInner.flush(), log, ahead);
  const hasLoss = (await readRow(inner, LOSS_KEY)) !== undefined;
  return new JournaledStore(inner, files, trimFile, syncInner, hasLoss);
}

class JournaledStore implements Store {
  readonly diskSpace: DiskSpace;
  readonly #inner: Store;
  readonly #innerPart: InnerPart;
  readonly #files: JournalFiles;
  readonly #trimFile: TrimFile;
  readonly #syncInner: InnerSync;
  /** Whether `inner` holds journal rows written by an older version. */
  #hasOld = false;
  readonly #hasLoss: boolean;

  constructor(inner: Store, files: JournalFiles, trimFile: TrimFile, syncInner: InnerSync, hasLoss: boolean) {
    this.#trimFile = trimFile;
    this.#hasLoss = hasLoss;
    this.#inner = inner;
    this.diskSpace = inner.diskSpace;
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
    const outcome = new BatchCompletion((error) => {
      if (error !== undefined || deletedTo === 0) done(error);
      else this.#trim(deletedTo, oldDeletions, sync, done);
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
   * Trims the journal. First syncs the later journal rows and value files that may supersede the trimmed rows.
   * Otherwise the trim could reach the disk first, and a power failure would lose both versions.
   */
  #trim(upTo: number, oldDeletions: readonly StoreWrite[], sync: boolean, done: Done): void {
    const position = this.#files.positionOf(upTo);
    const watermark = position && { file: position.file, upTo: position.row };
    const write = (failure: StoreError | undefined): void => {
      if (failure !== undefined) {
        done(failure);
        return;
      }
      const row = watermark === undefined ? [] : [{ key: TRIMMED_KEY, value: encodeFileWatermark(watermark) }];
      this.#innerPart.write([...oldDeletions, ...row], sync, (error) => {
        if (error === undefined && position !== undefined) this.#files.trim(position);
        done(error);
      });
    };
    const synced = new BatchCompletion((failure) => {
      // Write the file as late as possible: a restart that finds it ahead of `inner` assumes lost writes.
      if (failure === undefined && watermark !== undefined) this.#trimFile.write(watermark, write);
      else write(failure);
    });
    this.#files.syncInBackground(synced.part());
    this.#syncInner.files(synced.part());
  }

  scan(from: Buffer, to: Buffer, isReverse?: boolean): StoreScan {
    const scan = this.#inner.scan(from, to, isReverse);
    return from[0] === STORAGE_KIND.journal ? this.#journalScan(scan) : scan;
  }

  async close(): Promise<void> {
    await this.#files.close();
    this.#trimFile.close();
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
    // Journal rows that an older version wrote to `inner`.
    for (let page = await old.next(OLD_ROWS); page.length > 0; page = await old.next(OLD_ROWS)) {
      this.#hasOld = true;
      yield* page;
    }
    yield* this.#files.rows();
  }
}
