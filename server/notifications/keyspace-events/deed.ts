import type { Address } from '../../../cluster/ring/address.js';

/** What a command has done to a key, or found there. */
export interface Deed {
  readonly address: Address;
  readonly kind: 'read' | 'write' | 'delete' | 'expire';
  /** The first words of the function of one key that did it, such as `lpop`. None: the command has read or written the key itself. */
  readonly words: readonly string[];
  /** What the key gets, absolute in ms; 0: none. */
  readonly expiryMs: number;
  /** Whether its reply has the old value. */
  readonly looks: boolean;
  /** Flags of `key-facts.ts`. 0: it has failed, or has not ended. */
  facts: number;
}
