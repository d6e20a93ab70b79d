/** The interface between the request path and the preloading of many-row collections. */

import type { Address } from '../ring/address.js';
import type { ManyRows } from './many-rows.js';

/** Implemented and described in `services/preloading/`. */
export interface Preloading {
  consider(rows: ManyRows): void;
  preload(address: Address): void;
  note(): void;
  isRestoring(address: Address): boolean;
  whenRestored(address: Address): Promise<void> | undefined;
  whenLoaded(address: Address): Promise<void> | undefined;
}
