/**
 * The workloads of the rolling upgrade test. Each records the outcome of its requests, and checks a node's data against
 * them.
 */
import type { Redis } from 'ioredis';
import type { Prng } from '../simulation/world/prng.js';

/** `rejected`: the error says that nothing was written. `unknown`: the request took effect once or not at all. */
export type Outcome = 'acknowledged' | 'rejected' | 'unknown';

/** Waits for the reply to a request and classifies it. Never rejects. */
export type Track = (request: Promise<unknown>) => Promise<Outcome>;

/** Sends one request and records its outcome. */
export type Operation = (client: Redis, track: Track) => Promise<void>;

export interface Workload {
  readonly operations: Readonly<Record<string, Operation>>;
  /** The keys that many requests write. */
  readonly keys: readonly string[];
  /** Describes each difference between the recorded outcomes and the data that `client` reads. */
  violations(client: Redis): Promise<string[]>;
}

/** A collection with more elements than this is stored as a large collection. */
export const SMALL_COLLECTION_MAX = 512;
const LARGE_COLLECTION_SIZE = 2000;
/** A growing list starts this many elements below `SMALL_COLLECTION_MAX`. */
const GROWTH_MARGIN = 12;
const AMOUNT_MAX = 1000;
const KEYS_PER_READ = 200;

function numbered(prefix: string, count: number): string[] {
  return Array.from({ length: count }, (_, index) => `${prefix}${index}`);
}

/** Checks how often the requests with these outcomes took effect in total. */
function countViolations(subject: string, applied: number, outcomes: readonly Outcome[]): string[] {
  const min = outcomes.filter((outcome) => outcome === 'acknowledged').length;
  const max = outcomes.filter((outcome) => outcome !== 'rejected').length;
  if (applied >= min && applied <= max) return [];
  return [`${subject}: ${applied < min ? 'lost' : 'applied too often'} (${applied} times, expected ${min} to ${max})`];
}

/** Runs the commands in MULTI and EXEC. Rejects if any of them fails. */
async function transaction(client: Redis, commands: (string | number)[][]): Promise<unknown[]> {
  const replies = await client.multi(commands).exec();
  if (replies === null) throw new Error('EXEC was aborted without WATCH');
  return replies.map(([error, reply]) => {
    if (error !== null) throw error;
    return reply;
  });
}

interface Transfer {
  readonly from: string;
  readonly to: string;
  readonly amount: number;
  /** A key that only this transfer increments, so it shows how often the transfer was applied. */
  readonly receipt: string;
}

/**
 * Reads and then sets the balances, so that a lack of isolation loses an update. Keys missing from KEYS come from ARGV.
 */
const TRANSFER_SCRIPT = `
local from, to, receipt = KEYS[1] or ARGV[2], KEYS[2] or ARGV[3], KEYS[3] or ARGV[4]
redis.call('SET', from, (redis.call('GET', from) or 0) - ARGV[1])
redis.call('SET', to, (redis.call('GET', to) or 0) + ARGV[1])
return redis.call('INCR', receipt)`;

/** Transfers between accounts that all start at 0. */
export class Transfers implements Workload {
  readonly keys = numbered('account:', 12);
  readonly operations = {
    'transfer by EXEC': this.#transfer((client, { from, to, amount, receipt }) =>
      transaction(client, [
        ['decrby', from, amount],
        ['incrby', to, amount],
        ['incr', receipt],
      ]),
    ),
    'transfer by script': this.#transfer((client, { from, to, amount, receipt }) =>
      client.eval(TRANSFER_SCRIPT, 3, from, to, receipt, amount),
    ),
    'transfer by script with undeclared keys': this.#transfer((client, { from, to, amount, receipt }) => {
      const declared = this.#prng.pick([[], [from]]);
      return client.eval(TRANSFER_SCRIPT, declared.length, ...declared, amount, from, to, receipt);
    }),
  };
  readonly #prng: Prng;
  readonly #history: (Transfer & { readonly outcome: Outcome })[] = [];
  #count = 0;

  constructor(prng: Prng) {
    this.#prng = prng;
  }

  async violations(client: Redis): Promise<string[]> {
    const violations: string[] = [];
    const expected = new Map<string, number>();
    for (let start = 0; start < this.#history.length; start += KEYS_PER_READ) {
      const batch = this.#history.slice(start, start + KEYS_PER_READ);
      const receipts = await client.mget(batch.map(({ receipt }) => receipt));
      for (const [index, { from, to, amount, receipt, outcome }] of batch.entries()) {
        const applied = Number(receipts[index]);
        violations.push(...countViolations(receipt, applied, [outcome]));
        expected.set(from, (expected.get(from) ?? 0) - applied * amount);
        expected.set(to, (expected.get(to) ?? 0) + applied * amount);
      }
    }
    for (const account of this.keys) {
      const difference = Number(await client.get(account)) - (expected.get(account) ?? 0);
      if (difference !== 0) violations.push(`${account}: differs from the receipts by ${difference}`);
    }
    return violations;
  }

  #transfer(send: (client: Redis, transfer: Transfer) => Promise<unknown>): Operation {
    return async (client, track) => {
      const from = this.#prng.pick(this.keys);
      const to = this.#prng.pick(this.keys.filter((account) => account !== from));
      const transfer = { from, to, amount: this.#prng.between(1, AMOUNT_MAX), receipt: `receipt:${this.#count++}` };
      const outcome = await track(send(client, transfer));
      this.#history.push({ ...transfer, outcome });
    };
  }
}

