/** Runs BullMQ jobs with a worker on every node while nodes join, leave and are killed. */
import test, { type ExecutionContext } from 'ava';
import { type Job, Queue, Worker } from 'bullmq';
import type { NodeProcess } from '../../../scripts/harness/processes/node-process.js';
import { infoField } from '../../../scripts/harness/processes/send-command.js';
import { pause, waitUntil } from '../../../scripts/harness/processes/wait.js';
import { READY_MS, TestCluster } from '../processes.js';
import { retryInDoubt } from './run-with-node-kill.js';

/** Keys under the first prefix have different leaders. The hash tag gives all keys under the second the same leader. */
const PREFIXES = ['bull', '{bull}'];
/** Number of jobs that must start before and after each cluster event. */
const JOBS = 40;
/** Maximum number of jobs that are added but not yet started. */
const BACKLOG_MAX = 40;
const POLL_MS = 20;
const JOB_MS = 20;
const RETRY_MS = 1000;
/** Lock duration after which another worker takes over the job of a disconnected worker. */
const SHORT_LOCK_MS = 10_000;
/** A lock duration longer than any test, for workers that should never be disconnected. */
const NEVER_MS = 900_000;

/** On a busy machine, rebalancing would otherwise be throttled for minutes in favour of clients. */
const FAST_REBALANCE = ['--transfer-settle-ms', '6000', '--background-rate-min', '10000'];
const PARTITIONS = 256;
const cluster = await TestCluster.start({ args: [...FAST_REBALANCE, '--partitions', `${PARTITIONS}`] });
test.after.always(() => cluster.close());

test.serial('while a node joins, each job runs exactly once and no client gets an error', async (t) => {
  const jobs = new Jobs(t, 'join', () => NEVER_MS);
  await jobs.waitForMore();
  jobs.startWorkers(await cluster.join());
  await waitUntil('all four nodes hold their share of the partitions', NEVER_MS, async () => {
    const held = await Promise.all(cluster.ports.map((port) => infoField(port, 'membership', 'partitions_held')));
    return held.every((count) => count === `${(3 * PARTITIONS) / 4}`) || held.join();
  });
  await jobs.end();
  t.deepEqual(jobs.errors, []);
  t.deepEqual(jobs.repeated(), []);
});

test.serial('while a node leaves no job is lost, and only those of its own worker may run twice', async (t) => {
  const leaver = cluster.node(1);
  const jobs = new Jobs(t, 'leave', (node) => (node === leaver ? SHORT_LOCK_MS : NEVER_MS));
  await jobs.waitForMore();
  await cluster.leave(leaver);
  await jobs.end();
  const isFromOtherNode = ({ port }: ClientEvent): boolean => port !== leaver.port;
  t.deepEqual(jobs.errors.filter(isFromOtherNode), []);
  t.deepEqual(jobs.repeated().filter(isFromOtherNode), []);
});

test.serial(
  'when a node is killed, no job is lost, and a job runs twice only if its worker was disconnected',
  async (t) => {
    const jobs = new Jobs(t, 'kill', () => SHORT_LOCK_MS);
    await jobs.waitForMore();
    const killedAtMs = performance.now();
    await cluster.node(2).kill();
    await jobs.waitForMore();
    await cluster.revive(2);
    await jobs.end();
    t.log(`${jobs.repeated().length} jobs ran twice`);
    // The disconnected worker's run may be the later one: BullMQ starts a fetched job only when its next fetch returns.
    await waitUntil('no job has two runs without an error', READY_MS, () => {
      const unexplained = jobs.repeatedWithoutError(killedAtMs);
      return unexplained.length === 0 || JSON.stringify(unexplained);
    });
    // If the node is down for longer than the lock duration, its worker finds that another worker has taken over its
    // job.
    const isExpected = ({ what, port }: ClientEvent): boolean =>
      /ECONN|EPIPE|may still persist|Missing lock/.test(what) ||
      (port === cluster.node(2).port && /Lock mismatch/.test(what));
    t.deepEqual(
      jobs.errors.filter((error) => !isExpected(error)),
      [],
    );
  },
);

/** A job start or an error, seen by a client of the node on `port`. */
interface ClientEvent {
  readonly what: string;
  readonly port: number;
  readonly atMs: number;
}

