/** The result of `cartwheel status`. These are the fields of `--json`, so fields may only be added. */
export interface ClusterStatus {
  /** The version of this format. */
  readonly version: 1;
  /** The asked node, whose view this is: `host:port`. */
  readonly asked: string;
  /** Its id, because it may be asked by another name, or on its TLS port. */
  readonly askedId: string;
  /** What that node is to the cluster: `joining`, `member`, `leaving`, `gone`, `forgotten`. */
  readonly askedState: string;
  /** ISO 8601. */
  readonly at: string;
  /** `fail`: that node reaches too few others to write to some slot. */
  readonly state: string;
  readonly partitions: number;
  /** The sum of all nodes that answered. Each key counts once. */
  readonly keys: number;
  /** Events in the history of the members. */
  readonly events: number;
  /** Whether all nodes that answered have heard the same history. */
  readonly agreed: boolean;
  readonly nodes: readonly NodeStatus[];
  /** Transfers that are running, or were done since the last change of the members. */
  readonly transfers: readonly TransferStatus[];
  /** Keyspaces whose settings differ between nodes that answered. */
  readonly differingKeyspaces: readonly DifferingKeyspace[];
  /** Users who differ between nodes that told theirs. */
  readonly differingUsers: readonly DifferingUser[];
  /** What an operator should look at. Empty: all is well. */
  readonly faults: readonly string[];
}

export interface NodeStatus {
  readonly id: string;
  readonly host: string;
  readonly port: number;
  readonly peerPort: number;
  /** For clients over TLS; 0: none that the asked node knows of. */
  readonly tlsPort: number;
  readonly zone: string;
  readonly weight: number;
  /** `member` or `leaving`. */
  readonly state: string;
  /** From the asked node. */
  readonly reachable: boolean;
  /** Whether the node answered this program. If not, the fields from its answer are null. */
  readonly answered: boolean;
  /** The part of the ring that is its own, 0 to 1. */
  readonly share: number;
  /** Partitions of which it has a copy, will get one, and will give one up. */
  readonly held: number;
  readonly toReceive: number;
  readonly toHandOver: number;
  /** Of the partitions that it serves first. */
  readonly keys: number | null;
  /** Writes that it keeps for nodes that missed them. */
  readonly hints: number | null;
  /** Whether it was away, and may still lack writes that it missed. */
  readonly catchesUp: boolean | null;
  /** p99.9 in µs of what it coordinated in the last minute; null: nothing, or not measured. */
  readonly getP999Us: number | null;
  readonly putP999Us: number | null;
  /** Of the program. */
  readonly program: string | null;
  /** What it makes of its machine's clock: `right`, `wrong` or `undecided`. */
  readonly clock: string | null;
  /** Partitions that it does not serve yet: it was away, and has to learn what was forgotten meanwhile. */
  readonly unsettled: number | null;
  /** Ids of the nodes that it waits for with that. */
  readonly awaits: readonly string[];
  /** What else is wrong with it. */
  readonly troubles: readonly string[];
}

export interface TransferStatus {
  /** Ids of nodes. */
  readonly from: string;
  readonly to: string;
  readonly partitionsDone: number;
  readonly partitions: number;
  readonly keys: number;
  readonly bytes: number;
  readonly bytesPerSecond: number;
  /** null: not known yet. */
  readonly etaSeconds: number | null;
  /** ISO 8601: since when `from` waits for `to`, which is down; null: it does not. */
  readonly waitsSince: string | null;
}

export interface DifferingKeyspace {
  /** The prefix of its keys; `default`: all others. */
  readonly name: string;
  readonly variants: readonly {
    /** `n=3,r=2,…`; null: these nodes do not have the keyspace. */
    readonly settings: string | null;
    /** Ids of nodes. */
    readonly nodes: readonly string[];
  }[];
}

export interface DifferingUser {
  readonly name: string;
  readonly variants: readonly {
    /** Whether these nodes know the user. If so in two variants, passwords or rights differ. */
    readonly isThere: boolean;
    /** Ids of nodes. */
    readonly nodes: readonly string[];
  }[];
}
