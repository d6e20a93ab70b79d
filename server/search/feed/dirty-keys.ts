import type { Address } from '../../../cluster/ring/address.js';
import { DIRTY_BYTES_MAX, DIRTY_KEY_BYTES } from '../limits.js';

/** HOT PATH. A bounded set of keys whose rows have changed since they were indexed. */
export class DirtyKeys {
  readonly byKey = new Map<string, Address>();
  #bytes = 0;

  get size(): number {
    return this.byKey.size;
  }

  /** Returns false if the key is new, and the set is full. */
  add(address: Address): boolean {
    const { byKey } = this;
    const { key } = address;
    if (this.#bytes >= DIRTY_BYTES_MAX) return byKey.has(key);
    const { size } = byKey;
    if (byKey.set(key, address).size > size) this.#bytes += DIRTY_KEY_BYTES + key.length;
    return true;
  }
}
