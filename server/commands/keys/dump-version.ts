/** `DUMP key VERSION n`: returns a key's value, expiry and siblings from a single read, encoded for RDB version n. */

import type { Keys } from '../../../cluster/executor/keys.js';
import type { Address } from '../../../cluster/ring/address.js';
import { decodeObject, type ObjectBytes } from '../../../cluster/versioning/codec.js';
import { foldSiblings } from '../../../cluster/versioning/folded.js';
import { isLive, type Sibling } from '../../../cluster/versioning/object.js';
import { decodeVersioned } from '../../datatypes/dumped-key.js';
import { versionedValue } from '../../datatypes/rdb/stored-value.js';
import type { Call } from '../command.js';
import { readComplete, readLarge } from '../key-access.js';
import type { Steps } from '../program.js';
import type { Reply } from '../reply.js';
import type { Server } from '../server.js';
import { expiryOfKey, keepsSiblings, readable } from '../visible-sibling.js';
import { visibleValueOf } from './object.js';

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
  const { object: row, response } = yield* readLarge(keys, address, `dump-${version}`);
  const large = response && decodeVersioned(response);
  // A leader running release adab4175 supports only the Redis 7.0 format, so read the full value instead.
  const object = readable(server, response && !large ? yield* readComplete(keys, address) : row);
  const stored = visibleValueOf(server, address, object);
  const expiryMs = expiryOfKey(server, address, object);
  server.statistics.countLookup(expiryMs !== undefined);
  if (object === undefined || stored === undefined || expiryMs === undefined) return undefined;
  const { payload, losses } = large ?? versionedValue(stored, version, server.clock.nowMs());
  const siblings = stored.isCollection ? [] : olderSiblings(server, object);
  // Siblings count as lost only in keyspaces that expose them. In others, reads return the newest value anyway.
  const lost = siblings.length > 0 && keepsSiblings(server, address) ? [...losses, 'siblings'] : losses;
  slot.readBytes = payload.length;
  return [payload, expiryMs, lost, siblings.flatMap((sibling) => [sibling.value, sibling.expiryMs])];
}

/** Returns the live string siblings except the newest, newest first. */
function olderSiblings(server: Server, object: ObjectBytes): readonly Sibling[] {
  const nowMs = server.clock.nowMs();
  const live = foldSiblings(decodeObject(object).siblings, nowMs).filter((sibling) => isLive(sibling, nowMs));
  return live.slice(1).filter(({ kind }) => kind === undefined);
}
