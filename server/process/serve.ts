/** The lifecycle of the server process: configuration, signals, shutdown and exit code. */
import { setTimeout as pause } from 'node:timers/promises';
import { StoreError } from '../../cluster/ports/store.js';
import { lowerBackgroundPriority } from '../../cluster/storage/disk/rocks-host.js';
import { readCommandLine } from '../config/command-line.js';
import { filesOnDisk, isSpecialFile } from '../config/config-files.js';
import { ConfigError } from '../config/config-lines.js';
import { loadConfig } from '../config/load-config.js';
import { ListenError } from '../net/listen-error.js';
import { TlsError } from '../net/tls/tls-files.js';
import { enableBatchScheduling } from './batch-scheduling.js';
import { openStore } from './open-store.js';
import { printError } from './print-error.js';
import type { Embedding, RunningServer } from './run-server.js';

const EXIT_FAILED = 1;
/** If a stop is requested during startup, startup gets this long to finish, so that the shutdown can be graceful. */
const START_GRACE_MS = 3_000;
/** Time for in-flight requests to finish before restarting after a fatal store failure. */
const RESTART_GRACE_MS = 10_000;

/**
 * Serves until a shutdown is requested. The process exits with 0, or with 1 after a fatal error. See `runServer` for
 * `embedding`.
 */
export async function serve(
  argv: readonly string[],
  environment = process.env,
  embedding?: Embedding,
): Promise<RunningServer> {
  let server: RunningServer | undefined;
  let isStopRequested = false;
  const shutDown = (): void => {
    isStopRequested = true;
    // Startup can wait for the seeds indefinitely. Exiting is safe, because no write has been acknowledged yet.
    if (server === undefined) setTimeout(() => process.exit(0), START_GRACE_MS).unref();
    server?.stop().then(
      () => process.exit(0),
      (error: unknown) => fail(error),
    );
  };
  // Restart, because every further write would fail. Acknowledged writes are safe in the journal.
  const storeLost = (): void => {
    const stopped = server?.stop(0) ?? Promise.resolve();
    void Promise.race([stopped.catch(() => undefined), pause(RESTART_GRACE_MS)]).then(() => restartProcess(argv));
  };
  process.on('SIGINT', shutDown);
  process.on('SIGTERM', shutDown);
  // As for redis-server, SIGHUP from a closing terminal does not end the process.
  process.on('SIGHUP', () => server?.reload());
  try {
    const config = loadConfig({ argv, environment, files: filesOnDisk });
    enableBatchScheduling();
    const opening = openStore(config, storeLost);
    const { runServer } = await import('./run-server.js');
    server = await runServer(config, opening, shutDown, embedding);
    lowerBackgroundPriority();
  } catch (error) {
    fail(error);
  }
  if (isStopRequested) shutDown();
  return server;
}

/**
 * Re-executes the program in this process if the configuration can be read again. Otherwise exits with an error,
 * so that a supervisor can restart it.
 */
function restartProcess(argv: readonly string[]): never {
  const { file, readsInput } = readCommandLine(argv);
  if (readsInput || (file !== undefined && isSpecialFile(file))) process.exit(EXIT_FAILED);
  const args = [process.execPath, ...process.execArgv, ...process.argv.slice(1)];
  process.execve?.(process.execPath, args, process.env);
  process.exit(EXIT_FAILED);
}

/** Prints a fatal error and exits. Only unexpected errors include a stack trace. */
function fail(error: unknown): never {
  const isExpected =
    error instanceof ConfigError ||
    error instanceof ListenError ||
    error instanceof StoreError ||
    error instanceof TlsError ||
    (error instanceof Error && 'code' in error);
  printError('cartwheel', isExpected ? error.message : error instanceof Error ? String(error.stack) : String(error));
  process.exit(EXIT_FAILED);
}
