import type { Address } from '../ring/address.js';

/** Objects that are written in one step, under their addresses: the first of these has the first object. No address comes twice. */
export interface RowGroup {
  readonly addresses: readonly Address[];
  readonly objects: readonly Buffer[];
  /** Whether a store must get all of them or none. Otherwise only memory does. */
  readonly isWhole: boolean;
}

export function rowGroupOf(
  rows: readonly { readonly address: Address; readonly object: Buffer }[],
  isWhole: boolean,
): RowGroup {
  const group = { addresses: new Array<Address>(rows.length), objects: new Array<Buffer>(rows.length), isWhole };
  for (let at = 0; at < rows.length; at++) {
    group.addresses[at] = rows[at].address;
    group.objects[at] = rows[at].object;
  }
  return group;
}
