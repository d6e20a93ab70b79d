/**
 * The versions of the peer protocol. Two nodes speak the highest that both know; `PROTOCOL.md` describes how to add
 * one.
 */

export const VERSION_MIN = 15;
export const VERSION_MAX = 17;

/** What some supported version lacks, with the version that adds it. A row goes once `VERSION_MIN` has reached it. */
export const FEATURE_VERSIONS = {
  /** Leaders order plain writes and blocking pops, and keep a transaction's locks until it has its quorum. */
  ordering: 16,
  /** Writes wait for a second machine, and a `spread` event places the replicas by machine. */
  machines: 16,
  /** A leader serves blocks of a sorted set's score index. */
  scoreBlocks: 16,
  /** A node answers for the ids of its clients. Each link can use this as soon as both ends have it. */
  clientIds: 16,
  /** A commit record may carry a patch in place of a row. */
  patches: 16,
  /** A node that keeps its own tombstones for the grace period refuses to reap early for others. */
  reapingConsent: 16,
  /** A node's share of its partitions may apply to only some keyspaces. */
  shareScopes: 17,
  /** A key's leader decides whether the key has expired, for reads, for jobs at other nodes and for events. */
  leaderExpiry: 17,
  /** A forwarded write carries its TTL, which starts where the write takes effect. */
  relativeTtls: 17,
  /** A leader tells the replicas which request a plain write belongs to, so that it takes effect once. */
  putReceipts: 17,
  /** A leader tells a batch for which key its lock request is queued. */
  awaitedKeys: 17,
  /** Before old tombstones are reaped, every node is asked whether its clients watch the keys. */
  reapingHolds: 17,
  /** Replicas may be on the neighbours of their leader: from the founding on, or after a `neighbours` event. */
  neighbours: 17,
  /** A replica reports only the keys that a node has registered. Each link can use this as soon as both ends have it. */
  trackedKeys: 17,
  /** A leader answers reads alone while the other primaries grant it a lease. */
  leases: 17,
  /** Plain reads for one coordinator share a request and its response. */
  batchedReads: 17,
  /** Subscriptions to a shard channel are registered at its home, instead of being announced to all nodes. */
  shardHomes: 17,
  /** Replicas apply the pattern and the type of a scan. */
  scanFilters: 17,
  /** A forwarded script may name an anchor, which takes the place of its declared keys. */
  anchors: 17,
  /** The reply to a forwarded script lists the undeclared keys that it has written, for `WAIT`. */
  undeclaredWrites: 17,
  /** A claimed prefix may end with any character. */
  wordClaims: 17,
  /** While nodes are absent, the others reap the tombstones of keys that those cannot hold. */
  outageReaping: 17,
  /** Replicas report the versions of many keys, and a client that blocks on many streams registers key sets. */
  keyVersions: 17,
  /** A lock grant has only as many rows at each end of a list as hold a few elements. */
  shortEnds: 17,
  /** A job that needs an unfinished score index is refused, so that it holds no lock. Its origin retries it. */
  indexRetries: 17,
  /** A frame holds sixteen values instead of four, and a value has up to 16 MiB by default instead of 1 MiB. */
  longValues: 17,
  /** A listener reports that a long frame is arriving. Each link can use this as soon as both ends have it. */
  receivingReports: 17,
  /** A listener announces work that may stall it. Each link can use this as soon as both ends have it. */
  busyReports: 17,
  /** Collections may have the types whose row names this feature (`cluster/types/table.ts`). */
  extendedTypes: 17,
  /** Nodes store the definitions of search indexes, and answer searches. */
  search: 17,
  /** A single node from an earlier release gets a lineage, which can keep nodes of that release out. */
  lineages: 17,
} as const;

export type Feature = keyof typeof FEATURE_VERSIONS;

export interface Features {
  /** Whether every node has the feature, and no node without it can connect any more. */
  has(feature: Feature): boolean;
}

const UNSUPPORTED = /peer protocol \d+ is not supported/;

/** The reason for refusing a peer whose highest version is below `VERSION_MIN`. */
export function unsupportedVersion(version: number): string {
  return `peer protocol ${version} is not supported: upgrade every node to release 1.1.0 (protocol 15) first`;
}

export function isUnsupportedVersion(reason: string): boolean {
  return UNSUPPORTED.test(reason);
}
