import { join } from 'node:path';
import { NodeTimers } from '../../cluster/ports/node-timers.js';
import type { Store } from '../../cluster/ports/store.js';
import { openFolderStore } from '../../cluster/storage/disk/node-folder-store.js';
import type { Config } from '../config/config.js';
import { withoutEffect } from '../config/redis-options.js';
import { type FileShares, fileShares } from './file-shares.js';
import { makeFolder, refuseForeign } from './make-folder.js';
import { openProcessLog, type ProcessLog } from './process-log.js';

const STORE_FOLDER = 'store';
/** RocksDB's: whoever may not write to it may not open the store. */
const LOCK_FILE = 'LOCK';

/** The part of a start that takes longest, and what it needs. */
export interface OpeningStore {
  readonly log: ProcessLog;
  readonly timers: NodeTimers;
  readonly files: FileShares;
  /** Rejects with `StoreError`. */
  readonly store: Promise<Store>;
}

/**
 * Opens the log, and begins to open the data folder in other threads. Everything else of the node can be loaded
 * meanwhile. Throws if the log can't be opened, and `ConfigError` if there can't be a folder, or too few files.
 * `lost` is called when only a new process could write to the folder again.
 */
export function openStore(config: Config, lost: () => void): OpeningStore {
  const timers = new NodeTimers();
  const files = fileShares(config);
  makeFolder(config.dir, 'dir');
  const folder = join(config.dir, STORE_FOLDER);
  refuseForeign([config.dir, folder, join(folder, LOCK_FILE)]);
  // RocksDB would create the folder too, but does not sync its name.
  makeFolder(folder, 'dir');
  const log = openProcessLog(config);
  const inVain = withoutEffect(config.foreign);
  if (inVain !== undefined) log.warn({}, inVain);
  if (config.outsideDir.length > 0) {
    log.warn(
      { files: config.outsideDir.join(', ') },
      'files are not in dir, but where the program was started: name them in full',
    );
  }
  const store = openFolderStore(folder, timers, log, { openMax: files.storeFiles, lost });
  // The error is reported to whoever awaits the store.
  store.catch(() => undefined);
  return { log, timers, files, store };
}
