import type { Log } from '../../ports/log.js';
import type { Store } from '../../ports/store.js';
import type { Timers } from '../../ports/timers.js';
import { isChecksummed, withChecksums } from './checksummed-store.js';
import { type InnerSync, journalAhead, withJournalFiles } from './node-journal-store.js';
import { ValueStore } from './node-value-store.js';
import { openRocksStore } from './rocks-store.js';

const OPEN_MAX = 768;
/** Share of the open-file budget for RocksDB tables. The rest is for value files. */
const TABLES_SHARE = 2 / 3;

/**
 * Opens or creates a node's store: RocksDB in `dir`, with subdirectories for the journal and large values. The parent
 * of `dir` must exist. `openMax` limits open files. `lost` is called when writing can resume only after a process
 * restart. Rejects with `StoreError`, for example if another process has the store open.
 */
export async function openDirectoryStore(
  dir: string,
  timers: Timers,
  log: Log,
  { openMax = OPEN_MAX, lost = () => undefined }: { openMax?: number; lost?: () => void } = {},
): Promise<Store> {
  const tablesMax = Math.floor(openMax * TABLES_SHARE);
  const ahead = journalAhead(dir);
  const rocks = await openRocksStore(dir, tablesMax, (isShort) => {
    if (isShort) log.warn({ folder: dir }, 'the disk is nearly full: this node rejects writes that need more space');
    else log.info({ folder: dir }, 'the disk has free space again');
  });
  rocks.recover(log, lost);
  if (rocks.loss !== undefined) log.error({ folder: dir, reason: rocks.loss }, 'a log of the store is damaged');
  const flush = (): Promise<void> => rocks.flush();
  // Value files rely on row checksums, so old directories without checksums do not use them.
  if (!(await isChecksummed(rocks))) {
    const syncInner: InnerSync = { files: (done) => queueMicrotask(() => done(undefined)), flush };
    return withJournalFiles(rocks, dir, syncInner, log, ahead);
  }
  const values = await ValueStore.open(rocks, dir, { timers, log, flushInner: flush, openMax: openMax - tablesMax });
  const syncInner: InnerSync = { files: (done) => values.syncFiles(done), flush };
  return withChecksums(await withJournalFiles(values, dir, syncInner, log, ahead));
}
