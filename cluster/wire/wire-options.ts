import type { NodeId } from '../ring/ring.js';
import type { ActorId } from '../versioning/actor.js';
import type { Party } from './handshake.js';
import { SILENT_MAX_MS } from './limits.js';
import { VERSION_MAX } from './versions.js';

const PEER_TIMEOUT_BYTES = 2;

/** The options for both ends of the peer protocol. */
export interface WireOptions {
  readonly clusterName: string;
  readonly secret: string;
  readonly partitionCount: number;
  readonly nodeId: NodeId;
  /** The actor under which this node writes now. Asked for at each handshake. */
  readonly actor: () => ActorId;
  /** The lowest protocol version that is spoken now. Asked for at each handshake. */
  readonly versionMin: () => number;
  /** The highest protocol version to speak; one that this node does not speak stands for the nearest that it does. */
  readonly versionMax: number;
  /** A request without a reply fails after this time. It is given up a little earlier. */
  readonly requestTimeoutMs: number;
  /** A peer that owes an answer and is silent for so long is away. From `SILENT_MAX_MS` to `PEER_TIMEOUT_MS_MAX`. */
  readonly peerTimeoutMs: number;
  /** For so long deletions are remembered. What was on its way for longer could bring back what was deleted, and is not taken. */
  readonly tombstoneGraceMs: number;
  /** See `frameBytesMax` in limits.ts. */
  readonly frameBytesMax: number;
  /** What the node tells others in each handshake, and hears from them before anything else. `hear` gives the bytes that follow. */
  readonly news?: { tell(): Buffer; hear(told: Buffer): Buffer };
}

/** How this node introduces itself in a new handshake. */
export function partyOf(options: WireOptions): Party {
  const { clusterName, secret, partitionCount, nodeId } = options;
  const actor = options.actor();
  const versionMin = options.versionMin();
  return {
    clusterName,
    secret,
    partitionCount,
    nodeId,
    actor,
    versionMin,
    versionMax: Math.max(versionMin, Math.min(options.versionMax, VERSION_MAX)),
    news: newsOf(options),
  };
}

/** A greeting ends with the node's `peerTimeoutMs`, u16, where that is not the usual one. */
function newsOf({ news, peerTimeoutMs }: WireOptions): Buffer | undefined {
  const told = news?.tell();
  if (peerTimeoutMs === SILENT_MAX_MS) return told;
  const timeout = Buffer.alloc(PEER_TIMEOUT_BYTES);
  timeout.writeUInt16LE(peerTimeoutMs);
  return told === undefined ? timeout : Buffer.concat([told, timeout]);
}

/** Takes in the end of a peer's greeting. Gives for how long that peer waits for a silent node, in ms. */
export function hearNews({ news }: WireOptions, told: Buffer): number {
  const rest = news?.hear(told) ?? told;
  return rest.length < PEER_TIMEOUT_BYTES ? SILENT_MAX_MS : Math.max(SILENT_MAX_MS, rest.readUInt16LE());
}
