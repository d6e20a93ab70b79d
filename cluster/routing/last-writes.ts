/** HOT PATH. The last keys that a client wrote, up to a limit, and which of them need no further `WAIT`. */
import type { WantedKey } from '../executor/locked-key.js';
import type { Slot } from '../executor/slot.js';
import type { Address } from '../ring/address.js';
import { LAST_WRITES_MAX } from './limits.js';

/** The keys that a `WAIT` must check. */
export interface UnconfirmedWrites {
  /** Without duplicates. */
  readonly addresses: readonly Address[];
  /** Lets later calls skip the writes before the first whose key is not fully replicated. */
  confirm(isFullyReplicated: (address: Address) => boolean): void;
}

/** The last keys that a program may have written beyond the `wanted` ones, unless those are too many to keep already. */
export function undeclaredWrites(used: readonly Slot[], wanted: readonly WantedKey[]): Address[] {
  const found: Address[] = [];
  if (wanted.length > LAST_WRITES_MAX) return found;
  for (let at = used.length - 1; at >= 0 && found.length < LAST_WRITES_MAX; at--) {
    const { address, isWritten } = used[at];
    if (isWritten && !wanted.some((key) => key.address.name === address.name)) found.push(address);
  }
  return found.reverse();
}

export class LastWrites {
  readonly #addresses: Address[] = [];
  #count = 0;
  /** How many of the first writes are known to be on all primaries, and on their disks. */
  #replicatedCount = 0;
  #syncedCount = 0;

  note(address: Address): void {
    const last = this.#count === 0 ? undefined : this.#addresses[(this.#count - 1) % LAST_WRITES_MAX];
    if (last !== undefined && last.key === address.key && last.db === address.db) return;
    this.#addresses[this.#count++ % LAST_WRITES_MAX] = address;
  }

  unconfirmed(mustBeSynced: boolean): UnconfirmedWrites {
    const first = Math.max(this.#count - LAST_WRITES_MAX, mustBeSynced ? this.#syncedCount : this.#replicatedCount);
    const writes = Array.from(
      { length: this.#count - first },
      (_, at) => this.#addresses[(first + at) % LAST_WRITES_MAX],
    );
    return {
      addresses: [...new Map(writes.map((address) => [address.name, address])).values()],
      confirm: (isFullyReplicated) => {
        // The last write is never confirmed, because `note` does not count further writes to its key.
        const at = writes.findIndex((address, index) => index === writes.length - 1 || !isFullyReplicated(address));
        const count = first + Math.max(at, 0);
        this.#replicatedCount = Math.max(this.#replicatedCount, count);
        if (mustBeSynced) this.#syncedCount = count;
      },
    };
  }
}
