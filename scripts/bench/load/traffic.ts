/** The load generator's input and output types. */
import type { Address } from '../../harness/load/connections.js';

export const COMMANDS = ['get', 'set', 'incr', 'hset', 'script'] as const;
export type Command = (typeof COMMANDS)[number];

/** The requests of a load, on random keys. */
export interface Mix {
  /** Equally frequent commands. If omitted, `getShare` divides the requests between GET and SET. */
  readonly commands?: readonly Command[] | undefined;
  readonly keys: number;
  readonly valueBytes: number;
  /** The share of gets: 0 to 1. */
  readonly getShare: number;
}

/** The configuration passed to the generator process. */
export interface Traffic {
  /** Connections are spread across these servers and fail over to the next one. */
  readonly addresses: readonly Address[];
  readonly connections: number;
  readonly mix: Mix;
  /** Requests per second, or undefined for a closed loop in which each reply triggers the next request. */
  readonly rate: number | undefined;
  readonly arrivals: 'even' | 'poisson';
  readonly warmUpSeconds: number;
  readonly seconds: number;
  /** Whether every key is written first. */
  readonly fill: boolean;
  /** Where the latencies of each second are written, in HdrHistogram's log format. */
  readonly logPath: string | undefined;
}

/** Results for the requests scheduled during the measurement. */
export interface Tally {
  readonly seconds: number;
  /** Latencies of successful requests in ns, as a compressed base64 HdrHistogram. */
  readonly latencies: string;
  /** The p99 of each second that had requests. */
  readonly p99sMs: readonly number[];
  /** The generator's own send delay, encoded like `latencies`. */
  readonly lateness: string;
  /** Number of error replies. */
  readonly refused: number;
  /** Number of requests without a reply, because their connection was lost or none was open. */
  readonly lost: number;
}

/** One JSON line of the generator's output. */
export type Report = { readonly event: 'measuring' } | { readonly event: 'done'; readonly tally: Tally };
