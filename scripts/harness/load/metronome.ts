/**
 * A timer finer than Node's 1 ms: a worker thread sleeps on a futex and wakes the main thread. The interval adds to
 * measured latency, so it must be short, but each tick costs about 60 µs of CPU that the servers need on a small
 * machine.
 */
import { isMainThread, parentPort, Worker } from 'node:worker_threads';

const TICK_MS = 0.5;

/** Calls `tick` periodically until the returned function is called. */
export function startMetronome(tick: () => void): () => Promise<unknown> {
  const worker = new Worker(new URL(import.meta.url));
  worker.on('message', tick);
  return () => worker.off('message', tick).terminate();
}

if (!isMainThread && parentPort !== null) {
  const never = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));
  for (;;) {
    Atomics.wait(never, 0, 0, TICK_MS);
    parentPort.postMessage(0);
  }
}
