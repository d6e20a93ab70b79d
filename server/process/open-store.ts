import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import type { Log } from '../../cluster/ports/log.js';
import { NodeTimers } from '../../cluster/ports/node-timers.js';
import { type Store, StoreError } from '../../cluster/ports/store.js';
import type { Timers } from '../../cluster/ports/timers.js';
import { LOCK_FILE } from '../../cluster/storage/disk/rocks-host.js';
import { PageStore } from '../../cluster/storage/memory/page-store.js';
import type { Config } from '../config/config.js';
import { ConfigError } from '../config/config-lines.js';
import { assertWritable, makeDirectory } from '../config/make-directory.js';
import { ignoredOptionsMessage } from '../config/redis-options.js';
import { type FileBudget, fileBudget } from './file-budget.js';
import { missingLibraryText } from './missing-library.js';
import { openProcessLog, type ProcessLog } from './process-log.js';

export const STORE_DIR = 'store';

/** A store that is still opening (the slowest part of startup), and its dependencies. */
export interface OpeningStore {
  readonly log: ProcessLog;
  readonly timers: NodeTimers;
  readonly files: FileBudget;
  /** Rejects with `StoreError`. */
  readonly store: Promise<Store>;
}

/**
 * Opens the log, and starts opening the store in background threads so that the rest of the node can load meanwhile.
 * Throws if the log can't be opened, or `ConfigError` if the directory is unusable or the open-file limit is too low.
 * `lost` is called if the store becomes unwritable until the process restarts.
 */
export function openStore(config: Config, lost: () => void): OpeningStore {
  const timers = new NodeTimers();
  const files = fileBudget(config);
  const isInMemory = config.storage === 'memory';
  if (isInMemory) assertNoData(config);
  else prepareDirectory(config);
  const log = openProcessLog(config);
  const ignoredOptionsWarning = ignoredOptionsMessage(config.foreign);
  if (ignoredOptionsWarning !== undefined) log.warn({}, ignoredOptionsWarning);
  if (config.outsideDir.length > 0) {
    log.warn(
      { files: config.outsideDir.join(', ') },
      'files were found in the working directory instead of dir: use absolute paths',
    );
  }
  const store = isInMemory
    ? Promise.resolve(new PageStore(timers))
    : openDiskStore(config, timers, log, { openMax: files.storeFiles, lost });
  // Avoids an unhandled rejection. The caller gets the error when it awaits the store.
  store.catch(() => undefined);
  return { log, timers, files, store };
}

/**
 * Loads the native library, which a memory node never does, and opens the store in `dir`. Rejects with `StoreError`.
 */
export async function openDiskStore(
  { dir }: Config,
  timers: Timers,
  log: Log,
  options?: { openMax: number; lost: () => void },
): Promise<Store> {
  const { openDirectoryStore } = await import('../../cluster/storage/disk/node-directory-store.js').catch(
    (error: unknown) => {
      throw new StoreError(missingLibraryText(error) ?? `RocksDB cannot be loaded: ${String(error)}`);
    },
  );
  return openDirectoryStore(join(dir, STORE_DIR), timers, log, options);
}

function prepareDirectory(config: Config): void {
  makeDirectory(config.dir, 'dir');
  const storeDir = join(config.dir, STORE_DIR);
  assertWritable([config.dir, storeDir, join(storeDir, LOCK_FILE)]);
  // RocksDB would create the directory too, but does not sync its entry.
  makeDirectory(storeDir, 'dir');
}

/** The data would appear to be lost, and would return outdated at the next start with RocksDB. */
function assertNoData({ dir }: Config): void {
  const storeDir = join(dir, STORE_DIR);
  if (!existsSync(storeDir) || readdirSync(storeDir).length === 0) return;
  throw new ConfigError(
    `${dir} holds a node's data, which 'storage memory' would ignore: use 'storage rocksdb', or another 'dir'`,
  );
}
