/**
 * If RocksDB can't write a table or a log, it takes no writes any more. After some errors it can go on as soon as their cause is gone, as
 * with a full disk. After others only a new process can open the folder: it can't even be closed.
 */
import { open, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { BackgroundError, RocksDatabase } from '@harperfast/rocksdb-js';
import type { Log } from '../../ports/log.js';

const LOOK_MS = 1_000;
const FATAL = 3;
/** What the process or the disk can have again. RocksDB tells an error in words only. */
const PASSING = /Too many open files|Cannot allocate memory|No space left|Disk quota exceeded/;
/** What RocksDB needs at once is less than this. */
const FILES = 32;
const TRIED_BYTES = 1024 * 1024;

/** Has RocksDB go on when it can. `lost` is called when a new process could open the folder, and this one can't write to it. */
export function recover(db: RocksDatabase, dir: string, log: Log, lost: () => void): void {
  /** The worst error that it has not got over yet. */
  let worst: BackgroundError | undefined;
  const look = async ({ severity, message }: BackgroundError): Promise<boolean> => {
    if (!db.isOpen()) return true;
    if (severity >= FATAL) {
      if (!PASSING.test(message) || !(await hasResources(dir))) return false;
      log.error({ folder: dir }, 'the store has to be opened by a new process');
      lost();
      return true;
    }
    try {
      db.resume();
    } catch {
      return false;
    }
    log.info({ folder: dir }, 'the store takes writes again');
    return true;
  };
  const again = (): void => {
    setTimeout(async () => {
      const error = worst;
      const isOver = error === undefined || (await look(error));
      // Meanwhile a worse one may have come.
      if (isOver && worst === error) worst = undefined;
      else again();
    }, LOOK_MS).unref();
  };
  db.on('error', (error: BackgroundError) => {
    if (!error.writesDisabled || error.severity <= (worst?.severity ?? -1)) return;
    log.error({ folder: dir, reason: error.message }, 'the store takes no writes');
    const isLooking = worst !== undefined;
    worst = error;
    if (!isLooking) again();
  });
}

/** Whether there are files to open, and room on the disk. */
async function hasResources(dir: string): Promise<boolean> {
  const path = join(dir, 'tried');
  const opened = await Promise.allSettled(Array.from({ length: FILES }, () => open(dir)));
  try {
    await writeFile(path, Buffer.alloc(TRIED_BYTES), { flush: true });
    return opened.every(({ status }) => status === 'fulfilled');
  } catch {
    return false;
  } finally {
    for (const each of opened) if (each.status === 'fulfilled') await each.value.close();
    await rm(path, { force: true });
  }
}
