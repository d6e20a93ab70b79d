/** A node as a process: from its command line to its exit code. */
import { setTimeout as pause } from 'node:timers/promises';
import { StoreError } from '../../cluster/ports/store.js';
import { filesOnDisk } from '../config/config-files.js';
import { ConfigError } from '../config/config-lines.js';
import { loadConfig } from '../config/load-config.js';
import { ListenError } from '../net/connection/listen-error.js';
import { TlsFault } from '../net/tls/tls-files.js';
import { scheduleInBatches } from './batch-scheduling.js';
import { complain } from './complain.js';
import { openStore } from './open-store.js';
import type { RunningServer } from './run-server.js';

const EXIT_FAILED = 1;
/**
 * If a process is asked to stop while it starts, it may first finish its start within this time, to stop in good order.
 */
const START_GRACE_MS = 3_000;
/** For the last requests. */
const LOST_GRACE_MS = 10_000;

/** Serves until it is told to stop. The process then ends with 0, or with 1 if it could not go on. */
export async function serve(argv: readonly string[]): Promise<void> {
  let server: RunningServer | undefined;
  let stopAsked = false;
  const shutDown = (): void => {
    stopAsked = true;
    // Nothing was acknowledged yet, and a node may wait for its seeds for ever.
    if (server === undefined) setTimeout(() => process.exit(0), START_GRACE_MS).unref();
    server?.stop().then(
      () => process.exit(0),
      (error: unknown) => fail(error),
    );
  };
  // What was acknowledged is in the journal, and each further write would fail.
  const storeLost = (): void => {
    const stopped = server?.stop() ?? Promise.resolve();
    void Promise.race([stopped.catch(() => undefined), pause(LOST_GRACE_MS)]).then(beginAnew);
  };
  process.on('SIGINT', shutDown);
  process.on('SIGTERM', shutDown);
  // As for redis-server, SIGHUP from a closing terminal does not end the process.
  process.on('SIGHUP', () => server?.reload());
  try {
    const config = loadConfig({ argv, environment: process.env, files: filesOnDisk });
    scheduleInBatches();
    const opening = openStore(config, storeLost);
    const { runServer } = await import('./run-server.js');
    server = await runServer(config, opening, shutDown);
  } catch (error) {
    fail(error);
  }
  if (stopAsked) shutDown();
}

/** Starts the program again in this process, where Node.js can do that. Elsewhere it ends as failed, and whoever started it may do so again. */
function beginAnew(): never {
  const execve: unknown = Reflect.get(process, 'execve');
  const words = [process.execPath, ...process.execArgv, ...process.argv.slice(1)];
  if (typeof execve === 'function') Reflect.apply(execve, process, [process.execPath, words, process.env]);
  process.exit(EXIT_FAILED);
}

/** Logs why the process can't go on: an expected error in one line, any other with its stack. */
function fail(error: unknown): never {
  const foreseen =
    error instanceof ConfigError ||
    error instanceof ListenError ||
    error instanceof StoreError ||
    error instanceof TlsFault ||
    (error instanceof Error && 'code' in error);
  complain('cartwheel', foreseen ? error.message : error instanceof Error ? String(error.stack) : String(error));
  process.exit(EXIT_FAILED);
}
