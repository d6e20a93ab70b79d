/** The result of `cartwheel status`. These are the fields of `--json`, so fields may only be added. */
export interface ClusterStatus {
  /** The version of this format. */
  readonly version: 1;
  /** `host:port` of the queried node, whose view of the cluster this is. */
  readonly asked: string;
  /** Id of the queried node. The address alone is ambiguous: it may be an alias or the TLS port. */
  readonly askedId: string;
  /** Membership state of the queried node: `joining`, `member`, `leaving`, `gone` or `forgotten`. */
  readonly askedState: string;
  /** ISO 8601. */
  readonly at: string;
  /** `fail` if the queried node cannot reach a write quorum for some slot. */
  readonly state: string;
  readonly partitions: number;
  /** `neighbours` or `scattered`. */
  readonly placement: string;
  /** Partitions with fewer than N complete copies, and with none. Null if all responding nodes are older than 1.1.0. */
  readonly partitionsUnderReplicated: number | null;
  readonly partitionsWithoutCopy: number | null;
  /** Ids of the nodes that should have the missing copies. */
  readonly nodesLackingCopies: readonly string[];
  /** Total over the responding nodes. Each key is counted once. */
  readonly keys: number;
  /** Number of events in the membership log. */
  readonly events: number;
  /** Whether all responding nodes have the same membership log. */
  readonly agreed: boolean;
  readonly nodes: readonly NodeStatus[];
  /** Partition transfers in progress, or completed since the last membership change. */
  readonly transfers: readonly TransferStatus[];
  /** The queried node's keyspaces. Empty if that node is older than 1.0.0. */
  readonly keyspaces: readonly KeyspaceStatus[];
  /** Keyspaces whose settings differ between nodes that answered. */
  readonly differingKeyspaces: readonly DifferingKeyspace[];
  /** ACL users that differ among the nodes that reported their users. */
  readonly differingUsers: readonly DifferingUser[];
  /** Busy key prefixes whose scripts and transactions need several leaders, the busiest first. */
  readonly spanningPrefixes: readonly SpanningPrefixStatus[];
  /** Present only if the cluster is linked to other sites, or has lost a link. */
  readonly site?: SiteStatus;
  /** Problems that need an operator's attention. Empty if the cluster is healthy. */
  readonly faults: readonly string[];
}

export interface NodeStatus {
  readonly id: string;
  readonly host: string;
  readonly port: number;
  readonly peerPort: number;
  /** The TLS client port, or 0 if the queried node knows of none. */
  readonly tlsPort: number;
  readonly zone: string;
  /** The node's `machine` option, or else its host. */
  readonly machine: string;
  readonly weight: number;
  /** `member` or `leaving`. */
  readonly state: string;
  /** Whether the queried node can reach this node. */
  readonly reachable: boolean;
  /**
   * When a node that lost this one last heard from it (ISO 8601). Null if it is reachable or no responding node knows.
   */
  readonly downSince: string | null;
  /** Whether the node responded to the status request. If not, its self-reported fields are null. */
  readonly answered: boolean;
  /** What `/readyz` says: `ready`, `starting`, `refilling`, `draining` or `no quorum`. Null before 1.1.0. */
  readonly readiness: string | null;
  /** Why the node is not ready, with the progress of a refill. */
  readonly readinessReason: string | null;
  /** Fraction of the ring that the node owns, 0 to 1. */
  readonly share: number;
  /** Numbers of partitions that the node replicates, has yet to receive, and has yet to hand over. */
  readonly held: number;
  readonly toReceive: number;
  readonly toHandOver: number;
  /** Keys in the partitions for which the node is first in the preference list. */
  readonly keys: number | null;
  /** Pending hints stored for other nodes. */
  readonly hints: number | null;
  /** Whether the node is catching up after downtime or refilling, and may still lack writes. */
  readonly catchesUp: boolean | null;
  /** `cpu`, `network` or `disk` if the node is much slower than its peers. */
  readonly slowCause: string | null;
  /**
   * p99.9 latency in µs of the operations it coordinated in the last minute. Null if there were none or they were not
   * measured.
   */
  readonly getP999Us: number | null;
  readonly putP999Us: number | null;
  /** The node's Cartwheel version. */
  readonly program: string | null;
  /** The node's assessment of its system clock: `right`, `wrong` or `undecided`. */
  readonly clock: string | null;
  /**
   * Partitions not served until they are validated, because tombstones may have been reaped while the node was down.
   */
  readonly unsettled: number | null;
  /** Ids of the nodes that this validation is waiting for. */
  readonly awaits: readonly string[];
  /** Other problems of the node, such as a full disk. */
  readonly troubles: readonly string[];
}

