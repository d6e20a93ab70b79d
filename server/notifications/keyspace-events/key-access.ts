import type { Address } from '../../../cluster/ring/address.js';

export interface ObservedState {
  readonly type: string;
  readonly expiryMs: number;
}

/** One read or write of a key by a command, with its outcome. */
export interface KeyAccess {
  readonly address: Address;
  readonly kind: 'read' | 'write' | 'delete' | 'expire';
  /**
   * The leading arguments of the single-key function that ran, such as `lpop`. Empty if the command read or wrote the
   * key directly.
   */
  readonly args: readonly string[];
  /** The expiry set on the key, as Unix time in ms, or 0 for none. */
  readonly expiryMs: number;
  /** Whether the reply contains the previous value. */
  readonly returnsPrevious: boolean;
  /** Outcome flags from `key-facts.ts`. 0 if the access failed or has not finished. */
  flags: number;
  /** The hash fields that were written, if subkey events are on. */
  fields: readonly string[];
  /** The key before and after the access, if it existed and the observer has read it. */
  before: ObservedState | undefined;
  after: ObservedState | undefined;
}
