/**
 * Recovers from RocksDB background errors, which disable writes. After some errors, such as a full disk, RocksDB can
 * resume once the cause is gone. After a fatal error it cannot even be closed, and the process must restart.
 */
import { open, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { BackgroundError, RocksDatabase } from '@harperfast/rocksdb-js';
import type { Log } from '../../ports/log.js';

const RETRY_MS = 1_000;
const FATAL = 3;
/** Matches temporary resource shortages. RocksDB reports errors only as text. */
const TRANSIENT = /Too many open files|Cannot allocate memory|No space left|Disk quota exceeded/;
/** File handles and disk space to probe for: more than RocksDB needs immediately. */
const PROBE_FILES = 32;
const PROBE_BYTES = 1024 * 1024;

/**
 * Resumes RocksDB after errors when possible. Calls `lost` when this process cannot resume but a restart would succeed.
 */
export function recover(db: RocksDatabase, dir: string, log: Log, lost: () => void): void {
  /** The most severe unresolved error. */
  let worst: BackgroundError | undefined;
  const tryResume = async ({ severity, message }: BackgroundError): Promise<boolean> => {
    if (!db.isOpen()) return true;
    if (severity >= FATAL) {
      if (!TRANSIENT.test(message) || !(await hasResources(dir))) return false;
      log.error({ folder: dir }, 'the store has to be opened by a new process');
      lost();
      return true;
    }
    try {
      db.resume();
    } catch {
      return false;
    }
    log.info({ folder: dir }, 'the store accepts writes again');
    return true;
  };
  const scheduleRetry = (): void => {
    setTimeout(async () => {
      const error = worst;
      const isResolved = error === undefined || (await tryResume(error));
      // A more severe error may have arrived meanwhile.
      if (isResolved && worst === error) worst = undefined;
      else scheduleRetry();
    }, RETRY_MS).unref();
  };
  db.on('error', (error: BackgroundError) => {
    if (!error.writesDisabled || error.severity <= (worst?.severity ?? -1)) return;
    log.error({ folder: dir, reason: error.message }, 'the store is rejecting writes');
    const isRetrying = worst !== undefined;
    worst = error;
    if (!isRetrying) scheduleRetry();
  });
}

/** Probes whether file handles and disk space are available. */
async function hasResources(dir: string): Promise<boolean> {
  const path = join(dir, 'tried');
  const opened = await Promise.allSettled(Array.from({ length: PROBE_FILES }, () => open(dir)));
  try {
    await writeFile(path, Buffer.alloc(PROBE_BYTES), { flush: true });
    return opened.every(({ status }) => status === 'fulfilled');
  } catch {
    return false;
  } finally {
    for (const each of opened) if (each.status === 'fulfilled') await each.value.close();
    await rm(path, { force: true });
  }
}
