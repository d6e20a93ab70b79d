/** Collections are preloaded from this multiple of the one-row element limit, where loading takes half a second. */
export const KEPT_TIMES_SMALL = 100;
/** The refresh interval of a preloaded collection. If more than this share has changed, it is reloaded. */
export const KEPT_LOOK_MS = 100;
export const KEPT_CHANGED_SHARE = 0.125;
/** The leader notifies the next leader after this many refreshes, unless the collection has grown by more than this many elements. */
export const KEPT_TOLD_LOOKS = 5;
export const KEPT_GROWN_MAX = 2_000;
/** The pause after each `GIVEN_AT_ONCE` elements of a background load. It only starts while this share of `loadedElementsMax` is enough. */
export const AHEAD_PAUSE_MS = 1;
export const AHEAD_SHARE_MAX = 0.5;
/** The row size and the time limit for saving collections at shutdown. systemd waits for 90 s. */
export const SAVED_ROW_BYTES = 512 * 1024;
export const SAVING_MS_MAX = 60_000;
