import assert from 'node:assert';
import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { closeSync, mkdirSync, openSync, readFileSync } from 'node:fs';
import { dirname, relative, sep } from 'node:path';
import { NODE_PROGRAM, nodeStart } from './node-start.js';
import { connectedPeers, sendCommand } from './send-command.js';
import { waitUntil, within } from './wait.js';

export interface LaunchOptions {
  readonly port: number;
  /** Command-line arguments other than `--port`. */
  readonly args: readonly string[];
  readonly environment: Readonly<Record<string, string>>;
  /** File that the node's stdout and stderr are appended to. */
  readonly logPath: string;
  /** Path of a compiled `server/main.js` to run instead of this checkout's build. */
  readonly program?: string;
  /** Node.js flags in addition to those in the program's shebang line. */
  readonly runtimeFlags?: readonly string[];
}

/** How a process exited. Exactly one of the two fields is non-null. */
export interface ExitStatus {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
}

interface Run {
  readonly child: ChildProcess;
  readonly ended: Promise<ExitStatus>;
}

/** Thrown when a node exits before becoming ready. `runScript` recognizes this error by its `name`. */
export class NodeEnded extends Error {
  override readonly name = 'NodeEnded';
}

/** One node as a child process, which can be stopped or killed and started again. */
export class NodeProcess {
  readonly start: LaunchOptions;
  #run: Run | undefined;

  constructor(start: LaunchOptions) {
    this.start = start;
  }

  get port(): number {
    return this.start.port;
  }

  get pid(): number | undefined {
    return this.#run?.child.pid;
  }

  /**
   * Returns the shell command that starts the node manually from `dir`, with paths under `dir` made relative. Omits the
   * environment variables, which only speed up startup.
   */
  commandLine(dir: string): string {
    const words = ['node', ...this.#command()];
    return words.map((word) => (word.startsWith(dir + sep) ? relative(dir, word) : word)).join(' ');
  }

  /**
   * Starts the process without waiting for it to be ready. The promise resolves when it exits. Must not be called while
   * the process is running.
   */
  launch(): Promise<ExitStatus> {
    assert(this.#run === undefined, 'the node is already running');
    mkdirSync(dirname(this.start.logPath), { recursive: true });
    const log = openSync(this.start.logPath, 'a');
    const [program = '', ...args] = [...diesWithParent(), process.execPath, ...this.#command()];
    const child = spawn(program, args, {
      stdio: ['ignore', log, log],
      env: { ...process.env, ...nodeStart(this.start.program).environment, ...this.start.environment },
      // Use a separate process group, so that Ctrl-C reaches only the parent, which then shuts its nodes down
      // gracefully.
      detached: true,
    });
    closeSync(log);
    const ended = new Promise<ExitStatus>((resolve) => {
      child.on('error', () => resolve({ code: 127, signal: null }));
      child.on('exit', (code, signal) => resolve({ code, signal }));
    });
    const run = { child, ended };
    this.#run = run;
    void ended.then(() => {
      if (this.#run === run) this.#run = undefined;
    });
    return ended;
  }

  /** Waits until the node answers PING and is connected to `peers` other nodes. Rejects if it exits first. */
  async ready(peers: number, deadlineMs: number): Promise<void> {
    const run = this.#run;
    assert(run, 'the node is not running');
    let end: ExitStatus | undefined;
    void run.ended.then((value) => {
      end = value;
    });
    await waitUntil(`node ${this.port} is ready`, deadlineMs, async () => {
      if (end !== undefined) return true;
      const pong = await sendCommand(this.port, 'PING');
      if (pong !== 'PONG') return `PING was answered with ${String(pong)}`;
      const connected = await connectedPeers(this.port);
      return connected >= peers || `it sees ${connected} of ${peers} peers`;
    });
    if (end !== undefined) throw new NodeEnded(`node ${this.port} ended with ${exitText(end)}:\n${this.logTail()}`);
  }

  /** Resolves with the exit status of the running process. */
  ended(): Promise<ExitStatus> {
    assert(this.#run, 'the node is not running');
    return this.#run.ended;
  }

  /** Does nothing if the process is not running. */
  signal(signal: NodeJS.Signals): void {
    this.#run?.child.kill(signal);
  }

  /** Sends SIGKILL and waits for the process to exit. */
  async kill(): Promise<void> {
    const run = this.#run;
    run?.child.kill('SIGKILL');
    await run?.ended;
  }

  /**
   * Sends SIGTERM and waits. After `deadlineMs`, calls `onTimeout` and sends SIGKILL. Returns the exit status, or
   * undefined if the process was not running.
   */
  async stop(deadlineMs: number, onTimeout: () => void): Promise<ExitStatus | undefined> {
    const run = this.#run;
    if (run === undefined) return undefined;
    run.child.kill('SIGTERM');
    const end = await within(run.ended, deadlineMs);
    if (end !== undefined) return end;
    onTimeout();
    run.child.kill('SIGKILL');
    return run.ended;
  }

  /** Returns the arguments for the `node` executable. */
  #command(): string[] {
    const { program = NODE_PROGRAM, runtimeFlags = [], args } = this.start;
    return [...nodeStart(program).flags, ...runtimeFlags, program, '--port', String(this.port), ...args];
  }

  /** The last lines that the node printed. */
  logTail(lineCount = 15): string {
    return readFileSync(this.start.logPath, 'utf8').trimEnd().split('\n').slice(-lineCount).join('\n');
  }
}

/** Formats an exit status, e.g. `exit code 1` or `SIGKILL`. */
export function exitText(end: ExitStatus): string {
  return end.signal ?? `exit code ${end.code}`;
}

let deathWrapper: readonly string[] | undefined;

/**
 * Returns a command prefix that makes the kernel kill the child when the parent thread dies. Uses util-linux's setpriv
 * (prctl PR_SET_PDEATHSIG), so the prefix is empty on systems other than Linux.
 */
function diesWithParent(): readonly string[] {
  if (deathWrapper === undefined) {
    const words = ['setpriv', '--pdeathsig', 'KILL'];
    const works = process.platform === 'linux' && spawnSync('setpriv', [...words.slice(1), 'true']).status === 0;
    deathWrapper = works ? words : [];
  }
  return deathWrapper;
}
