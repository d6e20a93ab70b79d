/** Who gets the files that this process may have open. If the store can't open one when it has to, it takes no writes until the next start. */
import { readFileSync } from 'node:fs';
import { type Config, standsAlone } from '../config/config.js';
import { ConfigError } from '../config/config-lines.js';
import { SOCKETS_MAX } from '../console/limits.js';
import { refusedMax } from '../net/connection/limits.js';

/** For the process itself, its logs, the journal, and what is open for a moment. */
const OWN = 48;
/** Tables of RocksDB, and files of long values. */
const STORE_MAX = 768;
/** Two links to each other node, and those whose handshake is not done. */
const LINKS_MAX = 256;

export interface FileShares {
  readonly openMax: number;
  readonly storeFiles: number;
  /** How many clients can be served at a time. */
  readonly clientsMax: number;
}

/** `openMax`: how many files the process may have open. Throws `ConfigError` if that is too few to serve anybody. */
export function fileShares(config: Config, openMax = openFilesMax()): FileShares {
  const storeFiles = Math.min(STORE_MAX, Math.floor(openMax / 4));
  const links = standsAlone(config) ? 0 : Math.min(LINKS_MAX, Math.floor(openMax / 8));
  const browsers = config.consolePort === 0 ? 0 : SOCKETS_MAX;
  const left = openMax - OWN - storeFiles - links - browsers;
  const clientsMax = left - refusedMax(left);
  if (clientsMax > 0) return { openMax, storeFiles, clientsMax };
  throw new ConfigError(
    `the process may have only ${openMax} files open, which is too few to serve clients: see 'ulimit -n'`,
  );
}

/** Infinite where the system does not say. Node.js itself raises the soft limit as far as it may. */
function openFilesMax(): number {
  try {
    const [, soft] = /^Max open files +(\d+)/m.exec(readFileSync('/proc/self/limits', 'latin1')) ?? [];
    return Number(soft ?? Number.POSITIVE_INFINITY);
  } catch {
    return Number.POSITIVE_INFINITY;
  }
}
