/**
 * Ticks more often than timers can (1 ms): another thread sleeps on a futex and wakes this one. A late tick adds to the
 * latencies of the requests that were due, so it must be small against them. But each tick costs about 60 µs of CPU
 * time, which the servers lack on a small machine.
 */
import { isMainThread, parentPort, Worker } from 'node:worker_threads';

const TICK_MS = 0.5;

/** Calls `tick` again and again. Call the returned function to stop. */
export function startMetronome(tick: () => void): () => Promise<unknown> {
  const worker = new Worker(new URL(import.meta.url));
  worker.on('message', tick);
  return () => worker.terminate();
}

if (!isMainThread && parentPort !== null) {
  const never = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));
  for (;;) {
    Atomics.wait(never, 0, 0, TICK_MS);
    parentPort.postMessage(0);
  }
}
