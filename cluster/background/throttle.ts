/** Admission control for background work (Dynamo §6.5). */

/** The kinds of background work. */
export const BACKGROUND_WORKS = [
  'hints',
  'exchange',
  'reaping',
  'transfer',
  'flushing',
  'expiry',
  'copies',
  'survey',
] as const;
export type BackgroundWork = (typeof BACKGROUND_WORKS)[number];

/**
 * Background work calls `admit` before each slice of work, with the approximate number of keys that the slice will
 * read, send or write. It resolves to true when the slice may run, or to false if the node is stopping and the work
 * must end. Slices of more than a few dozen keys delay client requests.
 */
export interface Throttle {
  admit(work: BackgroundWork, units: number): Promise<boolean>;
}
