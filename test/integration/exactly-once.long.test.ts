/**
 * One of three or five nodes with default options fails at a time, under clients that never resend. `TEST_FAULTS` sets
 * the number of faults for each size.
 */
import test, { type ExecutionContext } from 'ava';
import { Redis } from 'ioredis';
import { pause, within } from '../../scripts/harness/processes/wait.js';
import { SEED } from '../run-mode.js';
import { Prng } from '../simulation/world/prng.js';
import { Ledger } from './exactly-once-ledger.js';
import { READY_MS, TestCluster, waitUntilCaughtUp } from './processes.js';

const FAULT_COUNT = Number(process.env.TEST_FAULTS ?? 10);
const NODE_COUNTS = [3, 5];
const CLIENT_COUNT = 50;
const CLIENT_PAUSE_MS_MAX = 600;
/** Clients do not pause just before a fault, so that each has a request in flight. */
const BURST_MS = 300;
const DOWN_MS_MAX = 2_000;
const FROZEN_MS = 5_000;
const STARVED_MS = 3_000;
/** Timeout for one fault round. */
const FAULT_MS_MAX = 600_000;

type Fault = (cluster: TestCluster, victim: number, prng: Prng) => Promise<void>;

const FAULTS = Object.entries<Fault>({
  async killed(cluster, victim, prng) {
    await cluster.node(victim).kill();
    await pause(prng.below(DOWN_MS_MAX));
    await cluster.revive(victim);
  },
  frozen: (cluster, victim) => freeze(cluster, victim, FROZEN_MS),
  async starved(cluster, victim, prng) {
    // Short stops only delay requests. Long ones also make peers suspect the node.
    const stopMsMax = prng.pick([100, 500, 1_500]);
    for (const endMs = performance.now() + STARVED_MS; performance.now() < endMs;) {
      await freeze(cluster, victim, prng.below(stopMsMax));
      await pause(prng.between(2, 20));
    }
  },
});

for (const nodeCount of NODE_COUNTS) {
  test.serial(
    `operations take effect once, and clients of healthy nodes get no error, while one of ${nodeCount} nodes fails`,
    (t) => failInTurn(t, nodeCount),
  );
}

async function failInTurn(t: ExecutionContext, nodeCount: number): Promise<void> {
  const cluster = await TestCluster.start({ nodeCount, hasDefaultTimeouts: true });
  t.teardown(() => cluster.close());
  const prng = new Prng(SEED);
  const rounds: Round[] = [];
  await waitUntilCaughtUp(cluster.ports);
  while (rounds.length < FAULT_COUNT) {
    for (const [name, fault] of FAULTS.slice(0, FAULT_COUNT - rounds.length)) {
      t.timeout(FAULT_MS_MAX);
      const round = new Round(cluster, rounds.length + 1, name, prng.below(nodeCount));
      rounds.push(round);
      await round.run(fault, prng.fork());
      await round.verify();
    }
  }
  // Later faults must not have changed the data of earlier ones.
  for (const round of rounds) await round.verify();
  t.log(
    `${rounds.length} faults, ${rounds.reduce((sum, round) => sum + round.acknowledged, 0)} acknowledged operations`,
  );
  const report = rounds.flatMap((round) => round.report());
  t.true(report.length === 0, [`TEST_SEED=${SEED} TEST_FAULTS=${FAULT_COUNT}`, ...report].join('\n'));
}

/** The load before, during and after one fault. */
class Round {
  acknowledged = 0;
  readonly #ledger: Ledger;
  readonly #errors = new Map<string, number>();
  readonly #violations = new Set<string>();
  #phase: 'before' | 'during' | 'after' = 'before';
  #isOver = false;

  constructor(
    private readonly cluster: TestCluster,
    private readonly number: number,
    private readonly faultName: string,
    private readonly victim: number,
  ) {
    this.#ledger = new Ledger(`${number}`);
  }

  async run(fault: Fault, prng: Prng): Promise<void> {
    const clients = Array.from({ length: CLIENT_COUNT }, (_, client) => this.#runClient(client, prng.fork()));
    try {
      while (this.acknowledged < CLIENT_COUNT && this.#errors.size === 0) await pause(10);
      await pause(BURST_MS);
      this.#phase = 'during';
      await fault(this.cluster, this.victim, prng);
      this.#phase = 'after';
      await this.#caughtUp();
      // Keep the load running while the victim regains leadership of its keys.
      await pause(CLIENT_PAUSE_MS_MAX);
    } finally {
      this.#isOver = true;
    }
    if ((await within(Promise.all(clients), READY_MS)) === undefined) this.#violations.add('a request hangs');
    await this.#caughtUp();
  }

  async verify(): Promise<void> {
    const redis = this.#connect(this.victim);
    for (const violation of await this.#ledger.violations(redis)) this.#violations.add(violation);
    redis.disconnect();
  }

  report(): string[] {
    const lines = [...[...this.#errors].sort().map(([text, count]) => `${count} × ${text}`), ...this.#violations];
    const title = `fault ${this.number}: node ${this.cluster.node(this.victim).port} ${this.faultName}`;
    return lines.length === 0 ? [] : [title, ...lines.map((line) => `  ${line}`)];
  }

  async #runClient(client: number, prng: Prng): Promise<void> {
    const node = client % this.cluster.nodes.length;
    let redis = this.#connect(node);
    while (!this.#isOver) {
      if (redis.status === 'end' && this.#phase === 'after') redis = this.#connect(node);
      if (redis.status !== 'end' || node !== this.victim) await this.#send(redis, client, prng);
      await pause(this.#phase === 'before' ? 0 : prng.below(CLIENT_PAUSE_MS_MAX));
    }
    redis.disconnect();
  }

  async #send(redis: Redis, client: number, prng: Prng): Promise<void> {
    const operation = this.#ledger.choose(prng, client);
    const sentIn = this.#phase;
    try {
      await this.#ledger.send(redis, operation);
      this.acknowledged++;
    } catch (error) {
      if (client % this.cluster.nodes.length === this.victim && this.#phase !== 'before') return;
      const text = `${operation.kind}, sent ${sentIn} the fault: ${error instanceof Error ? error.message : error}`;
      this.#errors.set(text, (this.#errors.get(text) ?? 0) + 1);
    }
  }

  /** The connection is never reopened, so nothing is resent. */
  #connect(node: number): Redis {
    const options = { retryStrategy: () => null, enableReadyCheck: false };
    return new Redis(this.cluster.node(node).port, options).on('error', () => undefined);
  }

  async #caughtUp(): Promise<void> {
    await Promise.all(this.cluster.nodes.map((node) => node.ready(this.cluster.nodes.length - 1, READY_MS)));
    await waitUntilCaughtUp(this.cluster.ports);
  }
}

async function freeze(cluster: TestCluster, victim: number, ms: number): Promise<void> {
  cluster.node(victim).signal('SIGSTOP');
  await pause(ms);
  cluster.node(victim).signal('SIGCONT');
}
