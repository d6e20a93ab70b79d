/**
 * Workload for strict keys. Fifty clients take locks with `SET NX PX`. The others transfer money, set and get values,
 * and append to strings in transactions. The simulator's checkers verify the history, and allow no anomaly under any
 * fault.
 */
import type { Redis } from 'ioredis';
import { checkLocks, type LockHold } from '../../../test/simulation/checkers/leader-checks.js';
import {
  checkLinearizable,
  checkSerializable,
  type ListOp,
  type RegisterOp,
  type Timed,
} from '../../../test/simulation/checkers/linearizability.js';
import type { Prng } from '../../../test/simulation/world/prng.js';
import { pause } from '../../harness/processes/wait.js';
import type { Clients } from './clients.js';
import { saysNothingWritten } from './errors.js';
import { moveByExec, moveByScript } from './transfers.js';
import type { ClientStats } from './workload.js';

export const PREFIX = 'strict:';

const LOCKERS = 50;
const LOCKER_THINKS_MS_MAX = 400;
const OTHERS = 12;
const THINK_MS_MAX = 60;
const HOLD_MS_MAX = 30;
const LOCK_MS = 3_000;
/**
 * How long a client relies on a lock, counted from its request. The rest of `LOCK_MS` is a margin for clock skew
 * between nodes.
 */
const LOCK_VALIDITY_MS = 2_000;
/** Clients switch to new keys at this interval, to keep strings short. */
const KEY_ROTATION_MS = 10_000;
const KEYS = 4;
const LOCKS = Array.from({ length: KEYS }, (_, at) => `${PREFIX}lock:${at}`);
/** A missing account has a balance of 0, so the balances must always sum to 0. */
const ACCOUNTS = Array.from({ length: 6 }, (_, at) => `${PREFIX}purse:${at}`);
const RELEASE = "if redis.call('GET', KEYS[1]) == ARGV[1] then redis.call('DEL', KEYS[1]) end";

export class StrictWorkload {
  readonly #workers: Promise<unknown>;
  readonly #lockHolds: (LockHold & { readonly fence: number | undefined })[] = [];
  readonly #registers: RegisterOp[] = [];
  readonly #lists: ListOp[] = [];
  readonly #failures: string[] = [];
  #moves = 0;
  #sums = 0;
  #lastToken = 0;
  #isStopped = false;

