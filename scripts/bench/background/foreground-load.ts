/** The client load that runs during background work: 50% GET and 50% SET on a small key set. */
import { build, type Histogram } from 'hdr-histogram-js';
import { Arrivals, nowUs } from '../../harness/load/arrivals.js';
import { RequestPipe, requestOf } from '../../harness/load/request-pipe.js';
import { pause } from '../../harness/processes/wait.js';

const KEYS = 10_000;
const PIPES_PER_NODE = 16;
const TICK_MS = 1;
const US_MAX = 60_000_000;
const VALUE = 'x'.repeat(100);

/** Latencies in µs, from when a request was due to its answer. */
export interface LoadStats {
  readonly latencies: Histogram;
  readonly errors: number;
}

function nextRequest(sequence: number): string {
  const key = `foreground:${Math.floor(Math.random() * KEYS)}`;
  return sequence % 2 === 0 ? requestOf('GET', key) : requestOf('SET', key, VALUE);
}

function emptyHistogram(): Histogram {
  return build({ highestTrackableValue: US_MAX, numberOfSignificantValueDigits: 3 });
}

export class ForegroundLoad {
  readonly #pipes: RequestPipe[] = [];
  #latencies = emptyHistogram();
  #errors = 0;
  #sequence = 0;
  #onReply: (pipe: RequestPipe) => void = () => undefined;
  #timer: NodeJS.Timeout | undefined;

  /** Adds connections to the node at `port`. */
  async add(port: number): Promise<void> {
    for (let i = 0; i < PIPES_PER_NODE; i++) {
      const pipe = await RequestPipe.connect(port, (from, dueUs, isError) => {
        this.#latencies.recordValue(Math.min(US_MAX, Math.max(1, Math.round(nowUs() - dueUs))));
        if (isError) this.#errors++;
        this.#onReply(from);
      });
      this.#pipes.push(pipe);
    }
  }

  /** Measures closed-loop throughput in requests per second, over `seconds`. */
  async capacity(seconds: number): Promise<number> {
    this.restart();
    const startUs = nowUs();
    this.#onReply = (pipe) => this.#sendNext(pipe);
    for (const pipe of this.#pipes) this.#sendNext(pipe);
    await pause(seconds * 1000);
    this.#onReply = () => undefined;
    return (this.#latencies.totalCount * 1_000_000) / (nowUs() - startUs);
  }

  /** Sends requests at the given rate, round-robin across connections. */
  start(requestsPerSecond: number): void {
    const arrivals = new Arrivals(nowUs(), requestsPerSecond);
    this.#timer = setInterval(() => {
      const tickUs = nowUs();
      for (let dueUs = arrivals.take(tickUs); dueUs !== undefined; dueUs = arrivals.take(tickUs)) {
        this.#pipes[this.#sequence % this.#pipes.length]?.send(nextRequest(this.#sequence++), dueUs);
      }
      for (const pipe of this.#pipes) pipe.flush();
    }, TICK_MS);
  }

  /** Drops the measurements so far. */
  restart(): void {
    this.#latencies = emptyHistogram();
    this.#errors = 0;
  }

  /** The measurements since the last `restart`. */
  stats(): LoadStats {
    return { latencies: this.#latencies, errors: this.#errors };
  }

  /** Stops sending, and closes the connections. */
  stop(): void {
    clearInterval(this.#timer);
    for (const pipe of this.#pipes) pipe.close();
  }

  #sendNext(pipe: RequestPipe): void {
    pipe.send(nextRequest(this.#sequence++), nowUs());
    pipe.flush();
  }
}
