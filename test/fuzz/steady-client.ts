import { build, type Histogram } from 'hdr-histogram-js';
import { openClient } from '../../scripts/harness/processes/send-command.js';
import type { TextClient } from '../../server/client/node-client.js';

const PERIOD_MS = 5;
const US_MAX = 120_000_000;
const KEYS = 100;
const VALUE = Buffer.alloc(100, 's');

/** Request latencies in µs, measured from the scheduled send time to the reply. */
export interface SteadyStats {
  readonly count: number;
  readonly p50Us: number;
  readonly p99Us: number;
  readonly maxUs: number;
  readonly errors: number;
}

/**
 * An open-loop client that sends 200 requests per second, alternating `GET` and `SET`. It does not wait for replies, so
 * a stall shows in the latency of every request scheduled during it.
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

  /** Returns the stats since the last call and resets them. */
  take(): SteadyStats {
    const latencies = this.#latencies;
    const stats = {
      count: latencies.totalCount,
      p50Us: latencies.getValueAtPercentile(50),
      p99Us: latencies.getValueAtPercentile(99),
      maxUs: latencies.maxValue,
      errors: this.#errors,
    };
    this.#latencies = emptyHistogram();
    this.#errors = 0;
    return stats;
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
