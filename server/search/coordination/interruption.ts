/** What ends an attempt or a step early, besides a `SearchError`. These never leave the folder. */

import type { Failure } from '../../../cluster/failure.js';

export class Interruption extends Error {}

/** A replica cannot answer now. */
export class Declined extends Interruption {
  /** No `shards` means all. `error` is the client's reply if no other replica can answer, and waiting will not help. */
  constructor(
    readonly shards: readonly number[] = [],
    readonly error = '',
  ) {
    super();
  }
}

/** The search begins again after a pause. If it has a `failure` that persists, the client gets that. */
export class Setback extends Interruption {
  constructor(readonly failure?: Failure) {
    super();
  }
}

/** The search begins again at once. */
export const RESTART = new Interruption();
/** The result is no longer needed. */
export const ABANDONED = new Interruption();