/** Increments of counters that all clients share. */
export class Counters implements Workload {
  readonly keys = numbered('counter:', 16);
  readonly operations = { INCR: (client: Redis, track: Track) => this.#increment(client, track) };
  readonly #prng: Prng;
  readonly #counters = this.keys.map((key) => ({ key, outcomes: [] as Outcome[] }));

  constructor(prng: Prng) {
    this.#prng = prng;
  }

  async violations(client: Redis): Promise<string[]> {
    const values = await client.mget(this.keys);
    return this.#counters.flatMap(({ key, outcomes }, index) => countViolations(key, Number(values[index]), outcomes));
  }

  async #increment(client: Redis, track: Track): Promise<void> {
    const { key, outcomes } = this.#prng.pick(this.#counters);
    outcomes.push(await track(client.incr(key)));
  }
}

/** One list of unique elements, pushed at the tail and popped at the head. */
class TrackedList {
  readonly key: string;
  readonly #pushes = new Map<string, Outcome>();
  readonly #popped: string[] = [];
  #unknownPops = 0;

  constructor(key: string) {
    this.key = key;
  }

  async fill(client: Redis, length: number): Promise<void> {
    const elements = numbered('e', length);
    await client.rpush(this.key, ...elements);
    for (const element of elements) this.#pushes.set(element, 'acknowledged');
  }

  async push(client: Redis, track: Track): Promise<void> {
    const element = `e${this.#pushes.size}`;
    this.#pushes.set(element, 'unknown');
    this.#pushes.set(element, await track(client.rpush(this.key, element)));
  }

  async pop(client: Redis, track: Track): Promise<void> {
    const request = client.lpop(this.key);
    const outcome = await track(request);
    if (outcome === 'unknown') this.#unknownPops++;
    const element = outcome === 'acknowledged' ? await request : null;
    if (element !== null) this.#popped.push(element);
  }

