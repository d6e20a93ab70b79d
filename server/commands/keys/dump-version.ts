/** `DUMP key VERSION n`: returns a key's value, expiry and siblings from a single read, encoded for RDB version n. */

import type { Keys } from '../../../cluster/executor/keys.js';
import type { Address } from '../../../cluster/ring/address.js';
import { decodeVersioned } from '../../datatypes/dumped-key.js';
import { versionedValue } from '../../datatypes/rdb/stored-value.js';
import type { Call } from '../command.js';
import { readComplete, readElements, readMerged } from '../key-access.js';
import { expiryOf, type MergedKey, visibleValueOf } from '../merged-key.js';
import type { Steps } from '../program.js';
import type { Reply } from '../reply.js';
import type { Server } from '../server.js';
import { keepsSiblings } from '../visible-sibling.js';

/**
 * `DUMP key VERSION n`. Replies null, or `[payload, expiry, [loss, …], [sibling, expiry, …]]`, where each loss names
 * data that this RDB version cannot represent. Expiries are Unix times in ms, or 0 for none.
 */
export function* dumpVersion(
  { server, slot }: Call,
  keys: Keys,
  address: Address,
  version: number,
): Steps<Reply[] | undefined> {
  const dumped = yield* readVersioned(server, keys, address, version);
  server.statistics.countLookup(dumped !== undefined);
  if (dumped === undefined) return undefined;
  const { key, payload, losses } = dumped;
  const siblings = key.type === 'string' ? key.held.siblings.filter(({ kind }) => kind === undefined) : [];
  // Siblings count as lost only in keyspaces that expose them. In others, reads return the newest value anyway.
  const lost = siblings.length > 0 && keepsSiblings(server, address) ? [...losses, 'siblings'] : losses;
  slot.readBytes = payload.length;
  return [payload, expiryOf(key), lost, siblings.flatMap((sibling) => [sibling.value, sibling.expiryMs])];
}

type VersionedKey = ReturnType<typeof versionedValue> & { readonly key: MergedKey };

function* readVersioned(
  server: Server,
  keys: Keys,
  address: Address,
  version: number,
): Steps<VersionedKey | undefined> {
  let key = yield* readMerged(server, keys, address);
  if (key.isLarge) {
    const response = yield* readElements(keys, address, `dump-${version}`);
    if (response === undefined) return undefined;
    const large = decodeVersioned(response);
    if (large !== undefined) return { key, ...large };
    // A leader running release adab4175 supports only the Redis 7.0 format, so read the full value instead.
    key = yield* readComplete(server, keys, address);
  }
  const stored = visibleValueOf(key);
  return stored && { key, ...versionedValue(stored, version, keys.nowMs()) };
}
