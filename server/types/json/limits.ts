/** The limits of JSON documents and paths. */

/** Containers may be nested this deep, as in RedisJSON. */
export const DEPTH_MAX = 127;
export const PATH_BYTES_MAX = 64 * 1024;
/** Nested filters and parentheses in a path. */
export const FILTER_DEPTH_MAX = 32;
export const PATTERN_CHARS_MAX = 512;
/** A search discards its compiled patterns once they have taken this many steps. A step holds at most 64 bytes. */
export const PATTERN_STEPS_KEPT_MAX = 1_000_000;
/** The same limit for the patterns that stay compiled between searches, and for the DFA that each of them keeps. */
export const PATTERN_STEPS_CACHED_MAX = 2_000_000;
export const DFA_STEPS_KEPT_MAX = 16_000;
/** The total length of the paths that stay parsed between commands. Each counts as `PATH_OVERHEAD_CHARS` longer. */
export const PATH_CHARS_CACHED_MAX = 256 * 1024;
export const PATH_OVERHEAD_CHARS = 32;
/** A command may take this many steps, and `STEPS_PER_BYTE` more for each byte of its document and arguments. */
export const STEPS_MIN = 500_000;
export const STEPS_PER_BYTE = 2;
/** One step is a visit to one value. These convert other work into steps. */
export const STEPS_PER_WRITE = 16;
export const STEPS_PER_COMPARISON = 1 / 16;
export const CHARS_PER_STEP = 16;
/** Whatever its steps, a command handles fewer characters than the longest string can have. */
export const CHARS_MAX = 400_000_000;
/** Compiling an atom of a pattern, a Unicode class, and a range beyond ASCII whose case is ignored. */
export const STEPS_PER_ATOM = 16;
export const STEPS_PER_CLASS = 10_000;
export const STEPS_PER_FOLDED_RANGE = 50_000;
/** The atoms that each copy of a Unicode class counts as, because the compiler visits its ranges again. */
export const ATOMS_PER_CLASS = 24;
/** Building a transition of a pattern's DFA, without the size of its state. */
export const STEPS_PER_TRANSITION = 16;
/** A container is worth rewriting if that saves this many bytes. */
export const CONTAINER_WASTE_BYTES_MIN = 128;
/** Such containers are rewritten once they waste this many bytes together, and this share of the stored document. */
export const WASTE_BYTES_MIN = 4 * 1024;
export const WASTE_SHARE_MIN = 1 / 3;
/** The part of a position beyond this length counts as waste. */
export const POSITION_BYTES_USUAL = 32;
/** A stored document may be this many times as large as `value-max-len`. */
export const ROW_FACTOR = 2;
/** A merged document of this many times `value-max-len` can be restored. A frame between nodes holds at least four times. */
export const RESTORED_FACTOR = 3;
/** The memory of a parsed value, and the further memory of a parsed container. */
export const VALUE_MEMORY_BYTES = 48;
export const CONTAINER_MEMORY_BYTES = 250;
