/** Tells the leaders which deadlines a batch has seen as passed in the values that it replaces (`expiry-verdicts.ts`). */

import { WORK_MS_MAX } from '../collections/limits.js';
import type { LiveValue } from '../collections/live-value.js';
import { type Clock, wallSpanMs } from '../ports/clock.js';
import { rowOf } from '../types/table.js';
import type { ObjectBytes } from '../versioning/codec.js';
import { lastDeadlineMs } from '../versioning/deadlines.js';
import { hasKind } from '../versioning/encoded.js';
import { LARGE } from '../versioning/kinds.js';
import type { ExpiryVerdicts } from './expiry-verdicts.js';
import type { RemoteLocks } from './remote-leaders.js';
import type { Slot } from './slot.js';

/** A write, with the object that the key held before it and the time of its job. */
interface Write {
  readonly slot: Slot;
  readonly object: ObjectBytes | null;
  readonly live: LiveValue | undefined;
  readonly nowMs: number;
}

export function reportPassedDeadlines(
  writes: readonly Write[],
  verdicts: ExpiryVerdicts,
  remote: RemoteLocks | undefined,
  clock: Clock,
): void {
  const { areWanted } = verdicts;
  // A node that has just joined may not know yet that another leader wants events.
  if (!areWanted && remote === undefined) return;
  const recentMs = wallSpanMs(clock, WORK_MS_MAX);
  const replaced = new Set<ObjectBytes | Slot>();
  const passed = new Map<Slot, number>();
  for (const { slot, object, live, nowMs } of writes) {
    // Later writes to a decoded value list the same object, whose deadline the first may have renewed.
    if (replaced.has(object ?? slot)) continue;
    replaced.add(object ?? slot);
    // The write of a hash may replace rows, also of an earlier hash. Their deadlines are not in the object.
    const mayBeLargeHash = areWanted && object !== null && hasKind(object, LARGE) && mayBeHash(slot);
    const opened = areWanted ? (live ?? slot.manyRows)?.type.name : undefined;
    const isHash = mayBeLargeHash || (opened !== undefined && rowOf(opened).hasElementTtls);
    // A large hash keeps the fields that were live when the batch opened it.
    const keptMs = slot.manyRows?.expiries.firstMs ?? Number.POSITIVE_INFINITY;
    const passedMs = isHash ? Math.min(nowMs, keptMs - 1) : object === null ? 0 : lastDeadlineMs(object, nowMs);
    if (passedMs > nowMs - recentMs) passed.set(slot, Math.max(passedMs, passed.get(slot) ?? 0));
  }
  for (const [{ address, remoteLeader }, passedMs] of passed) {
    if (remoteLeader === undefined) verdicts.notePassed(address, passedMs);
    else if (verdicts.covers(address)) remote?.reportPassed(remoteLeader, address, passedMs);
  }
}

/** The type of a large collection is not decoded unless a job has opened it. */
function mayBeHash({ manyRows }: Slot): boolean {
  return manyRows === undefined || rowOf(manyRows.header.type).hasElementTtls;
}
