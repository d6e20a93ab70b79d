/** Runs simulations in parallel worker processes, since each uses only one core. */
import { type ChildProcess, fork } from 'node:child_process';
import { availableParallelism } from 'node:os';
import type { SimulationOptions, SimulationResult } from '../../../test/simulation/random/simulation.js';

const WORKER = new URL('./worker.js', import.meta.url);
const V8_FLAGS = [
  // Simulations allocate many short-lived objects. A larger young generation is collected less often, so fewer of them
  // survive to be copied.
  '--min-semi-space-size=32',
  '--max-semi-space-size=64',
  // Every core runs a worker, so helper threads would only add overhead.
  '--single-threaded-gc',
  // Optimize only the hottest functions.
  '--invocation-count-for-turbofan=24000',
];

/**
 * Executes `runs` with one worker per core, up to `concurrencyMax`, and passes each result to `onResult`. Rejects if a
 * worker dies.
 */
export async function runAll(
  runs: Iterable<SimulationOptions>,
  onResult: (result: SimulationResult) => void,
  concurrencyMax = Number.POSITIVE_INFINITY,
): Promise<void> {
  const pending = runs[Symbol.iterator]();
  const count = Math.min(availableParallelism(), concurrencyMax);
  const workers = Array.from({ length: count }, () => fork(WORKER, { execArgv: [...process.execArgv, ...V8_FLAGS] }));
  try {
    await Promise.all(workers.map((worker) => work(worker, pending, onResult)));
  } finally {
    for (const worker of workers) worker.disconnect();
  }
}

function work(
  worker: ChildProcess,
  pending: Iterator<SimulationOptions>,
  onResult: (result: SimulationResult) => void,
): Promise<void> {
  return new Promise((resolve, reject) => {
    const next = (): void => {
      const { value, done } = pending.next();
      if (done === true) resolve();
      else worker.send(value);
    };
    worker.on('message', (result: SimulationResult) => {
      onResult(result);
      next();
    });
    worker.on('error', reject);
    worker.on('exit', (code, signal) => reject(new Error(`a worker died: ${signal ?? code}`)));
    next();
  });
}
