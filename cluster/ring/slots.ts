/**
 * Slots and partitions. As in Redis Cluster, a slot is the CRC16 of the key or its hash tag, modulo 16384. A partition
 * is one of Q equal slot ranges. Q is a power of two, so the partition is the slot's leading bits:
 *
 * ```
 *   slot       b13 b12 … b6 | b5 … b0
 *   partition  ^^^^^^^^^^^^            (Q = 256: eight bits)
 * ```
 *
 * The cluster-key-slot package is not used because it disagrees with Redis after an empty hash tag: it maps
 * `foo{}{bar}` to slot 4015 instead of 8363. It does not export its CRC16 separately.
 */
export type HashSlot = number & { readonly brand: 'HashSlot' };
export type Partition = number & { readonly brand: 'Partition' };

export const SLOT_COUNT = 16384;

const OPENING_BRACE = 0x7b;
const CLOSING_BRACE = 0x7d;

/** Lookup table for CRC-16/XMODEM (polynomial 0x1021, initial value 0), as in the Redis Cluster specification. */
const CRC_OF_BYTE = Uint16Array.from({ length: 256 }, (_, byte) => {
  let crc = byte << 8;
  for (let bit = 0; bit < 8; bit++) crc = (crc << 1) ^ (crc & 0x8000 ? 0x1021 : 0);
  return crc;
});

/** HOT PATH. The slot of a key or of its first `length` bytes, hash tags as in Redis Cluster. */
export function slotOf(key: Buffer, length = key.length): HashSlot {
  let crc = 0;
  for (let at = 0; at < length; at++) {
    const byte = key[at];
    if (byte === OPENING_BRACE) return slotOfTagged(key, length, at + 1);
    crc = crcWith(crc, byte);
  }
  return (crc % SLOT_COUNT) as HashSlot;
}

export function hasHashTag(key: Buffer): boolean {
  return taggedLength(key) > 0;
}

/** The length of the key up to the end of its hash tag, or 0 if it has none. */
export function taggedLength(key: Buffer): number {
  let at = 0;
  while (at < key.length && key[at] !== OPENING_BRACE) at++;
  const end = tagEndOf(key, key.length, at + 1);
  return end === 0 ? 0 : end + 1;
}

/** The slot of a key whose first opening brace is right before `tagStart`. */
function slotOfTagged(key: Buffer, length: number, tagStart: number): HashSlot {
  const tagEnd = tagEndOf(key, length, tagStart);
  let crc = 0;
  for (let at = tagEnd > 0 ? tagStart : 0; at < (tagEnd || length); at++) crc = crcWith(crc, key[at]);
  return (crc % SLOT_COUNT) as HashSlot;
}

/** The position of the next closing brace, or 0 if there is none or the tag is empty. */
function tagEndOf(key: Buffer, length: number, tagStart: number): number {
  let end = tagStart;
  while (end < length && key[end] !== CLOSING_BRACE) end++;
  return end > tagStart && end < length ? end : 0;
}

function crcWith(crc: number, byte: number): number {
  return ((crc << 8) & 0xffff) ^ CRC_OF_BYTE[(crc >>> 8) ^ byte];
}

/** Returns an error message if the partition count is invalid. */
export function partitionCountError(partitionCount: number): string | undefined {
  if (!Number.isInteger(partitionCount) || partitionCount < 1 || partitionCount > SLOT_COUNT)
    return `must be a whole number from 1 to ${SLOT_COUNT}`;
  if ((partitionCount & (partitionCount - 1)) !== 0) return 'must be a power of two';
  return undefined;
}

/** HOT PATH. The partition that a slot belongs to; `partitionCount` is a power of two up to 16384. */
export function partitionOf(slot: HashSlot, partitionCount: number): Partition {
  return (slot >> (Math.clz32(partitionCount) - Math.clz32(SLOT_COUNT))) as Partition;
}

/** The first and the last slot of a partition. */
export function slotsOf(partition: Partition, partitionCount: number): { first: HashSlot; last: HashSlot } {
  const width = SLOT_COUNT / partitionCount;
  return { first: (partition * width) as HashSlot, last: ((partition + 1) * width - 1) as HashSlot };
}
