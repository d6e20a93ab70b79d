/** Wires up what keeps the nodes in agreement about time, membership and placement patterns. */

import { ClockSync } from '../membership/clocks/clock-sync.js';
import { gossipLinks } from '../membership/links.js';
import type { Keyspaces } from '../placement/keyspaces/keyspaces.js';
import { queryOrRelay } from '../quorum/eligibility/relay.js';
import type { Partition } from '../ring/slots.js';
import type { Forwarding } from '../routing/dependencies.js';
import type { Strict } from '../strict/strict.js';
import { sendStamp } from '../wire/forward-stamp.js';
import { QUERY_KIND } from '../wire/queries.js';
import type { NodeBase } from './node-base.js';
import type { QuorumServices } from './quorum-services.js';
import type { SharedState } from './shared-state.js';

export function assembleMembership(
  base: NodeBase,
  shared: SharedState,
  services: QuorumServices,
  strict: Strict,
): void {
  const { gossip, hybridClock, identity, keyspaces, lineages, patterns, peers, queries, tasks, upgrade, world } = base;
  const clockSync = new ClockSync(world, world.clock, hybridClock, peers);
  queries.on(QUERY_KIND.clock, clockSync.respond);
  tasks.add('clockSync', clockSync);
  patterns.attach({ peers: () => peers.values(), isEmpty: () => isEmpty(services) });
  queries.on(QUERY_KIND.patterns, patterns.answer);
  if (gossip === undefined) return;
  lineages.attach({
    claim: () => ({
      ...gossip.origin(),
      hasState: shared.isOverriding(),
      isEmpty: (isEmpty(services) ?? base.isFirstStart) && !gossip.isPairing(),
    }),
    take: (lineage) => gossip.takeLineage(lineage),
    knows: (id) => gossip.nodes().some((node) => node.id === id),
  });
  const links = gossipLinks(peers, () => identity.actor, queryOrRelay.bind(undefined, services.leaders));
  const rounds = gossip.gossipTask(links, upgrade, () => servesStrictKeys(strict, keyspaces));
  queries.on(QUERY_KIND.gossip, gossip.respond);
  tasks.add('gossip', rounds);
}

/** Exchanges state with each peer whenever its link comes up. */
export function greetPeers(
  { clusterKeys, gossip, patterns, peers, world }: NodeBase,
  shared: SharedState,
  forwarding: Forwarding,
): void {
  peers.onAdded((peer) => {
    peer.onReachableChange((reachable) => {
      if (!reachable) return;
      sendStamp(peer, world.clock, forwarding);
      gossip?.onLinkUp();
      clusterKeys.syncWith(peer);
      shared.syncFrom(peer);
      patterns.confirmWith(peer);
    });
  });
}

/** A keyspace cannot become strict while partitions move. */
function servesStrictKeys(strict: Strict, keyspaces: Keyspaces): boolean {
  const served = strict.stats().keyspaces.filter(({ isServed }) => isServed);
  return served.length >= keyspaces.rows().filter((row) => row.strict).length;
}

function isEmpty({ hints, quorum }: QuorumServices): boolean | undefined {
  const { replica, routes } = quorum;
  if (!replica.warm || !hints.loaded) return undefined;
  if (hints.count > 0) return false;
  return Array.from({ length: routes.partitionCount }, (_, at) => at as Partition).every((partition) =>
    replica.counts.isEmpty(partition),
  );
}
