/** Unseeded 64-bit XXH3 (xxHash 0.8), the hash that `DIGEST` returns. */

const SECRET = Buffer.from(
  'b8fe6c3923a44bbe7c01812cf721ad1cded46de9839097db7240a4a4b7b3671fcb79e64eccc0e578825ad07dccff7221' +
    'b8084674f743248ee03590e6813a264c3c2852bb91c300cb88d0658b1b532ea371644897a20df94e3819ef46a9deacd8a8' +
    'fa763fe39c343ff9dcbbc7c70b4f1d8a51e04bcdb45931c89f7ec9d9787364eac5ac8334d3ebc3c581a0fffa1363eb17' +
    '0ddd51b7f0da49d316552629d4689e2b16be587d47a1fc8ff8b8d17ad031ce45cb3a8f95160428afd7fbcabb4b407e',
  'hex',
);
const PRIME32_1 = 0x9e3779b1n;
const PRIME32_2 = 0x85ebca77n;
const PRIME32_3 = 0xc2b2ae3dn;
const PRIME64_1 = 0x9e3779b185ebca87n;
const PRIME64_2 = 0xc2b2ae3d27d4eb4fn;
const PRIME64_3 = 0x165667b19e3779f9n;
const PRIME64_4 = 0x85ebca77c2b2ae63n;
const PRIME64_5 = 0x27d4eb2f165667c5n;
const START = [PRIME32_3, PRIME64_1, PRIME64_2, PRIME64_3, PRIME64_4, PRIME32_2, PRIME64_5, PRIME32_1];

const STRIPE_BYTES = 64;
const WORDS_PER_STRIPE = STRIPE_BYTES / 4;
const BLOCK_BYTES = 16 * STRIPE_BYTES;
const TWO_32 = 2 ** 32;
const TWO_16 = 2 ** 16;

const u64 = (value: bigint): bigint => BigInt.asUintN(64, value);
const read = (from: Buffer, at: number): bigint => from.readBigUInt64LE(at);
const secret = (at: number): bigint => SECRET.readBigUInt64LE(at);
const rotated = (value: bigint, by: bigint): bigint => u64((value << by) | (value >> (64n - by)));

/** Multiplies two 64-bit numbers and XORs the halves of the product. */
function mulFold64(a: bigint, b: bigint): bigint {
  const product = a * b;
  return u64(product) ^ (product >> 64n);
}

function avalanche(hash: bigint): bigint {
  const mixed = u64((hash ^ (hash >> 37n)) * 0x165667919e3779f9n);
  return mixed ^ (mixed >> 32n);
}

function xxh64Avalanche(hash: bigint): bigint {
  let mixed = u64((hash ^ (hash >> 33n)) * PRIME64_2);
  mixed = u64((mixed ^ (mixed >> 29n)) * PRIME64_3);
  return mixed ^ (mixed >> 32n);
}

function upTo16(value: Buffer): bigint {
  const { length } = value;
  const size = BigInt(length);
  if (length > 8) {
    const low = read(value, 0) ^ secret(24) ^ secret(32);
    const high = read(value, length - 8) ^ secret(40) ^ secret(48);
    const swapped = Buffer.alloc(8);
    swapped.writeBigUInt64BE(low);
    return avalanche(u64(size + read(swapped, 0) + high + mulFold64(low, high)));
  }
  if (length >= 4) {
    const both = (BigInt(value.readUInt32LE(0)) << 32n) | BigInt(value.readUInt32LE(length - 4));
    const keyed = both ^ secret(8) ^ secret(16);
    let hash = u64((keyed ^ rotated(keyed, 49n) ^ rotated(keyed, 24n)) * 0x9fb21c651e98df25n);
    hash = u64((hash ^ ((hash >> 35n) + size)) * 0x9fb21c651e98df25n);
    return hash ^ (hash >> 28n);
  }
  if (length === 0) return xxh64Avalanche(secret(56) ^ secret(64));
  const [first = 0, middle = 0, last = 0] = [value[0], value[length >> 1], value[length - 1]];
  const combined =
    ((first << 16) | (middle << 24) | (length << 8) | last) ^ SECRET.readInt32LE(0) ^ SECRET.readInt32LE(4);
  return xxh64Avalanche(BigInt(combined >>> 0));
}

