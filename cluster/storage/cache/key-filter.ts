/**
 * HOT PATH (`mayHave`). Which keys may be in the store though they are not in memory: a Bloom filter (Bloom, 1970) in blocks of one line of
 * the processor's cache (Putze, Sanders and Singler, 2007). It never says no of a key that was added. Keys can't be taken out again.
 *
 * ```
 *   layers   | 256 keys | 1,024 keys | 4,096 keys | ...     the last one takes further keys; it is followed by a larger one
 *   block    8 words, of which each key sets one bit        16 bits a key where a layer is full: of other keys one in a hundred seems to be there
 * ```
 */
const WORDS_A_BLOCK = 8;
const FIRST_KEYS = 2 ** 8;
const GROWTH = 4;
const KEYS_A_BLOCK = 16;
const BYTES_PER_KEY = (WORDS_A_BLOCK * Int32Array.BYTES_PER_ELEMENT) / KEYS_A_BLOCK;
/** Odd numbers without a pattern: one for the place of a bit in each word. */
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
    const blocks = keysMax / KEYS_A_BLOCK;
    this.keysMax = keysMax;
    this.#words = new Int32Array(blocks * WORDS_A_BLOCK);
    this.#mask = blocks - 1;
  }

  /** Adds a key, if it does not seem to be there already. */
  add(hash: number): void {
    const words = this.#words;
    const block = this.#blockOf(hash);
    let missing = 0;
    for (let word = 0; word < WORDS_A_BLOCK; word++) {
      const bit = bitOf(hash, word);
      const before = words[block + word] ?? 0;
      missing |= ~before & bit;
      words[block + word] = before | bit;
    }
    if (missing !== 0) this.keys++;
  }

  mayHave(hash: number): boolean {
    const block = this.#blockOf(hash);
    for (let word = 0; word < WORDS_A_BLOCK; word++) {
      if (((this.#words[block + word] ?? 0) & bitOf(hash, word)) === 0) return false;
    }
    return true;
  }

  #blockOf(hash: number): number {
    const mixed = Math.imul(hash ^ (hash >>> 15), 0x45d9f3b5);
    return ((mixed ^ (mixed >>> 13)) & this.#mask) * WORDS_A_BLOCK;
  }
}

export class KeyFilter {
  readonly #bytesMax: () => number;
  #bytes = 0;
  readonly #layers: Layer[] = [];
  /** There is no room for further keys: any may have been added. */
  isFull = false;

  constructor(bytesMax: () => number) {
    this.#bytesMax = bytesMax;
  }

  /** @param hash 32 bits of a key, the same each time. */
  add(hash: number): void {
    if (this.isFull) return;
    const last = this.#layers.at(-1);
    if (last !== undefined && last.keys < last.keysMax) {
      last.add(hash);
      return;
    }
    let keysMax = last === undefined ? FIRST_KEYS : last.keysMax * GROWTH;
    // Smaller layers use the rest of the budget, because with a full filter every new key costs a read of the store.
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

  /** False: the key was never added. */
  mayHave(hash: number): boolean {
    for (const layer of this.#layers) if (layer.mayHave(hash)) return true;
    return this.isFull;
  }
}

function bitOf(hash: number, word: number): number {
  return 1 << (Math.imul(hash, FACTORS[word] ?? 1) >>> (32 - WORD_BITS_LOG));
}
