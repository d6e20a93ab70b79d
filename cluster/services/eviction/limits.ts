import assert from 'node:assert/strict';

/** Keys go while a node holds more than this share of `maxmemory`: those of whose partitions it is the first, and all others with still more. */
export const EVICTS_FROM_SHARE = 0.9;
export const EVICTS_ALL_FROM_SHARE = 0.97;
/** Of `maxmemory`; with more, what is left of dead keys takes no room from live ones: it may have to wait for a node that is away. */
export const DEAD_SHARE_MAX = 0.5;
/** What is left of a dead key takes about so much. */
export const DEAD_BYTES = 220;

/** Where all nodes are there what is left of an evicted key is forgotten by then: for as long it is no reason to evict others. */
export const FORGOTTEN_AFTER_S = 4;

/** One turn evicts so many keys, and so many evictions are under way at the most. */
export const EVICTED_A_TURN = 32;
export const EVICTIONS_MAX = 256;
/** How often a node looks whether it holds too much, and how soon it goes on while it does. */
export const LOOK_MS = 50;
export const GO_ON_MS = 1;
/** For so long after the last row of a deleted collection went, it counts on the others and their tombstones to go too. */
export const REMAINS_WAIT_MS_MAX = 5_000;
/** If writers have had no room for so long it does not, and takes other keys: they are refused after five request timeouts. */
export const FULL_WAIT_MS_MAX = 2_000;
/** How soon another policy than `noeviction` takes effect, and how soon it is tried again where keys could not be deleted. */
export const IDLE_MS = 1_000;
/** The replica is told the time this often. */
export const TIME_NOTED_MS = 250;

assert(EVICTS_FROM_SHARE < EVICTS_ALL_FROM_SHARE && EVICTS_ALL_FROM_SHARE < 1);
