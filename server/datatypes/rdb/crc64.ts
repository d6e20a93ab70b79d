/**
 * CRC-64/Jones, the checksum of Redis's dumps: polynomial 0xad93d23594c935a9, reflected bits, initial value 0, no final
 * inversion. The 64 bits are kept as two words, which are fast in JavaScript.
 */
const REFLECTED_LOW = 0xac4bc9b5;
const REFLECTED_HIGH = 0x95ac9329;
const REFLECTED = (BigInt(REFLECTED_HIGH) << 32n) | BigInt(REFLECTED_LOW);
const X_TO_THE_8 = 1n << 55n;
const BYTE_VALUES = 256;
const CRC_BYTES = 8;

const tableLow = new Int32Array(BYTE_VALUES);
const tableHigh = new Int32Array(BYTE_VALUES);
for (let byte = 0; byte < BYTE_VALUES; byte++) {
  let [low, high] = [byte, 0];
  for (let bit = 0; bit < 8; bit++) {
    const isOdd = (low & 1) !== 0;
    low = (low >>> 1) | (high << 31);
    high >>>= 1;
    if (isOdd) {
      low ^= REFLECTED_LOW;
      high ^= REFLECTED_HIGH;
    }
  }
  tableLow[byte] = low;
  tableHigh[byte] = high;
}

/**
 * Returns the checksum of the first `length` bytes as 8 little-endian bytes. Pass `before` to continue from the
 * checksum of preceding data.
 */
export function crc64(bytes: Uint8Array, length: number = bytes.length, before?: Buffer): Buffer {
  let low = before?.readInt32LE(0) ?? 0;
  let high = before?.readInt32LE(4) ?? 0;
  for (let i = 0; i < length; i++) {
    const at = (low ^ bytes[i]) & 0xff;
    low = tableLow[at] ^ ((low >>> 8) | (high << 24));
    high = tableHigh[at] ^ (high >>> 8);
  }
  const crc = Buffer.alloc(CRC_BYTES);
  crc.writeInt32LE(low, 0);
  crc.writeInt32LE(high, 4);
  return crc;
}

/**
 * Updates the checksum `crc` of `length` bytes after their prefix changed from `before` to `after`, without rereading
 * the rest.
 */
export function crc64WithStart(crc: Buffer, length: number, before: Buffer, after: Buffer): Buffer {
  // The checksum is linear, and each following byte multiplies the difference by x^8.
  let difference = crc64(before).readBigUInt64LE() ^ crc64(after).readBigUInt64LE();
  let power = X_TO_THE_8;
  for (let rest = BigInt(length - before.length); rest > 0n; rest >>= 1n) {
    if (rest & 1n) difference = multiply(difference, power);
    power = multiply(power, power);
  }
  const changed = Buffer.alloc(CRC_BYTES);
  changed.writeBigUInt64LE(crc.readBigUInt64LE() ^ difference);
  return changed;
}

/** Multiplies modulo the CRC polynomial. The highest bit represents x^0. */
function multiply(a: bigint, b: bigint): bigint {
  let product = 0n;
  let term = b;
  for (let bit = 1n << 63n; bit > 0n; bit >>= 1n) {
    if (a & bit) product ^= term;
    term = term & 1n ? (term >> 1n) ^ REFLECTED : term >> 1n;
  }
  return product;
}
