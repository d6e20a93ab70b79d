/** The `INFO` sections on membership and rebalancing, from this node's view. */
import { createHash } from 'node:crypto';
import { machineOf } from '../../../cluster/membership/membership.js';
import type { Ring } from '../../../cluster/ring/ring.js';
import { elasticOf } from '../cluster/membership-changes.js';
import type { Server } from '../server.js';
import { healthFields } from './info-health.js';
import { quorumFields } from './info-quorum.js';
import type { InfoField, InfoSection } from './info-section.js';
import { type OwnershipCounts, ownershipCounts } from './ownership-counts.js';

const DIGEST_DIGITS = 16;
const NOTHING: OwnershipCounts = { tokens: 0, held: 0, toReceive: 0, toHandOver: 0 };

/** Returns the distinct values of N across keyspaces. */
function replicationFactors({ node }: Server): number[] {
  return [...new Set(node.keyspaces.rows().map(({ n }) => n))];
}

function membershipFields(server: Server): InfoField[] {
  const { membership } = server.node;
  const { self } = membership;
  const members = membership.members().length;
  const elastic = elasticOf(server);
  const stats = elastic?.stats();
  const own = ownershipCounts(membership, [self], replicationFactors(server)).get(self.id) ?? NOTHING;
  return [
    ['membership_state', elastic?.state() ?? 'member'],
    ['members', members],
    ['members_leaving', membership.nodes().length - members],
    ['history_events', stats?.events ?? 0],
    ['history_digest', stats?.historyDigest ?? ''],
    ['holdings_digest', stats?.ownershipDigest ?? ''],
    ['ring_digest', digestOf(membership.ring())],
    ['placement', membership.ring().scheme],
    ['last_gossip_ms_ago', stats?.lastGossipMsAgo ?? -1],
    ['partitions_held', own.held],
    ['partitions_to_receive', own.toReceive],
    ['partitions_to_hand_over', own.toHandOver],
    ...keyspaceFields(server),
    ...server.lostPeers.all().map(([id, ms]): InfoField => [`last_heard_ms_${id}`, ms]),
  ];
}

/** Counts and lists the nodes whose keyspace configuration differs from this node's. */
function keyspaceFields({ node }: Server): InfoField[] {
  const differing = node.membership.nodes().flatMap(({ id }): string[] => {
    const rows = node.keyspaceAgreement.differences().get(id);
    return rows === undefined ? [] : [`id=${id},rows=${rows.replaceAll(',', ' ')}`];
  });
  return [
    ['keyspaces_differ', differing.length],
    ...differing.map((line, index): InfoField => [`keyspaces_differ${index}`, line]),
  ];
}

/** A digest that is equal on nodes with the same ring. */
function digestOf({ owners, cycle = [] }: Ring): string {
  return createHash('sha1')
    .update([...owners, ...cycle].join(''))
    .digest('hex')
    .slice(0, DIGEST_DIGITS);
}

/** A line for each node, including this one. Names and addresses contain no commas. */
function memberFields(server: Server): InfoField[] {
  const { node } = server;
  const { membership } = node;
  const nodes = membership.nodes();
  const staying = new Set(membership.members());
  const counts = ownershipCounts(membership, nodes, replicationFactors(server));
  return nodes.map((member, index): InfoField => {
    const { tokens, held, toReceive, toHandOver } = counts.get(member.id) ?? NOTHING;
    const values = [
      `id=${member.id}`,
      `host=${member.host}`,
      `port=${member.port}`,
      `peer_port=${member.peerPort}`,
      `zone=${member.zone}`,
      `weight=${member.weight}`,
      `state=${staying.has(member) ? 'member' : 'leaving'}`,
      `reachable=${node.isReachable(member.id) ? 1 : 0}`,
      `tokens=${tokens}`,
      `held=${held}`,
      `to_receive=${toReceive}`,
      `to_hand_over=${toHandOver}`,
      `tls_port=${node.portRegistry.portsOf(member).tls}`,
      `machine=${machineOf(member)}`,
    ];
    return [`member${index}`, values.join(',')];
  });
}

export const memberSections: readonly InfoSection[] = [
  { name: 'membership', isDefault: true, fields: membershipFields },
  // Not shown by default, because these sections iterate over all partitions of all nodes.
  { name: 'members', isDefault: false, fields: memberFields },
  { name: 'quorum', isDefault: false, fields: quorumFields },
  { name: 'health', isDefault: false, fields: healthFields },
];
