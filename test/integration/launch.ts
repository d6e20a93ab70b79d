/** Launches the `npm start` cluster, or a shell command, from a test. */
import { type ChildProcess, spawn } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import type { ExecutionContext } from 'ava';
import { CONSOLE_PORT_OFFSET, PEER_PORT_OFFSET } from '../../scripts/harness/processes/local-nodes.js';
import { freePortRange } from '../../scripts/harness/processes/ports.js';
import { LONG_TIMEOUTS_ENV } from './processes.js';

const LOCAL_CLUSTER = fileURLToPath(new URL('../../scripts/setup/local-cluster.js', import.meta.url));
/** Ports for three initial nodes and three that join. */
const PORTS = 6;

export interface Launched {
  readonly child: ChildProcess;
  readonly printed: () => string;
  /** Resolves to the exit code once all output has been read. */
  readonly ended: Promise<number | null>;
}

export function launchLocalCluster(
  t: ExecutionContext,
  args: readonly (string | number)[],
  environment: Readonly<Record<string, string>> = {},
): Launched {
  return launch(t, process.execPath, [LOCAL_CLUSTER, ...args.map(String)], environment);
}

/** Runs a shell command line in the current directory. */
export function launchLine(
  t: ExecutionContext,
  line: string,
  environment: Readonly<Record<string, string>> = {},
): Launched {
  return launch(t, 'sh', ['-c', `exec ${line}`], environment);
}

function launch(
  t: ExecutionContext,
  program: string,
  args: readonly string[],
  environment: Readonly<Record<string, string>>,
): Launched {
  const child = spawn(program, args, { env: { ...process.env, ...LONG_TIMEOUTS_ENV, ...environment } });
  let printed = '';
  for (const stream of [child.stdout, child.stderr]) {
    stream.setEncoding('utf8').on('data', (text: string) => {
      printed += text;
    });
  }
  const ended = new Promise<number | null>((resolve) => child.on('close', (code) => resolve(code)));
  t.teardown(() => child.kill('SIGKILL'));
  return { child, printed: () => printed, ended };
}

/** Returns the start of a free port range whose peer and console ports are also free. */
export function basePort(): Promise<number> {
  return freePortRange(PORTS, PEER_PORT_OFFSET, CONSOLE_PORT_OFFSET);
}
