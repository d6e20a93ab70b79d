/** Client load for tests of membership changes. */
import type { ExecutionContext } from 'ava';
import type { Cluster } from 'ioredis';
import { Redis } from 'ioredis';
import { waitUntil } from '../../scripts/harness/processes/wait.js';
import { waitForConvergence } from '../../scripts/verify/chaos/convergence.js';
import { byMode } from '../run-mode.js';
import type { TestCluster } from './processes.js';

const KEYS_PER_WORKER = 200;
/**
 * Pause between rounds, which leaves CPU for rebalancing. In the long run, twelve workers still do 400 rounds per
 * second, enough to hit each of 256 partitions while it moves.
 */
const THINK_MS = byMode(80, 25);
const READ_BATCH_SIZE = 200;
const TIMEOUT_MS = 180_000;
const CONVERGENCE_MS = 240_000;

type Client = Redis | Cluster;

/**
 * Each worker repeatedly writes its own keys through one client and reads them back through another. All nodes are up,
 * so every read must return the last acknowledged write.
 */
export class ElasticLoad {
  readonly errors: string[] = [];
  /** Reads that did not return the last write. */
  readonly wrong: string[] = [];
  readonly #clients: Client[];
  readonly #values = new Map<string, string>();
  readonly #workers: Promise<void>[];
  #rounds = 0;
  #isOver = false;

  /** Takes ownership of `clients`: `end` closes them. */
  constructor(clients: readonly Client[], workerCount: number) {
    this.#clients = [...clients];
    for (const client of clients) client.on('error', (error: Error) => this.errors.push(error.message));
    this.#workers = Array.from({ length: workerCount }, (_, worker) => this.#work(worker));
  }

  /** Waits for `count` more write-and-read rounds. */
  waitForRounds(count: number): Promise<void> {
    const enough = this.#rounds + count;
    return waitUntil(
      'the clients make progress',
      TIMEOUT_MS,
      () => this.#rounds >= enough || `${this.#rounds} of ${enough} rounds`,
    );
  }

  keys(): readonly string[] {
    return [...this.#values.keys()];
  }

  /** Adds a client to the rotation. */
  add(client: Client): void {
    client.on('error', (error: Error) => this.errors.push(error.message));
    this.#clients.push(client);
  }

  /** Removes a client from the rotation and closes it. */
  async remove(client: Client): Promise<void> {
    this.#clients.splice(this.#clients.indexOf(client), 1);
    await client.quit();
  }

  /** Stops the load and waits for requests in flight. */
  async end(): Promise<void> {
    this.#isOver = true;
    await Promise.all(this.#workers);
    for (const client of this.#clients) client.disconnect();
  }

  /** Returns the keys for which the node at `port` does not return the last write. */
  async wrongKeysAt(port: number): Promise<string[]> {
    const client = new Redis(port, '127.0.0.1');
    try {
      const wrong: string[] = [];
      const keys = this.keys();
      for (let at = 0; at < keys.length; at += READ_BATCH_SIZE) {
        const batch = keys.slice(at, at + READ_BATCH_SIZE);
        const values = await client.mget(batch);
        wrong.push(...batch.filter((key, index) => values[index] !== this.#values.get(key)));
      }
      return wrong;
    } finally {
      client.disconnect();
    }
  }

  #client(index: number): Client {
    const client = this.#clients[index % this.#clients.length];
    if (client === undefined) throw new Error('no client is left');
    return client;
  }

  async #work(worker: number): Promise<void> {
    for (let round = 0; !this.#isOver; round++) {
      const key = `load:${worker}:${round % KEYS_PER_WORKER}`;
      const value = `${worker}.${round}`;
      try {
        await this.#client(worker + round).set(key, value);
        this.#values.set(key, value);
        // Pick the reader only now, because a client may have been removed during the SET.
        const read = await this.#client(worker + round + 1).get(key);
        if (read !== value) this.wrong.push(`${key} is ${read} after ${value} was set, in round ${round}`);
      } catch (error) {
        this.errors.push(error instanceof Error ? error.message : String(error));
      }
      this.#rounds++;
      await new Promise((resolve) => setTimeout(resolve, THINK_MS));
    }
  }
}

/** Waits until membership has converged, rebalancing is done, and all replicas are equal. */
export function waitUntilConverged(t: ExecutionContext, cluster: TestCluster, load: ElasticLoad): Promise<void> {
  return waitForConvergence(
    () => cluster.nodes,
    load.keys(),
    CONVERGENCE_MS,
    (line) => t.log(line),
  );
}
