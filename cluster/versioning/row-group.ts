import type { Address } from '../ring/address.js';

/** Objects that are written in one step. `addresses` and `objects` are parallel arrays, and addresses are unique. */
export interface RowGroup {
  readonly addresses: readonly Address[];
  readonly objects: readonly Buffer[];
  /** Whether the write must be atomic in the store too. It is always atomic in memory. */
  readonly isAtomic: boolean;
  /** Whether the rows come from another site, and so must not be sent on to other sites. */
  readonly isFromLink?: boolean | undefined;
}

export function rowGroupOf(
  rows: readonly { readonly address: Address; readonly object: Buffer }[],
  isAtomic: boolean,
): RowGroup {
  const group = { addresses: new Array<Address>(rows.length), objects: new Array<Buffer>(rows.length), isAtomic };
  for (let at = 0; at < rows.length; at++) {
    group.addresses[at] = rows[at].address;
    group.objects[at] = rows[at].object;
  }
  return group;
}
