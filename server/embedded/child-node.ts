/** One run of a node, in a child process. Uses no timers, because the application's may be fake. */
import { type ChildProcess, spawn } from 'node:child_process';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { EMBEDDED, type NodeControl, type Request, type Response, STOP } from './messages.js';
import { nodeEnvironment } from './node-program.js';

/** In the CommonJS build, this is a path. */
const HERE = import.meta.url;
const PROGRAM = join(dirname(HERE.startsWith('file:') ? fileURLToPath(HERE) : HERE), '../../program/main.js');
const ERROR_CHARS_MAX = 4096;

export class ChildNode {
  isRunning = true;
  /** Set if the process has ended with an error, or by a signal that was not sent from here. */
  failure: Error | undefined;
  readonly #child: ChildProcess;
  readonly #closed: Promise<void>;
  readonly #pending = new Map<number, (response: Response) => void>();
  #lastId = 0;
  #errorOutput = '';

  constructor(
    private readonly name: string,
    nodeProgram: string,
  ) {
    // Detached, the node outlasts a Ctrl-C for as long as the application does.
    const child = spawn(nodeProgram, [PROGRAM, EMBEDDED], {
      env: nodeEnvironment(),
      stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
      detached: true,
      windowsHide: true,
    });
    const record = (text: string): void => {
      this.#errorOutput = (this.#errorOutput + text).slice(-ERROR_CHARS_MAX);
    };
    child.stderr?.setEncoding('utf8').on('data', record);
    child.on('error', ({ message }) => record(message));
    child.on('message', (response: Response) => this.#pending.get(response.id)?.(response));
    this.#child = child;
    this.#closed = new Promise((resolve) => child.on('close', (code, signal) => resolve(this.#ended(signal ?? code))));
  }

  call<M extends keyof NodeControl>(method: M, ...args: Parameters<NodeControl[M]>): ReturnType<NodeControl[M]> {
    return new Promise<unknown>((resolve, reject) => {
      if (!this.isRunning) throw this.failure ?? this.#error('it has stopped');
      const id = ++this.#lastId;
      this.#pending.set(id, ({ error, result }) => {
        this.#pending.delete(id);
        if (error === undefined) resolve(result);
        else reject(this.failure ?? this.#error(error));
      });
      this.#send({ id, method, args });
    }) as ReturnType<NodeControl[M]>;
  }

  kill(): Promise<void> {
    if (this.#child.pid !== undefined) this.#child.kill('SIGKILL');
    return this.#closed;
  }

  stop(): Promise<void> {
    this.#send(STOP);
    return this.#closed;
  }

  #send(request: Request | typeof STOP): void {
    // If that fails, the process is ending, and `#ended` follows.
    if (this.#child.connected) this.#child.send(request, () => undefined);
  }

  #ended(status: string | number | null): void {
    this.isRunning = false;
    if (status !== 0 && !(status === 'SIGKILL' && this.#child.killed))
      this.failure = this.#error(this.#errorOutput.replace(/^cartwheel: /, '').trim() || `it has ended with ${status}`);
    for (const [id, respond] of this.#pending) respond({ id, error: 'it has stopped' });
  }

  #error(reason: string): Error {
    return new Error(`Cartwheel ${this.name}: ${reason}`);
  }
}
