/** Sizes at which the request path changes its method. The simulator lowers them, so that rare paths become common. */
export interface Thresholds {
  /** Maximum single-key jobs per key and batch, and maximum programs per batch. */
  readonly keyJobsMax: number;
  readonly programJobsMax: number;
  /** A batch shared by single-key jobs accepts no more keys once it has this many writes. */
  readonly sharedWritesMax: number;
  /** A program with more keys runs alone, and locks and encodes them in steps of this many. */
  readonly keysPerStep: number;
  /** After this many reruns, a script pauses for the keys that it lacks instead of guessing their values. */
  readonly rerunsBeforeWaiting: number;
  /**
   * How often a node looks for programs that wait only because they share a batch or a queue with others. It separates
   * them if nothing has changed between two checks.
   */
  readonly stallCheckMs: number;
  /** Maximum commands in one request to a leader. */
  readonly commandsPerRequestMax: number;
  /** Maximum changed elements encoded synchronously. Larger changes are encoded incrementally. */
  readonly syncEncodeMax: number;
  /** Changed rows that a large command encodes or writes before yielding to other requests. */
  readonly writeRowsPerStep: number;
  /** Maximum rows and bytes of a batch message. */
  readonly batchRowsMax: number;
  readonly batchBytesMax: number;
  /** Maximum rows in one put message. At most `GROUP_ROWS_MAX`. */
  readonly groupRowsMax: number;
  /** A one-row collection with more bytes than this is converted to one row per element. */
  readonly smallBytesMax: number;
  /** A collection with fewer rows is compared with every reachable primary. */
  readonly comparedWithAllBelow: number;
  /** Approximate bytes per request when a node that is not a replica fetches rows from the leader. */
  readonly fetchBytes: number;
  /** Loaded collections may take this much memory even if `maxmemory` is small, and one may grow to half of it. */
  readonly loadedBytesMin: number;
  /** The fraction of `maxmemory` that they may take. */
  readonly loadedShare: number;
  /** A piece of a dump ends after this many rows. */
  readonly dumpRowsMax: number;
  /** Maximum size of a key's object that is sent back to the origin node with the reply to a forwarded command. */
  readonly replyObjectBytesMax: number;
  /** A record carries a patch in place of a row if that saves this many bytes. */
  readonly patchSavesBytesMin: number;
  /** A leader keeps its read leases while each request to a grantor replaces this many quorum reads. */
  readonly readsPerRenewalMin: number;
}

export const THRESHOLDS: Thresholds = {
  keyJobsMax: 256,
  programJobsMax: 128,
  sharedWritesMax: 512,
  keysPerStep: 2_048,
  rerunsBeforeWaiting: 8,
  stallCheckMs: 50,
  commandsPerRequestMax: 256,
  syncEncodeMax: 4_096,
  writeRowsPerStep: 512,
  batchRowsMax: 8_192,
  batchBytesMax: 4 * 2 ** 20,
  groupRowsMax: 1_024,
  smallBytesMax: 16 * 1024,
  comparedWithAllBelow: 10_000,
  fetchBytes: 256 * 1024,
  loadedBytesMin: 8 * 2 ** 20,
  loadedShare: 0.5,
  dumpRowsMax: 8_192,
  replyObjectBytesMax: 4 * 1024,
  patchSavesBytesMin: 1_024,
  readsPerRenewalMin: 2,
};