function mixed16(value: Buffer, at: number, secretAt: number): bigint {
  return mulFold64(read(value, at) ^ secret(secretAt), read(value, at + 8) ^ secret(secretAt + 8));
}

function upTo240(value: Buffer): bigint {
  const { length } = value;
  let sum = BigInt(length) * PRIME64_1;
  if (length <= 128) {
    // From both ends to the middle.
    for (let at = 0; at * 2 < length; at += 16) {
      sum += mixed16(value, at, at * 2) + mixed16(value, length - 16 - at, at * 2 + 16);
    }
    return avalanche(u64(sum));
  }
  for (let at = 0; at < 128; at += 16) sum += mixed16(value, at, at);
  sum = avalanche(u64(sum));
  for (let at = 128; at + 16 <= length; at += 16) sum += mixed16(value, at, at - 125);
  return avalanche(u64(sum + mixed16(value, length - 16, 119)));
}

/** Copies a byte range into 32-bit words. */
function wordsOf(from: Buffer, start: number, end: number): Uint32Array {
  const bytes = new Uint8Array(end - start);
  bytes.set(from.subarray(start, end));
  return new Uint32Array(bytes.buffer);
}

const SECRET_WORDS = wordsOf(SECRET, 0, SECRET.length);
/** The part of the secret used for the final stripe. */
const LAST_SECRET = wordsOf(SECRET, 121, 121 + STRIPE_BYTES);

/** HOT LOOP. Adds a stripe to the eight 64-bit accumulators, stored in `sums` as low and high halves. */
function addStripe(sums: Uint32Array, words: Uint32Array, at: number, keys: Uint32Array, keysAt: number): void {
  for (let lane = 0; lane < WORDS_PER_STRIPE; lane += 2) {
    const low = words[at + lane] ?? 0;
    const high = words[at + lane + 1] ?? 0;
    add(sums, lane ^ 2, low, high);
    const a = (low ^ (keys[keysAt + lane] ?? 0)) >>> 0;
    const b = (high ^ (keys[keysAt + lane + 1] ?? 0)) >>> 0;
    // Multiply in two 48-bit parts, which are exact as doubles.
    const upper = (a >>> 16) * b;
    const lower = (a & 0xffff) * b + (upper & 0xffff) * TWO_16;
    add(sums, lane, lower >>> 0, Math.floor(upper / TWO_16) + Math.floor(lower / TWO_32));
  }
}

function add(sums: Uint32Array, at: number, low: number, high: number): void {
  const sum = (sums[at] ?? 0) + low;
  sums[at] = sum;
  sums[at + 1] = (sums[at + 1] ?? 0) + high + (sum >= TWO_32 ? 1 : 0);
}

function hashLong(value: Buffer): bigint {
  const { length } = value;
  const sums = BigUint64Array.from(START);
  const halves = new Uint32Array(sums.buffer);
  // The last stripe is added by itself, and may overlap the one before it.
  const end = length - 1 - ((length - 1) % STRIPE_BYTES);
  for (let at = 0; at < end; at += BLOCK_BYTES) {
    const words = wordsOf(value, at, Math.min(at + BLOCK_BYTES, end));
    for (let word = 0, key = 0; word < words.length; word += WORDS_PER_STRIPE, key += 2) {
      addStripe(halves, words, word, SECRET_WORDS, key);
    }
    if (at + BLOCK_BYTES > end) break;
    for (const [lane, sum] of sums.entries()) {
      sums[lane] = u64((sum ^ (sum >> 47n) ^ secret(128 + lane * 8)) * PRIME32_1);
    }
  }
  addStripe(halves, wordsOf(value, length - STRIPE_BYTES, length), 0, LAST_SECRET, 0);
  let hash = BigInt(length) * PRIME64_1;
  for (let lane = 0; lane < 8; lane += 2) {
    const [one = 0n, other = 0n] = sums.subarray(lane, lane + 2);
    hash += mulFold64(one ^ secret(11 + lane * 8), other ^ secret(19 + lane * 8));
  }
  return avalanche(u64(hash));
}

/** Returns the hash as 16 hex digits. */
export function xxh3(value: Buffer): string {
  const { length } = value;
  const hash = length <= 16 ? upTo16(value) : length <= 240 ? upTo240(value) : hashLong(value);
  return hash.toString(16).padStart(16, '0');
}
