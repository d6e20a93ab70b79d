/** Job queue loads using unmodified BullMQ. Setup and teardown are not measured. */
import { type Job, type JobsOptions, Queue, Worker } from 'bullmq';
import { within } from '../../harness/processes/wait.js';
import { type Measurement, measured } from './measurement.js';
import { type Load, PLAIN, type QueueTest } from './plan.js';
import { portsLeaderLast } from './replica-ports.js';

const NAME = 'bench';
const DATA = { text: 'x'.repeat(PLAIN.valueBytes) };
const BULK_JOBS = 100;
const PRIORITIES = 10;
/** The run timeout. Also the job lock duration, so that a slow worker never loses a job. */
const RUN_MS_MAX = 600_000;

/** Wraps the measured part of a run. */
export type Meter = (part: () => Promise<Measurement>) => Promise<Measurement>;

type OptionsOf = (index: number) => JobsOptions;
const DEFAULTS: OptionsOf = () => ({});
const BY_PRIORITY: OptionsOf = (index) => ({ priority: 1 + (index % PRIORITIES) });
/** Delayed jobs that are already due when the worker starts. */
const DUE: OptionsOf = () => ({ delay: 1 });

const RUNS: Readonly<Record<QueueTest, (run: QueueRun) => Promise<Measurement>>> = {
  add: (run) => run.add(1),
  'add-50': (run) => run.add(PLAIN.connections),
  addBulk: (run) => run.addBulk(),
  process: (run) => run.process(DEFAULTS, 1),
  'process-3': (run) => run.process(DEFAULTS, 3),
  priorities: (run) => run.process(BY_PRIORITY, 1),
  delayed: (run) => run.process(DUE, 1),
  'first-due': (run) => run.firstDue(),
};

/** Runs a test with `jobs` jobs on the server or cluster at 127.0.0.1:`port`. Rejects with BullMQ's first error. */
export async function runQueue(
  port: number,
  load: Load,
  test: QueueTest,
  jobs: number,
  meter: Meter,
): Promise<Measurement> {
  const run = new QueueRun(await portsLeaderLast(port, 'bull'), load, jobs, meter);
  try {
    const measurement = await within(Promise.race([RUNS[test](run), run.failure]), RUN_MS_MAX);
    if (measurement === undefined) throw new Error(`${test} did not end within ${RUN_MS_MAX} ms`);
    return measurement;
  } finally {
    await run.close();
  }
}

/** One queue with its clients. */
class QueueRun {
  readonly failure: Promise<never>;
  readonly #ports: readonly number[];
  readonly #load: Load;
  readonly #jobs: number;
  readonly #meter: Meter;
  readonly #queue: Queue;
  readonly #workers: Worker[] = [];
  #fail: (error: Error) => void = () => undefined;

  constructor(ports: readonly number[], load: Load, jobs: number, meter: Meter) {
    this.#ports = ports;
    this.#load = load;
    this.#jobs = jobs;
    this.#meter = meter;
    this.failure = new Promise((_, reject) => {
      this.#fail = reject;
    });
    this.#queue = new Queue(NAME, this.#at(0)).on('error', this.#fail);
  }

  async add(concurrency: number): Promise<Measurement> {
    await this.#queue.waitUntilReady();
    let left = this.#jobs;
    return this.#timed(async (latenciesMs) => {
      const lane = async (): Promise<void> => {
        while (left-- > 0) {
          const sentMs = performance.now();
          await this.#queue.add(NAME, DATA);
          latenciesMs.push(performance.now() - sentMs);
        }
      };
      await Promise.all(Array.from({ length: concurrency }, lane));
    });
  }

  async addBulk(): Promise<Measurement> {
    await this.#queue.waitUntilReady();
    return this.#timed((latenciesMs) => this.#fill(DEFAULTS, latenciesMs));
  }

  /** Measures each job from the start of processing until the server records its completion. */
  async process(optionsOf: OptionsOf, workerCount: number): Promise<Measurement> {
    await this.#fill(optionsOf, []);
    await this.#openWorkers(workerCount, () => Promise.resolve(performance.now()));
    return this.#timed(
      (latenciesMs) =>
        new Promise((resolve) => {
          const completed = (_: Job, beganMs: number): void => {
            if (latenciesMs.push(performance.now() - beganMs) === this.#jobs) resolve();
          };
          for (const worker of this.#workers) worker.on('completed', completed).run().catch(this.#fail);
        }),
    );
  }

  /** Measures the time until the first due job starts, and reports it as every job's latency. */
  async firstDue(): Promise<Measurement> {
    await this.#fill(DUE, []);
    await this.#openWorkers(1, () => Promise.resolve());
    return this.#meter(async () => {
      const beganMs = performance.now();
      await new Promise((resolve) => {
        for (const worker of this.#workers) worker.once('active', resolve).run().catch(this.#fail);
      });
      const waitedMs = performance.now() - beganMs;
      return { operationsPerSecond: (this.#jobs * 1000) / waitedMs, p50Ms: waitedMs, p99Ms: waitedMs };
    });
  }

  async close(): Promise<void> {
    await Promise.all(this.#workers.map((worker) => worker.close()));
    await this.#queue.obliterate({ force: true, count: BULK_JOBS }).finally(() => this.#queue.close());
  }

  #at(index: number) {
    const port = this.#ports[index % this.#ports.length];
    return { prefix: this.#load.prefix, connection: { host: '127.0.0.1', port, maxRetriesPerRequest: null } };
  }

  #timed(act: (latenciesMs: number[]) => Promise<void>): Promise<Measurement> {
    return this.#meter(async () => {
      const latenciesMs: number[] = [];
      const beganMs = performance.now();
      await act(latenciesMs);
      return measured(latenciesMs, performance.now() - beganMs);
    });
  }

  async #fill(optionsOf: OptionsOf, latenciesMs: number[]): Promise<void> {
    for (let first = 0; first < this.#jobs; first += BULK_JOBS) {
      const length = Math.min(BULK_JOBS, this.#jobs - first);
      const bulk = Array.from({ length }, (_, index) => ({ name: NAME, data: DATA, opts: optionsOf(first + index) }));
      const sentMs = performance.now();
      await this.#queue.addBulk(bulk);
      latenciesMs.push(...Array<number>(length).fill(performance.now() - sentMs));
    }
  }

  async #openWorkers(count: number, work: () => Promise<unknown>): Promise<void> {
    const settings = { autorun: false, concurrency: this.#load.connections, lockDuration: RUN_MS_MAX };
    for (let index = 0; index < count; index++) {
      this.#workers.push(new Worker(NAME, work, { ...this.#at(index), ...settings }).on('error', this.#fail));
    }
    await Promise.all(this.#workers.map((worker) => worker.waitUntilReady()));
  }
}
