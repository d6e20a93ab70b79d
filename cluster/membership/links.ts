/** The transport for gossip: persistent links to known nodes, and temporary connections to arbitrary addresses. */

import type { PeerAddress } from '../ports/transport.js';
import type { World } from '../ports/world.js';
import type { NodeId } from '../ring/ring.js';
import { type ActorId, incarnationOf } from '../versioning/actor.js';
import type { Peer } from '../wire/peer.js';
import type { CallError } from '../wire/peer-calls.js';
import { QUERY_KIND } from '../wire/queries.js';
import { RateLimitedLog } from '../wire/rate-limited-log.js';
import { SeedPeer } from '../wire/seed-peer.js';
import type { WireOptions } from '../wire/wire-options.js';
import { WAITING_LOG_PERIOD_MS } from './limits.js';
import { decodeClaim } from './lineage.js';

/** The persistent links to known nodes. */
export interface GossipLinks {
  isReachable(id: NodeId): boolean;
  /** Whether a different node responds at the address of node `id`. */
  isElsewhere(id: NodeId): boolean;
  /** Whether the contacted node is this very process. */
  isSelf(node: ContactedNode): boolean;
  send(id: NodeId, body: Buffer): Promise<Buffer | CallError>;
}

/** A temporary connection to a node. */
export interface ContactedNode {
  readonly id: NodeId;
  /** The actor of the process that responded. */
  readonly actor: ActorId;
  readonly lineage?: string | undefined;
  send(body: Buffer): Promise<Buffer | CallError>;
  close(): void;
}

/**
 * Connects to the node at `address`, identifying this node by the id `as`. Resolves to an error message on failure.
 * Never rejects.
 */
export type Contact = (address: PeerAddress, as: NodeId) => Promise<ContactedNode | string>;

/**
 * `send` relays through a third node if necessary. A partition's new leader must first sync membership with the old
 * leader, even without a direct link, or both would act as leader.
 */
export function gossipLinks(
  peers: { get(id: NodeId): Peer | undefined },
  ownActor: () => ActorId,
  send: (peer: Peer, kind: number, body: Buffer) => Promise<Buffer | CallError>,
): GossipLinks {
  return {
    isReachable: (id) => peers.get(id)?.reachable() === true,
    isElsewhere: (id) => peers.get(id)?.reachedWrongNode === true,
    isSelf: ({ actor }) => incarnationOf(actor) === incarnationOf(ownActor()),
    send: async (id, body) => {
      const peer = peers.get(id);
      return peer === undefined ? 'unreachable' : send(peer, QUERY_KIND.gossip, body);
    },
  };
}

export function contactBy(world: World, wire: Omit<WireOptions, 'nodeId'>): Contact {
  const quietLog = new RateLimitedLog(world.clock, world.log, WAITING_LOG_PERIOD_MS);
  return async (address, as) => {
    const seed = await SeedPeer.dial(world, { ...wire, nodeId: as }, address, quietLog);
    if (typeof seed === 'string') return seed;
    return {
      id: seed.identity.nodeId,
      actor: seed.identity.actor,
      lineage: decodeClaim(seed.identity.claim)?.lineage,
      send: (body) => seed.query(QUERY_KIND.gossip, body),
      close: () => seed.close(),
    };
  };
}
