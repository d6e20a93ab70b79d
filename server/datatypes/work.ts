import type { Work } from '../../cluster/collections/key-command.js';

/** Number of items that long-running work processes between yields. */
export const ITEMS_PER_STEP = 2_000;

/** Calls `use` for each item, yielding periodically. */
export function* eachOf<I>(items: Iterable<I>, use: (item: I) => void): Work<void> {
  let count = 0;
  for (const item of items) {
    use(item);
    if (++count % ITEMS_PER_STEP === 0) yield;
  }
}

/** HOT PATH. Calls `use` for each index below `count`, then `end`. Allocates a generator only for long loops. */
export function inSteps(count: number, use: (index: number) => void, end: () => void): Work<undefined> | undefined {
  if (count > ITEMS_PER_STEP) return steps(count, use, end);
  for (let index = 0; index < count; index++) use(index);
  return void end();
}

function* steps(count: number, use: (index: number) => void, end: () => void): Work<undefined> {
  for (let index = 0; index < count;) {
    use(index);
    if (++index % ITEMS_PER_STEP === 0) yield;
  }
  end();
}

/** Like `Array.from`, but yields periodically. */
export function* mapped<I, T>(items: Iterable<I>, map: (item: I) => T): Work<T[]> {
  const made: T[] = [];
  yield* eachOf(items, (item) => made.push(map(item)));
  return made;
}

/** Number of bytes copied between yields. */
const BYTES_PER_STEP = 2 * 1024 * 1024;

/** Like `Buffer.concat`, but yields periodically. */
export function* joined(pieces: readonly Buffer[]): Work<Buffer> {
  const all = Buffer.allocUnsafe(pieces.reduce((bytes, { length }) => bytes + length, 0));
  let at = 0;
  let pausedAt = 0;
  for (const piece of pieces) {
    at += piece.copy(all, at);
    if (at - pausedAt < BYTES_PER_STEP) continue;
    pausedAt = at;
    yield;
  }
  return all;
}
