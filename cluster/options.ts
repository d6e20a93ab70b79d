import type { RateOptions } from './background/rate-controller.js';
import type { CommandSet } from './collections/key-command.js';
import type { ClientPorts } from './membership/client-ports.js';
import type { Membership } from './membership/membership.js';
import type { MembershipPlan } from './membership/plan.js';
import type { KeyspaceRow } from './placement/keyspaces/keyspaces.js';
import type { PlacementPatterns } from './placement/placement-patterns.js';
import type { PeerAddress } from './ports/transport.js';
import type { NodeId } from './ring/ring.js';
import type { SiteOptions } from './sites/site-node.js';
import type { EvictionPolicy } from './storage/cache/eviction-policy.js';
import type { Thresholds } from './thresholds.js';
import type { ActorId } from './versioning/actor.js';
import { FRAME_BYTES_MIN, frameBytesMax, SILENT_MAX_MS } from './wire/limits.js';
import type { WireOptions } from './wire/wire-options.js';

/** Options for opening a node. */
export interface NodeOptions {
  /** A fixed member list, or the configuration of a cluster that nodes can join and leave. */
  readonly membership: Membership | MembershipPlan;
  readonly clusterName: string;
  /** The placement patterns, if this node founds a new cluster. None by default. */
  readonly placementPatterns?: readonly string[] | undefined;
  /** Returns the current cluster secrets, at least one. A peer must prove that it knows one of them. */
  readonly secrets: () => readonly string[];
  /** The address on which to listen for peers. Undefined for a standalone node. */
  readonly listen: PeerAddress | undefined;
  /** This node's client ports. Defaults to the port in its membership entry, without TLS. */
  readonly clientPorts?: ClientPorts;
  /** One entry per keyspace, including the default keyspace (prefix ''). */
  readonly keyspaces: readonly KeyspaceRow[];
  /** The longest value that clients may write, in bytes. */
  readonly valueBytesMax: number;
  /** The same for releases before protocol 17 with this configuration, if it differs. */
  readonly earlierValueBytesMax?: number;
  /** How much more memory a large transaction may take. The default is unlimited. */
  readonly freeHeapBytes?: () => number;
  /** The CPU time of the process. Without it, the node never attributes its delays to its own work. */
  readonly cpuUs?: () => number;
  readonly requestTimeoutMs: number;
  /** How long a peer may be silent before it counts as down. The default and minimum is `SILENT_MAX_MS`. */
  readonly peerTimeoutMs?: number;
  /** The highest version of the peer protocol to speak. */
  readonly protocolVersionMax: number;
  readonly clockDriftMaxMs: number;
  /** How far tests have advanced the time before this start. */
  readonly advancedMs?: number | undefined;
  readonly clockEntriesMax: number;
  /** Memory limit shared by the object cache and the write buffer. */
  readonly memoryBytesMax: number;
  /**
   * Which keys to evict when the data exceeds `memoryBytesMax`. With `noeviction` none are evicted, and the excess
   * stays on disk.
   */
  readonly evictionPolicy: EvictionPolicy;
  readonly flushPeriodMs: number;
  /** Memory limit for hints. */
  readonly hintBytesMax: number;
  /** Hints older than this are dropped. */
  readonly hintWindowMs: number;
  /** Interval between anti-entropy exchanges. 0 disables periodic exchanges. */
  readonly exchangePeriodMs: number;
  /**
   * Tombstones and expired values older than this may be reaped. A node that was down for longer can no longer trust
   * its data.
   */
  readonly tombstoneGraceMs: number;
  /** How long all new owners must have held a partition before a former owner releases its replica. */
  readonly retireAfterMs: number;
  /** The server's commands and data types, used to run commands on the node that coordinates a key. */
  readonly commands?: CommandSet;
  /** A collection with more elements than this is stored as one row per element. Defaults to `SMALL_ELEMENTS_MAX`. */
  readonly smallElementsMax?: number;
  /** Overrides of `THRESHOLDS`. */
  readonly thresholds?: Partial<Thresholds> | undefined;
  /** Maximum elements and bytes of large collections loaded in memory. Unlimited by default. */
  readonly loadedElementsMax?: number;
  readonly loadedBytesMax?: number;
  /** Set if the cluster can be linked to other sites. */
  readonly site?: SiteOptions | undefined;
  /** Rate limits for background work. */
  readonly background: RateOptions;
}

/** Builds the wire options shared by all of the node's peer links. */
export function wireOf(
  options: NodeOptions,
  patterns: PlacementPatterns,
  nodeId: NodeId,
  actor: () => ActorId,
  versionMin: () => number,
  sent: WireOptions['sent'] = { frameBytesMax: FRAME_BYTES_MIN },
): WireOptions {
  return {
    clusterName: options.clusterName,
    secrets: options.secrets,
    partitionCount: patterns.partitioner.partitionCount,
    patterns,
    nodeId,
    actor,
    versionMin,
    versionMax: options.protocolVersionMax,
    frameBytesMax: frameBytesMax(options.valueBytesMax),
    sent,
    requestTimeoutMs: options.requestTimeoutMs,
    peerTimeoutMs: options.peerTimeoutMs ?? SILENT_MAX_MS,
    tombstoneGraceMs: options.tombstoneGraceMs,
    isAdvanced: () => (options.advancedMs ?? 0) > 0,
  };
}
