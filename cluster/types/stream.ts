/** Tells a stream's entries from its metadata, groups and pending entries. */

/** Name prefix of the elements that are stream entries. */
export const STREAM_ENTRY = 'e';

export function isStreamEntry(name: string): boolean {
  return name.startsWith(STREAM_ENTRY);
}
