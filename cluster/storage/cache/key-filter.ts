/**
 * HOT PATH (`mayHave`). A Bloom filter (Bloom, 1970) of the keys that are in the store but not cached, with blocks that
 * fit in a CPU cache line (Putze, Sanders and Singler, 2007). It has no false negatives, and keys cannot be removed.
 *
 * ```
 *   layers   | 256 keys | 1,024 keys | 4,096 keys | ...     keys go into the last layer; when it fills, a larger one is added
 *   block    8 words; each key sets one bit per word        a full layer has 16 bits per key and 1 % false positives
 * ```
 */
const WORDS_PER_BLOCK = 8;
const FIRST_KEYS = 2 ** 8;
const GROWTH = 4;
const KEYS_PER_BLOCK = 16;
const BYTES_PER_KEY = (WORDS_PER_BLOCK * Int32Array.BYTES_PER_ELEMENT) / KEYS_PER_BLOCK;
/** Arbitrary odd multipliers, one per word, that select the bit to set. */
const FACTORS = new Int32Array([
  0x2c9277b5, 0x5f356495, 0x11a8cd8d, 0x7b1f0e63, 0x36e2f1a9, 0x4d07c5bf, 0x19d3ab47, 0x638ef5d1,
]);
const WORD_BITS_LOG = 5;

class Layer {
  readonly keysMax: number;
  readonly #words: Int32Array;
  readonly #mask: number;
  keys = 0;

  constructor(keysMax: number) {
    const blocks = keysMax / KEYS_PER_BLOCK;
    this.keysMax = keysMax;
    this.#words = new Int32Array(blocks * WORDS_PER_BLOCK);
    this.#mask = blocks - 1;
  }

  /** Adds a key. It counts towards `keys` only if it sets a new bit. */
  add(hash: number): void {
    const words = this.#words;
    const block = this.#blockOf(hash);
    let missing = 0;
    for (let word = 0; word < WORDS_PER_BLOCK; word++) {
      const bit = bitOf(hash, word);
      const before = words[block + word] ?? 0;
      missing |= ~before & bit;
      words[block + word] = before | bit;
    }
    if (missing !== 0) this.keys++;
  }

  mayHave(hash: number): boolean {
    const block = this.#blockOf(hash);
    for (let word = 0; word < WORDS_PER_BLOCK; word++) {
      if (((this.#words[block + word] ?? 0) & bitOf(hash, word)) === 0) return false;
    }
    return true;
  }

  #blockOf(hash: number): number {
    const mixed = Math.imul(hash ^ (hash >>> 15), 0x45d9f3b5);
    return ((mixed ^ (mixed >>> 13)) & this.#mask) * WORDS_PER_BLOCK;
  }
}

export class KeyFilter {
  readonly #bytesMax: () => number;
  #bytes = 0;
  readonly #layers: Layer[] = [];
  /** True once the memory budget is exhausted. `mayHave` then returns true for every key. */
  isFull = false;

  constructor(bytesMax: () => number) {
    this.#bytesMax = bytesMax;
  }

  get isEmpty(): boolean {
    return this.#layers.length === 0 && !this.isFull;
  }

  /** @param hash a stable 32-bit hash of the key. */
  add(hash: number): void {
    if (this.isFull) return;
    const last = this.#layers.at(-1);
    if (last !== undefined && last.keys < last.keysMax) {
      last.add(hash);
      return;
    }
    let keysMax = last === undefined ? FIRST_KEYS : last.keysMax * GROWTH;
    // Shrink the new layer to fit the remaining budget, because once the filter is full, every new key costs a store
    // read.
    const keysLeft = (this.#bytesMax() - this.#bytes) / BYTES_PER_KEY;
    while (keysMax > keysLeft && keysMax > (last?.keysMax ?? FIRST_KEYS)) keysMax /= 2;
    this.#bytes += keysMax * BYTES_PER_KEY;
    if (keysMax > keysLeft) {
      this.isFull = true;
      this.#layers.length = 0;
      return;
    }
    const layer = new Layer(keysMax);
    layer.add(hash);
    this.#layers.push(layer);
  }

  /** Returns false only if the key was never added. */
  mayHave(hash: number): boolean {
    for (const layer of this.#layers) if (layer.mayHave(hash)) return true;
    return this.isFull;
  }
}

function bitOf(hash: number, word: number): number {
  return 1 << (Math.imul(hash, FACTORS[word] ?? 1) >>> (32 - WORD_BITS_LOG));
}
