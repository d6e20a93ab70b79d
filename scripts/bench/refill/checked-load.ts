/** An open-loop load that writes new keys and reads old ones, and remembers every acknowledged write. */
import type { Histogram } from 'hdr-histogram-js';
import type { TextClient } from '../../../server/client/node-client.js';
import { Arrivals, nowUs } from '../../harness/load/arrivals.js';
import { emptyHistogram, record } from '../../harness/load/latencies.js';
import { openClient, throwIfError } from '../../harness/processes/send-command.js';

const CLIENTS_PER_NODE = 8;
const VALUE_BYTES = 100;
const BATCH_KEYS = 200;

const expectedValue = (key: string): string => key.padEnd(VALUE_BYTES, '.');

export class CheckedLoad {
  readonly acknowledged: string[] = [];
  errors = 0;
  /** Reads of an acknowledged key that returned another value, or none. */
  wrongReads = 0;
  readonly #inFlight = new Set<Promise<void>>();
  #clients: readonly TextClient[] = [];
  #latencies = emptyHistogram();
  #sequence = 0;
  #timer: NodeJS.Timeout | undefined;

  /** Moves the clients to these nodes, as a load balancer would, and waits for the requests to the former ones. */
  async use(ports: readonly number[]): Promise<void> {
    const former = this.#clients;
    const opening = ports.flatMap((port) => Array.from({ length: CLIENTS_PER_NODE }, () => openClient(port)));
    this.#clients = await Promise.all(opening);
    await Promise.all(this.#inFlight);
    for (const client of former) client.close();
  }

  /** Rejects if a write is refused. */
  async fill(count: number): Promise<void> {
    for (let from = 0; from < count; from += BATCH_KEYS) {
      const keys = Array.from({ length: Math.min(BATCH_KEYS, count - from) }, (_, at) => `old:${from + at}`);
      throwIfError(await this.#anyClient().call('MSET', ...keys.flatMap((key) => [key, expectedValue(key)])));
      this.acknowledged.push(...keys);
    }
  }

  start(requestsPerSecond: number): void {
    const arrivals = new Arrivals(nowUs(), requestsPerSecond);
    this.#timer = setInterval(() => {
      const tickUs = nowUs();
      for (let dueUs = arrivals.take(tickUs); dueUs !== undefined; dueUs = arrivals.take(tickUs)) {
        const request = this.#request(dueUs).finally(() => this.#inFlight.delete(request));
        this.#inFlight.add(request);
      }
    }, 1);
  }

  /** Returns the latencies since the last call, counted from when each request was due. */
  takeLatencies(): Histogram {
    const taken = this.#latencies;
    this.#latencies = emptyHistogram();
    return taken;
  }

  /** Stops the load, and counts the acknowledged keys that do not have their value. */
  async finish(): Promise<number> {
    clearInterval(this.#timer);
    await Promise.all(this.#inFlight);
    let lost = 0;
    for (let from = 0; from < this.acknowledged.length; from += BATCH_KEYS) {
      const keys = this.acknowledged.slice(from, from + BATCH_KEYS);
      const values = throwIfError(await this.#anyClient().call('MGET', ...keys));
      lost += keys.filter((key, at) => !Array.isArray(values) || values[at] !== expectedValue(key)).length;
    }
    await this.use([]);
    return lost;
  }

  async #request(dueUs: number): Promise<void> {
    const isWrite = this.#sequence++ % 2 === 0;
    const key = isWrite ? `new:${this.#sequence}` : anyOf(this.acknowledged);
    const reply = await this.#anyClient().call(...(isWrite ? ['SET', key, expectedValue(key)] : ['GET', key]));
    record(this.#latencies, nowUs() - dueUs);
    if (reply instanceof Error) this.errors++;
    else if (isWrite) this.acknowledged.push(key);
    else if (reply !== expectedValue(key)) this.wrongReads++;
  }

  #anyClient(): TextClient {
    return anyOf(this.#clients);
  }
}

function anyOf<Item>(items: readonly Item[]): Item {
  return items[Math.floor(Math.random() * items.length)];
}
