/** What `npm start` runs, launched by a test. */
import { type ChildProcess, spawn } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import type { ExecutionContext } from 'ava';
import { CONSOLE_PORT_OFFSET, PEER_PORT_OFFSET } from '../../scripts/harness/processes/local-nodes.js';
import { freePortRange } from '../../scripts/harness/processes/ports.js';
import { PATIENT_ENVIRONMENT } from './processes.js';

const LOCAL_CLUSTER = fileURLToPath(new URL('../../scripts/setup/local-cluster.js', import.meta.url));
/** A cluster of three, and as many nodes that join it. */
const PORTS = 6;

export interface Launched {
  readonly child: ChildProcess;
  readonly printed: () => string;
  /** The exit code, once all that it printed has been read. */
  readonly ended: Promise<number | null>;
}

export function launchLocalCluster(
  t: ExecutionContext,
  args: readonly (string | number)[],
  environment: Readonly<Record<string, string>> = {},
): Launched {
  return launched(t, process.execPath, [LOCAL_CLUSTER, ...args.map(String)], environment);
}

/** Runs a line as a person types it in this folder. */
export function launchLine(
  t: ExecutionContext,
  line: string,
  environment: Readonly<Record<string, string>> = {},
): Launched {
  return launched(t, 'sh', ['-c', `exec ${line}`], environment);
}

function launched(
  t: ExecutionContext,
  program: string,
  args: readonly string[],
  environment: Readonly<Record<string, string>>,
): Launched {
  const child = spawn(program, args, { env: { ...process.env, ...PATIENT_ENVIRONMENT, ...environment } });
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

/** A first port that has free ports behind it, for clients and for peers. */
export function basePort(): Promise<number> {
  return freePortRange(PORTS, PEER_PORT_OFFSET, CONSOLE_PORT_OFFSET);
}
