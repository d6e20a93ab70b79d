/** The configurable request limits. */
export interface RequestLimits {
  /** Longest single argument in bytes (`proto-max-bulk-len`). */
  readonly bulkBytesMax: number;
  /** Maximum arguments of a request, including the command's name (`proto-max-multibulk-len`). */
  readonly argumentsMax: number;
  /** Maximum bytes of an incomplete request (`client-query-buffer-limit`). */
  readonly queryBufferBytesMax: number;
}

/** Maximum arguments of commands on the server's state, which visit them without a pause. */
export const UNPAUSED_ARGUMENTS_MAX = 16_384;
/** Requests with more than `FEW_ARGUMENTS` are parsed incrementally, in pieces of at least `PARSED_AHEAD_BYTES`. */
export const FEW_ARGUMENTS = 1024;
export const PARSED_AHEAD_BYTES = 64 * 1024;
/** Maximum length of an inline request or a header line, without the line ending. As in Redis. */
export const LINE_BYTES_MAX = 64 * 1024;
/** Maximum number and size of arguments before a client has authenticated. As in Redis. */
export const UNAUTHENTICATED_ARGUMENTS_MAX = 10;
export const UNAUTHENTICATED_BULK_BYTES_MAX = 16 * 1024;
/** Requests dispatched between the reader's checks for a `hold`. Up to this many can therefore follow one. */
export const RUN_REQUESTS_MAX = 16;

/** Pieces of an incomplete request of at least this size are retained without copying. Smaller ones are coalesced. */
export const ZERO_COPY_PIECE_BYTES_MIN = 4096;
export const GATHER_BYTES_INITIAL = 512;
export const GATHER_BYTES_MAX = 64 * 1024;

/** Initial size of a reply buffer, the largest size that is pooled, and the pool's capacity (16 MiB at most). */
export const REPLY_BYTES_INITIAL = 1024;
export const POOLED_BUFFER_BYTES_MAX = 16 * 1024;
export const POOLED_BUFFERS_MAX = 1024;
/** Larger replies are stored as a list of chunks of this size. A long string gets a chunk of its own. */
export const REPLY_CHUNK_BYTES = 256 * 1024;
/** Output of at least this size is not coalesced, because a separate write is cheaper than the copy. */
export const ZERO_COPY_REPLY_BYTES_MIN = 64 * 1024;
/** Push messages of at least this size are shared among their recipients instead of copied. */
export const SHARED_BYTES_MIN = 32 * 1024;
