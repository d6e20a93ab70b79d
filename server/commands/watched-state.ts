import type { WatchedKey } from '../net/connection/transaction.js';

/** The first character of a visible key's state (`key-state.ts`). Alone, it is the state of no key. */
export const VISIBLE = '+';

/**
 * The state with which a watched key is compared. While its node had no links, a missing key may have been written,
 * deleted and reaped without a trace, so it counts as changed. Call this at each attempt with the node's `holdLapses`,
 * because the node may notice the lost links only after `EXEC`.
 */
export function watchedState({ state, holdLapses }: WatchedKey, lapsesNow: number): string {
  const hasLapsed = holdLapses !== undefined && holdLapses !== lapsesNow;
  return hasLapsed && !state.startsWith(VISIBLE) ? VISIBLE : state;
}
