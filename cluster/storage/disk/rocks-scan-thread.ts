/** The main thread's side of the scan thread, which keeps the process alive only while a caller waits for it. */

import { Worker } from 'node:worker_threads';
import { reasonOf } from './node-appended-files.js';
import { rocksError } from './rocks-error.js';
import type { Page, ScanRange, ScanRequest, ScanResponse, ScanWorkerData } from './rocks-scan-messages.js';

export class ScanThread {
  readonly #lastOpened = new BigInt64Array(new SharedArrayBuffer(8));
  /** Callbacks of the reads in flight, oldest first. */
  readonly #reads: ((response: ScanResponse) => void)[] = [];
  /** Undefined if the thread has exited or could not start. */
  #worker: Worker | undefined;
  #exitReason = 'it has exited';
  #lastId = 0;

  /** The caller must keep the database open until `stop` resolves. */
  constructor(path: string, tablesMax: number) {
    try {
      this.#worker = this.#start({ path, tablesMax, lastOpened: this.#lastOpened });
    } catch (error) {
      this.#exitReason = reasonOf(error);
    }
  }

  get hasExited(): boolean {
    return this.#worker === undefined;
  }

  /** Requests an iterator, and returns its id. */
  open(range: ScanRange): number {
    const id = ++this.#lastId;
    this.#post({ kind: 'open', id, range });
    return id;
  }

  /** Whether the iterator may still see a write that is committed now. */
  isOpening(id: number): boolean {
    return !this.hasExited && Atomics.load(this.#lastOpened, 0) < id;
  }

  /** Reads up to `count` rows. Rejects with `StoreError`. */
  read(id: number, count: number): Promise<Page> {
    return new Promise((resolve, reject) => {
      this.#reads.push((response) => ('error' in response ? reject(rocksError(response.error)) : resolve(response)));
      if (this.#reads.length === 1) this.#worker?.ref();
      if (this.hasExited) this.#failReads();
      else this.#post({ kind: 'read', id, count });
    });
  }

  close(id: number): void {
    this.#post({ kind: 'close', id });
  }

  /** Resolves once the thread has released the database. No read may be in flight. */
  async stop(): Promise<void> {
    const worker = this.#worker;
    if (worker === undefined) return;
    worker.ref();
    this.#post({ kind: 'stop' });
    await new Promise((resolve) => worker.once('exit', resolve));
  }

  #start(workerData: ScanWorkerData): Worker {
    const worker = new Worker(new URL('./rocks-scan-worker.js', import.meta.url), {
      workerData,
      execArgv: [],
      // The thread prints nothing, so its output is not piped to that of the process.
      stdout: true,
      stderr: true,
    });
    worker.on('message', (response: ScanResponse) => {
      this.#reads.shift()?.(response);
      if (this.#reads.length === 0) worker.unref();
    });
    worker.on('error', (error) => {
      this.#exitReason = reasonOf(error);
    });
    worker.on('exit', () => {
      this.#worker = undefined;
      this.#failReads();
    });
    worker.unref();
    return worker;
  }

  #post(request: ScanRequest): void {
    this.#worker?.postMessage(request);
  }

  #failReads(): void {
    for (const done of this.#reads.splice(0)) done({ error: `the scan thread failed: ${this.#exitReason}` });
  }
}
