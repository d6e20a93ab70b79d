/** An application's connections and sizes, and the reports of its phases to the benchmark. */
import { isDeepStrictEqual } from 'node:util';
import { Redis } from 'ioredis';
import { Redis as RoutingRedis } from '../../../../server/client/ioredis.js';
import { pause } from '../../../harness/processes/wait.js';

/** Application servers or worker processes. Their number is fixed, so that Redis and all clusters get the same load. */
export const INSTANCES = 5;
/** Requests or jobs in progress, over all instances. */
export const CONCURRENCY = 50;
const BURST_SHARE = 0.1;
const PROGRESS_MS = 100;
const POLL_MS = 2;

/** What the Node.js applications import. `default` is ioredis, and node-redis for the session store. */
export const CLIENTS = ['default', 'ioredis', 'cartwheel'] as const;
export type ClientName = (typeof CLIENTS)[number];

export interface Settings {
  readonly client: ClientName;
  readonly application: string;
  readonly ports: readonly number[];
  readonly username: string;
  readonly password: string;
  readonly backlog: number;
  readonly idleMs: number;
  /** An empty directory, which the benchmark removes. */
  readonly dir: string;
}

export interface PhaseEnd {
  readonly name: string;
  /** 0 for a phase that has no rate. */
  readonly operations: number;
  readonly seconds: number;
  /** The CPU time of the application's process. It excludes workers in other languages. */
  readonly clientCpuUs: number;
  /** Describes a wrong result. */
  readonly mismatch?: string;
}

export type Report =
  | { readonly kind: 'begin'; readonly name: string }
  | { readonly kind: 'end'; readonly phase: PhaseEnd }
  | { readonly kind: 'error'; readonly message: string }
  | { readonly kind: 'progress' | 'done' };

export class Life {
  #progressMs = 0;

  constructor(
    readonly settings: Settings,
    private readonly report: (report: Report) => void,
  ) {}

  /** The number of operations in each of the two loads. */
  get sizes(): { readonly burst: number; readonly backlog: number } {
    const { backlog } = this.settings;
    return { burst: Math.ceil(backlog * BURST_SHARE), backlog };
  }

  /** Consecutive indexes give different nodes. */
  url(index: number): string {
    const { ports, username, password } = this.settings;
    return `redis://${username}:${password}@127.0.0.1:${ports[index % ports.length]}`;
  }

  /** The client never reconnects, because a healthy server closes no connection. */
  connect(index: number): Redis {
    const Client = this.settings.client === 'cartwheel' ? RoutingRedis : Redis;
    return new Client(this.url(index), { maxRetriesPerRequest: null, retryStrategy: null }).on('error', this.fail);
  }

  /** Ends the run with an error. */
  readonly fail = (error: unknown): void => {
    this.report({ kind: 'error', message: error instanceof Error ? error.message : String(error) });
  };

  /** Measures `run`. Its result must be `expected`, on Redis too. */
  async phase<T>(name: string, operations: number, expected: T, run: () => Promise<T>): Promise<void> {
    this.report({ kind: 'begin', name });
    const [startMs, startCpu] = [performance.now(), process.cpuUsage()];
    const result = await run();
    const seconds = (performance.now() - startMs) / 1000;
    const { user, system } = process.cpuUsage(startCpu);
    const mismatch = isDeepStrictEqual(result, expected)
      ? undefined
      : `${JSON.stringify(result)} instead of ${JSON.stringify(expected)}`;
    this.report({ kind: 'end', phase: { name, operations, seconds, clientCpuUs: user + system, mismatch } });
  }

  idle(): Promise<void> {
    return this.phase('idle', 0, undefined, () => pause(this.settings.idleMs));
  }

  /** Tells the benchmark that the application has not stalled. */
  progress(): void {
    if (performance.now() - this.#progressMs < PROGRESS_MS) return;
    this.#progressMs = performance.now();
    this.report({ kind: 'progress' });
  }

  /** Runs `count` requests in `CONCURRENCY` sequential lanes. Returns how many gave true. */
  async requests(count: number, request: (index: number, lane: number) => Promise<unknown>): Promise<number> {
    let [next, accepted] = [0, 0];
    const runLane = async (lane: number): Promise<void> => {
      while (next < count) {
        if ((await request(next++, lane)) === true) accepted++;
        this.progress();
      }
    };
    await Promise.all(range(CONCURRENCY).map(runLane));
    return accepted;
  }
}

/** Has no deadline, because the benchmark ends an application that stalls. */
export async function until(condition: () => boolean | Promise<boolean>): Promise<void> {
  while (!(await condition())) await pause(POLL_MS);
}

export function range(length: number): number[] {
  return Array.from({ length }, (_, index) => index);
}
