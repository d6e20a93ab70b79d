/**
 * Forces a garbage collection after large deletions. V8 collects only under allocation pressure, so an idle node would
 * otherwise never release the memory of deleted records.
 */
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import type { Timer, Timers } from '../../cluster/ports/timers.js';

const POLL_PERIOD_MS = 2_000;
/**
 * Garbage collection stalls all clients, so it runs only if usage has dropped by both this many bytes and this fraction
 * of its peak.
 */
const FREED_BYTES_MIN = 8 * 1024 * 1024;
const FREED_SHARE_MIN = 0.5;
/** Usage counts as still falling while it drops by this fraction between two polls. */
const FALLING_SHARE = 0.05;

/**
 * `heldBytes` returns the memory used by records and loaded collections. Calls `collect` once when that has dropped
 * substantially and levelled off.
 */
export function startMemoryReclaimer(
  timers: Pick<Timers, 'every'>,
  heldBytes: () => number,
  collect = collectGarbage,
): Timer {
  let peak = 0;
  let before = 0;
  return timers.every(POLL_PERIOD_MS, () => {
    const held = heldBytes();
    const isFalling = held < before * (1 - FALLING_SHARE);
    before = held;
    peak = Math.max(peak, held);
    if (isFalling || peak - held < Math.max(FREED_BYTES_MIN, peak * FREED_SHARE_MIN)) return;
    peak = held;
    collect();
  });
}

function collectGarbage(): void {
  // `gc` exists only in contexts created while the flag is set.
  setFlagsFromString('--expose-gc');
  runInNewContext('gc()');
  setFlagsFromString('--no-expose-gc');
}
