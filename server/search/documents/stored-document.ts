import type { Content } from '../../types/searchable.js';

/** A live hash or JSON document at one moment, as a client would read it. All but `content` outlives the tick. */
export interface StoredDocument {
  /** Binary string. */
  readonly key: string;
  /** An unsigned 32-bit hash. Replicas with the same writes and the same expired fields have the same one. */
  readonly version: number;
  /** The hybrid clock counter of its latest write, which breaks ties. Equal versions have equal counters. */
  readonly writtenAt: number;
  /** When the key or one of its fields next expires. Infinite if none does. */
  readonly validUntilMs: number;
  readonly content: Content;
}
