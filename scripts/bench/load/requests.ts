/** Generates the RESP-encoded commands of a load. */
import { requestOf } from '../../harness/load/request-pipe.js';
import type { Mix } from './traffic.js';

const KEY_DIGITS = 12;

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

  /** Returns a GET or SET of a random key. */
  next(): string {
    const key = keyOf(Math.floor(this.#random() * this.#mix.keys));
    return this.#random() < this.#mix.getShare ? requestOf('GET', key) : requestOf('SET', key, this.#value);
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
