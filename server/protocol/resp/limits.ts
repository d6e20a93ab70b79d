/** Limits for requests. The configuration has those that an operator may change. */
export interface RequestLimits {
  /** Longest single argument in bytes (`proto-max-bulk-len`). */
  readonly bulkBytesMax: number;
  /** Most bytes of a request that is not yet complete (`client-query-buffer-limit`). */
  readonly queryBufferBytesMax: number;
}

/** Most arguments of one request. Apps send up to 100,000 keys, with a value each, in one. */
export const ARGUMENTS_MAX = 256 * 1024;
/** Most arguments of a request whose command is not made for many. */
export const FEW_ARGUMENTS = 1024;
/** Of requests with more, the arguments are parsed in pieces of at least this size, as they arrive. */
export const PARSED_AHEAD_BYTES = 64 * 1024;
/** Longest inline request, and longest header line of any other, without its end of line. As in Redis. */
export const LINE_BYTES_MAX = 64 * 1024;
/** What a client may send before it has logged in: the number of arguments, and the bytes of each. As in Redis. */
export const STRANGER_ARGUMENTS_MAX = 10;
export const STRANGER_BULK_BYTES_MAX = 16 * 1024;
/** How many requests are passed on before the reader checks for a `hold`. So this many can follow after it. */
export const RUN_REQUESTS_MAX = 16;

/** Pieces of an incomplete request are kept as they are from this size on. Smaller ones are copied together. */
export const PIECE_BYTES_KEPT = 4096;
export const GATHER_BYTES_INITIAL = 512;
export const GATHER_BYTES_MAX = 64 * 1024;

/** The first size of a reply buffer, the largest size that is reused, and how many are kept (16 MiB at most). */
export const REPLY_BYTES_INITIAL = 1024;
export const REPLY_BYTES_KEPT = 16 * 1024;
export const REPLY_BUFFERS_KEPT = 1024;
/** Longer replies are a list of chunks of this size, and of single long strings. */
export const REPLY_CHUNK_BYTES = 256 * 1024;
/** From this length on, bytes are not copied together: a write of their own costs less. */
export const REPLY_BYTES_UNMOVED = 64 * 1024;
/** From this length on, all that get the same message share its bytes. */
export const SHARED_BYTES_MIN = 32 * 1024;
