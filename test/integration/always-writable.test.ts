import test from 'ava';
import { Redis } from 'ioredis';
import { waitUntil } from '../../scripts/harness/processes/wait.js';
import { longTest } from '../long-test.js';
import { byMode } from '../run-mode.js';
import { DEFAULT_PEER_TIMEOUT, READY_MS, TestCluster } from './processes.js';

const TIMEOUT_MS = 180_000;
const CLIENTS_PER_NODE = byMode(2, 8);
/** Rounds that each client runs after the node fails. The first ones start before the failure is detected. */
const ROUNDS_AFTER = byMode(20, 100);

for (const signal of ['SIGKILL', 'SIGSTOP'] as const) {
  test.serial(`clients of the other nodes see no error while one of three gets ${signal}`, async (t) => {
    const cluster = await TestCluster.start({ args: signal === 'SIGSTOP' ? DEFAULT_PEER_TIMEOUT : [] });
    t.teardown(() => cluster.close());
    const load = new Load([cluster.node(1).port, cluster.node(2).port]);
    t.teardown(() => load.close());
    await waitUntil('all clients are running', READY_MS, () => load.roundsMin >= 10 || `${load.roundsMin} rounds`);
    cluster.node(0).signal(signal);
    const enough = load.roundsMax + ROUNDS_AFTER;
    await waitUntil(
      'the clients make progress',
      TIMEOUT_MS,
      () => load.roundsMin >= enough || `${load.roundsMin} rounds`,
    );
    await load.end();
    t.log(`the longest of ${load.requests} requests took ${Math.round(load.longestMs)} ms`);
    t.deepEqual(load.errors, []);
    t.deepEqual(load.wrong, []);
  });
}

longTest('with W = 2, SET succeeds while two of five nodes are up and fails with only one', async (t) => {
  const cluster = await TestCluster.start({ nodeCount: 5 });
  t.teardown(() => cluster.close());
  const client = new Redis(cluster.node(4).port);
  t.teardown(() => client.disconnect());
  for (const index of [0, 1, 2]) await cluster.node(index).kill();
  for (let i = 0; i < 100; i++) t.is(await client.set(`k${i}`, 'v'), 'OK');
  await cluster.node(3).kill();
  await waitUntil('the failure is detected', TIMEOUT_MS, async () => {
    const info = await client.info('dynamo');
    return info.includes('nodes_reachable:1\r\n') || 'not yet';
  });
  await t.throwsAsync(client.set('k', 'v'), { message: /^NOREPLICAS 1 of 2 .* nothing was written/ });
  await t.throwsAsync(client.get('k'), { message: /^CLUSTERDOWN 1 of 2/ });
});

longTest('an INCR that a replica does not acknowledge fails with INDOUBT and is applied at most once', async (t) => {
  const cluster = await TestCluster.start({ args: [...DEFAULT_PEER_TIMEOUT, '--w', '3', '--sloppy', 'no'] });
  t.teardown(() => cluster.close());
  const client = new Redis(cluster.node(0).port);
  t.teardown(() => client.disconnect());
  let added = 0;
  const adding = (async (): Promise<never> => {
    for (;;) added = await client.incr('count');
  })();
  const failing = t.throwsAsync(adding, { message: /^INDOUBT .* may still persist$/ });
  await waitUntil('the first INCR succeeds', READY_MS, () => added > 0 || 'not yet');
  // Stall a node other than the leader, because the origin node can determine that a stalled leader wrote nothing.
  const last = new Redis(cluster.node(2).port);
  t.teardown(() => last.disconnect());
  const replica = cluster.node(/coordinated_modifies:0\b/.test(await last.info('everything')) ? 2 : 1);
  // An INCR is in flight now, or will be before the node is marked down.
  replica.signal('SIGSTOP');
  await failing;
  replica.signal('SIGCONT');
  let count = 0;
  await waitUntil('all nodes answer', TIMEOUT_MS, async () => {
    const reply = await client.incrby('count', 0).catch((error: unknown) => String(error));
    count = Number(reply);
    return typeof reply === 'number' || reply;
  });
  t.true(count === added || count === added + 1, `${count} after ${added}`);
});

longTest('with W = 1, the last surviving node accepts SET', async (t) => {
  const cluster = await TestCluster.start({ args: ['--w', '1', '--r', '1'] });
  t.teardown(() => cluster.close());
  for (const index of [0, 1]) await cluster.node(index).kill();
  const client = new Redis(cluster.node(2).port);
  t.teardown(() => client.disconnect());
  for (let i = 0; i < 100; i++) t.is(await client.set(`k${i}`, 'v', 'NX'), 'OK');
  t.is(await client.get('k7'), 'v');
});

/** Clients that loop over SET, GET, SET NX and DEL on their own keys until stopped. */
class Load {
  readonly errors: string[] = [];
  readonly wrong: string[] = [];
  requests = 0;
  longestMs = 0;
  readonly #rounds: number[] = [];
  readonly #clients: Redis[];
  readonly #work: Promise<void>[];
  #ending = false;

  constructor(ports: readonly number[]) {
    this.#clients = ports.flatMap((port) => Array.from({ length: CLIENTS_PER_NODE }, () => new Redis(port)));
    this.#work = this.#clients.map((client, index) => this.#run(client, index));
  }

  get roundsMin(): number {
    return Math.min(...this.#rounds);
  }

  get roundsMax(): number {
    return Math.max(...this.#rounds);
  }

  async end(): Promise<void> {
    this.#ending = true;
    await Promise.all(this.#work);
  }

  close(): void {
    this.#ending = true;
    for (const client of this.#clients) client.disconnect();
  }

  async #run(client: Redis, index: number): Promise<void> {
    this.#rounds[index] = 0;
    for (let round = 0; !this.#ending; round++) {
      const key = `client${index}:${round}`;
      await this.#expect(`SET ${key}`, 'OK', () => client.set(key, round));
      await this.#expect(`GET ${key}`, String(round), () => client.get(key));
      await this.#expect(`SET ${key} NX`, null, () => client.set(key, 'second', 'NX'));
      await this.#expect(`DEL ${key}`, 1, () => client.del(key));
      await this.#expect(`SET ${key} NX`, 'OK', () => client.set(key, 'again', 'NX'));
      this.#rounds[index] = round + 1;
    }
  }

  async #expect(what: string, expected: unknown, send: () => Promise<unknown>): Promise<void> {
    const startedMs = performance.now();
    try {
      const reply = await send();
      if (reply !== expected) this.wrong.push(`${what}: ${String(reply)}`);
    } catch (error) {
      this.errors.push(`${what}: ${error instanceof Error ? error.message : String(error)}`);
    }
    this.requests++;
    this.longestMs = Math.max(this.longestMs, performance.now() - startedMs);
  }
}
