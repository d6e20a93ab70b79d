/** HOT PATH. Spare bytes around a new value, so that the object that will contain it needs no copy of it. */
import { allocBytes, partOf } from './short-bytes.js';

const MARGIN_BYTES = 128;
/** A shorter value is cheaper to copy. */
const VALUE_BYTES_MIN = 1024;

/** The latest value whose margins are unused, and its memory. */
let unclaimed: { readonly value: Buffer; readonly memory: Buffer } | undefined;

export function allocWithMargins(length: number): Buffer {
  if (length < VALUE_BYTES_MIN) return allocBytes(length);
  const memory = allocBytes(length + 2 * MARGIN_BYTES);
  unclaimed = { value: partOf(memory, MARGIN_BYTES, MARGIN_BYTES + length), memory };
  return unclaimed.value;
}

/**
 * Returns `length` bytes that contain `value` at offset `at`. The others are uninitialised, and belong to the caller.
 */
export function surround(value: Uint8Array, at: number, length: number): Buffer {
  if (unclaimed?.value === value && at <= MARGIN_BYTES && length - at - value.length <= MARGIN_BYTES) {
    const { memory } = unclaimed;
    unclaimed = undefined;
    return partOf(memory, MARGIN_BYTES - at, MARGIN_BYTES - at + length);
  }
  const bytes = allocBytes(length);
  bytes.set(value, at);
  return bytes;
}
