/** HOT PATH. Maps the hashes of strings to numbers, outside V8's heap. The caller keeps and compares the strings. */

import type { Meter } from './meter.js';

export const NOT_FOUND = -1;

const SLOTS_MIN = 8;
const EMPTY: Int32Array = new Int32Array(2);

/** The seed is secret, so that clients cannot choose strings that collide. */
export function hashOf(text: string, seed: number): number {
  let hash = seed;
  for (let at = 0; at < text.length; at++) {
    hash = Math.imul(hash ^ text.charCodeAt(at), 0x9e3779b1);
    hash ^= hash >>> 15;
  }
  hash = Math.imul(hash, 0x85ebca6b);
  // 30 bits are a small integer in every build of V8.
  return (hash ^ (hash >>> 13)) & 0x3fffffff;
}

/**
 * Linear probing. A slot holds a hash and its value + 1, or 0 if it is empty. The high bits of a hash choose one of
 * several parts, which are resized separately to keep the pauses short.
 */
export class HashTable {
  readonly #parts: Int32Array[];
  readonly #counts: number[];
  readonly #shift: number;
  /** Where `next` continues. */
  #cursor = 0;

  constructor(
    private readonly meter: Meter,
    partBits: number,
  ) {
    this.#parts = Array.from({ length: 2 ** partBits }, () => EMPTY);
    this.#counts = this.#parts.map(() => 0);
    this.#shift = 30 - partBits;
    meter.add(0, 16 * this.#parts.length);
  }

  /** The first value with this hash, or `NOT_FOUND`. */
  first(hash: number): number {
    this.#cursor = hash << 1;
    return this.next(hash);
  }

  /** The value after the one that was returned last. */
  next(hash: number): number {
    const slots = this.#parts[hash >>> this.#shift];
    const mask = slots.length - 1;
    for (let at = this.#cursor & mask; slots[at + 1] !== 0; at = (at + 2) & mask) {
      if (slots[at] !== hash) continue;
      this.#cursor = at + 2;
      return slots[at + 1] - 1;
    }
    return NOT_FOUND;
  }

  insert(hash: number, value: number): void {
    const part = hash >>> this.#shift;
    const capacity = this.#parts[part].length >> 1;
    if (4 * (this.#counts[part] + 1) > 3 * capacity) this.#resize(part, Math.max(SLOTS_MIN, 2 * capacity));
    place(this.#parts[part], hash, value + 1);
    this.#counts[part]++;
  }

  replace(hash: number, value: number, replacement: number): void {
    const slots = this.#parts[hash >>> this.#shift];
    slots[slotOf(slots, hash, value) + 1] = replacement + 1;
  }

  remove(hash: number, value: number): void {
    const part = hash >>> this.#shift;
    const capacity = this.#parts[part].length >> 1;
    if (capacity > SLOTS_MIN && 8 * this.#counts[part] < capacity) this.#resize(part, capacity >> 1);
    const slots = this.#parts[part];
    const mask = slots.length - 1;
    let gap = slotOf(slots, hash, value);
    // Later entries move into the gap, unless that would put them before their first slot.
    for (let at = (gap + 2) & mask; slots[at + 1] !== 0; at = (at + 2) & mask) {
      if (((at - (slots[at] << 1)) & mask) < ((at - gap) & mask)) continue;
      slots[gap] = slots[at];
      slots[gap + 1] = slots[at + 1];
      gap = at;
    }
    slots[gap + 1] = 0;
    this.#counts[part]--;
  }

  #resize(part: number, capacity: number): void {
    const old = this.#parts[part];
    const slots = this.meter.count(new Int32Array(2 * capacity));
    for (let at = 0; at < old.length; at += 2) if (old[at + 1] !== 0) place(slots, old[at], old[at + 1]);
    if (old !== EMPTY) this.meter.release(old);
    this.#parts[part] = slots;
  }
}

function place(slots: Int32Array, hash: number, stored: number): void {
  const at = slotOf(slots, hash, NOT_FOUND);
  slots[at] = hash;
  slots[at + 1] = stored;
}

/** The value must be there. For `NOT_FOUND`, the first empty slot. */
function slotOf(slots: Int32Array, hash: number, value: number): number {
  const mask = slots.length - 1;
  let at = (hash << 1) & mask;
  while (slots[at + 1] !== value + 1) at = (at + 2) & mask;
  return at;
}
