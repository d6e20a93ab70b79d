/**
 * A workload that depends on operations being serialized: money transfers with `WATCH` and `EXEC`, string appends, a
 * read-modify-write counter script, and `SET NX` locks. The simulator's checker verifies the history.
 */
import type { Redis } from 'ioredis';
import {
  checkLocks,
  checkOperations,
  END_OF_TOKEN,
  type LockHold,
  type Operation,
  type Outcome,
} from '../../../test/simulation/checkers/leader-checks.js';
import type { Prng } from '../../../test/simulation/world/prng.js';
import { pause } from '../../harness/processes/wait.js';
import type { Clients } from './clients.js';
import { saysNothingWritten } from './errors.js';
import type { ClientStats } from './workload.js';

const WORKERS = 15;
const THINK_MS_MAX = 40;
const HOLD_MS_MAX = 20;
const RETRY_DELAY_MS = 50;
/** Number of keys per kind of operation. */
const KEYS = 4;
/**
 * Clients switch to new keys at this interval. This keeps strings short, and stops a lock granted after its client
 * timed out from blocking others indefinitely.
 */
const KEY_ROTATION_MS = 20_000;
/** A missing account has a balance of 0, so the balances must always sum to 0. */
const ACCOUNTS = ['purse:0', 'purse:1', 'purse:2', 'purse:3', 'purse:4'];
const INCREMENT = "local n = (redis.call('GET', KEYS[1]) or 0) + 1; redis.call('SET', KEYS[1], n); return n";
const RELEASE = "if redis.call('GET', KEYS[1]) == ARGV[1] then redis.call('DEL', KEYS[1]) end";

export class LeaderWorkload {
  readonly #clients: Clients;
  readonly #tally: ClientStats;
  readonly #nowMs: () => number;
  readonly #workers: Promise<unknown>;
  readonly #operations: Operation[] = [];
  readonly #lockHolds: LockHold[] = [];
  readonly #wrongSums: string[] = [];
  #moves = 0;
  #lastToken = 0;
  #isStopped = false;

  /** Starts the clients immediately. */
  constructor(clients: Clients, tally: ClientStats, nowMs: () => number, prng: Prng) {
    this.#clients = clients;
    this.#tally = tally;
    this.#nowMs = nowMs;
    this.#workers = Promise.all(Array.from({ length: WORKERS }, () => this.#worker(prng.fork())));
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#workers;
  }

  /** Returns the number of acknowledged operations of each kind. */
  done(): ReadonlyMap<string, number> {
    const countOf = (kind: Operation['kind']): number =>
      this.#operations.filter((operation) => operation.kind === kind && operation.outcome === 'done').length;
    return new Map([
      ['transfers', this.#moves],
      ['appends', countOf('append')],
      ['increments', countOf('increment')],
      ['locks', this.#lockHolds.length],
    ]);
  }

  /** Checks the history against the final state. Call only after the cluster has converged. */
  async violations(): Promise<string[]> {
    const [client] = this.#clients.connected();
    const final = new Map<string, string>();
    for (const key of new Set(this.#operations.map(({ key }) => key))) final.set(key, (await client.get(key)) ?? '');
    await this.#sum(client);
    const idle = [...this.done()].flatMap(([what, count]) => (count > 0 ? [] : `no ${what} were acknowledged`));
    return [...checkOperations(this.#operations, final), ...checkLocks(this.#lockHolds), ...this.#wrongSums, ...idle];
  }

  async #worker(prng: Prng): Promise<void> {
    // `WATCH` needs dedicated connections.
    const own = new Map<Redis, Redis>();
    while (!this.#isStopped) {
      await pause(prng.below(THINK_MS_MAX));
      const connected = this.#clients.connected();
      if (connected.length === 0) continue;
      const shared = prng.pick(connected);
      const client = own.get(shared) ?? shared.duplicate().on('error', () => undefined);
      own.set(shared, client);
      if (client.status === 'ready') await this.#step(client, prng);
    }
    for (const client of own.values()) client.disconnect();
  }

  #step(client: Redis, prng: Prng): Promise<unknown> {
    const key = `${Math.floor(this.#nowMs() / KEY_ROTATION_MS)}:${prng.below(KEYS)}`;
    return prng.pick<() => Promise<unknown>>([
      () => this.#clients.transfers.pass(() => this.#outcomeOf(() => this.#move(client, prng))),
      () => this.#outcomeOf(() => this.#sum(client)),
      () => this.#add(client, 'append', `text:${key}`),
      () => this.#add(client, 'increment', `number:${key}`),
      () => this.#lock(client, `lock:${key}`, prng),
    ])();
  }

  async #move(client: Redis, prng: Prng): Promise<void> {
    const from = prng.pick(ACCOUNTS);
    const to = prng.pick(ACCOUNTS.filter((other) => other !== from));
    await client.watch(from, to);
    const [has, other] = (await client.mget(from, to)).map(Number);
    const moved = await client
      .multi()
      .set(from, has - 1)
      .set(to, other + 1)
      .exec();
    if (moved !== null) this.#moves++;
  }

  async #sum(client: Redis): Promise<void> {
    await client.unwatch();
    const [[error, values]] = (await client.multi().mget(ACCOUNTS).exec()) ?? [[null, undefined]];
    if (!Array.isArray(values)) throw error ?? new Error('EXEC has not run, although nothing was watched');
    const sum = values.reduce((all, value) => all + Number(value), 0);
    if (sum !== 0) this.#wrongSums.push(`wrong sum: ${sum} at ${client.options.port}, at ${this.#nowUs} µs`);
  }

  async #add(client: Redis, kind: Operation['kind'], key: string): Promise<void> {
    const [token, by, startUs] = [`${++this.#lastToken}${END_OF_TOKEN}`, `${client.options.port}`, this.#nowUs];
    let reply = '';
    const outcome = await this.#outcomeOf(async () => {
      reply = `${await (kind === 'append' ? client.append(key, token) : client.eval(INCREMENT, 1, key))}`;
    });
    this.#operations.push({ kind, key, token, by, startUs, endUs: this.#nowUs, outcome, reply });
  }

  async #lock(client: Redis, key: string, prng: Prng): Promise<void> {
    const value = `${++this.#lastToken}`;
    let isAcquired = false;
    const outcome = await this.#outcomeOf(async () => {
      isAcquired = (await client.set(key, value, 'NX')) === 'OK';
    });
    if (isAcquired) {
      const fromUs = this.#nowUs;
      await pause(prng.below(HOLD_MS_MAX));
      this.#lockHolds.push({ key, by: `${client.options.port}`, fromUs, untilUs: this.#nowUs });
    }
    if (isAcquired || outcome === 'unknown') await this.#release(key, value, prng);
  }

  async #release(key: string, value: string, prng: Prng): Promise<void> {
    for (; !this.#isStopped; await pause(RETRY_DELAY_MS)) {
      const connected = this.#clients.connected();
      if (connected.length === 0) continue;
      if ((await this.#outcomeOf(() => prng.pick(connected).eval(RELEASE, 1, key, value))) === 'done') return;
    }
  }

  async #outcomeOf(send: () => Promise<unknown>): Promise<Outcome> {
    this.#tally.ops++;
    try {
      await send();
      return 'done';
    } catch (error) {
      const message = error instanceof Error ? error.message : String(error);
      this.#tally.failed(message);
      return saysNothingWritten(message) ? 'nothing' : 'unknown';
    }
  }

  get #nowUs(): number {
    return Math.round(this.#nowMs() * 1000);
  }
}
