/** An element's name is part of its row key, whose length the peer protocol limits. */

import type { Failure } from '../failure.js';
import type { QuorumDependencies } from '../quorum/dependencies.js';
import { placementOf } from '../quorum/key-placement.js';
import type { Address } from '../ring/address.js';
import { KEY_BYTES_MAX, keyError } from '../wire/limits.js';

export const NAME_TOO_LONG: Failure = {
  code: 'Refused',
  reason: `a key and one of its fields or members may together have at most ${2 * KEY_BYTES_MAX} bytes`,
};

/** HOT PATH. Whether the row has other replicas, and cannot be sent to them. */
export function hasTooLongName(quorum: QuorumDependencies, address: Address): boolean {
  return keyError(address.db, address.key.length) !== undefined && placementOf(quorum, address).n > 1;
}
