/** Detects whether a key has changed since it was read. */

import { keyStateOf, mayHaveRows } from '../../cluster/collections/key-state.js';
import type { Keys } from '../../cluster/executor/keys.js';
import type { Address } from '../../cluster/ring/address.js';
import { type ObjectBytes, siblingsIn } from '../../cluster/versioning/codec.js';
import { decodeCollection } from '../../cluster/versioning/collection.js';
import { hasKind } from '../../cluster/versioning/encoded.js';
import { COLLECTION, LARGE } from '../../cluster/versioning/kinds.js';
import { SWEEPER } from '../../cluster/versioning/merging/row-entries.js';
import { CHECKSUM, MOMENT } from '../datatypes/sample.js';
import type { WatchedKey } from '../net/connection/transaction.js';
import { inspect, readRow } from './key-access.js';
import { mergedKey } from './merged-key.js';
import type { Steps } from './program.js';
import type { Server } from './server.js';
import { visibleString } from './visible-sibling.js';
import { VISIBLE, watchedState } from './watched-state.js';

/** The state of a key that no replica holds. */
const ABSENT_STATE = '';

/**
 * Returns a fingerprint that changes whenever the key's siblings or visibility change. It omits the version vector,
 * which differs between replicas once a coordinator has truncated it.
 */
export function stateOf(server: Server, address: Address, object: ObjectBytes | undefined, nowMs: number): string {
  if (object === undefined) return ABSENT_STATE;
  const shown = visibleString(server, address, object, nowMs) === undefined ? '-' : VISIBLE;
  const dots = siblingsIn(object).map(({ dot }) => `${dot.actor}${dot.counter}`);
  return shown + dots.join();
}

export function isVisible(state: string): boolean {
  return state.startsWith(VISIBLE);
}

/** A key's state at the time it was read. */
export interface KeySnapshot {
  readonly state: string;
  /**
   * Hybrid clock time of the read (see `MOMENT`). Set only for large collections, whose elements can change without
   * affecting `state`.
   */
  readonly timestamp?: number;
  /** Also set at a linked site, where a row that is older than `timestamp` can still arrive. */
  readonly checksum?: string;
}

export function* snapshotKey(server: Server, keys: Keys, address: Address): Steps<KeySnapshot> {
  const object = yield* readRow(keys, address);
  const state = stateOf(server, address, object, keys.nowMs());
  if (object === undefined || !mayHaveRows(object)) return { state };
  const key = mergedKey(server, address, object, keys.nowMs());
  if (!key.isLarge) return { state };
  const hasSmallSibling = hasKind(object, COLLECTION);
  const [, counter] = /^:(\d+)/.exec((yield* inspect(keys, address, [MOMENT], false)).toString('latin1')) ?? [];
  const timestamp = counter === undefined ? server.node.hybridClock.next() : Number(counter);
  const checksum = server.node.sites?.isLinked ? yield* checksumOf(keys, address) : undefined;
  if (!hasSmallSibling) return { state, timestamp, checksum };
  // To answer, the leader has moved the small sibling's elements into rows and rewritten the header. That is no change
  // of the value. A client's write since then shows in the type, the expiry or `timestamp`.
  const rewritten = yield* readRow(keys, address);
  const now = mergedKey(server, address, rewritten, keys.nowMs());
  const isSame = now.isLarge && now.type === key.type && now.expiryMs === key.expiryMs;
  return { state: isSame ? stateOf(server, address, rewritten, keys.nowMs()) : state, timestamp, checksum };
}

function* checksumOf(keys: Keys, address: Address): Steps<string> {
  return (yield* inspect(keys, address, [CHECKSUM], false)).toString('latin1').split('\r')[0];
}

/** Whether another site has changed the elements of a large collection since the snapshot. */
function* hasRemoteChanges(keys: Keys, address: Address, { checksum }: KeySnapshot): Steps<boolean> {
  return checksum !== undefined && checksum !== (yield* checksumOf(keys, address));
}

/**
 * Whether any element of a large collection was written since the snapshot. `object` is the key's row as the
 * transaction sees it.
 */
export function hasNewElements(
  server: Server,
  within: Keys,
  address: Address,
  object: ObjectBytes | undefined,
  { timestamp }: KeySnapshot,
): boolean {
  if (timestamp === undefined || object === undefined) return false;
  const { newest } = keyStateOf(server.node, address, object, within.nowMs());
  if (newest?.kind !== LARGE && newest?.kind !== COLLECTION) return false;
  // Changes by other clients' operations in the same transaction are still only in the element log, not in rows.
  const open = within.isOpen(address) ? within.openKey(address, []) : undefined;
  if (open !== undefined && open.live.log.length > 0) return true;
  const clock = newest.kind === LARGE ? within.elementsClock(address) : decodeCollection(newest.value).clock;
  // The sweep removes only what clients cannot see.
  return [...clock].some(([actor, counter]) => counter > timestamp && actor !== SWEEPER);
}

/** Returns 'changed' if any watched key has changed, otherwise 'done'. */
export function* firstChange(server: Server, keys: Keys, watched: readonly WatchedKey[]): Steps<'changed' | 'done'> {
  for (const key of watched) {
    const { number, address } = key;
    const dbNow = keys.storedDatabase(number);
    const object = yield* readRow(keys, address.in(dbNow));
    const now = stateOf(server, address, object, keys.nowMs());
    const state = watchedState(key, server.node.holdLapses);
    // A key that was and still is missing is unchanged, even if `SWAPDB` or a reaped tombstone altered its state.
    const isStillMissing = (dbNow !== address.db || now === ABSENT_STATE) && !isVisible(now) && !isVisible(state);
    if (now !== state && !isStillMissing) return 'changed';
    if (hasNewElements(server, keys, address.in(dbNow), object, key)) return 'changed';
    if (yield* hasRemoteChanges(keys, address.in(dbNow), key)) return 'changed';
  }
  return 'done';
}
