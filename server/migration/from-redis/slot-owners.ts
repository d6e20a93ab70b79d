/** Whose commands may run for the keys of a slot. While a slot moves nobody's may: two masters write its keys, in no known order. Pure. */
import { SLOT_COUNT } from '../../../cluster/ring/slots.js';

export class SlotOwners<Master> {
  /** Counts how often a slot has begun to move. */
  changes = 0;
  readonly moving = new Set<number>();
  readonly #owners = new Array<Master | undefined>(SLOT_COUNT).fill(undefined);

  /** A master writes in a slot. If that is not its own, the slot moves from now on. */
  admits(master: Master, slot: number): boolean {
    if (this.#owners[slot] === master) return true;
    this.move(slot);
    return false;
  }

  ownerOf(slot: number): Master | undefined {
    return this.#owners[slot];
  }

  move(slot: number): void {
    if (this.moving.has(slot)) return;
    this.moving.add(slot);
    this.#owners[slot] = undefined;
    this.changes++;
  }

  settle(slot: number, master: Master): void {
    this.moving.delete(slot);
    this.#owners[slot] = master;
  }
}
