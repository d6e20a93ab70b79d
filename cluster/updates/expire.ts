/** `EXPIRE`, `PERSIST` and their like. */
import { keyExpiryMs } from '../versioning/key-expiry.js';
import {
  type Applying,
  type ChangeKind,
  type ChangeOutcome,
  changed,
  type Held,
  refused,
  TOMBSTONE,
  tombstoneOf,
  unchanged,
  WRONG_TYPE,
  wasDeletedSince,
} from './held.js';
import { withExpiry } from './increment.js';

/** Conditions of `EXPIRE key seconds NX|XX|GT|LT`, as flags that can be combined. */
export const EXPIRE_IF_NONE = 1;
export const EXPIRE_IF_SOME = 2;
export const EXPIRE_IF_GREATER = 4;
export const EXPIRE_IF_LESS = 8;
/** `GETEX`: anything else is refused. */
export const EXPIRE_IF_STRING = 16;

export interface ExpireChange {
  readonly kind: 'expire';
  /** Flags EXPIRE_IF_…; 0: no condition. */
  readonly condition: number;
  /** Absolute, ms. 0: never (`PERSIST`). In the past: the key is deleted. */
  readonly expiryMs: number;
}

export const EXPIRE: ChangeKind<ExpireChange> = {
  code: 0x45,
  encode: (writer, { condition, expiryMs }) => void writer.u8(condition).u64(expiryMs),
  decode: (reader) => ({ kind: 'expire', condition: reader.u8(), expiryMs: reader.u64() }),
  bytesMax: () => 0,
  apply(held, change, applying) {
    const [newest] = held.live;
    if (newest?.kind !== undefined && (change.condition & EXPIRE_IF_STRING) !== 0) return refused(WRONG_TYPE);
    if (newest === undefined || !mayChange(keyExpiryMs(newest), change)) return unchanged(newest?.value);
    return isPast(change, applying)
      ? changed(newest.value, [tombstoneOf(held, applying)])
      : expiring(held, change, applying);
  },
  applyAgain(held, change, applying, sinceCounter) {
    const { live } = held;
    const [newest] = live;
    if (isPast(change, applying)) {
      if (live.length === 0 && wasDeletedSince(held, sinceCounter)) return changed(undefined, [TOMBSTONE]);
    } else if (newest !== undefined) {
      if (live.every((value) => keyExpiryMs(value) === change.expiryMs)) return expiring(held, change, applying);
      if (newest.dot.counter > sinceCounter) return changed(newest.value, undefined);
    }
    return EXPIRE.apply(held, change, applying);
  },
};

function isPast({ expiryMs }: ExpireChange, { nowMs }: Applying): boolean {
  return expiryMs !== 0 && expiryMs <= nowMs;
}

/** All siblings stay. The newest is written last, so that it stays the newest. */
function expiring({ live }: Held, { expiryMs }: ExpireChange, { nowMs }: Applying): ChangeOutcome {
  const written = live.map((value) => withExpiry(value, expiryMs, nowMs)).reverse();
  const outcome = changed(live[0]?.value, written);
  // The value is as old as before.
  return written.length === 1 ? { ...outcome, datedBackUs: Number.POSITIVE_INFINITY } : outcome;
}

/** The conditions of the EXPIRE command page. A key without expiry counts as one that never expires. */
function mayChange(currentMs: number, { condition, expiryMs }: ExpireChange): boolean {
  if (expiryMs === 0) return currentMs !== 0;
  if ((condition & EXPIRE_IF_NONE) !== 0 && currentMs !== 0) return false;
  if ((condition & EXPIRE_IF_SOME) !== 0 && currentMs === 0) return false;
  if ((condition & EXPIRE_IF_GREATER) !== 0 && (currentMs === 0 || expiryMs <= currentMs)) return false;
  return (condition & EXPIRE_IF_LESS) === 0 || currentMs === 0 || expiryMs < currentMs;
}
