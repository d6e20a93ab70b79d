/** A collection with so many times as many elements as a small one may have is kept open: it takes half a second to open. */
export const KEPT_TIMES_SMALL = 100;
/** How often such a one takes over what others have written. If more than this share of it has changed before, it is opened anew. */
export const KEPT_LOOK_MS = 100;
export const KEPT_CHANGED_SHARE = 0.125;
/** After so many looks its lead tells the next one again, unless it has grown by more elements meanwhile. */
export const KEPT_TOLD_LOOKS = 5;
export const KEPT_GROWN_MAX = 2_000;
/** The pause after each `GIVEN_AT_ONCE` elements of a background load. It only starts while this share of `loadedElementsMax` is enough. */
export const AHEAD_PAUSE_MS = 1;
export const AHEAD_SHARE_MAX = 0.5;
/** A node that stops saves them in rows of so many bytes, for so long at most. systemd waits for 90 s. */
export const SAVED_ROW_BYTES = 512 * 1024;
export const SAVING_MS_MAX = 60_000;
