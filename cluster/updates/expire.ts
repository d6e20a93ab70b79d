/** The update behind `EXPIRE`, `PERSIST` and related commands. */
import type { Written } from '../versioning/encoded.js';
import { keyExpiryMs } from '../versioning/key-expiry.js';
import { COUNTER } from '../versioning/kinds.js';
import { withExpiry } from './increment.js';
import {
  changed,
  refused,
  TOMBSTONE,
  tombstoneOf,
  type UpdatedKey,
  type UpdateEnv,
  type UpdateKind,
  type UpdateOutcome,
  unchanged,
  WRONG_TYPE,
  wasDeletedSince,
} from './update-kind.js';

/** Conditions of `EXPIRE key seconds NX|XX|GT|LT`, as flags that can be combined. */
export const EXPIRE_IF_NONE = 1;
export const EXPIRE_IF_SOME = 2;
export const EXPIRE_IF_GREATER = 4;
export const EXPIRE_IF_LESS = 8;
/** For `GETEX`: fail with `WRONGTYPE` unless the key is a string. */
export const EXPIRE_IF_STRING = 16;

export interface ExpireUpdate {
  readonly kind: 'expire';
  /** A combination of `EXPIRE_IF_*` flags, or 0 for no condition. */
  readonly condition: number;
  /** Unix time in ms. 0 removes the expiry (`PERSIST`), and a time in the past deletes the key. */
  readonly expiryMs: number;
}

export const EXPIRE: UpdateKind<ExpireUpdate> = {
  code: 0x45,
  encode: (writer, { condition, expiryMs }) => void writer.u8(condition).u64(expiryMs),
  decode: (reader) => ({ kind: 'expire', condition: reader.u8(), expiryMs: reader.u64() }),
  bytesMax: () => 0,
  apply(state, update, env) {
    const [newest] = state.live;
    if (newest?.kind !== undefined && (update.condition & EXPIRE_IF_STRING) !== 0) return refused(WRONG_TYPE);
    if (newest === undefined || !meetsCondition(keyExpiryMs(newest), update)) return unchanged(newest?.value);
    return isPast(update, env) ? changed(newest.value, [tombstoneOf(state, env)]) : setExpiry(state, update, env);
  },
  applyRetry(state, update, env, sinceCounter) {
    const { live } = state;
    const [newest] = live;
    if (isPast(update, env)) {
      if (live.length === 0 && wasDeletedSince(state, sinceCounter)) return changed(undefined, [TOMBSTONE]);
    } else if (newest !== undefined) {
      if (live.every((value) => keyExpiryMs(value) === update.expiryMs)) return setExpiry(state, update, env);
      if (newest.dot.counter > sinceCounter) return changed(newest.value, undefined);
    }
    return EXPIRE.apply(state, update, env);
  },
};

function isPast({ expiryMs }: ExpireUpdate, { nowMs }: UpdateEnv): boolean {
  return expiryMs !== 0 && expiryMs <= nowMs;
}

/** Rewrites every live sibling with the new expiry, oldest first, to preserve their order. */
function setExpiry({ live }: UpdatedKey, { expiryMs }: ExpireUpdate, { nowMs }: UpdateEnv): UpdateOutcome {
  const written: Written[] = [];
  for (const sibling of live.toReversed()) {
    const next = withExpiry(sibling, expiryMs, nowMs);
    // A counter is ordered by its epoch, so it would fall behind an older value that gets a new dot.
    const isOvertaken = next.kind === COUNTER && written.some(({ kind }) => kind !== COUNTER);
    written.push(isOvertaken ? { tombstone: false, expiryMs, value: sibling.value } : next);
  }
  const outcome = changed(live[0]?.value, written);
  // Backdate the write, so that changing the expiry does not make the value win over a concurrent write.
  return written.length === 1 ? { ...outcome, backdateUs: Number.POSITIVE_INFINITY } : outcome;
}

/** Evaluates NX, XX, GT and LT as documented for `EXPIRE`. A key without an expiry has an infinite TTL. */
function meetsCondition(currentMs: number, { condition, expiryMs }: ExpireUpdate): boolean {
  if (expiryMs === 0) return currentMs !== 0;
  if ((condition & EXPIRE_IF_NONE) !== 0 && currentMs !== 0) return false;
  if ((condition & EXPIRE_IF_SOME) !== 0 && currentMs === 0) return false;
  if ((condition & EXPIRE_IF_GREATER) !== 0 && (currentMs === 0 || expiryMs <= currentMs)) return false;
  return (condition & EXPIRE_IF_LESS) === 0 || currentMs === 0 || expiryMs < currentMs;
}