  /** Starts the clients immediately. */
  constructor(
    private readonly clients: Clients,
    private readonly tally: ClientStats,
    private readonly nowMs: () => number,
    prng: Prng,
  ) {
    this.#workers = Promise.all([
      ...Array.from({ length: LOCKERS }, () => this.#worker(prng.fork(), LOCKER_THINKS_MS_MAX, [this.#lock])),
      ...Array.from({ length: OTHERS }, () =>
        this.#worker(prng.fork(), THINK_MS_MAX, [this.#move, this.#sum, this.#register, this.#register, this.#append]),
      ),
    ]);
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#workers;
  }

  /** Returns the number of acknowledged operations of each kind. */
  done(): ReadonlyMap<string, number> {
    const doneOf = (all: readonly Timed[]): number => all.filter(({ outcome }) => outcome === 'done').length;
    return new Map([
      ['locks', this.#lockHolds.length],
      ['transfers', this.#moves],
      ['sums', this.#sums],
      ['gets and sets', doneOf(this.#registers)],
      ['transactions that read and append', doneOf(this.#lists)],
    ]);
  }

  /** Checks the history against the final state. Call only after the cluster has converged. */
  async violations(): Promise<string[]> {
    const [client] = this.clients.connected();
    const final = new Map<string, readonly string[]>();
    for (const key of new Set(this.#lists.flatMap(({ seen, added }) => [...seen.keys(), ...added.keys()]))) {
      final.set(key, tokensOf(await client.get(key)));
    }
    this.#checkSum(await client.mget(ACCOUNTS));
    await pause(LOCK_MS);
    for (const key of LOCKS) if ((await client.set(key, 'last', 'NX')) === null) this.#failures.push(`stuck: ${key}`);
    const idle = [...this.done()].flatMap(([what, count]) => (count > 0 ? [] : `no ${what} were acknowledged`));
    return [
      ...this.#failures,
      ...checkLocks(this.#lockHolds),
      ...this.#fenceViolations(),
      ...checkLinearizable(this.#registers),
      ...checkSerializable(this.#lists, final),
      ...idle,
    ];
  }

  async #worker(
    prng: Prng,
    thinkMsMax: number,
    actions: readonly ((client: Redis, prng: Prng) => Promise<void>)[],
  ): Promise<void> {
    while (!this.#isStopped) {
      await pause(prng.below(thinkMsMax));
      const connected = this.clients.connected();
      if (connected.length > 0) await prng.pick(actions).call(this, prng.pick(connected), prng);
    }
  }

  async #lock(client: Redis, prng: Prng): Promise<void> {
    const [key, value] = [prng.pick(LOCKS), this.#token()];
    const { by, start, end, outcome, reply } = await this.#timed(client, () =>
      client.set(key, value, 'PX', LOCK_MS, 'NX'),
    );
    if (reply === 'OK') {
      const fence = await this.#timed(client, () => client.call('DYNAMO', 'FENCE', key, value));
      await pause(prng.below(HOLD_MS_MAX));
      const untilUs = Math.min(this.#nowUs, start + LOCK_VALIDITY_MS * 1000);
      if (untilUs > end)
        this.#lockHolds.push({ key, by, fromUs: end, untilUs, fence: Number(fence.reply) || undefined });
    }
    if (reply === 'OK' || outcome === 'unknown') await this.#timed(client, () => client.eval(RELEASE, 1, key, value));
  }

  async #move(client: Redis, prng: Prng): Promise<void> {
    const move = prng.pick([moveByExec, moveByScript]);
    const { outcome } = await this.#timed(client, () =>
      move(client, prng.pick(ACCOUNTS), prng.pick(ACCOUNTS), prng.between(1, 100)),
    );
    if (outcome === 'done') this.#moves++;
  }

  async #sum(client: Redis): Promise<void> {
    const { reply } = await this.#timed(client, () => client.mget(ACCOUNTS));
    if (reply !== undefined) this.#checkSum(reply);
  }

  #checkSum(values: readonly (string | null)[]): void {
    const sum = values.reduce((all, value) => all + Number(value), 0);
    this.#sums++;
    if (sum !== 0) this.#failures.push(`wrong sum: ${sum} at ${this.#nowUs} µs`);
  }

  async #register(client: Redis, prng: Prng): Promise<void> {
    const [key, token, writes] = [this.#key('value', prng), this.#token(), prng.chance(0.4)];
    const ended = await this.#timed(client, () => (writes ? client.set(key, token) : client.get(key)));
    this.#registers.push({ ...ended, key, writes, value: writes ? token : (ended.reply ?? '') });
  }

  async #append(client: Redis, prng: Prng): Promise<void> {
    const keys = [...new Set([this.#key('text', prng), this.#key('text', prng)])];
    const added = new Map(keys.filter(() => prng.chance(0.5)).map((key) => [key, this.#token()]));
    const commands = [
      ...keys.map((key) => ['get', key]),
      ...Array.from(added, ([key, token]) => ['append', key, `${token} `]),
    ];
    const { reply, ...ended } = await this.#timed(client, async () => {
      const replies = (await client.multi(commands).exec()) ?? [];
      for (const [error] of replies) if (error !== null) throw error;
      return replies;
    });
    this.#lists.push({ ...ended, seen: new Map(keys.map((key, at) => [key, tokensOf(reply?.[at][1])])), added });
  }

  #fenceViolations(): string[] {
    const fenced = this.#lockHolds
      .filter(({ fence }) => fence !== undefined)
      .sort((one, other) => one.fromUs - other.fromUs);
    return [...Map.groupBy(fenced, ({ key }) => key).values()].flatMap((holds) =>
      holds.flatMap(({ key, fromUs, fence = 0 }, at) =>
        fence > (holds[at - 1]?.fence ?? 0) ? [] : `fencing token did not increase: ${key} at ${fromUs} µs`,
      ),
    );
  }

  #key(kind: string, prng: Prng): string {
    return `${PREFIX}${kind}:${Math.floor(this.nowMs() / KEY_ROTATION_MS)}:${prng.below(KEYS)}`;
  }

  #token(): string {
    return `${++this.#lastToken}`;
  }

  async #timed<T>(client: Redis, send: () => Promise<T>): Promise<Timed & { readonly reply?: T }> {
    const [by, start] = [`${client.options.port}`, this.#nowUs];
    this.tally.ops++;
    try {
      const reply = await send();
      return { by, start, end: this.#nowUs, outcome: 'done', reply };
    } catch (error) {
      const message = error instanceof Error ? error.message : String(error);
      this.tally.failed(message);
      return { by, start, end: this.#nowUs, outcome: saysNothingWritten(message) ? 'nothing' : 'unknown' };
    }
  }

  get #nowUs(): number {
    return Math.round(this.nowMs() * 1000);
  }
}

function tokensOf(text: unknown): string[] {
  return typeof text === 'string' ? text.split(' ').slice(0, -1) : [];
}
