import { build, type Histogram } from 'hdr-histogram-js';
import { openClient } from '../../scripts/harness/processes/send-command.js';
import type { TextClient } from '../../server/client/node-client.js';

const PERIOD_MS = 5;
const US_MAX = 120_000_000;
const KEYS = 100;
const VALUE = Buffer.alloc(100, 's');

/** What the requests of a steady client took, in µs, from when each was due to its answer. */
export interface SteadyFigures {
  readonly count: number;
  readonly p50Us: number;
  readonly p99Us: number;
  readonly maxUs: number;
  readonly errors: number;
}

/**
 * A well-behaved client: 200 requests a second, `GET` and `SET` in turn. Each is sent when it is due, whether earlier
 * ones are answered or not. So if a node stops for a second, all requests of that second show it.
 */
export class SteadyClient {
  #latencies = emptyHistogram();
  #errors = 0;
  #sent = 0;
  readonly #timer: NodeJS.Timeout;
  #nextUs = nowUs();

  private constructor(private readonly client: TextClient) {
    this.#timer = setInterval(() => this.#send(), PERIOD_MS);
  }

  static async open(port: number): Promise<SteadyClient> {
    return new SteadyClient(await openClient(port));
  }

  /** What was seen since the last call. */
  take(): SteadyFigures {
    const latencies = this.#latencies;
    const figures = {
      count: latencies.totalCount,
      p50Us: latencies.getValueAtPercentile(50),
      p99Us: latencies.getValueAtPercentile(99),
      maxUs: latencies.maxValue,
      errors: this.#errors,
    };
    this.#latencies = emptyHistogram();
    this.#errors = 0;
    return figures;
  }

  stop(): void {
    clearInterval(this.#timer);
    this.client.close();
  }

  #send(): void {
    for (const now = nowUs(); this.#nextUs <= now; this.#nextUs += PERIOD_MS * 1000) {
      const key = Buffer.from(`steady:${this.#sent % KEYS}`);
      const words = this.#sent % 2 === 0 ? [Buffer.from('SET'), key, VALUE] : [Buffer.from('GET'), key];
      this.#sent++;
      const dueUs = this.#nextUs;
      this.client.call(...words).then(
        (reply) => {
          this.#latencies.recordValue(Math.min(US_MAX, Math.max(1, Math.round(nowUs() - dueUs))));
          if (reply instanceof Error) this.#errors++;
        },
        () => undefined,
      );
    }
  }
}

function nowUs(): number {
  return performance.now() * 1000;
}

function emptyHistogram(): Histogram {
  return build({ highestTrackableValue: US_MAX, numberOfSignificantValueDigits: 3 });
}
