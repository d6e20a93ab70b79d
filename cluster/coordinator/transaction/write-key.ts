/** Writes to the keys of a transaction. Nobody else sees it before the transaction ends. */
import type { Failure } from '../../failure.js';
import { TOO_MANY_ACTORS } from '../../quorum/put-refusals.js';
import { encodeSuccessor, siblingsRefusal } from '../../quorum/successor.js';
import { newestKind, type Written } from '../../version/encoded.js';
import { LARGE } from '../../version/kinds.js';
import type { VersionVector } from '../../version/object.js';
import { withoutRows } from '../collections/element-rows.js';
import type { Coordination } from '../coordination.js';
import type { ViewedKey, ViewedKeys } from './viewed-keys.js';

/** `context`: as for `Keys.put`. */
export function writeKey(
  node: Coordination,
  keys: ViewedKeys,
  viewed: ViewedKey,
  context: VersionVector | undefined,
  written: readonly Written[],
): Failure | undefined {
  const { clockEntriesMax, objectBytesMax } = node;
  const { record } = encodeSuccessor(viewed.object, context, written.map(withoutRows), {
    actor: viewed.taken.actor,
    mint: keys.mint,
    clockEntriesMax,
    isMember: (actor) => node.isMember(actor),
  });
  if (record === undefined) return TOO_MANY_ACTORS;
  const refused = siblingsRefusal(record, viewed.object, objectBytesMax);
  if (refused !== undefined) return refused;
  const { object, lent, lendLater, opened } = viewed;
  keys.changes(() => {
    viewed.object = object;
    viewed.lent = lent;
    viewed.lendLater = lendLater;
    viewed.opened = opened;
  });
  viewed.object = record;
  viewed.opened = undefined;
  if (newestKind(record) === LARGE) return undefined;
  viewed.lent = undefined;
  viewed.lendLater = undefined;
  return undefined;
}

/** Makes `object` what commands have made of the collection that is open. */
export function writeOpened(node: Coordination, keys: ViewedKeys, viewed: ViewedKey): Failure | undefined {
  const written = viewed.opened?.written();
  return written && writeKey(node, keys, viewed, undefined, [written]);
}
