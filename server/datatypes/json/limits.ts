/** The limits of JSON documents and paths. */

/** Containers may be nested this deep, as in RedisJSON. */
export const DEPTH_MAX = 127;
export const PATH_BYTES_MAX = 64 * 1024;
/** Nested filters and parentheses in a path. */
export const FILTER_DEPTH_MAX = 32;
export const PATTERN_CHARS_MAX = 512;
/** A command may take this many steps, and `STEPS_PER_BYTE` more for each byte of its document and arguments. */
export const STEPS_MIN = 500_000;
export const STEPS_PER_BYTE = 2;
/** One step is a visit to one value. These convert other work into steps. */
export const STEPS_PER_WRITE = 16;
export const CHARS_PER_STEP = 16;
/** Whatever its steps, a command handles fewer characters than the longest string can have. */
export const CHARS_MAX = 400_000_000;
/** Ignoring case makes compiling a range of characters beyond ASCII slow. */
export const STEPS_PER_FOLDED_RANGE = 50_000;
/** A stored document may be this many times as large as `value-max-len`. */
export const ROW_FACTOR = 2;
/** A merged document of this many times `value-max-len` can be restored. A frame between nodes holds four times. */
export const RESTORED_FACTOR = 3;
/** The memory of a parsed text, as a multiple of its length. */
export const PARSED_FACTOR = 8;
