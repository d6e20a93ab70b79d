import assert from 'node:assert/strict';

/** A new block has this fraction of the one-row element limit, or about this many bytes. It splits at twice that. */
export const BLOCK_SHARE = 0.5;
export const BLOCK_BYTES = 8 * 1024;
/** Blocks that a build or a query reads or writes at once. Each step takes a tick, which is long on a busy node. */
export const BLOCKS_PER_STEP = 64;
/** Blocks that are rewritten at once after the build. Reads of uncached blocks wait for that. */
export const REWRITTEN_PER_STEP = 16;
/** Empty blocks are removed once there are this many, because a queue of large members empties one every few pops. */
export const EMPTIED_MIN = 8;
/** Blocks that are read ahead at an end of the set at which blocks have been emptied. */
export const BLOCKS_AHEAD = 16;
/** A run stops once it has used the same unloaded member this many times. */
export const GUESSES_MAX = 4;
/** Ids of unused blocks that are deleted at once. */
export const DELETED_PER_STEP = 256;
/** A build sorts about this many bytes of keys at a time in memory. */
export const SORTED_RUN_BYTES = 2 * 2 ** 20;

/** The approximate memory of an index without blocks, and of a directory entry or a change without its key. */
export const INDEX_BYTES = 1024;
export const ENTRY_BYTES = 128;
/** The memory of a cached key beyond its length, and the most that cached blocks take of the JavaScript heap. */
export const CACHED_KEY_BYTES = 32;
export const CACHED_BYTES_MAX = 256 * 2 ** 20;
/**
 * Directories may take this fraction of `maxmemory`, or this many bytes. A large one is exempt if its set cannot be
 * loaded.
 */
export const DIRECTORIES = { share: 1 / 8, bytesMin: 4 * 2 ** 20, exemptFrom: 32 * 1024 } as const;
/**
 * Above `written` bytes of changes, a node writes them to their blocks. Above `max`, it drops the index with the most.
 */
export const CHANGE_BYTES = { written: 4 * 2 ** 20, max: 32 * 2 ** 20 } as const;
assert(CHANGE_BYTES.written < CHANGE_BYTES.max);

/** A command waits with its locks for this first part of a build. It then unlocks, and retries. */
export const BUILD_LOCKED_MS = 50;
const RETRY = { firstMs: 50, growth: 9 / 8, msMax: 2_000 } as const;

/** The pause grows by an eighth of the time waited, so that the retries of many clients do not slow the build. */
export function indexRetryMs(earlierRetries: number): number {
  return Math.min(RETRY.msMax, Math.round(RETRY.firstMs * RETRY.growth ** earlierRetries));
}

/** Maximum sets that a node remembers for an interrupted build. */
export const INTERRUPTED_MAX = 1_000;
/** After a store failure, or after writes have outrun an index, nothing is built in the background for this long. */
export const BUILD_PAUSE_MS = 60_000;
/** The blocks of an earlier process are deleted this long after the start, or during the first build. */
export const LEFTOVERS_MS = 10 * 60_000;
