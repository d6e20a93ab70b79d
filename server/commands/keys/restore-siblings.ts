/** `RESTORE … SIBLING value expiry …`: writes a string and its older siblings in one atomic step. */
import type { Keys } from '../../../cluster/executor/keys.js';
import type { Failure } from '../../../cluster/failure.js';
import type { Address } from '../../../cluster/ring/address.js';
import type { VersionVector } from '../../../cluster/version/object.js';
import type { Sibling } from '../../rdb/file-parser.js';
import type { Server } from '../../server.js';
import { readable, shownAt } from '../shown-sibling.js';
import { headStep, putStep, type Steps } from '../steps.js';

const NOTHING_SEEN: VersionVector = new Map();

/** `siblings`: newest first. Returns whether it wrote them: not if the key exists and `replaces` is false. */
export function* writeSiblings(
  server: Server,
  within: Keys,
  address: Address,
  siblings: readonly Sibling[],
  replaces: boolean,
): Steps<boolean | Failure> {
  if (!replaces) {
    const { failure, object } = yield* headStep(within, address);
    if (failure !== undefined) return failure;
    if (shownAt(server, address, readable(server, object)) >= 0) return false;
  }
  // The oldest replaces whatever the key holds. The others have seen nothing, so they are added beside it.
  for (const [index, { value, expiryMs }] of [...siblings].reverse().entries()) {
    const context = index === 0 ? undefined : NOTHING_SEEN;
    const failure = yield* putStep(within, address, context, { tombstone: false, expiryMs, value });
    if (failure !== undefined) return failure;
  }
  return true;
}
