import assert from 'node:assert/strict';

/** A new block has this fraction of the one-row element limit, or about this many bytes. It splits at twice that. */
export const BLOCK_SHARE = 0.5;
export const BLOCK_BYTES = 8 * 1024;
/** Blocks that are read or rewritten at once. */
export const BLOCKS_PER_STEP = 16;
/** A run stops once it has used the same unloaded member this many times. */
export const GUESSES_MAX = 4;
/** Ids of unused blocks that are deleted at once. */
export const DELETED_PER_STEP = 256;
/** A build sorts about this many bytes of keys at a time in memory. */
export const SORTED_RUN_BYTES = 2 * 2 ** 20;

/** The approximate memory of an index without blocks, and of a directory entry or a change without its key. */
export const INDEX_BYTES = 1024;
export const ENTRY_BYTES = 128;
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

/** After a store failure, or after writes have outrun an index, nothing is built in the background for this long. */
export const BUILD_PAUSE_MS = 60_000;
/** The blocks of an earlier process are deleted this long after the start, or before the first build. */
export const LEFTOVERS_MS = 10 * 60_000;
