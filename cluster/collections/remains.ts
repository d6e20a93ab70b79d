/** Large collections that are no more, and whose rows take memory until the sweep has deleted them. Those named here come first. */
import type { Address } from '../ring/address.js';

export class Remains {
  /** By the name of the address. */
  readonly #owners = new Map<string, Address>();

  add(owner: Address): void {
    this.#owners.set(owner.name, owner);
  }

  /** The one that has waited longest. If it is deleted once more while it is swept, it comes again. */
  take(): Address | undefined {
    const [owner] = this.#owners.values();
    if (owner !== undefined) this.#owners.delete(owner.name);
    return owner;
  }
}