export interface KeyspaceStatus {
  /** The key prefix, or `default` for the keyspace of all other keys. */
  readonly name: string;
  readonly configuredN: number;
  /** The values in effect: at most the number of members, and majorities in a strict keyspace. */
  readonly n: number;
  readonly r: number;
  readonly w: number;
  /** `sloppy`, `primaries` (no fallbacks) or `strict`. */
  readonly quorum: string;
  readonly writeZones: number;
  /** How many more nodes may fail, whichever they are, with every partition still writable. */
  readonly failuresTolerated: number;
  /** The number of partitions that reject writes now. */
  readonly partitionsStopped: number;
  /** The number of partitions of which one machine has `w` replicas, and at least two. */
  readonly partitionsOnOneMachine: number;
  /** Present only with `link=no`. */
  readonly isLocal?: boolean;
}

export interface SpanningPrefixStatus {
  readonly prefix: string;
  readonly jobsPerSecond: number;
}

export interface SiteStatus {
  readonly name: string;
  readonly links: readonly SiteLinkStatus[];
  readonly homes: readonly HomeStatus[];
  /** Deleted data that the fullest node keeps for other sites, and that node's limit. */
  readonly retainedBytes: number;
  readonly retainBytesMax: number;
  /** Nodes of this site that report no progress. */
  readonly silentNodes: readonly string[];
  /** Sites that have removed this one. */
  readonly removedBy: readonly string[];
  /** Sites that dial this one for a link that it has lost, and the name under which they know it. */
  readonly lostLinks: readonly { readonly site: string; readonly knownAs: string }[];
}

/** Times are null while they are unknown. */
export interface SiteLinkStatus {
  readonly name: string;
  /** `live`, `catching-up`, `down` or `refused`. */
  readonly state: string;
  readonly reason: string | null;
  readonly lagOutMs: number | null;
  readonly lagInMs: number | null;
  readonly verifiedAgoMs: number | null;
  readonly skewMs: number | null;
}

export interface HomeStatus {
  readonly prefix: string;
  readonly site: string;
  readonly isMoving: boolean;
}

export interface TransferStatus {
  /** Node ids of the sender and the receiver. */
  readonly from: string;
  readonly to: string;
  readonly partitionsDone: number;
  readonly partitions: number;
  readonly keys: number;
  readonly bytes: number;
  readonly bytesPerSecond: number;
  /** Null until an estimate is available. */
  readonly etaSeconds: number | null;
  /** When the sender started waiting for a receiver that is down (ISO 8601). Null if it is not waiting. */
  readonly waitsSince: string | null;
}

export interface DifferingKeyspace {
  /** The key prefix, or `default` for the keyspace of all other keys. */
  readonly name: string;
  readonly variants: readonly {
    /** For example `n=3,r=2,…`. Null if these nodes do not have the keyspace. */
    readonly settings: string | null;
    /** Node ids. */
    readonly nodes: readonly string[];
  }[];
}

export interface DifferingUser {
  readonly name: string;
  readonly variants: readonly {
    /** Whether the user exists on these nodes. If true in two variants, the passwords or permissions differ. */
    readonly isThere: boolean;
    /** Node ids. */
    readonly nodes: readonly string[];
  }[];
}
