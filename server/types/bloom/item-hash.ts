/** HOT PATH. The bits of an item, as in RedisBloom: bit `i` is `((a + i·b) mod 2⁶⁴) mod bits`. */
import { murmurHash64 } from '../../../cluster/bytes/murmur-hash.js';

const SEED = 0xc6a4a7935bd1e995n;
const HALF = 2 ** 32;
const QUARTER = 2 ** 16;

export class ItemHash {
  readonly #aHigh: number;
  readonly #aLow: number;
  readonly #bHigh: number;
  readonly #bLow: number;

  constructor(item: Buffer) {
    const a = murmurHash64(item, SEED);
    const b = murmurHash64(item, a);
    this.#aHigh = Number(a >> 32n);
    this.#aLow = Number(BigInt.asUintN(32, a));
    this.#bHigh = Number(b >> 32n);
    this.#bLow = Number(BigInt.asUintN(32, b));
  }

  /** Doubles keep every step exact while `index` is below 2²⁰ and `bits` below 2³⁶. */
  bit(index: number, bits: number): number {
    const low = this.#aLow + index * this.#bLow;
    const high = (this.#aHigh + index * this.#bHigh + Math.floor(low / HALF)) >>> 0;
    return (((high * QUARTER) % bits) * QUARTER + (low >>> 0)) % bits;
  }
}
