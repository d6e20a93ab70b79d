import type { CallFault } from '../../wire/peer-calls.js';

/**
 * Why an exchange ended early. `declined`: the peer could not answer (its trees have another version, or its store
 * can't be read). `malformed`: its answer was invalid. `busy`: it had no time. `stopped`: this node stops.
 */
export type ExchangeFaultReason = CallFault | 'declined' | 'malformed' | 'busy' | 'stopped';

/** Ends an exchange. What was repaired stays repaired, and the next exchange does the rest. */
export class ExchangeFault extends Error {
  override readonly name = 'ExchangeFault';

  constructor(readonly reason: ExchangeFaultReason) {
    super(`the exchange ended early: ${reason}`);
  }
}
