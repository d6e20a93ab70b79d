/** Runs workloads through all nodes of a cluster while its nodes restart. No request is ever resent. */
import type { Redis } from 'ioredis';
import { pause, waitUntil } from '../../scripts/harness/processes/wait.js';
import { Clients } from '../../scripts/verify/chaos/clients.js';
import { errorKind, saysNothingWritten } from '../../scripts/verify/chaos/errors.js';
import type { Prng } from '../simulation/world/prng.js';
import type { Operation, Outcome, Workload } from './upgrade-workloads.js';

const WORKERS_PER_NODE = 4;
/** Leaves CPU time for the nodes to start and catch up. */
const THINK_MS_MAX = 20;
const PROGRESS_MS = 300_000;

export class UpgradeLoad {
  /** Errors that a restart does not explain. */
  readonly unexpectedErrors: string[] = [];
  /** The number of failed requests, by outcome and kind of error. */
  readonly failures = new Map<string, number>();
  readonly #clients: Clients;
  readonly #operations: readonly [name: string, run: Operation][];
  readonly #workers: readonly Promise<void>[];
  /** The acknowledged requests of the current `serve` call, by operation and port. */
  #acknowledged = new Map<string, number>();
  #isStopped = false;

  constructor(ports: readonly number[], workloads: readonly Workload[], prng: Prng) {
    this.#clients = new Clients(ports);
    this.#operations = workloads.flatMap(({ operations }) => Object.entries(operations));
    this.#workers = ports.flatMap((port) =>
      Array.from({ length: WORKERS_PER_NODE }, () => this.#runWorker(port, prng.fork())),
    );
  }

  /** Waits until each of these nodes has acknowledged `count` requests of every operation, all sent after this call. */
  serve(ports: readonly number[], count: number): Promise<void> {
    const acknowledged = new Map<string, number>();
    this.#acknowledged = acknowledged;
    const labels = ports.flatMap((port) => this.#operations.map(([name]) => label(name, port)));
    return waitUntil(`every node acknowledges ${count} requests of every operation`, PROGRESS_MS, () => {
      const short = labels.find((one) => (acknowledged.get(one) ?? 0) < count);
      if (short === undefined) return true;
      const errors = [...this.failures, ...new Set(this.unexpectedErrors)].join('; ');
      return `${acknowledged.get(short) ?? 0} of ${short}; errors: ${errors}`;
    });
  }

  /**
   * Stops sending, and waits until the nodes have answered all requests, including those that timed out at the client.
   */
  async drain(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#workers);
    await waitUntil('all requests are answered', PROGRESS_MS, async (): Promise<true> => {
      await Promise.all(this.#clients.connected().map((client) => client.ping()));
      return true;
    });
  }

  close(): void {
    this.#isStopped = true;
    this.#clients.close();
  }

  async #runWorker(port: number, prng: Prng): Promise<void> {
    while (!this.#isStopped) {
      const client = this.#clientOf(port);
      const [name, run] = prng.pick(this.#operations);
      if (client !== undefined) await run(client, (request) => this.#track(label(name, port), request));
      await pause(prng.below(THINK_MS_MAX));
    }
  }

  #clientOf(port: number): Redis | undefined {
    return this.#clients.connected().find(({ options }) => options.port === port);
  }

  async #track(label: string, request: Promise<unknown>): Promise<Outcome> {
    const acknowledged = this.#acknowledged;
    try {
      await request;
      acknowledged.set(label, (acknowledged.get(label) ?? 0) + 1);
      return 'acknowledged';
    } catch (error) {
      const message = error instanceof Error ? error.message : String(error);
      const { name, allowed } = errorKind(message);
      if (allowed === undefined) this.unexpectedErrors.push(`${label}: ${message}`);
      const outcome = saysNothingWritten(message) || name === 'CLUSTERDOWN' ? 'rejected' : 'unknown';
      const failure = `${outcome} (${name})`;
      this.failures.set(failure, (this.failures.get(failure) ?? 0) + 1);
      return outcome;
    }
  }
}

function label(operation: string, port: number): string {
  return `${operation} through port ${port}`;
}
