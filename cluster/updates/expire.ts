/** The update behind `EXPIRE`, `PERSIST` and related commands. */

import type { Written } from '../versioning/codec.js';
import { collectionTypeOf } from '../versioning/collection.js';
import { keyExpiryMs } from '../versioning/key-expiry.js';
import { COLLECTION, LARGE } from '../versioning/kinds.js';
import { expireCollection } from '../versioning/merging/collection-write.js';
import { expireHeader } from '../versioning/merging/header-write.js';
import { expirePlainString, writeString } from '../versioning/merging/string-write.js';
import type { Sibling } from '../versioning/object.js';
import { type Expiring, expiryAt, mayBeExpiryOf } from '../versioning/ttl.js';
import {
  changed,
  refused,
  tombstoneOf,
  type UpdatedKey,
  type UpdateEnv,
  type UpdateKind,
  type UpdateOutcome,
  unchanged,
  WRONG_TYPE,
} from './update-kind.js';

/** Conditions of `EXPIRE key seconds NX|XX|GT|LT`, as flags that can be combined. */
export const EXPIRE_IF_NONE = 1;
export const EXPIRE_IF_SOME = 2;
export const EXPIRE_IF_GREATER = 4;
export const EXPIRE_IF_LESS = 8;
/** For `GETEX`: fail with `WRONGTYPE` unless the key is a string. */
export const EXPIRE_IF_STRING = 16;
/**
 * Not a condition: replaces `ttlMs` before protocol 17. If the TTL has passed when the update runs, the key still
 * expires instead of being deleted, so that it gets its `expired` event.
 */
export const EXPIRE_AFTER_TTL = 32;

export interface ExpireUpdate extends Expiring {
  readonly kind: 'expire';
  /** A combination of `EXPIRE_*` flags, or 0 for no condition. */
  readonly condition: number;
  /** 0 removes the expiry (`PERSIST`), and a time in the past deletes the key. */
  readonly expiryMs: number;
}

export const EXPIRE: UpdateKind<ExpireUpdate> = {
  code: 0x45,
  encode: (writer, { condition, expiryMs }) => void writer.u8(condition).u64(expiryMs),
  decode: (reader) => ({ kind: 'expire', condition: reader.u8(), expiryMs: reader.u64() }),
  bytesMax: () => 0,
  apply(state, given, env) {
    const isLate = (given.condition & EXPIRE_AFTER_TTL) !== 0 && isPast(given, env);
    const expiryMs = isLate ? env.nowMs + 1 : expiryAt(given, env.nowMs);
    const update: ExpireUpdate = { kind: 'expire', condition: given.condition, expiryMs };
    const [newest] = state.live;
    if (newest?.kind !== undefined && (update.condition & EXPIRE_IF_STRING) !== 0) return refused(WRONG_TYPE);
    if (newest === undefined || !meetsCondition(keyExpiryMs(newest), update)) return unchanged(newest?.value);
    return isPast(update, env) ? changed(newest.value, [tombstoneOf(state, env)]) : setExpiry(state, update, env);
  },
  applyRetry(state, update, env, sinceCounter) {
    const { live, siblings } = state;
    // Only the stored siblings show that a TTL has been set or removed.
    const isWritten = siblings.some(({ dot }) => dot.counter > sinceCounter);
    if (!isExclusive(update, env) && live.length > 0) {
      const expiryMs = keyExpiryMs(live[0]);
      const isOwn = mayBeExpiryOf(update, expiryMs, env.nowMs) && (update.ttlMs === undefined || isWritten);
      if (isOwn && live.every((value) => keyExpiryMs(value) === expiryMs))
        return setExpiry(state, { ...update, expiryMs }, env);
    }
    return isWritten ? undefined : EXPIRE.apply(state, update, env);
  },
};

/** Whether only the first of two equal commands succeeds. */
function isExclusive(update: ExpireUpdate, env: UpdateEnv): boolean {
  const { condition, expiryMs, ttlMs } = update;
  if (expiryMs === 0) return (condition & EXPIRE_IF_STRING) === 0;
  const isDeletion = ttlMs === undefined && isPast(update, env);
  return isDeletion || (condition & (EXPIRE_IF_NONE | EXPIRE_IF_GREATER | EXPIRE_IF_LESS)) !== 0;
}

function isPast({ expiryMs }: ExpireUpdate, { nowMs }: UpdateEnv): boolean {
  return expiryMs !== 0 && expiryMs <= nowMs;
}

/** Rewrites every live value with the new expiry. Each keeps its place, so a concurrent `SET` still wins. */
function setExpiry({ live, siblings }: UpdatedKey, { expiryMs }: ExpireUpdate, { revise }: UpdateEnv): UpdateOutcome {
  const expire = (before: Sibling): Written => {
    const { kind, value } = before;
    if (kind === COLLECTION) return expireCollection(siblings, before, expiryMs, revise());
    if (kind === LARGE) return expireHeader(collectionTypeOf(value), siblings, expiryMs, revise());
    const [{ history, kind: storedKind }] = siblings;
    const isPlain = siblings.length === 1 && history === undefined && storedKind === undefined;
    if (isPlain) return expirePlainString(before, expiryMs, revise());
    return writeString(siblings, { before, value, intent: { kind: 'expire' }, expiryMs }, revise());
  };
  return changed(live[0]?.value, live.toReversed().map(expire));
}

/** Evaluates NX, XX, GT and LT as documented for `EXPIRE`. A key without an expiry has an infinite TTL. */
function meetsCondition(currentMs: number, { condition, expiryMs }: ExpireUpdate): boolean {
  if (expiryMs === 0) return currentMs !== 0;
  if ((condition & EXPIRE_IF_NONE) !== 0 && currentMs !== 0) return false;
  if ((condition & EXPIRE_IF_SOME) !== 0 && currentMs === 0) return false;
  if ((condition & EXPIRE_IF_GREATER) !== 0 && (currentMs === 0 || expiryMs <= currentMs)) return false;
  return (condition & EXPIRE_IF_LESS) === 0 || currentMs === 0 || expiryMs < currentMs;
}
