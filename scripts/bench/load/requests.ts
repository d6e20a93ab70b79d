/** Generates the RESP-encoded commands of a load. */
import { requestOf } from '../../harness/load/request-pipe.js';
import type { Command, Mix } from './traffic.js';

const KEY_DIGITS = 12;
/** A rate limiter. */
const SCRIPT = "redis.call('incr', KEYS[1]) return redis.call('expire', KEYS[1], 600)";

const REQUESTS: Readonly<Record<Command, (key: string, value: string) => string>> = {
  get: (key) => requestOf('GET', key),
  set: (key, value) => requestOf('SET', key, value),
  incr: (key) => requestOf('INCR', `count:${key}`),
  hset: (key, value) => requestOf('HSET', `hash:${key}`, 'field', value),
  script: (key) => requestOf('EVAL', SCRIPT, '1', `rate:${key}`),
};

export class Requests {
  readonly #mix: Mix;
  readonly #value: string;
  readonly #random: () => number;

  /** `random` is uniform on [0, 1). */
  constructor(mix: Mix, random: () => number) {
    this.#mix = mix;
    this.#value = 'x'.repeat(mix.valueBytes);
    this.#random = random;
  }

  /** Returns a request for a random key. */
  next(): string {
    const { commands, getShare, keys } = this.#mix;
    const key = keyOf(Math.floor(this.#random() * keys));
    const draw = this.#random();
    const command = commands?.[Math.floor(draw * commands.length)] ?? (draw < getShare ? 'get' : 'set');
    return REQUESTS[command](key, this.#value);
  }

  /** Returns a SET of the key with this zero-based index. */
  put(index: number): string {
    return requestOf('SET', keyOf(index), this.#value);
  }
}

/** Uses the key format of `redis-benchmark -r`, so both tools can share a data set. */
function keyOf(index: number): string {
  return `key:${String(index).padStart(KEY_DIGITS, '0')}`;
}
