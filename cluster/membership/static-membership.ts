/** A cluster with a fixed list of members, which every node reads from its configuration. */
import assert from 'node:assert';
import { claim } from '../ring/claim.js';
import { arrangeCycle } from '../ring/cycle.js';
import { type NodeId, type PlacementScheme, Ring } from '../ring/ring.js';
import type { Partition } from '../ring/slots.js';
import type { Member, Membership } from './membership.js';
import { nodeIdOf } from './node-id.js';
import { normalizeHost } from './parse-peer.js';
import { isPresumedToHold } from './presumed.js';

export { nodeIdOf } from './node-id.js';
export { type ParsedPeer, parsePeer } from './parse-peer.js';

/** A node in a fixed list. */
export interface ListedNode {
  readonly host: string;
  /** The client (RESP) port. */
  readonly port: number;
  readonly peerPort: number;
  readonly zone?: string;
}

/**
 * Returns the reason why these nodes can't form a cluster, if any. Zones affect the ring, so with zones every list must
 * include every node, with the same zone. If the list has no zones, a founder announces its own after it starts.
 */
export function peerListError(self: ListedNode, peers: readonly ListedNode[]): string | undefined {
  const ports = new Map<string, number>([[addressOf(self), self.port]]);
  for (const peer of peers) {
    const other = ports.get(addressOf(peer));
    if (other !== undefined && other !== peer.port)
      return `${addressOf(peer)} is listed with conflicting ports ${other} and ${peer.port}`;
    ports.set(addressOf(peer), peer.port);
  }
  return peers.length === 0 ? undefined : zoneError(self, peers);
}

function zoneError(self: ListedNode, peers: readonly ListedNode[]): string | undefined {
  const zones = new Map<string, string>();
  for (const peer of peers) {
    const zone = peer.zone ?? '';
    const other = zones.get(addressOf(peer)) ?? zone;
    if (other !== zone) return `${addressOf(peer)} is listed with conflicting zones '${other}' and '${zone}'`;
    zones.set(addressOf(peer), zone);
  }
  const listed = zones.get(addressOf(self));
  const own = self.zone ?? '';
  const hasZones = [...zones.values()].some((zone) => zone !== '');
  if (listed === undefined && (own !== '' || hasZones))
    return `a list with zones must name this node too: ${addressOf(self)}`;
  if (hasZones && own !== '' && own !== listed)
    return `this node is in the zone '${own}', but the peer list says '${listed}'`;
  return undefined;
}

function addressOf({ host, peerPort }: ListedNode): string {
  return `${normalizeHost(host)}:${peerPort}`;
}

export class StaticMembership implements Membership {
  readonly self: Member;
  readonly #members: readonly Member[];
  readonly #ring: Ring;

  /**
   * `peers` lists all nodes in any order, and may include `self`. `partitionCount` must be the same power of two on
   * every node. Throws if `peerListError` reports an error.
   */
  constructor(
    self: ListedNode,
    peers: readonly ListedNode[],
    partitionCount: number,
    scheme: PlacementScheme = 'neighbours',
  ) {
    const error = peerListError(self, peers);
    assert(error === undefined, error);
    const byId = new Map<NodeId, Member>();
    // This node's entry in `peers` overrides `self`, because it may carry the zone.
    for (const listed of [self, ...peers]) {
      const member = memberOf(listed);
      byId.set(member.id, member);
    }
    this.#members = [...byId.values()].sort((a, b) => (a.id < b.id ? -1 : 1));
    this.self = byId.get(nodeIdOf(self.host, self.peerPort)) ?? memberOf(self);
    const cycle = scheme === 'neighbours' ? arrangeCycle(this.#members) : undefined;
    this.#ring = new Ring(claim(partitionCount, this.#members), this.#members, cycle);
  }

  members(): readonly Member[] {
    return this.#members;
  }

  nodes(): readonly Member[] {
    return this.#members;
  }

  ring(): Ring {
    return this.#ring;
  }

  /** Each node is presumed to hold the partitions for which it is a primary. */
  holds(id: NodeId, partition: Partition, n: number): boolean {
    return isPresumedToHold(this.#ring, id, partition, n);
  }

  onChange(): void {
    // A fixed list never changes.
  }
}

function memberOf(listed: ListedNode): Member {
  const host = normalizeHost(listed.host);
  return {
    id: nodeIdOf(host, listed.peerPort),
    host,
    port: listed.port,
    peerPort: listed.peerPort,
    zone: listed.zone ?? '',
    weight: 1,
  };
}
