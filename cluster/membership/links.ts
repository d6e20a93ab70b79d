/** How the membership reaches other nodes: over links that this node keeps, and at addresses without a known node. */

import type { PeerAddress } from '../ports/transport.js';
import type { World } from '../ports/world.js';
import type { NodeId } from '../ring/ring.js';
import { type ActorId, lifeOf } from '../versioning/actor.js';
import type { Peer } from '../wire/peer.js';
import type { CallFault } from '../wire/peer-calls.js';
import { QUERY_KIND } from '../wire/queries.js';
import { QuietLog } from '../wire/quiet-log.js';
import { SeedPeer } from '../wire/seed-peer.js';
import type { WireOptions } from '../wire/wire-options.js';
import { WAITING_LOG_PERIOD_MS } from './limits.js';

/** The nodes that this node keeps a link to. */
export interface GossipLinks {
  isReachable(id: NodeId): boolean;
  /** Another node answers at its address. */
  isElsewhere(id: NodeId): boolean;
  /** This process itself has answered. */
  isOwn(node: ContactedNode): boolean;
  ask(id: NodeId, body: Buffer): Promise<Buffer | CallFault>;
}

/** A node at an address, while a question to it is under way. */
export interface ContactedNode {
  readonly id: NodeId;
  /** Of the process that has answered. */
  readonly actor: ActorId;
  ask(body: Buffer): Promise<Buffer | CallFault>;
  close(): void;
}

/**
 * Finds out which node is at an address, and tells it that this node is `as`. Returns a reason if there is none. Never
 * rejects.
 */
export type Contact = (address: PeerAddress, as: NodeId) => Promise<ContactedNode | string>;

/**
 * `ask` goes through a third node where need be. Who is to lead a partition first compares the members with the old lead, also if the two can't
 * see each other: else both would lead.
 */
export function gossipLinks(
  peers: { get(id: NodeId): Peer | undefined },
  ownActor: () => ActorId,
  ask: (peer: Peer, kind: number, body: Buffer) => Promise<Buffer | CallFault>,
): GossipLinks {
  return {
    isReachable: (id) => peers.get(id)?.reachable() === true,
    isElsewhere: (id) => peers.get(id)?.isElsewhere === true,
    isOwn: ({ actor }) => lifeOf(actor) === lifeOf(ownActor()),
    ask: async (id, body) => {
      const peer = peers.get(id);
      return peer === undefined ? 'unreachable' : ask(peer, QUERY_KIND.gossip, body);
    },
  };
}

export function contactBy(world: World, wire: Omit<WireOptions, 'nodeId'>): Contact {
  const quietLog = new QuietLog(world.clock, world.log, WAITING_LOG_PERIOD_MS);
  return async (address, as) => {
    const seed = await SeedPeer.dial(world, { ...wire, nodeId: as }, address, quietLog);
    if (typeof seed === 'string') return seed;
    return {
      id: seed.identity.nodeId,
      actor: seed.identity.actor,
      ask: (body) => seed.ask(QUERY_KIND.gossip, body),
      close: () => seed.close(),
    };
  };
}
