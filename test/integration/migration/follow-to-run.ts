/** Runs `cartwheel follow --to` for a test: as a program, or in this process with short timeouts. */
import { type ChildProcess, spawn } from 'node:child_process';
import type { ExecutionContext } from 'ava';
import { Redis } from 'ioredis';
import { NODE_PROGRAM, nodeFlags } from '../../../scripts/harness/processes/node-start.js';
import { waitUntil } from '../../../scripts/harness/processes/wait.js';
import { stateText } from '../../../server/cli/follow-to-progress.js';
import type { NodeAddress } from '../../../server/client/connection-options.js';
import { CopyRun, type Mode } from '../../../server/migration/to-redis/copy-run.js';
import { TIMEOUTS, type Timeouts } from '../../../server/migration/to-redis/limits.js';
import { type ProgramResult, runProgram } from '../processes.js';

const PROGRAM = [...nodeFlags(), NODE_PROGRAM];
/** Only guards against a hang. */
const DEADLINE_MS = 240_000;

export function library(name: string): string {
  return `#!lua name=${name}\nredis.register_function("${name}_f", function() return 1 end)`;
}

/** A client that reconnects, and that is closed after the test. */
export function connect(t: ExecutionContext, port: number, db = 0): Redis {
  const client = new Redis(port, { db, retryStrategy: () => 50, maxRetriesPerRequest: null });
  t.teardown(() => client.disconnect());
  return client.on('error', () => undefined);
}

/** Waits until `read` returns `expected`. */
export function eventually(what: string, read: () => Promise<unknown> | unknown, expected: unknown): Promise<void> {
  return waitUntil(what, DEADLINE_MS, async () => {
    const found = JSON.stringify(await read());
    return found === JSON.stringify(expected) || `${found}`;
  });
}

/** Runs `cartwheel verify`. */
export function verify(redisPort: number, nodePort: number, ...options: readonly string[]): Promise<ProgramResult> {
  return runProgram(process.execPath, [
    ...PROGRAM,
    'verify',
    `redis://127.0.0.1:${redisPort}`,
    '-p',
    nodePort,
    ...options,
  ]);
}

/** A `cartwheel follow --to` child process that is killed at teardown. */
export class FollowTo {
  errorOutput = '';
  output = '';
  readonly ended: Promise<number | null>;
  readonly #child: ChildProcess;
  #hasEnded = false;

  /** `to` is the target's URL, or its port on localhost. */
  constructor(t: ExecutionContext, port: number, to: number | string, ...options: readonly string[]) {
    const url = typeof to === 'string' ? to : `redis://127.0.0.1:${to}`;
    this.#child = spawn(process.execPath, [...PROGRAM, 'follow', '--to', url, '--port', `${port}`, ...options]);
    this.#child.stderr?.setEncoding('utf8').on('data', (text: string) => {
      this.errorOutput += text;
    });
    this.#child.stdout?.setEncoding('utf8').on('data', (text: string) => {
      this.output += text;
    });
    this.ended = new Promise((resolve) =>
      this.#child.on('close', (code) => {
        this.#hasEnded = true;
        resolve(code);
      }),
    );
    t.teardown(() => this.kill());
  }

  /** Waits for a status line. Rejects if the program ends first. */
  async waitForStatus(line: RegExp): Promise<void> {
    const hasPrinted = (): boolean => line.test(this.errorOutput);
    await waitUntil(`follow prints ${line}`, DEADLINE_MS, () => this.#hasEnded || hasPrinted() || this.errorOutput);
    if (!hasPrinted()) throw new Error(`follow exited early:\n${this.errorOutput}`);
  }

  /** Presses Ctrl-C. Resolves to the exit code. */
  stop(): Promise<number | null> {
    this.#child.kill('SIGINT');
    return this.ended;
  }

  async kill(): Promise<void> {
    this.#child.kill('SIGKILL');
    await this.ended;
  }
}

/** Runs `follow --to` in the test process, which avoids the cost of spawning one. Aborted at teardown. */
export class InProcessCopy {
  readonly copying: CopyRun;
  /** Resolves to the keys that differ. Rejects if the copy fails. */
  readonly ended: Promise<readonly string[]>;
  #failure: unknown;

  constructor(t: ExecutionContext, from: number, to: number, mode?: Mode, timeouts: Partial<Timeouts> = {}) {
    const longTimeouts = { ...TIMEOUTS, connectMs: DEADLINE_MS, stalledMs: DEADLINE_MS };
    this.copying = new CopyRun(addressOf(from), addressOf(to), mode, { ...longTimeouts, ...timeouts });
    this.ended = this.copying.run().then(() => [...this.copying.state.differences()].sort());
    this.ended.catch((error: unknown) => {
      this.#failure = error;
    });
    t.teardown(() => this.copying.abort());
  }

  get state(): string {
    return stateText(this.copying, performance.now());
  }

  /** Waits for a state. Rejects if the copy fails first. */
  async waitForStatus(state: RegExp): Promise<void> {
    const isOver = (): boolean => this.#failure !== undefined;
    await waitUntil(`the status matches ${state}`, DEADLINE_MS, () => isOver() || state.test(this.state) || this.state);
    if (isOver()) throw this.#failure;
  }

  stop(): Promise<readonly string[]> {
    this.copying.stop();
    return this.ended;
  }
}

function addressOf(port: number): NodeAddress {
  return { host: '127.0.0.1', port, credentials: undefined, tls: undefined };
}

/** Runs `cartwheel verify` until it finds no difference. For a replica, which does not say when it has caught up. */
export function untilVerified(redisPort: number, nodePort: number, ...options: readonly string[]): Promise<void> {
  return waitUntil('verify finds no difference', DEADLINE_MS, async () => {
    const { code, output, errorOutput } = await verify(redisPort, nodePort, ...options);
    return code === 0 || output + errorOutput;
  });
}
