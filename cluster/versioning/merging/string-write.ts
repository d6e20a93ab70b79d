/** Writes that modify a string within its origin: increments, `PFADD` and changes of the TTL. Pure. */

import type { Written } from '../codec.js';
import { isLive, isSameDot, NEVER_WRITTEN, type Sibling } from '../object.js';
import { dataAfterWrite, type Intent } from './element-entries.js';
import { clockWith, type Entry, RANK } from './entries.js';
import { splitSiblings } from './fold.js';
import { encodeHistory } from './history.js';
import { NO_MARKS, withEntries } from './idle-actors.js';
import { NEVER, storedExpiryMs, ttlOf, ttlsAfterWrite } from './lifetime.js';
import { mergeOrigin, type Origin } from './origins.js';
import type { Revision } from './revision.js';
import { withoutSpentMarkers } from './subtotals.js';

export interface StringWrite {
  /** The merged value that the command has read. It may be deleted or expired. */
  readonly before: Sibling | undefined;
  readonly value: Buffer;
  /** Undefined for an assignment. */
  readonly intent?: Intent | undefined;
  /** Given if the write sets the TTL. */
  readonly expiryMs?: number | undefined;
}

export function writeString(siblings: readonly Sibling[], write: StringWrite, revision: Revision): Written {
  const { before, value } = write;
  const { dot, nowMs } = revision;
  const origin = originOf(siblings, before, revision);
  const merged = mergeOrigin(origin, nowMs);
  const lifetime = before !== undefined && isLive(before, nowMs) ? merged.lifetime : undefined;
  // The HyperLogLogs of other origins were united with this one, and are now replaced.
  const isUnited = write.intent?.kind === 'expire' && merged.value?.equals(value) !== true;
  const intent = isUnited ? undefined : write.intent;
  const data = dataAfterWrite(
    'string',
    merged.own.entries,
    lifetime?.cutoff ?? NEVER,
    { dot, intent, value },
    revision.settled,
  );
  const { inherited, set } = ttlsAfterWrite(lifetime, dot, revision.aheadMs, write.expiryMs);
  const own = withEntries(merged.own, [...withoutSpentMarkers(data, revision), ...set], revision);
  const { born, aheadMs } = inherited;
  const history = encodeHistory(
    { origin: origin.dot, born, aheadMs, reapedBefore: origin.reapedBefore, own },
    dot,
    value,
  );
  return { tombstone: false, expiryMs: storedExpiryMs(inherited), value, history };
}

/** HOT PATH. Like `writeString`, for a change of the TTL of a live value that is a plain string and the only sibling. */
export function expirePlainString({ dot: origin, value }: Sibling, expiryMs: number, revision: Revision): Written {
  const { dot, aheadMs } = revision;
  const born = Math.min(origin.counter, dot.counter);
  const entries: Entry[] = [{ kind: 'assignment', dot: origin, value }, ttlOf(dot, RANK.set, expiryMs, aheadMs, born)];
  const own = { clock: clockWith(NO_MARKS, entries), idleSince: NO_MARKS, entries };
  return { tombstone: false, expiryMs, value, history: encodeHistory({ origin, born, aheadMs, own }, dot, value) };
}

function originOf(siblings: readonly Sibling[], before: Sibling | undefined, { key, nowMs }: Revision): Origin {
  if (before === undefined)
    return { dot: key.absentOrigin, reapedBefore: key.absentOrigin && key.reapedBefore, parts: [] };
  const { origins } = splitSiblings(siblings, nowMs);
  const origin =
    siblings.length === 1 ? origins[0] : origins.find(({ dot = NEVER_WRITTEN }) => isSameDot(dot, before.dot));
  return origin ?? { dot: before.dot, reapedBefore: undefined, parts: [] };
}
