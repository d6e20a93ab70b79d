/** Gives background work its share of the node's time (Dynamo §6.5). */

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
 * Background work calls this before each slice. `units`: about how many keys the slice will read, send or write.
 * Resolves when the slice may run. `false`: the node stops, and so must the work. A slice of more than some dozens of
 * keys delays the clients' requests that arrive while it runs.
 */
export interface Governor {
  admit(work: BackgroundWork, units: number): Promise<boolean>;
}
