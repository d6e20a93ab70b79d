/** Jobs of BullMQ with a worker at every node, while nodes are killed, join and leave. */
import test, { type ExecutionContext } from 'ava';
import { type Job, Queue, Worker } from 'bullmq';
import type { NodeProcess } from '../../../scripts/harness/processes/node-process.js';
import { infoField } from '../../../scripts/harness/processes/send-command.js';
import { pause, waitUntil } from '../../../scripts/harness/processes/wait.js';
import { READY_MS, TestCluster } from '../processes.js';
import { untilCertain } from './through-a-kill.js';

/** The keys of the first have several leads, those of the second one. */
const PREFIXES = ['bull', '{bull}'];
/** So many jobs begin before and after each event. */
const JOBS = 40;
/** Jobs are added while fewer have not begun. */
const AHEAD_MAX = 40;
const POLL_MS = 20;
const JOB_MS = 20;
/** After this time a job goes to another worker if its own has lost a link. */
const AGAIN_MS = 10_000;
/** Longer than any test, for workers that are to lose no link. */
const NEVER_MS = 900_000;

/** On a busy machine transfers would give way to the clients for minutes. */
const FAST_TRANSFERS = ['--transfer-settle-ms', '6000', '--background-rate-min', '10000'];
const PARTITIONS = 256;
const cluster = await TestCluster.start({ args: [...FAST_TRANSFERS, '--partitions', `${PARTITIONS}`] });
test.after.always(() => cluster.close());

test.serial('while a node joins each job runs once, and no client is told an error', async (t) => {
  const jobs = new Jobs(t, 'join', () => NEVER_MS);
  await jobs.more();
  jobs.workAt(await cluster.join());
  await waitUntil('all four have their share', NEVER_MS, async () => {
    const held = await Promise.all(cluster.ports.map((port) => infoField(port, 'membership', 'partitions_held')));
    return held.every((count) => count === `${(3 * PARTITIONS) / 4}`) || held.join();
  });
  await jobs.end();
  t.deepEqual(jobs.errors, []);
  t.deepEqual(jobs.repeated(), []);
});

test.serial('while a node leaves no job is lost, and only those of its own worker may run twice', async (t) => {
  const leaver = cluster.node(1);
  const jobs = new Jobs(t, 'leave', (node) => (node === leaver ? AGAIN_MS : NEVER_MS));
  await jobs.more();
  await cluster.leave(leaver);
  await jobs.end();
  const isOfOthers = ({ port }: Happening): boolean => port !== leaver.port;
  t.deepEqual(jobs.errors.filter(isOfOthers), []);
  t.deepEqual(jobs.repeated().filter(isOfOthers), []);
});

test.serial(
  'while a node is killed no job is lost, and one runs twice only where its worker lost a link',
  async (t) => {
    const jobs = new Jobs(t, 'kill', () => AGAIN_MS);
    await jobs.more();
    await cluster.node(2).kill();
    await jobs.more();
    await cluster.revive(2);
    await jobs.end();
    const repeated = jobs.repeated();
    t.log(`${repeated.length} jobs ran twice`);
    const hasLostLink = (run: Happening): boolean =>
      jobs.errors.some(({ port, atMs }) => port === run.port && atMs > run.atMs);
    t.deepEqual(
      repeated.filter((run) => !hasLostLink(run)),
      [],
    );
    // If the killed node is down for longer than a lock lasts, its worker finds that another one has taken its job.
    const isExpected = ({ what, port }: Happening): boolean =>
      /ECONN|EPIPE|may still persist|Missing lock/.test(what) ||
      (port === cluster.node(2).port && /Lock mismatch/.test(what));
    t.deepEqual(
      jobs.errors.filter((error) => !isExpected(error)),
      [],
    );
  },
);

/** A job that began, or an error, at the client of the node on `port`. */
interface Happening {
  readonly what: string;
  readonly port: number;
  readonly atMs: number;
}

