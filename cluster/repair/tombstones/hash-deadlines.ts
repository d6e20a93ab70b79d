import { ElementExpiries } from '../../collections/element-expiries.js';
import type { Address } from '../../ring/address.js';
import { HASH_DEADLINE_MS_MAX, HASH_DEADLINES_MAX } from './limits.js';

interface HashDeadline {
  readonly owner: Address;
  readonly expiryMs: number;
  /** How many fields with a TTL were written or loaded since the last check. */
  readonly fields: number;
}

/**
 * When to check whether a large hash has lost its last field. The field that was written last usually expires last, so
 * one time per hash is enough. The sweeps find the other hashes later.
 */
export class HashDeadlines {
  /** Keyed by address name. */
  readonly #hashes = new Map<string, HashDeadline>();
  readonly #checks = new ElementExpiries();

  note(owner: Address, expiryMs: number, nowMs: number): void {
    const { name } = owner;
    const known = this.#hashes.get(name);
    if (expiryMs > nowMs + HASH_DEADLINE_MS_MAX || (!known && this.#hashes.size >= HASH_DEADLINES_MAX)) return;
    this.#hashes.set(name, { owner, expiryMs, fields: (known?.fields ?? 0) + 1 });
    this.#checks.add([{ name, expiryMs }]);
  }

  takeDue(nowMs: number): HashDeadline[] {
    const due: HashDeadline[] = [];
    for (const name of this.#checks.popDue(nowMs)) {
      const hash = this.#hashes.get(name);
      if (hash === undefined) continue;
      if (hash.expiryMs > nowMs) {
        this.#checks.add([{ name, expiryMs: hash.expiryMs }]);
        continue;
      }
      this.#hashes.delete(name);
      due.push(hash);
    }
    return due;
  }
}