/** The workload: one queue per prefix, filled through the first node, with workers on all nodes. */
class Jobs {
  readonly errors: ClientEvent[] = [];
  readonly #t: ExecutionContext;
  readonly #name: string;
  readonly #lockMsAt: (node: NodeProcess) => number;
  readonly #queues: readonly Queue[];
  readonly #added: string[] = [];
  readonly #runs = new Map<string, ClientEvent[]>();
  readonly #adding: Promise<unknown>;
  #isOver = false;
  #isClosed = false;

  constructor(t: ExecutionContext, name: string, lockMsAt: (node: NodeProcess) => number) {
    t.timeout(NEVER_MS);
    this.#t = t;
    this.#name = name;
    this.#lockMsAt = lockMsAt;
    this.#queues = PREFIXES.map((prefix) => new Queue(name, { prefix, connection: { port: cluster.node(0).port } }));
    this.#adding = Promise.all(this.#queues.map((queue) => this.#add(queue)));
    t.teardown(async () => {
      this.#isOver = true;
      this.#isClosed = true;
      await this.#adding;
      await Promise.all(this.#queues.map((queue) => queue.close()));
    });
    for (const node of cluster.nodes) this.startWorkers(node);
  }

  startWorkers(node: NodeProcess): void {
    const { port } = node;
    const run = ({ name }: Job): Promise<void> => {
      this.#runs.set(name, [...(this.#runs.get(name) ?? []), { what: name, port, atMs: performance.now() }]);
      return pause(JOB_MS);
    };
    // BullMQ reopens a connection that is closed while its node is down. Endless retries would keep this process alive.
    const retryStrategy = (): number | null => (this.#isClosed ? null : RETRY_MS);
    const connection = { port, maxRetriesPerRequest: null, retryStrategy };
    const settings = {
      connection,
      concurrency: 5,
      lockDuration: this.#lockMsAt(node),
      stalledInterval: 1000,
      maxStalledCount: 10,
    };
    for (const prefix of PREFIXES) {
      const worker = new Worker(this.#name, run, { prefix, ...settings });
      worker.on('error', (error) => this.#recordError(port, error));
      this.#t.teardown(() => worker.close(true));
    }
  }

  /** Waits until `JOBS` more jobs have started. */
  async waitForMore(): Promise<void> {
    const wanted = this.#runs.size + JOBS;
    await waitUntil(
      'more jobs begin',
      READY_MS,
      () => this.#runs.size >= wanted || JSON.stringify(this.errors.slice(-3)),
    );
  }

  /** Runs some more jobs, stops adding, and asserts that every job ran and completed. */
  async end(): Promise<void> {
    await this.waitForMore();
    this.#isOver = true;
    await this.#adding;
    await waitUntil('all jobs are completed', READY_MS, async () => {
      const counts = await Promise.all(this.#queues.map((queue) => queue.getJobCounts()));
      const sum = (numbers: number[]): number => numbers.reduce((all, count) => all + count, 0);
      const [done, all] = [sum(counts.map(({ completed = 0 }) => completed)), sum(counts.flatMap(Object.values))];
      return (done === this.#added.length && all === done) || `of ${this.#added.length}: ${JSON.stringify(counts)}`;
    });
    this.#t.deepEqual([...this.#runs.keys()].sort(), [...this.#added].sort());
  }

  /** Returns the runs that were followed by another run of the same job. */
  repeated(): ClientEvent[] {
    return [...this.#runs.values()].flatMap((runs) => runs.slice(0, -1));
  }

  /** Returns the runs of each job that ran twice before the fault, or twice without a later error of the worker. */
  repeatedWithoutError(faultAtMs: number): ClientEvent[][] {
    const precedesError = (run: ClientEvent): boolean =>
      this.errors.some(({ port, atMs }) => port === run.port && atMs > run.atMs);
    return [...this.#runs.values()].filter(
      (runs) => runs[1]?.atMs < faultAtMs || runs.filter((run) => !precedesError(run)).length > 1,
    );
  }

  async #add(queue: Queue): Promise<void> {
    const { port } = cluster.node(0);
    while (!this.#isOver) {
      if (this.#added.length - this.#runs.size >= BACKLOG_MAX) {
        await pause(POLL_MS);
        continue;
      }
      const name = `job-${this.#added.length}`;
      this.#added.push(name);
      await retryInDoubt(() =>
        queue.add(name, {}, { jobId: name }).catch((error: unknown) => {
          this.#recordError(port, error);
          throw error;
        }),
      );
    }
  }

  #recordError(port: number, error: unknown): void {
    const code = error instanceof Error && 'code' in error ? ` ${error.code}` : '';
    this.errors.push({ what: `${error}${code}`, port, atMs: performance.now() });
  }
}
