/** As many as a client may leave unread by default (`client-output-buffer-limit`). */
const REPLY_BYTES_MAX = 2 ** 28;

/**
 * The error for a reply that would be too long, from the lengths of its parts. For commands that give an element as often as they are asked:
 * a short request could fill any memory with a long one.
 */
export function replyFault(lengths: Iterable<number>): string | undefined {
  let bytes = 0;
  for (const length of lengths) bytes += length;
  return bytes <= REPLY_BYTES_MAX ? undefined : `ERR the reply would be over ${REPLY_BYTES_MAX} bytes long`;
}
