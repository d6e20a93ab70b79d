/** Four workloads that keep removing what they add. A round is one operation of each. */
import { Queue, Worker } from 'bullmq';
import type { Redis } from 'ioredis';
import type { SizedCluster } from './cluster.js';

const WORKLOADS = 4;
const WORKER_CONCURRENCY = 32;
const LIMITED_USERS = 4;
const STREAM_LENGTH = 1_000;
const VALUE = 'v'.repeat(200);

export class Churn {
  startedRounds = 0;
  /** Operations that have succeeded, and that have failed. A job succeeds when the worker has completed it. */
  done = 0;
  failed = 0;
  readonly #clients: readonly Redis[];
  readonly #queue: Queue;
  readonly #worker: Worker;

  /** `lifetimeMs` is the TTL of sessions, and the window of the rate limiter. */
  constructor(
    cluster: SizedCluster,
    private readonly lifetimeMs: number,
  ) {
    const connectionTo = (at: number) => ({
      connection: { host: '127.0.0.1', port: cluster.nodes[at].port, maxRetriesPerRequest: null },
    });
    this.#clients = cluster.nodes.map((node) => cluster.connect(node));
    this.#queue = new Queue('mail', { ...connectionTo(0), streams: { events: { maxLen: STREAM_LENGTH } } });
    this.#worker = new Worker('mail', async () => undefined, { ...connectionTo(1), concurrency: WORKER_CONCURRENCY });
    this.#worker.on('completed', () => this.done++).on('error', this.#fail);
  }

  get endedRounds(): number {
    return (this.done + this.failed) / WORKLOADS;
  }

  startRound(): void {
    const number = this.startedRounds++;
    const client = this.#clients[number % this.#clients.length];
    this.#queue.add('send', { to: number }, { removeOnComplete: true }).catch(this.#fail);
    const operations: Promise<unknown>[] = [
      this.#limitRate(client, number),
      client.xadd('events', 'MAXLEN', '~', STREAM_LENGTH, '*', 'data', VALUE),
      client.set(`session:${number}`, VALUE, 'PX', this.lifetimeMs),
    ];
    for (const operation of operations) operation.then(() => this.done++, this.#fail);
  }

  async close(): Promise<void> {
    await this.#worker.close();
    await this.#queue.close();
  }

  async #limitRate(client: Redis, number: number): Promise<void> {
    const [key, nowMs] = [`limit:${number % LIMITED_USERS}`, Date.now()];
    const job = client
      .multi()
      .zremrangebyscore(key, 0, nowMs - this.lifetimeMs)
      .zadd(key, nowMs, `${Math.imul(number, 2654435761) >>> 0}`)
      .zcard(key)
      .pexpire(key, this.lifetimeMs);
    for (const [error] of (await job.exec()) ?? []) if (error !== null) throw error;
  }

  readonly #fail = (error: unknown): void => {
    if (this.failed++ === 0) console.log(`first failure: ${error}`);
  };
}
