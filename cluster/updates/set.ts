/** `SET` at the key's leader, with or without a condition. */

import { MalformedFields } from '../bytes/byte-fields.js';
import type { Written } from '../versioning/codec.js';
import type { Dot, VersionVector } from '../versioning/object.js';
import { type Expiring, expiryAt, mayBeExpiryOf } from '../versioning/ttl.js';
import { type Comparison, isMet, readComparison, writeComparison } from './comparison.js';
import { readContext, readDot, writeContext, writeDot } from './context-field.js';
import {
  changed,
  refused,
  type UpdatedKey,
  type UpdateEnv,
  type UpdateKind,
  type UpdateOutcome,
  unchanged,
  WRONG_TYPE,
} from './update-kind.js';

export interface SetUpdate extends Expiring {
  readonly kind: 'set';
  readonly condition: (typeof CONDITIONS)[number] | Comparison;
  /** Whether to keep the current expiry (`KEEPTTL`) instead of using `expiryMs`. */
  readonly keepExpiry: boolean;
  readonly value: Buffer;
  /** The versions that the new value replaces. If undefined, it replaces every version found on R replicas. */
  readonly context: VersionVector | undefined;
  /** Whether the reply contains the old value. */
  readonly returnsPrevious: boolean;
  /** For a plain write: the dot of an earlier attempt. If the key has seen it, the write has taken effect already. */
  readonly unlessSeen?: Dot | undefined;
}

/** The update of a plain `SET`. With an empty context, it adds a sibling. */
export function plainSet({ value, expiryMs, ttlMs }: Written, context: VersionVector | undefined): SetUpdate {
  return {
    kind: 'set',
    condition: 'always',
    keepExpiry: false,
    expiryMs,
    ttlMs,
    value: Buffer.isBuffer(value) ? value : Buffer.from(value),
    context,
    returnsPrevious: false,
  };
}

/** Whether a write with this context does not depend on what its client has read, so that it must not be repeated. */
export function isPlainContext(context: VersionVector | undefined): boolean {
  return context === undefined || context.size === 0;
}

/** Whether neither the effect nor the reply depends on the old value. */
export function isBlind({ condition, keepExpiry, context, returnsPrevious, unlessSeen }: SetUpdate): boolean {
  return condition === 'always' && unlessSeen === undefined && !keepExpiry && !returnsPrevious && context === undefined;
}

// Indexes are sent on the wire, so only append.
const CONDITIONS = ['always', 'absent', 'present'] as const;
/** Condition code meaning that an encoded comparison follows. */
const COMPARES = 3;
/** Condition code meaning that the dot of `unlessSeen` follows. */
const UNLESS_SEEN = 4;
const KEEPS_EXPIRY = 1;
/**
 * Only nodes that support collections read these two values. With `KEEPS_EXPIRY`, `ALSO_RETURNS_PREVIOUS` is sent in
 * the unused expiry field.
 */
const RETURNS_PREVIOUS = 2;
const ALSO_RETURNS_PREVIOUS = 1;

export const SET: UpdateKind<SetUpdate> = {
  code: 0x43,
  encode(writer, { condition, keepExpiry, expiryMs, value, context, returnsPrevious, unlessSeen }, isRetry) {
    if (unlessSeen !== undefined) writeDot(writer.u8(UNLESS_SEEN), unlessSeen);
    else if (typeof condition === 'string') writer.u8(CONDITIONS.indexOf(condition));
    else writeComparison(writer.u8(COMPARES), condition);
    writer
      .u8(keepExpiry ? KEEPS_EXPIRY : returnsPrevious && !isRetry ? RETURNS_PREVIOUS : 0)
      .u64(keepExpiry && returnsPrevious && !isRetry ? ALSO_RETURNS_PREVIOUS : expiryMs)
      .bytes(value);
    writeContext(writer, context);
    // Only a retry needs this flag, because the first attempt may have overwritten the old value.
    if (isRetry) writer.u8(returnsPrevious ? 1 : 0);
  },
  decode(reader, isRetry) {
    const code = reader.u8();
    const unlessSeen = code === UNLESS_SEEN ? readDot(reader) : undefined;
    const condition = code === COMPARES ? readComparison(reader) : CONDITIONS[unlessSeen ? 0 : code];
    if (condition === undefined) throw new MalformedFields('unknown condition');
    const options = reader.u8();
    const keepExpiry = options === KEEPS_EXPIRY;
    const expiryMs = reader.u64();
    const value = reader.bytes();
    const context = readContext(reader);
    const alsoReturnsPrevious = keepExpiry && expiryMs === ALSO_RETURNS_PREVIOUS;
    const update: SetUpdate = {
      kind: 'set',
      condition,
      keepExpiry,
      expiryMs: alsoReturnsPrevious ? 0 : expiryMs,
      value,
      context,
      returnsPrevious: (isRetry && reader.u8() === 1) || options === RETURNS_PREVIOUS || alsoReturnsPrevious,
    };
    return unlessSeen === undefined ? update : { ...update, unlessSeen };
  },
  bytesMax: ({ value }) => value.length,
  apply: applySet,
  applyRetry(state, update, env, sinceCounter) {
    const [newest] = state.live;
    const isEqual = newest !== undefined && newest.dot.counter > sinceCounter && newest.value.equals(update.value);
    // An equal value may be that of another client, for which the condition was met instead. It may also be the first
    // attempt with any expiry, because the leader's clock may differ.
    const isExclusive = update.condition !== 'always' && update.condition !== 'present';
    if (isEqual && isExclusive) return undefined;
    const isOwn = isEqual && (update.keepExpiry || mayBeExpiryOf(update, newest.expiryMs, env.nowMs));
    if (!isOwn) {
      const outcome = applySet(state, update, env);
      // A write since then may have replaced the first attempt. A second would undo it, and a client whose condition
      // seems to have failed would repeat its change.
      const isWritten = state.siblings.some(({ dot }) => dot.counter > sinceCounter);
      const mayUndo = outcome.applied && isPlainContext(update.context);
      const mayDeny = !outcome.applied && update.unlessSeen === undefined;
      return isWritten && (mayUndo || mayDeny || typeof update.condition !== 'string') ? undefined : outcome;
    }
    // The old value is lost, so the reply is unknown.
    if (update.returnsPrevious) return undefined;
    // A second write would add a second sibling. The origin replicates the first (`put-request.ts`).
    if (update.context?.size === 0 && isBlind({ ...update, context: undefined })) return unchanged(undefined);
    const { expiryMs, value } = newest;
    return changed(undefined, [{ tombstone: false, expiryMs, value }], update.context);
  },
};

function applySet({ live: [newest] }: UpdatedKey, update: SetUpdate, { nowMs, hasSeen }: UpdateEnv): UpdateOutcome {
  if (update.unlessSeen !== undefined && hasSeen(update.unlessSeen)) return unchanged(undefined);
  const { condition, keepExpiry, value, context } = update;
  const compares = typeof condition !== 'string';
  if ((update.returnsPrevious || compares) && newest?.kind !== undefined) return refused(WRONG_TYPE);
  const previous = newest?.value;
  const met = compares ? isMet(condition, previous) : condition === 'always' || (condition === 'absent') === !newest;
  if (typeof met === 'string') return refused(met);
  if (!met) return unchanged(previous);
  const expiryMs = keepExpiry ? (newest?.expiryMs ?? 0) : expiryAt(update, nowMs);
  return changed(previous, [{ tombstone: false, expiryMs, value }], context);
}
