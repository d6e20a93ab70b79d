/** A collection is preloaded once it reaches this multiple of the one-row element limit. Smaller ones load quickly. */
export const PRELOAD_SIZE_FACTOR = 100;
/**
 * Refresh interval of a preloaded collection, and the fraction of changed elements above which it is reloaded instead.
 */
export const REFRESH_MS = 100;
export const RELOAD_CHANGED_SHARE = 0.125;
/**
 * How often the leader asks the next leader to preload a collection, and the growth in elements above which it skips
 * that announcement.
 */
export const REFRESHES_PER_ANNOUNCEMENT = 5;
export const ANNOUNCE_GROWTH_MAX = 2_000;
/**
 * A background load pauses after every `APPLIED_PER_STEP` elements, and starts only if the cache would stay within the
 * given fraction of `loadedElementsMax`.
 */
export const PRELOAD_PAUSE_MS = 1;
export const PRELOAD_SHARE_MAX = 0.5;
/** Row size and time limit for saving collections at shutdown. The limit is below systemd's 90 s stop timeout. */
export const SAVED_ROW_BYTES = 512 * 1024;
export const SAVING_MS_MAX = 60_000;
