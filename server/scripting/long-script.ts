/**
 * Tracks long-running scripts and enforces their time limit. A script that cannot pause is restarted in a worker
 * thread, so that the node can keep serving other clients. Restarting is safe, because so far it has changed only its
 * transaction's private view.
 */
import { availableParallelism } from 'node:os';
import { MessageChannel, Worker } from 'node:worker_threads';
import type { Script, ScriptHost, Stop } from './script-host.js';

export interface LongScript {
  readonly script: Script;
  readonly keys: readonly Uint8Array[];
  readonly args: readonly Uint8Array[];
  /** The client's protocol version. */
  readonly resp: 2 | 3;
}

/** Messages from the worker: host calls, and finally the result. */
export type WorkerRequest =
  | { readonly kind: 'call'; readonly args: Uint8Array[]; readonly resp: 2 | 3 }
  | { readonly kind: 'may run'; readonly args: Uint8Array[] }
  | { readonly kind: 'log'; readonly level: number; readonly text: string }
  | { readonly kind: 'end'; readonly end: ScriptEnd; readonly reply: Uint8Array };
export type WorkerResponse = Uint8Array | Stop | boolean | 'arity' | undefined;

/**
 * `again`: the script needs more keys and must be rerun. `stopped`: it was aborted, and its effects must be rolled
 * back.
 */
export type ScriptEnd = 'done' | 'again' | 'stopped';

export type ScriptCallback = (end: ScriptEnd, reply: Buffer) => void;

const MEMORY_MB_MAX = 64;
/** More concurrent workers would starve the main thread. Further scripts are queued. */
const THREADS_MAX = Math.max(4, availableParallelism());
/** Upper bound of `lua-time-limit`, because other clients wait for the script's keys. */
const SCRIPT_MS_MAX = 7_000;
export const NOTHING_WRITTEN = 'It has written nothing';
const TOO_LONG = `ERR the script was ended after lua-time-limit. ${NOTHING_WRITTEN}`;

interface Running {
  /** The name of the library function, or undefined for a plain script. */
  readonly functionName: string | undefined;
  /** The request that started the script. */
  readonly command: readonly Buffer[];
  readonly startedMs: number;
  readonly end: (text: string) => void;
}

/** Manages the scripts that are too slow for the main thread and run in worker threads. */
export class LongScripts {
  readonly #running = new Set<Running>();
  #threads = 0;
  /** Start callbacks of the scripts waiting for a thread. */
  readonly #waiting = new Set<() => void>();

  constructor(private readonly threadsMax = THREADS_MAX) {}

  /** The running long scripts, oldest first. */
  get running(): readonly Running[] {
    return [...this.#running];
  }

  /**
   * Registers a long script with a time limit of `msMax` (0 means `SCRIPT_MS_MAX`) plus `graceMs`. `end` is called with
   * an error if it must be aborted. Returns a function that unregisters the script and returns its remaining ms.
   */
  watch(
    { functionName }: Script,
    command: readonly Buffer[],
    msMax: number,
    end: Running['end'],
    graceMs = (): number => 0,
  ): () => number {
    const running: Running = { functionName, command, startedMs: performance.now(), end };
    const limitMs = msMax === 0 ? SCRIPT_MS_MAX : Math.min(msMax, SCRIPT_MS_MAX);
    let grantedMs = 0;
    const expire = (): void => {
      const moreMs = Math.floor(graceMs() - grantedMs);
      grantedMs += moreMs;
      if (moreMs > 0) limit = setTimeout(expire, moreMs);
      else end(TOO_LONG);
    };
    let limit = setTimeout(expire, limitMs);
    this.#running.add(running);
    return () => {
      this.#running.delete(running);
      clearTimeout(limit);
      return Math.max(1, running.startedMs + limitMs - performance.now());
    };
  }

  /** Runs a script in a worker, with the same time limit as `watch`. Calls `onEnd` once, asynchronously. */
  run(
    long: LongScript,
    command: readonly Buffer[],
    host: ScriptHost,
    msMax: number,
    onEnd: ScriptCallback,
    graceMs?: () => number,
  ): void {
    let endThread: (() => void) | undefined;
    let isFinished = false;
    const finish = (end: ScriptEnd, reply: Buffer): void => {
      if (isFinished) return;
      isFinished = true;
      release();
      this.#waiting.delete(begin);
      endThread?.();
      onEnd(end, reply);
    };
    const fail = (text: string): void => finish('stopped', Buffer.from(`-${text}\r\n`));
    const release = this.watch(long.script, command, msMax, fail, graceMs);
    const begin = (): void => {
      endThread = this.#startWorker(long, fail, (request, respond) => {
        if (request.kind === 'end') finish(request.end, Buffer.from(request.reply));
        else if (!isFinished) respond(handleRequest(request, host));
      });
    };
    if (this.#threads < this.threadsMax) begin();
    else this.#waiting.add(begin);
  }

  /** Starts a worker. Returns a function that terminates it and starts the next queued script. */
  #startWorker(
    long: LongScript,
    fail: (text: string) => void,
    onRequest: (request: WorkerRequest, respond: (respond: WorkerResponse) => void) => void,
  ): () => void {
    this.#threads++;
    const { port1: mainPort, port2: port } = new MessageChannel();
    const signal = new Int32Array(new SharedArrayBuffer(4));
    const worker = new Worker(new URL('./script-worker.js', import.meta.url), {
      workerData: { ...long, port, signal },
      transferList: [port],
      resourceLimits: { maxOldGenerationSizeMb: MEMORY_MB_MAX },
      execArgv: [],
    });
    const respond = (response: WorkerResponse): void => {
      mainPort.postMessage(response);
      Atomics.store(signal, 0, 1);
      Atomics.notify(signal, 0);
    };
    worker.on('error', (error: Error) => fail(`ERR the script was ended: ${error.message.replace(/[\r\n]/g, ' ')}`));
    mainPort.on('message', (request: WorkerRequest) => onRequest(request, respond));
    return () => {
      mainPort.close();
      void worker.terminate();
      this.#threads--;
      const [next] = this.#waiting;
      if (next === undefined) return;
      this.#waiting.delete(next);
      next();
    };
  }
}

function handleRequest(request: Exclude<WorkerRequest, { kind: 'end' }>, host: ScriptHost): WorkerResponse {
  if (request.kind === 'log') {
    host.log(request.level, request.text);
    return undefined;
  }
  const args = request.args.map((argument) => Buffer.from(argument));
  return request.kind === 'call' ? host.call(args, request.resp) : host.mayRun(args);
}
