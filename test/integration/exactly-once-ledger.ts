/**
 * Records non-idempotent operations and checks that each was applied exactly once if acknowledged, and at most once
 * otherwise.
 */
import type { Redis } from 'ioredis';
import type { Prng } from '../simulation/world/prng.js';

/** Enough that every node is the leader for some keys of each kind. */
const SHARDS = 8;
const APPEND = `for _, key in ipairs(KEYS) do redis.call('RPUSH', key, ARGV[1]) end return ARGV[1]`;
const SHAPES = {
  'one key': (name: string) => [`single-${name}`],
  'hash tag': (name: string) => [`{${name}}a`, `{${name}}b`],
  prefix: (name: string) => ['a', 'b', 'c'].map((last) => `app:jobs:${name}:${last}`),
};

export interface Operation {
  readonly kind: string;
  readonly effect: 'increment' | 'append' | 'entry' | 'pop';
  readonly keys: readonly string[];
  readonly send: (redis: Redis, id: string) => Promise<unknown>;
}

interface Sent extends Operation {
  readonly id: string;
  /** Undefined if the operation was not acknowledged. */
  reply?: unknown;
}

export class Ledger {
  readonly #byKey = new Map<string, Sent[]>();
  #lastId = 0;

  /**
   * Each ledger uses its own keys, so that an unanswered operation from one fault cannot mask a duplicate from another.
   */
  constructor(private readonly name: string) {}

  choose(prng: Prng, client: number): Operation {
    const name = `${this.name}-${prng.below(SHARDS)}`;
    const counter = prng.pick([`counter-${name}`, `own-${this.name}-${client}`]);
    const [queue, stream] = [`queue-${name}`, `stream-${name}`];
    const [shape, keysOf] = prng.pick(Object.entries(SHAPES));
    const keys = keysOf(name);
    return prng.pick<Operation>([
      { kind: 'INCR', effect: 'increment', keys: [counter], send: (redis) => redis.incr(counter) },
      { kind: 'LPUSH', effect: 'append', keys: [queue], send: (redis, id) => redis.lpush(queue, id) },
      { kind: 'LPOP', effect: 'pop', keys: [queue], send: (redis) => redis.lpop(queue) },
      { kind: 'XADD', effect: 'entry', keys: [stream], send: (redis, id) => redis.xadd(stream, '*', 'id', id) },
      { kind: `EXEC (${shape})`, effect: 'append', keys, send: (redis, id) => appendInTransaction(redis, keys, id) },
      {
        kind: `EVAL (${shape})`,
        effect: 'append',
        keys,
        send: (redis, id) => redis.eval(APPEND, keys.length, ...keys, id),
      },
    ]);
  }

  /** Sends the operation once. Rejects with its error. */
  async send(redis: Redis, operation: Operation): Promise<void> {
    const sent: Sent = { ...operation, id: `${operation.kind} #${++this.#lastId} via ${redis.options.port}` };
    for (const key of sent.keys) {
      const all = this.#byKey.get(key) ?? [];
      all.push(sent);
      this.#byKey.set(key, all);
    }
    sent.reply = await operation.send(redis, sent.id);
  }

  /** Compares the data with the replies. No operation may be in flight. */
  async violations(redis: Redis): Promise<string[]> {
    const isApplied = new Map<string, boolean>();
    const check = async (key: string, all: readonly Sent[]): Promise<string[]> => {
      const effect = all[0]?.effect;
      if (effect === 'increment') return checkCounter(all, Number(await redis.get(key)));
      const stored =
        effect === 'entry'
          ? (await redis.xrange(key, '-', '+')).map(([, fields]) => fields[1])
          : await redis.lrange(key, 0, -1);
      const problems = checkElements(all, stored);
      for (const { id } of all) {
        if (isApplied.get(id) === !stored.includes(id)) problems.push(`${id} changed only some of its keys`);
        isApplied.set(id, stored.includes(id));
      }
      return problems;
    };
    const checks = [...this.#byKey].map(async ([key, all]) => {
      const problems = await check(key, all).catch((error) => [`cannot be read: ${error}`]);
      return problems.map((problem) => `${key}: ${problem}`);
    });
    return (await Promise.all(checks)).flat();
  }
}

async function appendInTransaction(redis: Redis, keys: readonly string[], id: string): Promise<unknown> {
  const results = await redis.multi(keys.map((key) => ['rpush', key, id])).exec();
  if (results === null) throw new Error('EXEC was aborted');
  for (const [error] of results) if (error !== null) throw error;
  return results;
}

function checkCounter(all: readonly Sent[], value: number): string[] {
  const replies = all.flatMap(({ reply }) => reply ?? []);
  const problems = duplicates(replies).map((reply) => `INCR returned ${reply} twice`);
  if (value < replies.length || value > all.length)
    problems.push(`is ${value} after ${all.length} INCRs, ${replies.length} of them acknowledged`);
  return problems;
}

function checkElements(all: readonly Sent[], stored: readonly unknown[]): string[] {
  const pops = all.filter(({ effect }) => effect === 'pop');
  const appends = all.filter(({ effect }) => effect !== 'pop');
  const found = [...stored, ...pops.flatMap(({ reply }) => reply ?? [])];
  const lost = appends.filter(({ id, reply }) => reply !== undefined && !found.includes(id));
  const unansweredPops = pops.filter(({ reply }) => reply === undefined).length;
  return [
    ...duplicates(found).map((id) => `${id} is stored or popped twice`),
    ...found.filter((value) => !appends.some(({ id }) => id === value)).map((value) => `${value} was never sent`),
    ...(lost.length > unansweredPops ? [`lost ${lost.map(({ id }) => id)} (${unansweredPops} unanswered pops)`] : []),
  ];
}

function duplicates(values: readonly unknown[]): unknown[] {
  return values.filter((value, at) => values.indexOf(value) !== at);
}
