/** Tells the leaders which deadlines a batch has seen as passed in the values that it replaces (`expiry-verdicts.ts`). */

import { WORK_MS_MAX } from '../collections/limits.js';
import type { ObjectBytes } from '../versioning/codec.js';
import { lastDeadlineMs } from '../versioning/deadlines.js';
import type { ExpiryVerdicts } from './expiry-verdicts.js';
import type { RemoteLocks } from './remote-leaders.js';
import type { Slot } from './slot.js';

/** A write, with the object that the key held before it and the time of its job. */
interface Write {
  readonly slot: Slot;
  readonly object: ObjectBytes | null;
  readonly nowMs: number;
}

export function reportPassedDeadlines(
  writes: readonly Write[],
  verdicts: ExpiryVerdicts,
  remote: RemoteLocks | undefined,
): void {
  const replaced = new Set<ObjectBytes>();
  const passed = new Map<Slot, number>();
  for (const { slot, object, nowMs } of writes) {
    // Later writes to a decoded value list the same object, whose deadline the first may have renewed.
    if (object === null || replaced.has(object)) continue;
    replaced.add(object);
    // The deadlines of a large hash's fields are in its rows.
    const passedMs = slot.manyRows?.header.type === 'hash' ? nowMs : lastDeadlineMs(object, nowMs);
    if (passedMs > nowMs - WORK_MS_MAX) passed.set(slot, Math.max(passedMs, passed.get(slot) ?? 0));
  }
  for (const [{ address, remoteLeader }, passedMs] of passed) {
    if (remoteLeader === undefined) verdicts.notePassed(address, passedMs);
    else if (verdicts.covers(address)) remote?.reportPassed(remoteLeader, address, passedMs);
  }
}
