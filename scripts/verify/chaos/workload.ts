/**
 * The main chaos workload. Each worker sends one command at a time through a random connected node and records the
 * outcome.
 *
 * | keys | written by | purpose |
 * |---|---|---|
 * | `once:…` | a single SET | no later write can hide a loss |
 * | `set:…` | sequential SETs of one worker | the last value is known |
 * | `shared:…` | SETs and DELs of all workers | concurrent writes |
 * | `cart:…` | SETs with context tokens of all workers | client-side sibling merges |
 * | `count:…` | INCRBYs of all workers | no increment is lost |
 * | `account:…` | transfers of all workers, by `MULTI` or script | transactions are atomic |
 * | `set-of:…` | SADDs and SREMs of all workers | no member is lost as sets grow large |
 * | `tally:…` | HINCRBYs of all workers | no field increment is lost |
 * | `churn:…` | one worker's SETs, DELs and expiring SETs | tombstones reaped during outages |
 */
import type { Redis } from 'ioredis';
import { siblings } from '../../../server/client/ioredis.js';
import type { Prng } from '../../../test/simulation/world/prng.js';
import { pause } from '../../harness/processes/wait.js';
import type { Clients } from './clients.js';
import { type ErrorKind, errorKind, saysNothingWritten } from './errors.js';
import { idIn, itemsIn, type Ledger, valueFrom, type Write } from './ledger.js';
import { moveByExec, moveByScript } from './transfers.js';

const SET_KEYS_PER_WORKER = 20;
const SHARED_KEYS = 60;
const CART_KEYS = 60;
const COUNT_KEYS = 12;
const SETS = 6;
/** Bytes of padding per member, so that sets quickly become large collections. */
const MEMBER_PADDING = 60;
const AMOUNT_MAX = 9;
const ACCOUNTS = 8;
const CART_ITEMS_MAX = 16;
const CHURN_KEYS_PER_WORKER = 10;
/**
 * Workers switch to new churn keys at this interval and only read the old ones, so that a resurrected value stays
 * visible.
 */
const CHURN_MS = 8000;
const PADDING_MAX = 300;
const LONG_PADDING = 20_000;
const THINK_MS_MAX = 30;
const RECONNECT_WAIT_MS = 50;
/** The hash field that clients increment. */
export const COUNTER_FIELD = 'sum';
/** TTL of a `fleeting` write. */
export const SHORT_TTL_MS = 300;

const STEPS = [
  ...(['once', 'set', 'shared', 'delete shared', 'cart', 'add', 'read', 'move', 'move by script'] as const),
  ...(['gather', 'take out', 'tally'] as const),
  ...(['churn', 'delete churn', 'fleeting churn', 'read churn'] as const),
];
type Step = (typeof STEPS)[number];

/** The percentage of each kind of operation in a workload. */
export type Mix = Readonly<Partial<Record<Step, number>>>;

/** Keys of every kind, with new keys created continuously. */
export const ALL_KEYS: Mix = {
  ...{ gather: 8, 'take out': 2, tally: 3 },
  ...{ once: 13, set: 10, shared: 10, 'delete shared': 3, cart: 20, add: 10, read: 13 },
  ...{ move: 4, 'move by script': 4 },
};
/** A small set of keys that are written, deleted and read all the time. */
export const FEW_KEYS: Mix = {
  ...{ churn: 30, 'delete churn': 25, 'fleeting churn': 5, 'read churn': 25 },
  ...{ shared: 4, 'delete shared': 3, add: 5, read: 3 },
};

/** A few keys that are written, deleted and read through all nodes. */
export const SHARED_KEYS_ONLY: Mix = { shared: 45, 'delete shared': 5, read: 50 };

/** Client-side statistics for the report. */
export class ClientStats {
  ops = 0;
  acknowledged = 0;
  readonly errors = new Map<ErrorKind, number>();
  /** The first ten error messages that no fault explains. */
  readonly unexpected: string[] = [];
  /** The highest latency of a successful request, and when that request was sent, in ms since the run began. */
  longestMs = 0;
  longestAtMs = 0;
  /** Like `longestMs`, but only for nodes that had no fault during the request. */
  longestHealthyMs = 0;
  longestHealthyAtMs = 0;

  failed(message: string): void {
    const kind = errorKind(message);
    this.errors.set(kind, (this.errors.get(kind) ?? 0) + 1);
    if (kind.allowed === undefined && this.unexpected.length < 10) this.unexpected.push(message);
  }
}

export class Workload {
  readonly tally = new ClientStats();
  readonly ledger: Ledger;
  readonly #clients: Clients;
  readonly #nowMs: () => number;
  readonly #healthySinceMs: (port: number) => number;
  #isStopped = false;
  #workers: Promise<unknown> = Promise.resolve();
  #onceCount = 0;

