import { statSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import pino from 'pino';
import type { Log } from '../../cluster/ports/log.js';
import type { Config } from '../config/config.js';
import { makeDirectory } from '../config/make-directory.js';

/** Maps Redis log levels to pino levels. */
const LEVELS: Readonly<Record<Config['loglevel'], pino.LevelWithSilent>> = {
  debug: 'debug',
  verbose: 'debug',
  notice: 'info',
  warning: 'warn',
  nothing: 'silent',
};

export interface ProcessLog extends Log {
  setLogLevel(level: Config['loglevel']): void;
}

/** Maximum output buffered while the log is unwritable. Further lines are dropped. */
const BUFFER_BYTES_MAX = 1024 * 1024;

/**
 * Opens the process log: one JSON object per line, to `logfile` or stdout. Throws if the file can't be opened. Lines
 * that later fail to write (full disk, closed terminal) are buffered and retried with the next line.
 */
export function openProcessLog({
  dir,
  logfile,
  loglevel,
  clientPort: port,
}: Pick<Config, 'dir' | 'logfile' | 'loglevel' | 'clientPort'>): ProcessLog {
  // A port chosen by the system is not known yet. It is logged with the "ready to accept connections" line.
  const base = { pid: process.pid, ...(port === 0 ? {} : { port }) };
  const options = { level: LEVELS[loglevel], base, timestamp: pino.stdTimeFunctions.isoTime };
  const log = pino(options, logfile === '' ? open(1) : openFile(resolve(dir, logfile)));
  return Object.assign(log, {
    setLogLevel: (level: Config['loglevel']) => {
      log.level = LEVELS[level];
    },
  });
}

function open(dest: string | number) {
  // Write synchronously, because the last lines before a crash matter most.
  const destination = pino.destination({ dest, sync: true, maxLength: BUFFER_BYTES_MAX });
  // Like redis-server, keep serving if logging fails.
  destination.on('error', () => undefined);
  return destination;
}

/** Opens a log file that is recreated on the next write if it is renamed or deleted, e.g. by `logrotate`. */
function openFile(path: string): pino.DestinationStream {
  makeDirectory(dirname(path), 'logfile');
  let file = open(path);
  let inode = inodeOf(path);
  const reopen = (): void => {
    try {
      const next = open(path);
      file.end();
      file = next;
      inode = inodeOf(path);
    } catch {
      // Keep using the old file, and retry with the next line.
    }
  };
  return {
    write: (line) => {
      if (inodeOf(path) !== inode) reopen();
      file.write(line);
    },
  };
}

function inodeOf(path: string): number | undefined {
  return statSync(path, { throwIfNoEntry: false })?.ino;
}
