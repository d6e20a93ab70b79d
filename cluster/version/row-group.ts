import type { Address } from '../ring/address.js';

/** Objects that are written in one step, under their addresses: the first of these has the first object. No address comes twice. */
export interface RowGroup {
  readonly addresses: readonly Address[];
  readonly objects: readonly Buffer[];
  /** Whether a store must get all of them or none. Otherwise only memory does. */
  readonly isWhole: boolean;
}
