import type { PaceOptions } from './background/pace.js';
import type { CommandSet } from './collections/key-command.js';
import type { ClientPorts } from './membership/client-ports.js';
import type { Membership } from './membership/membership.js';
import type { MembershipPlan } from './membership/plan.js';
import type { KeyspaceRow } from './placement/keyspaces/keyspaces.js';
import type { PeerAddress } from './ports/transport.js';
import type { NodeId } from './ring/ring.js';
import type { EvictionPolicy } from './storage/cache/eviction-policy.js';
import type { ActorId } from './versioning/actor.js';
import { frameBytesMax, SILENT_MAX_MS } from './wire/limits.js';
import type { WireOptions } from './wire/wire-options.js';

/** What a node is told when it is opened. */
export interface NodeOptions {
  /** A fixed list; or what the configuration says of a cluster whose nodes come and go. */
  readonly membership: Membership | MembershipPlan;
  readonly clusterName: string;
  /** Shared by all nodes: signs context tokens, and peers must prove that they know it. */
  readonly secret: string;
  /** Where peers reach this node; undefined: nowhere (a node that stands alone). */
  readonly listen: PeerAddress | undefined;
  /** Where clients reach this node; not given: on the port that its membership names, without TLS. */
  readonly clientPorts?: ClientPorts;
  /** One row each, the default keyspace (prefix '') among them. */
  readonly keyspaces: readonly KeyspaceRow[];
  /** The longest value that clients may write, in bytes. */
  readonly valueBytesMax: number;
  readonly requestTimeoutMs: number;
  /** For how long a peer may be silent. Not given: `SILENT_MAX_MS`, which is also the least. */
  readonly peerTimeoutMs?: number;
  /** The highest version of the peer protocol to speak. */
  readonly protocolVersionMax: number;
  readonly clockDriftMaxMs: number;
  readonly clockEntriesMax: number;
  /** For the object cache and the object buffer together. */
  readonly memoryBytesMax: number;
  /** Which keys go when the node holds more than `memoryBytesMax`; `noeviction`: none, and the disk holds more. */
  readonly evictionPolicy: EvictionPolicy;
  readonly flushPeriodMs: number;
  /** Memory for hints. */
  readonly hintBytesMax: number;
  /** Older hints are dropped. */
  readonly hintWindowMs: number;
  /** How often this node exchanges with another one; 0: never by itself. */
  readonly exchangePeriodMs: number;
  /** Tombstones and expired values that are older may be reaped; a node that was away longer starts over. */
  readonly tombstoneGraceMs: number;
  /** For so long all that are to hold a partition must hold it before another node gives its copy up. */
  readonly retireAfterMs: number;
  /** Opens keys for the server's commands, at the node that coordinates them. */
  readonly commands?: CommandSet;
  /** A collection with more elements gets a row for each. Not given: the usual number. */
  readonly smallElementsMax?: number;
  /** How many elements of large collections fit in memory while they are open. Not given: all. */
  readonly openElementsMax?: number;
  /** How fast background work may go. */
  readonly background: PaceOptions;
}

/** What all links of the node have in common. */
export function wireOf(
  options: NodeOptions,
  partitionCount: number,
  nodeId: NodeId,
  actor: () => ActorId,
  versionMin: () => number,
): WireOptions {
  return {
    clusterName: options.clusterName,
    secret: options.secret,
    partitionCount,
    nodeId,
    actor,
    versionMin,
    versionMax: options.protocolVersionMax,
    frameBytesMax: frameBytesMax(options.valueBytesMax),
    requestTimeoutMs: options.requestTimeoutMs,
    peerTimeoutMs: options.peerTimeoutMs ?? SILENT_MAX_MS,
    tombstoneGraceMs: options.tombstoneGraceMs,
  };
}