  async violations(client: Redis): Promise<string[]> {
    const remaining = await client.lrange(this.key, 0, -1);
    const occurrences = new Map<string, number>();
    for (const element of [...this.#popped, ...remaining]) {
      occurrences.set(element, (occurrences.get(element) ?? 0) + 1);
    }
    const violations = [...occurrences].flatMap(([element, count]) =>
      countViolations(`${this.key} ${element}`, count, [this.#pushes.get(element) ?? 'rejected']),
    );
    // Each pop with an unknown outcome may have removed one element.
    const missing = [...this.#pushes]
      .filter(([element, outcome]) => outcome === 'acknowledged' && !occurrences.has(element))
      .map(([element]) => element);
    if (missing.length > this.#unknownPops) {
      violations.push(`${this.key}: lost ${missing.join(' ')} (${this.#unknownPops} pops have an unknown outcome)`);
    }
    const length = await client.llen(this.key);
    if (length !== remaining.length) violations.push(`${this.key}: LLEN is ${length} for ${remaining.length} elements`);
    return violations;
  }
}

/** Pushes and pops on small and large lists, and pushes that turn a small list into a large one. */
export class Lists implements Workload {
  readonly operations = {
    RPUSH: (client: Redis, track: Track) => this.#prng.pick(this.#queues).push(client, track),
    LPOP: (client: Redis, track: Track) => this.#prng.pick(this.#queues).pop(client, track),
    'RPUSH to a growing list': (client: Redis, track: Track) => this.#growing.push(client, track),
  };
  readonly #prng: Prng;
  readonly #large = new TrackedList('list:large');
  readonly #queues = [this.#large, ...numbered('list:small:', 2).map((key) => new TrackedList(key))];
  readonly #reserve: TrackedList[];
  #growing = new TrackedList('list:from-empty');

  /** `growingCount`: how often `growNext` can be called. */
  constructor(prng: Prng, growingCount: number) {
    this.#prng = prng;
    this.#reserve = numbered('list:growing:', growingCount).map((key) => new TrackedList(key));
  }

  get keys(): string[] {
    return this.#all().map(({ key }) => key);
  }

  async fill(client: Redis): Promise<void> {
    await this.#large.fill(client, LARGE_COLLECTION_SIZE);
    for (const list of this.#reserve) await list.fill(client, SMALL_COLLECTION_MAX - GROWTH_MARGIN);
  }

  /** Starts to grow a list that is still small, and returns its key. The previous one gets pops from now on. */
  growNext(): string {
    const next = this.#reserve.shift();
    if (next === undefined) throw new Error('no list is left to grow');
    this.#queues.push(this.#growing);
    this.#growing = next;
    return next.key;
  }

  async violations(client: Redis): Promise<string[]> {
    return (await Promise.all(this.#all().map((list) => list.violations(client)))).flat();
  }

  #all(): TrackedList[] {
    return [...this.#queues, this.#growing, ...this.#reserve];
  }
}

/** The commands for a collection that maps names to numbers. */
interface MapType {
  readonly key: string;
  readonly command: string;
  write(client: Redis, entries: readonly (readonly [name: string, value: string])[]): Promise<unknown>;
  read(client: Redis): Promise<Map<string, string | undefined>>;
  size(client: Redis): Promise<number>;
}

export const HASH: MapType = {
  key: 'hash:large',
  command: 'HSET',
  write: (client, entries) => client.hset(HASH.key, ...entries.flat()),
  read: async (client) => new Map(Object.entries(await client.hgetall(HASH.key))),
  size: (client) => client.hlen(HASH.key),
};

export const SORTED_SET: MapType = {
  key: 'zset:large',
  command: 'ZADD',
  write: (client, entries) => client.zadd(SORTED_SET.key, ...entries.flatMap(([member, score]) => [score, member])),
  async read(client) {
    const flat = await client.zrange(SORTED_SET.key, 0, '-1', 'WITHSCORES');
    return new Map(flat.flatMap((member, index) => (index % 2 === 0 ? [[member, flat[index + 1]] as const] : [])));
  },
  size: (client) => client.zcard(SORTED_SET.key),
};

/** Adds and overwrites entries of a large hash or sorted set. No entry is written by two requests of the load. */
export class LargeMap implements Workload {
  readonly keys: readonly string[];
  readonly operations: Workload['operations'];
  readonly #type: MapType;
  /** The values that each entry may have; `undefined` means absent. */
  readonly #allowed = new Map<string, readonly (string | undefined)[]>();
  #count = 0;

  constructor(type: MapType) {
    this.#type = type;
    this.keys = [type.key];
    this.operations = { [type.command]: (client, track) => this.#write(client, track) };
  }

  async fill(client: Redis): Promise<void> {
    const entries = numbered('initial:', LARGE_COLLECTION_SIZE).map((name, index) => [name, `${-1 - index}`] as const);
    await this.#type.write(client, entries);
    for (const [name, value] of entries) this.#allowed.set(name, [value]);
  }

  async violations(client: Redis): Promise<string[]> {
    const { key } = this.#type;
    const actual = await this.#type.read(client);
    const violations = [...new Set([...this.#allowed.keys(), ...actual.keys()])].flatMap((name) => {
      const allowed = this.#allowed.get(name) ?? [undefined];
      const value = actual.get(name);
      return allowed.includes(value) ? [] : `${key} ${name}: is ${value}, expected ${allowed.map(String).join(' or ')}`;
    });
    const size = await this.#type.size(client);
    if (size !== actual.size) violations.push(`${key}: reports a size of ${size} for ${actual.size} entries`);
    return violations;
  }

  async #write(client: Redis, track: Track): Promise<void> {
    const number = ++this.#count;
    const name = number % 2 === 0 ? `initial:${number}` : `added:${number}`;
    const value = `${number}`;
    const before = this.#allowed.get(name) ?? [undefined];
    const outcome = await track(this.#type.write(client, [[name, value]]));
    this.#allowed.set(name, { acknowledged: [value], rejected: before, unknown: [...before, value] }[outcome]);
  }
}
