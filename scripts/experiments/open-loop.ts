/**
 * Open-loop load generator. The experiment chooses the target node and the statistics bucket of each request. Latency
 * is measured from the scheduled send time, so a stall is charged to every request it delays (no coordinated omission).
 */
import { Arrivals, nowUs } from '../harness/load/arrivals.js';
import { Connections } from '../harness/load/connections.js';
import { averageMs, emptyHistogram, percentileMs, record } from '../harness/load/latencies.js';
import { startMetronome } from '../harness/load/metronome.js';
import type { RequestPipe } from '../harness/load/request-pipe.js';

const HOST = '127.0.0.1';
/** How long to wait for replies after the last request. Replies still missing then count as errors. */
const DRAIN_TIMEOUT_MS = 2_000;
/** Latency above which users notice a delay. */
const SLOW_US = 100_000;
/**
 * Requests per second during warm-up. The JIT compiler shares the cores and dominates tail latency until the hot code
 * is compiled.
 */
const WARM_UP_RATE = 3_000;
/**
 * The warm-up lasts this many times as long as a measurement. Five nodes on two cores compile for about twenty seconds.
 */
const WARM_UP_FACTOR = 3;

/** An encoded request, the port of its target node, and the statistics that record its latency. */
export interface ScheduledRequest {
  readonly request: string;
  readonly port: number;
  readonly stats: LatencyStats;
}

/** Latencies, and how many requests failed or took longer than 100 ms. */
export class LatencyStats {
  readonly latencies = emptyHistogram();
  errors = 0;
  slow = 0;

  record(us: number, isError: boolean): void {
    record(this.latencies, us);
    if (isError) this.errors++;
    if (us > SLOW_US) this.slow++;
  }

  get averageMs(): number {
    return averageMs(this.latencies);
  }

  percentileMs(percent: number): number {
    return percentileMs(this.latencies, percent);
  }

  /** The average and percentiles in ms, formatted as table cells. */
  get cells(): string[] {
    return [this.averageMs, ...SHOWN_PERCENTILES.map((percent) => this.percentileMs(percent))].map(msText);
  }
}

const SHOWN_PERCENTILES = [50, 99, 99.9] as const;
export const SHOWN_HEADER = ['average', ...SHOWN_PERCENTILES.map((percent) => `p${percent}`)] as const;

export function msText(ms: number): string {
  return ms >= 100 ? ms.toFixed(0) : ms >= 10 ? ms.toFixed(1) : ms.toFixed(2);
}

/** A pool of connections to each node, used round-robin. */
export class Clients {
  readonly #byPort = new Map<number, Connections>();
  /** For each connection, the statistics bucket of every in-flight request, in send order. */
  readonly #inFlight = new Map<RequestPipe, LatencyStats[]>();

  static async open(ports: readonly number[], perNode: number): Promise<Clients> {
    const clients = new Clients();
    for (const port of ports) {
      const onReply = (pipe: RequestPipe, dueUs: number, isError: boolean): void => {
        clients.#inFlight
          .get(pipe)
          ?.shift()
          ?.record(nowUs() - dueUs, isError);
      };
      const onOpen = (pipe: RequestPipe): void => void clients.#inFlight.set(pipe, []);
      const connections = new Connections([{ host: HOST, port }], onReply, onOpen);
      clients.#byPort.set(port, connections);
      await connections.open(perNode);
    }
    return clients;
  }

  /** `dueUs` is the scheduled send time on the `nowUs` clock. Records an error if the node is unreachable. */
  send({ request, port, stats }: ScheduledRequest, dueUs: number): void {
    const connections = this.#byPort.get(port);
    if (connections === undefined) throw new Error(`there is no connection to port ${port}`);
    const pipe = connections.next();
    if (pipe === undefined) {
      stats.record(nowUs() - dueUs, true);
      return;
    }
    this.#inFlight.get(pipe)?.push(stats);
    pipe.send(request, dueUs);
  }

  flush(): void {
    for (const connections of this.#byPort.values()) connections.flush();
  }

  /** Waits up to `ms` for the replies to all in-flight requests. */
  async drain(ms: number): Promise<void> {
    await Promise.all([...this.#byPort.values()].map((connections) => connections.answered(ms)));
  }

  close(): void {
    for (const connections of this.#byPort.values()) connections.close();
  }
}

/**
 * Sends the requests produced by `next` on schedule for `seconds`, then waits for the replies.
 * @param rate requests per second, as a constant or a function of the elapsed seconds
 */
export async function runLoad(
  clients: Clients,
  rate: number | ((seconds: number) => number),
  seconds: number,
  next: (secondsIn: number) => ScheduledRequest,
): Promise<void> {
  const durationUs = seconds * 1_000_000;
  await new Promise<unknown>((resolve) => {
    let startUs = 0;
    let arrivals: Arrivals | undefined;
    const stop = startMetronome(() => {
      // Start the clock at the first tick, so that the metronome's startup delay does not count as server latency.
      if (arrivals === undefined) {
        startUs = nowUs();
        arrivals = new Arrivals(startUs, rate);
      }
      const endUs = startUs + durationUs;
      const untilUs = Math.min(nowUs(), endUs);
      for (let dueUs = arrivals.take(untilUs); dueUs !== undefined; dueUs = arrivals.take(untilUs)) {
        clients.send(next((dueUs - startUs) / 1_000_000), dueUs);
      }
      clients.flush();
      if (untilUs === endUs) resolve(stop());
    });
  });
  await clients.drain(DRAIN_TIMEOUT_MS);
}

/** Runs a high-rate load before a measurement of `seconds`. */
export function warmUp(clients: Clients, seconds: number, next: () => ScheduledRequest): Promise<void> {
  return runLoad(clients, WARM_UP_RATE, WARM_UP_FACTOR * seconds, next);
}
