/** `SET` with a condition, and all that writes a value depending on what is there. */

import { MalformedFields } from '../bytes/byte-fields.js';
import type { VersionVector } from '../versioning/object.js';
import { type Comparison, isMet, readComparison, writeComparison } from './comparison.js';
import { readContext, writeContext } from './context-field.js';
import { type ChangeKind, type ChangeOutcome, changed, type Held, refused, unchanged, WRONG_TYPE } from './held.js';

export interface SetChange {
  readonly kind: 'set';
  readonly condition: (typeof CONDITIONS)[number] | Comparison;
  /** Whether the new value keeps the present expiry (`KEEPTTL`) instead of taking `expiryMs`. */
  readonly keepExpiry: boolean;
  /** Absolute, ms; 0: never. */
  readonly expiryMs: number;
  readonly value: Buffer;
  /** What the new value replaces. Undefined: all that a read of R replicas finds. */
  readonly context: VersionVector | undefined;
  /** Whether the reply contains the old value. */
  readonly answersPrevious: boolean;
}

// Append-only.
const CONDITIONS = ['always', 'absent', 'present'] as const;
/** In place of a condition: a comparison follows. */
const COMPARES = 3;
const KEEPS_EXPIRY = 1;
/** Only a node that knows collections reads these. The second stands in place of an expiry, with KEEPS_EXPIRY. */
const ANSWERS_PREVIOUS = 2;
const ANSWERS_TOO = 1;

export const SET: ChangeKind<SetChange> = {
  code: 0x43,
  encode(writer, { condition, keepExpiry, expiryMs, value, context, answersPrevious }, again) {
    if (typeof condition === 'string') writer.u8(CONDITIONS.indexOf(condition));
    else writeComparison(writer.u8(COMPARES), condition);
    writer
      .u8(keepExpiry ? KEEPS_EXPIRY : answersPrevious && !again ? ANSWERS_PREVIOUS : 0)
      .u64(keepExpiry && answersPrevious && !again ? ANSWERS_TOO : expiryMs)
      .bytes(value);
    writeContext(writer, context);
    // Only a repeated run needs this, because it can't tell the old value.
    if (again) writer.u8(answersPrevious ? 1 : 0);
  },
  decode(reader, again) {
    const code = reader.u8();
    const condition = code === COMPARES ? readComparison(reader) : CONDITIONS[code];
    if (condition === undefined) throw new MalformedFields('a condition is not known');
    const options = reader.u8();
    const keepExpiry = options === KEEPS_EXPIRY;
    const expiryMs = reader.u64();
    const value = reader.bytes();
    const context = readContext(reader);
    const answersToo = keepExpiry && expiryMs === ANSWERS_TOO;
    return {
      kind: 'set',
      condition,
      keepExpiry,
      expiryMs: answersToo ? 0 : expiryMs,
      value,
      context,
      answersPrevious: (again && reader.u8() === 1) || options === ANSWERS_PREVIOUS || answersToo,
    };
  },
  bytesMax: ({ value }) => value.length,
  apply: applySet,
  applyAgain(held, change, _applying, sinceCounter) {
    const [newest] = held.live;
    const isOwn =
      newest !== undefined &&
      newest.dot.counter > sinceCounter &&
      newest.value.equals(change.value) &&
      (change.keepExpiry || newest.expiryMs === change.expiryMs);
    if (!isOwn) return applySet(held, change);
    // `NX` means that there was no value before.
    if (change.answersPrevious && change.condition !== 'absent') return undefined;
    const { expiryMs, value } = newest;
    return changed(undefined, [{ tombstone: false, expiryMs, value }], change.context);
  },
};

function applySet({ live: [newest] }: Held, change: SetChange): ChangeOutcome {
  const { condition, keepExpiry, value, context } = change;
  const compares = typeof condition !== 'string';
  if ((change.answersPrevious || compares) && newest?.kind !== undefined) return refused(WRONG_TYPE);
  const previous = newest?.value;
  const met = compares ? isMet(condition, previous) : condition === 'always' || (condition === 'absent') === !newest;
  if (typeof met === 'string') return refused(met);
  if (!met) return unchanged(previous);
  const expiryMs = keepExpiry ? (newest?.expiryMs ?? 0) : change.expiryMs;
  return changed(previous, [{ tombstone: false, expiryMs, value }], context);
}
