import { createHash } from 'node:crypto';
import type { NodeId } from '../ring/ring.js';
import { normalizeHost } from './parse-peer.js';

/** Derives a node id deterministically from an address. Uses SHA-1 because Redis node ids have 40 hex digits. */
export function nodeIdOf(host: string, peerPort: number): NodeId {
  return createHash('sha1')
    .update(`${normalizeHost(host)}:${peerPort}`)
    .digest('hex') as NodeId;
}
