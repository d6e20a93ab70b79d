/** Own writes that a client with `NOLOOP` is not told of when further replicas have them. */
export const OWN_WRITES_MAX = 256;
/** Keys of which a client hears again when its requests under way are answered. With more it hears that any may have changed. */
export const LATE_KEYS_MAX = 1024;
