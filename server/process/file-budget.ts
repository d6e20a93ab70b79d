/**
 * Divides the open-file limit among the store, peer links and clients. If the store ever fails to open a file, it
 * rejects writes until restart.
 */
import { readFileSync } from 'node:fs';
import { type Config, isStandalone } from '../config/config.js';
import { ConfigError } from '../config/config-lines.js';
import { SOCKETS_MAX } from '../console/limits.js';
import { refusedMax } from '../net/connection/limits.js';

/** Descriptors for the process itself, the scan thread, the logs, the journal and short-lived files. */
const RESERVED = 52;
/** Stands in for an unknown limit when the store gets its share. */
const ASSUMED_OPEN_MAX = 8_192;
/** Descriptors for two links per peer, plus pending handshakes. */
const LINKS_MAX = 256;

export interface FileBudget {
  readonly openMax: number;
  readonly storeFiles: number;
  /** How many clients can be served at a time. */
  readonly clientsMax: number;
}

/** `openMax` is the open-file limit. Throws `ConfigError` if it leaves nothing for clients. */
export function fileBudget(config: Config, openMax = openFilesMax()): FileBudget {
  // For RocksDB tables and large-value files. Reopening a table for a read costs ten times as much as the read.
  const storeFiles = Math.floor((Number.isFinite(openMax) ? openMax : ASSUMED_OPEN_MAX) / 4);
  const links = isStandalone(config) && config.siteName === '' ? 0 : Math.min(LINKS_MAX, Math.floor(openMax / 8));
  const browsers = config.consolePort === 0 ? 0 : SOCKETS_MAX;
  const left = openMax - RESERVED - storeFiles - links - browsers;
  // The Sentinel port accepts `maxclients` connections of its own.
  const clientsMax = Math.floor((left - refusedMax(left)) / (config.sentinelPort === 0 ? 1 : 2));
  if (clientsMax > 0) return { openMax, storeFiles, clientsMax };
  throw new ConfigError(
    `the process may have only ${openMax} files open, which is too few to serve clients: see 'ulimit -n'`,
  );
}

/** Returns the soft limit, which Node.js has already raised as far as allowed, or Infinity if it is unknown. */
function openFilesMax(): number {
  try {
    const [, soft] = /^Max open files +(\d+)/m.exec(readFileSync('/proc/self/limits', 'latin1')) ?? [];
    return Number(soft ?? Number.POSITIVE_INFINITY);
  } catch {
    return Number.POSITIVE_INFINITY;
  }
}
