/** HOT PATH (`note`). The last keys that a client wrote, up to a limit. */
import type { Address } from '../ring/address.js';
import { LAST_WRITES_MAX } from './limits.js';

export class LastWrites {
  readonly #addresses: Address[] = [];
  #next = 0;

  note(address: Address): void {
    const at = this.#next;
    const before = at === 0 ? LAST_WRITES_MAX - 1 : at - 1;
    const last = this.#addresses[before];
    if (last !== undefined && last.key === address.key && last.db === address.db) return;
    this.#addresses[at] = address;
    this.#next = at + 1 < LAST_WRITES_MAX ? at + 1 : 0;
  }

  /** Returns the keys without duplicates. */
  all(): readonly Address[] {
    const each = new Map(this.#addresses.map((address) => [address.name, address]));
    return [...each.values()];
  }
}
