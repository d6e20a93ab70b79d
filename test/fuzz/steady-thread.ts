import { once } from 'node:events';
import { isMainThread, parentPort, Worker, workerData } from 'node:worker_threads';
import { SteadyClient, type SteadyStats } from './steady-client.js';

/**
 * Runs the steady clients in a worker thread. Building huge requests blocks the attackers' thread, which would
 * otherwise be measured as node latency.
 */
export class SteadyThread {
  readonly #worker: Worker;

  private constructor(worker: Worker) {
    this.#worker = worker;
  }

  /** One client for each port; resolves when all are connected. */
  static async open(ports: readonly number[]): Promise<SteadyThread> {
    const worker = new Worker(new URL(import.meta.url), { workerData: ports });
    await once(worker, 'message');
    return new SteadyThread(worker);
  }

  /** Returns each client's stats since the last call, in port order. */
  async take(): Promise<readonly SteadyStats[]> {
    const response = once(this.#worker, 'message');
    this.#worker.postMessage('take');
    const [stats] = (await response) as [SteadyStats[]];
    return stats;
  }

  async stop(): Promise<void> {
    await this.#worker.terminate();
  }
}

if (!isMainThread && parentPort !== null) {
  const main = parentPort;
  const clients = await Promise.all((workerData as number[]).map((port) => SteadyClient.open(port)));
  main.on('message', () => main.postMessage(clients.map((client) => client.take())));
  main.postMessage('connected');
}
