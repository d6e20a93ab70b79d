import { getHeapStatistics } from 'node:v8';
import { memoryAllowed } from './cache-bytes.js';

const MACHINE_SHARE = 1 / 4;
const HEAP_SHARE = 0.4;

/** Returns the memory limit of a node's indexes for a given `search-maxmemory`. */
export function searchBytesMax(searchMaxmemory: number): number {
  return searchMaxmemory > 0 ? searchMaxmemory : Math.round(memoryAllowed() * MACHINE_SHARE);
}

/** How much of V8's heap the indexes may fill, whatever their limit. A full heap would end the process. */
export function searchHeapBytesMax(): number {
  return getHeapStatistics().heap_size_limit * HEAP_SHARE;
}
