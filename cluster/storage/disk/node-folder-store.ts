import type { Log } from '../../ports/log.js';
import type { Store } from '../../ports/store.js';
import type { Timers } from '../../ports/timers.js';
import { isChecksummed, withChecksums } from './checksummed-store.js';
import { type InnerSync, journalAhead, withJournalFiles } from './node-journal-store.js';
import { ValueStore } from './node-value-store.js';
import { openRocksStore } from './rocks-store.js';

const OPEN_MAX = 768;
/** The others are for long values. */
const TABLES_SHARE = 2 / 3;

/**
 * Opens (and creates, if its parent folder is there) the store of a node: RocksDB in `dir`, and below it files of their own for the
 * journal's rows and for long values. `openMax`: how many files it may keep open. `lost` is called when only a new process could write to
 * the folder again. Rejects with `StoreError`: in particular when another process has it open.
 */
export async function openFolderStore(
  dir: string,
  timers: Timers,
  log: Log,
  { openMax = OPEN_MAX, lost = () => undefined }: { openMax?: number; lost?: () => void } = {},
): Promise<Store> {
  const tablesMax = Math.floor(openMax * TABLES_SHARE);
  const ahead = journalAhead(dir);
  const rocks = await openRocksStore(dir, tablesMax, (isShort) => {
    if (isShort) log.warn({ folder: dir }, 'the disk is nearly full: this node takes only what needs no more room');
    else log.info({ folder: dir }, 'the disk has room again');
  });
  rocks.recover(log, lost);
  if (rocks.loss !== undefined) log.error({ folder: dir, reason: rocks.loss }, 'a log of the store is damaged');
  const flush = (): Promise<void> => rocks.flush();
  // Value files have no checksums but those of the rows. Folders of the first versions go on without both.
  if (!(await isChecksummed(rocks))) {
    const syncInner: InnerSync = { files: (done) => queueMicrotask(() => done(undefined)), flush };
    return withJournalFiles(rocks, dir, syncInner, log, ahead);
  }
  const values = await ValueStore.open(rocks, dir, { timers, log, flushInner: flush, openMax: openMax - tablesMax });
  const syncInner: InnerSync = { files: (done) => values.syncFiles(done), flush };
  return withChecksums(await withJournalFiles(values, dir, syncInner, log, ahead));
}
