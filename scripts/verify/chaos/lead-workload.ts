/**
 * Clients that need one order of what they do. They move money by `WATCH` and `EXEC`, append to strings, count by a script that reads and
 * writes, and take locks by `SET NX`. The simulator's checker judges what comes of it.
 */
import type { Redis } from 'ioredis';
import {
  type Deed,
  END_OF_TOKEN,
  type Holding,
  type Outcome,
  sharedLocks,
  wrongDeeds,
} from '../../../test/simulation/lead-record.js';
import type { Prng } from '../../../test/simulation/prng.js';
import { pause } from '../../harness/processes/wait.js';
import type { Clients } from './clients.js';
import { saysNothingWritten } from './errors.js';
import type { Tally } from './workload.js';

const LANES = 15;
const THINK_MS_MAX = 40;
const HOLD_MS_MAX = 20;
const AGAIN_MS = 50;
/** Of each kind. */
const KEYS = 4;
/** After this long the clients take other keys. So strings stay short, and a lock that was taken too late for its client holds up nobody. */
const KEYS_MS = 20_000;
/** A missing one has no money, so the sum is 0. */
const ACCOUNTS = ['purse:0', 'purse:1', 'purse:2', 'purse:3', 'purse:4'];
const INCREMENT = "local n = (redis.call('GET', KEYS[1]) or 0) + 1; redis.call('SET', KEYS[1], n); return n";
const RELEASE = "if redis.call('GET', KEYS[1]) == ARGV[1] then redis.call('DEL', KEYS[1]) end";

export class LeadWorkload {
  readonly #clients: Clients;
  readonly #tally: Tally;
  readonly #nowMs: () => number;
  readonly #lanes: Promise<unknown>;
  readonly #deeds: Deed[] = [];
  readonly #holdings: Holding[] = [];
  readonly #wrongSums: string[] = [];
  #moves = 0;
  #lastToken = 0;
  #isOver = false;

  /** The clients begin at once. */
  constructor(clients: Clients, tally: Tally, nowMs: () => number, prng: Prng) {
    this.#clients = clients;
    this.#tally = tally;
    this.#nowMs = nowMs;
    this.#lanes = Promise.all(Array.from({ length: LANES }, () => this.#lane(prng.fork())));
  }

  async stop(): Promise<void> {
    this.#isOver = true;
    await this.#lanes;
  }

  /** How often each thing was acknowledged. */
  done(): ReadonlyMap<string, number> {
    const countOf = (kind: Deed['kind']): number =>
      this.#deeds.filter((deed) => deed.kind === kind && deed.outcome === 'done').length;
    return new Map([
      ['transfers', this.#moves],
      ['appends', countOf('append')],
      ['increments', countOf('increment')],
      ['locks', this.#holdings.length],
    ]);
  }

  /** For a cluster that has healed. */
  async violations(): Promise<string[]> {
    const [client] = this.#clients.connected();
    const final = new Map<string, string>();
    for (const key of new Set(this.#deeds.map(({ key }) => key))) final.set(key, (await client.get(key)) ?? '');
    await this.#sum(client);
    const idle = [...this.done()].flatMap(([what, count]) => (count > 0 ? [] : `no ${what} were acknowledged`));
    return [...wrongDeeds(this.#deeds, final), ...sharedLocks(this.#holdings), ...this.#wrongSums, ...idle];
  }

  async #lane(prng: Prng): Promise<void> {
    // `WATCH` needs connections that nobody else uses.
    const own = new Map<Redis, Redis>();
    while (!this.#isOver) {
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
    const key = `${Math.floor(this.#nowMs() / KEYS_MS)}:${prng.below(KEYS)}`;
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

  async #add(client: Redis, kind: Deed['kind'], key: string): Promise<void> {
    const [token, by, startUs] = [`${++this.#lastToken}${END_OF_TOKEN}`, `${client.options.port}`, this.#nowUs];
    let told = '';
    const outcome = await this.#outcomeOf(async () => {
      told = `${await (kind === 'append' ? client.append(key, token) : client.eval(INCREMENT, 1, key))}`;
    });
    this.#deeds.push({ kind, key, token, by, startUs, endUs: this.#nowUs, outcome, told });
  }

  async #lock(client: Redis, key: string, prng: Prng): Promise<void> {
    const value = `${++this.#lastToken}`;
    let isTaken = false;
    const outcome = await this.#outcomeOf(async () => {
      isTaken = (await client.set(key, value, 'NX')) === 'OK';
    });
    if (isTaken) {
      const fromUs = this.#nowUs;
      await pause(prng.below(HOLD_MS_MAX));
      this.#holdings.push({ key, by: `${client.options.port}`, fromUs, untilUs: this.#nowUs });
    }
    if (isTaken || outcome === 'unknown') await this.#release(key, value, prng);
  }

  async #release(key: string, value: string, prng: Prng): Promise<void> {
    for (; !this.#isOver; await pause(AGAIN_MS)) {
      const connected = this.#clients.connected();
      if (connected.length === 0) continue;
      if ((await this.#outcomeOf(() => prng.pick(connected).eval(RELEASE, 1, key, value))) === 'done') return;
    }
  }

  async #outcomeOf(ask: () => Promise<unknown>): Promise<Outcome> {
    this.#tally.ops++;
    try {
      await ask();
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
