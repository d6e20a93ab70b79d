/** Equal to the default `client-output-buffer-limit`. */
const REPLY_BYTES_MAX = 2 ** 28;

/**
 * Returns an error if the parts of a reply exceed the size limit. Guards commands that can return the same element
 * repeatedly, where a small request could exhaust memory.
 */
export function replySizeError(lengths: Iterable<number>): string | undefined {
  let bytes = 0;
  for (const length of lengths) bytes += length;
  return bytes <= REPLY_BYTES_MAX ? undefined : `ERR the reply would be over ${REPLY_BYTES_MAX} bytes long`;
}