  /**
   * `nowMs` returns the time since the run began. `healthySinceMs` returns when a node's last fault ended, or Infinity
   * during a fault.
   */
  constructor(ledger: Ledger, clients: Clients, nowMs: () => number, healthySinceMs: (port: number) => number) {
    this.ledger = ledger;
    this.#clients = clients;
    this.#nowMs = nowMs;
    this.#healthySinceMs = healthySinceMs;
  }

  start(workerCount: number, mix: Mix, prng: Prng): void {
    const workers = Array.from({ length: workerCount }, (_, index) => this.#worker(index, mix, prng.fork()));
    this.#workers = Promise.all(workers);
  }

  /** Stops sending commands and waits for those in flight. Rejects if a worker threw. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#workers;
  }

  async #worker(index: number, mix: Mix, prng: Prng): Promise<void> {
    while (!this.#isStopped) {
      const clients = this.#clients.connected();
      if (clients.length === 0) {
        await pause(RECONNECT_WAIT_MS);
        continue;
      }
      await this.#step(pickStep(mix, prng), index, prng.pick(clients), prng);
      await pause(prng.below(THINK_MS_MAX));
    }
  }

  #step(step: Step, worker: number, client: Redis, prng: Prng): Promise<unknown> {
    switch (step) {
      case 'once':
        return this.#set(client, `once:${this.#onceCount++}`, prng);
      case 'set':
        return this.#set(client, `set:${worker}:${prng.below(SET_KEYS_PER_WORKER)}`, prng);
      case 'shared':
        return this.#set(client, sharedKey(prng), prng);
      case 'delete shared':
        return this.#delete(client, sharedKey(prng));
      case 'cart':
        return this.#updateCart(client, `cart:${prng.below(CART_KEYS)}`, prng);
      case 'add':
        return this.#add(client, `count:${prng.below(COUNT_KEYS)}`, prng.between(1, AMOUNT_MAX));
      case 'read':
        return this.#read(client, this.#onceCount > 0 && prng.chance(0.5) ? this.#onceKey(prng) : sharedKey(prng));
      case 'move':
        return this.#clients.transfers.pass(() => this.#move(client, moveByExec, prng));
      case 'move by script':
        return this.#clients.transfers.pass(() => this.#move(client, moveByScript, prng));
      case 'gather':
        return this.#gather(client, `set-of:${prng.below(SETS)}`);
      case 'take out':
        return this.#removeMember(client, `set-of:${prng.below(SETS)}`, prng);
      case 'tally':
        return this.#incrementField(client, `tally:${prng.below(COUNT_KEYS)}`, prng.between(1, AMOUNT_MAX));
      case 'churn':
        return this.#set(client, this.#churnKey(worker, prng), prng);
      case 'delete churn':
        return this.#delete(client, this.#churnKey(worker, prng));
      case 'fleeting churn':
        return this.#setWithTtl(client, this.#churnKey(worker, prng));
      case 'read churn':
        return this.#read(client, this.#oldChurnKey(worker, prng));
    }
  }

  async #set(client: Redis, key: string, prng: Prng): Promise<void> {
    const write = this.ledger.begin(key, 'set', portOf(client), this.#nowMs());
    const padding = prng.chance(0.01) ? LONG_PADDING : prng.below(PADDING_MAX);
    await this.#write(write, () => client.set(key, valueFrom(write.id, 'x'.repeat(padding))));
  }

  async #setWithTtl(client: Redis, key: string): Promise<void> {
    const write = this.ledger.begin(key, 'fleeting', portOf(client), this.#nowMs());
    await this.#write(write, () => client.set(key, valueFrom(write.id, ''), 'PX', SHORT_TTL_MS));
  }

  async #add(client: Redis, key: string, amount: number): Promise<void> {
    const addition = this.ledger.beginAddition(key, amount, portOf(client), this.#nowMs());
    await this.#write(addition, () => client.incrby(key, amount));
  }

  async #gather(client: Redis, key: string): Promise<void> {
    const write = this.ledger.beginMember(key, portOf(client), this.#nowMs());
    await this.#write(write, () => client.sadd(key, memberOf(write.id)));
  }

  async #removeMember(client: Redis, key: string, prng: Prng): Promise<void> {
    const added = this.ledger.membersOf(key).filter(({ outcome }) => outcome === 'acknowledged');
    if (added.length === 0) return;
    const { id } = prng.pick(added);
    this.ledger.removedMembers.add(id);
    await this.#measured(portOf(client), () => client.srem(key, memberOf(id)));
  }

  async #incrementField(client: Redis, key: string, amount: number): Promise<void> {
    const addition = this.ledger.beginAddition(key, amount, portOf(client), this.#nowMs(), true);
    await this.#write(addition, () => client.hincrby(key, COUNTER_FIELD, amount));
  }

  async #move(client: Redis, move: typeof moveByExec, prng: Prng): Promise<void> {
    const from = prng.below(ACCOUNTS);
    const to = (from + prng.between(1, ACCOUNTS - 1)) % ACCOUNTS;
    const transfer = this.ledger.beginTransfer(`account:${from}`, `account:${to}`, portOf(client), this.#nowMs());
    await this.#write(transfer, () => move(client, transfer.key, transfer.to, transfer.amount));
  }

  async #delete(client: Redis, key: string): Promise<void> {
    const write = this.ledger.begin(key, 'delete', portOf(client), this.#nowMs());
    const deleted = await this.#write(write, () => client.del(key));
    if (deleted === 0) write.outcome = 'without effect';
  }

  /** Reads a cart and writes it back changed, once or twice: the second time with the token of the first reply. */
  async #updateCart(client: Redis, key: string, prng: Prng): Promise<void> {
    const read = await this.#measured(portOf(client), () => siblings(client).read(key));
    if (read === undefined) return;
    let { token, values } = read.reply;
    for (let left = prng.between(1, 2); left > 0; left--) {
      const items = [...new Set(values.flatMap(itemsIn))].sort();
      const isFull = items.length >= CART_ITEMS_MAX;
      const removed = isFull || (items.length > 0 && prng.chance(0.2)) ? [prng.pick(items)] : [];
      const write = this.ledger.beginCart(key, items, removed, portOf(client), this.#nowMs());
      const value = valueFrom(write.id, write.items.join(','));
      const written = await this.#write(write, () => client.call('SET', key, value, 'CONTEXT', token));
      if (typeof written !== 'string') return;
      token = written;
      values = [value];
    }
  }

  /** Runs a plain GET and checks that the returned value was written to this key. */
  async #read(client: Redis, key: string): Promise<void> {
    const startMs = this.#nowMs();
    const read = await this.#measured(portOf(client), () => client.get(key));
    if (read === undefined) return;
    const value = read.reply;
    const id = typeof value === 'string' ? idIn(value) : undefined;
    this.ledger.reads.push({ key, id, port: portOf(client), startMs, endMs: this.#nowMs() });
    if (typeof value !== 'string') return;
    if (!this.ledger.writesOf(key).some(({ id }) => id === idIn(value))) {
      this.tally.failed(`a value from nowhere was read: ${key} is ${value.slice(0, 60)}`);
    }
  }

  #onceKey(prng: Prng): string {
    return `once:${prng.below(this.#onceCount)}`;
  }

  #churnKey(worker: number, prng: Prng): string {
    return churnKey(worker, Math.floor(this.#nowMs() / CHURN_MS), prng);
  }

  /** Picks a churn key from the current or an earlier generation. */
  #oldChurnKey(worker: number, prng: Prng): string {
    return churnKey(worker, prng.below(Math.floor(this.#nowMs() / CHURN_MS) + 1), prng);
  }

  /** Runs a write and records its outcome. Returns the reply if the write was acknowledged. */
  async #write(write: Write, run: () => Promise<unknown>): Promise<unknown> {
    const done = await this.#measured(write.port, run, (message) => {
      write.outcome = saysNothingWritten(message) ? 'refused' : 'unknown';
    });
    if (done === undefined) return undefined;
    write.outcome = 'acknowledged';
    write.endMs = this.#nowMs();
    this.tally.acknowledged++;
    return done.reply;
  }

  async #measured<Reply>(
    port: number,
    run: () => Promise<Reply>,
    onError?: (message: string) => void,
  ): Promise<{ reply: Reply } | undefined> {
    const startMs = this.#nowMs();
    this.tally.ops++;
    try {
      const reply = await run();
      const tookMs = this.#nowMs() - startMs;
      if (tookMs > this.tally.longestMs) {
        this.tally.longestMs = tookMs;
        this.tally.longestAtMs = startMs;
      }
      if (tookMs > this.tally.longestHealthyMs && this.#healthySinceMs(port) <= startMs) {
        this.tally.longestHealthyMs = tookMs;
        this.tally.longestHealthyAtMs = startMs;
      }
      return { reply };
    } catch (error) {
      const message = error instanceof Error ? error.message : String(error);
      onError?.(message);
      this.tally.failed(message);
      return undefined;
    }
  }
}

function pickStep(mix: Mix, prng: Prng): Step {
  let draw = prng.below(100);
  for (const step of STEPS) {
    draw -= mix[step] ?? 0;
    if (draw < 0) return step;
  }
  throw new Error('the percentages of a mix add up to 100');
}

function memberOf(id: string): string {
  return valueFrom(id, 'x'.repeat(MEMBER_PADDING));
}

function sharedKey(prng: Prng): string {
  return `shared:${prng.below(SHARED_KEYS)}`;
}

function churnKey(worker: number, generation: number, prng: Prng): string {
  return `churn:${generation}:${worker}:${prng.below(CHURN_KEYS_PER_WORKER)}`;
}

function portOf(client: Redis): number {
  return client.options.port ?? 0;
}
