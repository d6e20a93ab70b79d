import type { Partition } from '../ring/slots.js';

/** What the server builds from the replica's rows and needs for its requests: search indexes. The server sets both fields. */
export class DerivedData {
  /** Whether it is still being built for the partition. The node then has no complete copy, and does not take it over. */
  awaits: (partition: Partition) => boolean = () => false;
  /**
   * Whether the node is still rebuilding what it had before it started. Only that makes it unready, because all nodes
   * build a new index at once.
   */
  isRebuilding: () => boolean = () => false;
}
