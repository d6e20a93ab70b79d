/**
 * The scripts that take long, with their time limit. Those that can't pause run in a thread of their own, so that their node goes on with other
 * clients. They begin there anew: in the main thread they have done nothing but to the view of their transaction.
 */
import { availableParallelism } from 'node:os';
import { MessageChannel, Worker } from 'node:worker_threads';
import type { Script, ScriptHost, Stop } from './script-host.js';

export interface LongScript {
  readonly script: Script;
  readonly keys: readonly Uint8Array[];
  readonly args: readonly Uint8Array[];
  /** What the client speaks. */
  readonly resp: 2 | 3;
}

/** What the thread of a script asks for, and in the end tells. */
export type WorkerQuestion =
  | { readonly kind: 'call'; readonly args: Uint8Array[]; readonly resp: 2 | 3 }
  | { readonly kind: 'may run'; readonly args: Uint8Array[] }
  | { readonly kind: 'log'; readonly level: number; readonly text: string }
  | { readonly kind: 'end'; readonly end: ScriptEnd; readonly reply: Uint8Array };
export type WorkerAnswer = Uint8Array | Stop | boolean | undefined;

/** `again`: the script needs more keys, and has to begin anew. `stopped`: it was ended, and must have done nothing. */
export type ScriptEnd = 'done' | 'again' | 'stopped';

export type Ended = (end: ScriptEnd, reply: Buffer) => void;

const MEMORY_MB_MAX = 64;
/** More threads at a time would keep the node itself from its work. Further scripts wait. */
const THREADS_MAX = Math.max(4, availableParallelism());
/** Transactions give up their keys soon after that. */
const SCRIPT_MS_MAX = 7_000;
const TOO_LONG = 'ERR the script was ended after lua-time-limit. It has written nothing';

/** A long script. */
interface Running {
  /** Undefined: it is a script, and no function of a library. */
  readonly functionName: string | undefined;
  /** The request that has begun it. */
  readonly command: readonly Buffer[];
  readonly startedMs: number;
  readonly end: (text: string) => void;
}

/** The long scripts of this process. */
export class LongScripts {
  readonly #running = new Set<Running>();
  #threads = 0;
  /** What begins those that wait for a thread. */
  readonly #waiting = new Set<() => void>();

  constructor(private readonly threadsMax = THREADS_MAX) {}

  /** Those that run now, the oldest first. */
  get running(): readonly Running[] {
    return [...this.#running];
  }

  /**
   * A script that `command` has asked for may run for so long (0: as long as can be). `end` is called with an error if it has to end. Returns
   * what to call when it is over, which tells how many ms it had left.
   */
  watch({ functionName }: Script, command: readonly Buffer[], msMax: number, end: Running['end']): () => number {
    const running: Running = { functionName, command, startedMs: performance.now(), end };
    const limitMs = msMax === 0 ? SCRIPT_MS_MAX : Math.min(msMax, SCRIPT_MS_MAX);
    const limit = setTimeout(() => end(TOO_LONG), limitMs);
    this.#running.add(running);
    return () => {
      this.#running.delete(running);
      clearTimeout(limit);
      return Math.max(1, running.startedMs + limitMs - performance.now());
    };
  }

  /** Runs a script in a thread, with a limit as for `watch`. `ended` is called once, later. */
  run(long: LongScript, command: readonly Buffer[], host: ScriptHost, msMax: number, ended: Ended): void {
    let endThread: (() => void) | undefined;
    let isOver = false;
    const finish = (end: ScriptEnd, reply: Buffer): void => {
      if (isOver) return;
      isOver = true;
      release();
      this.#waiting.delete(begin);
      endThread?.();
      ended(end, reply);
    };
    const fail = (text: string): void => finish('stopped', Buffer.from(`-${text}\r\n`));
    const release = this.watch(long.script, command, msMax, fail);
    const begin = (): void => {
      endThread = this.#begin(long, fail, (question, answer) => {
        if (question.kind === 'end') finish(question.end, Buffer.from(question.reply));
        else if (!isOver) answer(answerTo(question, host));
      });
    };
    if (this.#threads < this.threadsMax) begin();
    else this.#waiting.add(begin);
  }

  /** Begins a thread. Returns what ends it, and begins the next one. */
  #begin(
    long: LongScript,
    fail: (text: string) => void,
    asked: (question: WorkerQuestion, answer: (answer: WorkerAnswer) => void) => void,
  ): () => void {
    this.#threads++;
    const { port1: own, port2: port } = new MessageChannel();
    const signal = new Int32Array(new SharedArrayBuffer(4));
    const worker = new Worker(new URL('./script-worker.js', import.meta.url), {
      workerData: { ...long, port, signal },
      transferList: [port],
      resourceLimits: { maxOldGenerationSizeMb: MEMORY_MB_MAX },
      execArgv: [],
    });
    const answer = (given: WorkerAnswer): void => {
      own.postMessage(given);
      Atomics.store(signal, 0, 1);
      Atomics.notify(signal, 0);
    };
    worker.on('error', (error) => fail(`ERR the script was ended: ${error.message.replace(/[\r\n]/g, ' ')}`));
    own.on('message', (question: WorkerQuestion) => asked(question, answer));
    return () => {
      own.close();
      void worker.terminate();
      this.#threads--;
      const [next] = this.#waiting;
      if (next === undefined) return;
      this.#waiting.delete(next);
      next();
    };
  }
}

function answerTo(question: Exclude<WorkerQuestion, { kind: 'end' }>, host: ScriptHost): WorkerAnswer {
  if (question.kind === 'log') {
    host.log(question.level, question.text);
    return undefined;
  }
  const args = question.args.map((argument) => Buffer.from(argument));
  return question.kind === 'call' ? host.call(args, question.resp) : host.mayRun(args);
}
