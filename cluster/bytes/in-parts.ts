/** The items in their order, `size` at a time. */
export function* inParts<T>(items: Iterable<T>, size: number): Generator<T[], void> {
  let part: T[] = [];
  for (const item of items) {
    part.push(item);
    if (part.length < size) continue;
    yield part;
    part = [];
  }
  if (part.length > 0) yield part;
}

/** As `inParts`, with at most `bytesMax` bytes in a part. A larger item is a part by itself. */
export function* inPartsOfBytes<T>(
  items: Iterable<T>,
  bytesOf: (item: T) => number,
  bytesMax: number,
  size = Number.POSITIVE_INFINITY,
): Generator<T[], void> {
  let part: T[] = [];
  let bytes = 0;
  for (const item of items) {
    const more = bytesOf(item);
    if (part.length >= size || (part.length > 0 && bytes + more > bytesMax)) {
      yield part;
      part = [];
      bytes = 0;
    }
    part.push(item);
    bytes += more;
  }
  if (part.length > 0) yield part;
}
