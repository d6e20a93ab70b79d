/** `DUMP key VERSION n`: everything that is stored under a key, from one read, for a reader of that RDB version. */

import type { Keys } from '../../../cluster/executor/keys.js';
import type { Address } from '../../../cluster/ring/address.js';
import { decodeObject, type ObjectBytes } from '../../../cluster/versioning/codec.js';
import { foldSiblings } from '../../../cluster/versioning/folded.js';
import { isLive, type Sibling } from '../../../cluster/versioning/object.js';
import { decodeVersioned } from '../../datatypes/dumped-key.js';
import { versionedValue } from '../../datatypes/rdb/stored-value.js';
import type { Call } from '../command.js';
import { readLarge, readWhole } from '../key-access.js';
import type { Steps } from '../program.js';
import type { Reply } from '../reply.js';
import type { Server } from '../server.js';
import { expiryOfKey, keepsSiblings, readable } from '../shown-sibling.js';
import { shownOf } from './object.js';

/** Replies null, or `[payload, expiry, [loss, …], [sibling, expiry, …]]`. Expiries are absolute, in ms; 0: never. */
export function* dumpVersion({ server, slot }: Call, keys: Keys, address: Address, version: number): Steps<Reply> {
  const { object: row, answer } = yield* readLarge(keys, address, `dump-${version}`);
  const large = answer && decodeVersioned(answer);
  // A leader of release adab4175 knows only the format of Redis 7.0.
  const object = readable(server, answer && !large ? yield* readWhole(keys, address) : row);
  const stored = shownOf(server, address, object);
  const expiryMs = expiryOfKey(server, address, object);
  server.statistics.countLookup(expiryMs !== undefined);
  if (object === undefined || stored === undefined || expiryMs === undefined) return undefined;
  const { payload, losses } = large ?? versionedValue(stored, version, server.clock.nowMs());
  const siblings = stored.isCollection ? [] : olderSiblings(server, object);
  // Elsewhere only the newest value counts, so a Redis that lacks the others gives the same replies.
  const lost = siblings.length > 0 && keepsSiblings(server, address) ? [...losses, 'siblings'] : losses;
  slot.readBytes = payload.length;
  return [payload, expiryMs, lost, siblings.flatMap((sibling) => [sibling.value, sibling.expiryMs])];
}

/** The live strings besides the newest, newest first. */
function olderSiblings(server: Server, object: ObjectBytes): readonly Sibling[] {
  const nowMs = server.clock.nowMs();
  const live = foldSiblings(decodeObject(object).siblings, nowMs).filter((sibling) => isLive(sibling, nowMs));
  return live.slice(1).filter(({ kind }) => kind === undefined);
}
