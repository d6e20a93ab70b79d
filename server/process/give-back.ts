/**
 * Has V8 collect its garbage after much was deleted. The memory of records is free only then, and V8 collects only when more is asked
 * for: a node with little to do would keep it for ever.
 */
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import type { Timer, Timers } from '../../cluster/ports/timers.js';

const GIVE_BACK_LOOK_MS = 2_000;
/** A collection holds up all clients. So at least this much must have gone, and this share of the most that was held. */
const GONE_BYTES_MIN = 8 * 1024 * 1024;
const GONE_SHARE_MIN = 0.5;
/** What is held counts as falling while it loses this share between two looks. */
const FALLING_SHARE = 0.05;

/** `heldBytes`: what records and open collections take. Calls `collect` once when that has fallen far, and falls no further. */
export function giveBackMemory(
  timers: Pick<Timers, 'every'>,
  heldBytes: () => number,
  collect = collectGarbage,
): Timer {
  let most = 0;
  let before = 0;
  return timers.every(GIVE_BACK_LOOK_MS, () => {
    const held = heldBytes();
    const isFalling = held < before * (1 - FALLING_SHARE);
    before = held;
    most = Math.max(most, held);
    if (isFalling || most - held < Math.max(GONE_BYTES_MIN, most * GONE_SHARE_MIN)) return;
    most = held;
    collect();
  });
}

function collectGarbage(): void {
  // Only contexts that are made while the flag is set have the function.
  setFlagsFromString('--expose-gc');
  runInNewContext('gc()');
  setFlagsFromString('--no-expose-gc');
}
