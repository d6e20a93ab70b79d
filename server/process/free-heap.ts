import { getHeapStatistics } from 'node:v8';

/** V8 ends the process if garbage collections keep leaving its old generation fuller than this. */
const USABLE_SHARE = 0.8;
const YOUNG_GENERATION_BYTES = 48 * 2 ** 20;

/** How much more the JavaScript heap can safely hold. Garbage counts as used, so this is an underestimate. */
export function freeHeapBytes(): number {
  const { heap_size_limit: limit, used_heap_size: used } = getHeapStatistics();
  return USABLE_SHARE * (limit - YOUNG_GENERATION_BYTES) - used;
}
