/**
 * HOT PATH. Code that may block the event loop for long says so here first, so that the node can ask its peers to wait
 * (`wire/FAILURE-DETECTION.md`). The listeners belong to the process, as the event loop does.
 */

/** Work that may block for `ms` at a time. It lasts until `isDone` returns true, or else for about a second. */
export type LongWorkListener = (ms: number, isDone?: () => boolean) => void;

/** Milliseconds per unit of work. They are several times the usual cost, to allow for a busy machine. */
export const COST_MS = {
  byte: 1 / 10_000,
  /** Every few bytes may be a value. */
  jsonByte: 1 / 2_000,
  argument: 1 / 125,
} as const;

/** Shorter work fits in the default peer timeout. */
const LONG_MS_MIN = 250;

const listeners = new Set<LongWorkListener>();

export function isLongWork(ms: number): boolean {
  return ms >= LONG_MS_MIN;
}

export function expectWork(ms: number, isDone?: () => boolean): void {
  if (isLongWork(ms)) for (const listener of listeners) listener(ms, isDone);
}

/** Returns a function that removes the listener. */
export function onLongWork(listener: LongWorkListener): () => void {
  listeners.add(listener);
  return () => void listeners.delete(listener);
}
