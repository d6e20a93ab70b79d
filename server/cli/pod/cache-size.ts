import type { Environment } from '../../client/connection-options.js';
import type { Config } from '../../config/config.js';

const MB = 1024 ** 2;
/** For the program and the preStop hook. */
const RESERVED_MB = 300;
/** A node needs about 1.7 times `maxmemory` (`sizing.md`). The rest is for connections and large collections. */
const CACHE_SHARE = 0.5;
/** With memory storage, the store holds a second copy. */
const MEMORY_STORAGE_SHARE = 0.2;
const CACHE_MB_MIN = 32;
const CACHE_MB_MAX = 1024 ** 2;

/** Returns the arguments that fit `maxmemory` to the pod's memory, unless the option is set. */
export function cacheOptions(
  { maxmemory, maxmemoryPolicy, storage }: Pick<Config, 'storage' | 'maxmemory' | 'maxmemoryPolicy'>,
  { POD_MEMORY_BYTES: bytes = '0' }: Environment,
): string[] {
  if (!/^\d+$/.test(bytes)) throw new Error(`POD_MEMORY_BYTES '${bytes}' is not a number of bytes`);
  // With an eviction policy, a limit that the operator has not chosen would delete keys.
  if (bytes === '0' || maxmemory > 0 || maxmemoryPolicy !== 'noeviction') return [];
  const share = storage === 'memory' ? MEMORY_STORAGE_SHARE : CACHE_SHARE;
  const cacheMb = Math.floor((Number(bytes) / MB - RESERVED_MB) * share);
  return ['--maxmemory', `${Math.min(CACHE_MB_MAX, Math.max(CACHE_MB_MIN, cacheMb))}mb`];
}
