/**
 * Tracks which master's commands may be replayed for each slot. A migrating slot has no owner, because two masters
 * write its keys in an unknown order. Does no I/O.
 */
import { SLOT_COUNT } from '../../../cluster/ring/slots.js';

export class SlotOwners<Master> {
  /** Incremented whenever a slot starts migrating. */
  changes = 0;
  readonly moving = new Set<number>();
  readonly #owners = new Array<Master | undefined>(SLOT_COUNT).fill(undefined);

  /** Returns whether `master` owns the slot that it is accessing. If not, marks the slot as migrating. */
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

  assign(slot: number, master: Master): void {
    this.moving.delete(slot);
    this.#owners[slot] = master;
  }
}
