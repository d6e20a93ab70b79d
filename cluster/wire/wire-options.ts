import type { NodeId } from '../ring/ring.js';
import type { ActorId } from '../versioning/actor.js';
import type { LineageCheck, Party, PatternCheck } from './handshake.js';
import { SILENT_MAX_MS } from './limits.js';
import type { LinkNotices } from './link-notices.js';
import { VERSION_MAX } from './versions.js';

const PEER_TIMEOUT_BYTES = 2;

/** The options for both ends of the peer protocol. */
export interface WireOptions {
  readonly clusterName: string;
  /** Returns the current cluster secrets. Called for each handshake. */
  readonly secrets: () => readonly string[];
  readonly partitionCount: number;
  readonly patterns?: PatternCheck;
  readonly lineages?: LineageCheck;
  readonly nodeId: NodeId;
  /** Returns this node's current actor. Called for each handshake. */
  readonly actor: () => ActorId;
  /** Returns the lowest protocol version currently accepted. Called for each handshake. */
  readonly versionMin: () => number;
  /** The highest protocol version to offer, clamped to the supported range. */
  readonly versionMax: number;
  /** Upper bound on the wait for a reply. Requests actually time out slightly earlier. */
  readonly requestTimeoutMs: number;
  /**
   * A peer counts as down after this much silence with a response outstanding. Ranges from `SILENT_MAX_MS` to
   * `PEER_TIMEOUT_MS_MAX`.
   */
  readonly peerTimeoutMs: number;
  /** How long tombstones are kept. Data delayed for longer is rejected, because it could resurrect deleted keys. */
  readonly tombstoneGraceMs: number;
  /** The longest frame that is accepted. See `frameBytesMax` in limits.ts. */
  readonly frameBytesMax: number;
  /** The longest frame that may be sent, which is shorter during an upgrade. */
  readonly sent: { readonly frameBytesMax: number };
  /** Extra data exchanged in each handshake, before any request. `receive` returns the bytes it did not consume. */
  readonly extension?: { encode(): Buffer; receive(bytes: Buffer): Buffer };
  readonly notices?: LinkNotices;
  /** See `Party.isAdvanced`. Called for each handshake. */
  readonly isAdvanced?: () => boolean;
}

/** How this node introduces itself in a new handshake. */
export function partyOf(options: WireOptions): Party {
  const { clusterName, partitionCount, nodeId } = options;
  const actor = options.actor();
  const versionMin = options.versionMin();
  return {
    clusterName,
    secrets: options.secrets(),
    partitionCount,
    nodeId,
    actor,
    versionMin,
    versionMax: Math.max(versionMin, Math.min(options.versionMax, VERSION_MAX)),
    extension: encodeExtension(options),
    patterns: options.patterns,
    lineages: options.lineages,
    isAdvanced: options.isAdvanced?.(),
  };
}

/** Encodes the greeting's extra data, followed by `peerTimeoutMs` as a u16 if it is not the default. */
function encodeExtension({ extension, peerTimeoutMs }: WireOptions): Buffer | undefined {
  const bytes = extension?.encode();
  if (peerTimeoutMs === SILENT_MAX_MS) return bytes;
  const timeout = Buffer.alloc(PEER_TIMEOUT_BYTES);
  timeout.writeUInt16LE(peerTimeoutMs);
  return bytes === undefined ? timeout : Buffer.concat([bytes, timeout]);
}

/** Processes the extra data in a peer's greeting, and returns that peer's `peerTimeoutMs`. */
export function receiveExtension({ extension }: WireOptions, bytes: Buffer): number {
  const rest = extension?.receive(bytes) ?? bytes;
  return rest.length < PEER_TIMEOUT_BYTES ? SILENT_MAX_MS : Math.max(SILENT_MAX_MS, rest.readUInt16LE());
}
