import type { CallError } from '../../wire/peer-calls.js';

/**
 * Why an exchange ended early. `declined`: the peer has another tree version or cannot read its store. `malformed`: its
 * response was invalid. `busy`: it stayed busy for too long. `stopped`: this node is stopping.
 */
export type ExchangeErrorReason = CallError | 'declined' | 'malformed' | 'busy' | 'stopped';

/** Aborts an exchange. Completed repairs are kept, and the next exchange does the rest. */
export class ExchangeError extends Error {
  override readonly name = 'ExchangeError';

  constructor(readonly reason: ExchangeErrorReason) {
    super(`the exchange ended early: ${reason}`);
  }
}
