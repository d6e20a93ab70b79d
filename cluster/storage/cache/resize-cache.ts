import type { Timers } from '../../ports/timers.js';
import { NO_ENTRY } from './entry-table.js';
import { TRIM_PAUSE_MS, TRIM_RETRY_MS, TRIM_STEPS } from './limits.js';
import type { ObjectCache } from './object-cache.js';

/**
 * Changes the cache's size limit. Excess entries are dropped in small steps, once persisted, until the cache fits or
 * `isClosed` returns true.
 */
export function resizeCache(cache: ObjectCache, bytesMax: number, timers: Timers, isClosed: () => boolean): void {
  if (bytesMax === cache.bytesMax) return;
  cache.bytesMax = bytesMax;
  const trim = (): void => {
    if (!cache.isOverfull || cache.bytesMax !== bytesMax || isClosed()) return;
    const { evictions } = cache;
    cache.evict(NO_ENTRY, TRIM_STEPS);
    timers.after(cache.evictions > evictions ? TRIM_PAUSE_MS : TRIM_RETRY_MS, trim);
  };
  trim();
}