/** A queue for each prefix, which is filled through the first node, and workers at all nodes. */
class Jobs {
  readonly errors: Happening[] = [];
  readonly #t: ExecutionContext;
  readonly #name: string;
  readonly #lockMsAt: (node: NodeProcess) => number;
  readonly #queues: readonly Queue[];
  readonly #added: string[] = [];
  readonly #runs = new Map<string, Happening[]>();
  readonly #adding: Promise<unknown>;
  #isOver = false;

  constructor(t: ExecutionContext, name: string, lockMsAt: (node: NodeProcess) => number) {
    t.timeout(NEVER_MS);
    this.#t = t;
    this.#name = name;
    this.#lockMsAt = lockMsAt;
    this.#queues = PREFIXES.map((prefix) => new Queue(name, { prefix, connection: { port: cluster.node(0).port } }));
    this.#adding = Promise.all(this.#queues.map((queue) => this.#add(queue)));
    t.teardown(async () => {
      this.#isOver = true;
      await this.#adding;
      await Promise.all(this.#queues.map((queue) => queue.close()));
    });
    for (const node of cluster.nodes) this.workAt(node);
  }

  workAt(node: NodeProcess): void {
    const { port } = node;
    const run = ({ name }: Job): Promise<void> => {
      this.#runs.set(name, [...(this.#runs.get(name) ?? []), { what: name, port, atMs: performance.now() }]);
      return pause(JOB_MS);
    };
    const connection = { port, maxRetriesPerRequest: null };
    const settings = {
      connection,
      concurrency: 5,
      lockDuration: this.#lockMsAt(node),
      stalledInterval: 1000,
      maxStalledCount: 10,
    };
    for (const prefix of PREFIXES) {
      const worker = new Worker(this.#name, run, { prefix, ...settings });
      worker.on('error', (error) => this.#note(port, error));
      this.#t.teardown(() => worker.close(true));
    }
  }

  /** Waits until some more jobs have begun. */
  async more(): Promise<void> {
    const wanted = this.#runs.size + JOBS;
    await waitUntil(
      'more jobs begin',
      READY_MS,
      () => this.#runs.size >= wanted || JSON.stringify(this.errors.slice(-3)),
    );
  }

  /** Adds some more, and checks that all have run and are completed. */
  async end(): Promise<void> {
    await this.more();
    this.#isOver = true;
    await this.#adding;
    await waitUntil('all are completed', READY_MS, async () => {
      const counts = await Promise.all(this.#queues.map((queue) => queue.getJobCounts()));
      const sum = (numbers: number[]): number => numbers.reduce((all, count) => all + count, 0);
      const [done, all] = [sum(counts.map(({ completed = 0 }) => completed)), sum(counts.flatMap(Object.values))];
      return (done === this.#added.length && all === done) || `of ${this.#added.length}: ${JSON.stringify(counts)}`;
    });
    this.#t.deepEqual([...this.#runs.keys()].sort(), [...this.#added].sort());
  }

  /** The runs after which their job began anew. */
  repeated(): Happening[] {
    return [...this.#runs.values()].flatMap((runs) => runs.slice(0, -1));
  }

  async #add(queue: Queue): Promise<void> {
    const { port } = cluster.node(0);
    while (!this.#isOver) {
      if (this.#added.length - this.#runs.size >= AHEAD_MAX) {
        await pause(POLL_MS);
        continue;
      }
      const name = `job-${this.#added.length}`;
      this.#added.push(name);
      await untilCertain(() =>
        queue.add(name, {}, { jobId: name }).catch((error: unknown) => {
          this.#note(port, error);
          throw error;
        }),
      );
    }
  }

  #note(port: number, error: unknown): void {
    const code = error instanceof Error && 'code' in error ? ` ${error.code}` : '';
    this.errors.push({ what: `${error}${code}`, port, atMs: performance.now() });
  }
}
