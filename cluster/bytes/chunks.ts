/** Yields the items in order, in chunks of up to `size`. */
export function* chunksOf<T>(items: Iterable<T>, size: number): Generator<T[], void> {
  let chunk: T[] = [];
  for (const item of items) {
    chunk.push(item);
    if (chunk.length < size) continue;
    yield chunk;
    chunk = [];
  }
  if (chunk.length > 0) yield chunk;
}

/** Like `chunksOf`, with at most `bytesMax` bytes per chunk. A larger item gets a chunk of its own. */
export function* chunksByBytes<T>(
  items: Iterable<T>,
  bytesOf: (item: T) => number,
  bytesMax: number,
  size = Number.POSITIVE_INFINITY,
): Generator<T[], void> {
  let chunk: T[] = [];
  let bytes = 0;
  for (const item of items) {
    const itemBytes = bytesOf(item);
    if (chunk.length >= size || (chunk.length > 0 && bytes + itemBytes > bytesMax)) {
      yield chunk;
      chunk = [];
      bytes = 0;
    }
    chunk.push(item);
    bytes += itemBytes;
  }
  if (chunk.length > 0) yield chunk;
}
