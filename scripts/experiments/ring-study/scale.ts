/**
 * Measures how membership overhead grows with cluster size: state per node, gossip traffic, and time to compute the
 * ring.
 */
import assert from 'node:assert';
import { ClusterView } from '../../../cluster/membership/cluster-view.js';
import { type MembershipEvent, makeEvent } from '../../../cluster/membership/event.js';
import { foundingEvents } from '../../../cluster/membership/founding.js';
import { digestOf, respondToDigest, type Side } from '../../../cluster/membership/gossip-exchange.js';
import { decodeGossip } from '../../../cluster/membership/gossip-message.js';
import { GOSSIP_PERIOD_MS } from '../../../cluster/membership/limits.js';
import type { Member } from '../../../cluster/membership/membership.js';
import { nodeIdOf } from '../../../cluster/membership/node-id.js';
import { encodeOwnership } from '../../../cluster/membership/ownership.js';
import type { Partition } from '../../../cluster/ring/slots.js';
import { FRAME_HEADER_BYTES } from '../../../cluster/wire/frames.js';
import { median } from '../../bench/throughput/median.js';
import { textTable } from '../../harness/text-table.js';

export const NODE_COUNTS = [10, 100, 1_000] as const;
const FOUNDERS = 3;
const ZONES = 3;
const PRIMARIES = 3;
const INCARNATION = '000000000001';
const QUERY_KIND_BYTES = 1;

export interface ScaleRow {
  readonly nodes: number;
  /** Size of the membership log, which has one event per node. */
  readonly historyBytes: number;
  /** Size of all ownership records: one bit per partition and node, for a single N. */
  readonly ownershipBytes: number;
  /** Bytes that each node of an idle cluster sends, including frame headers. It receives the same amount. */
  readonly gossipBytesPerSecond: number;
  /** Time to compute the ring from the full log. Measured as CPU time, which other processes barely affect. */
  readonly foldMs: number;
  /** CPU time to apply one more event to an already computed ring. */
  readonly eventMs: number;
}

/** @param repeat number of measurements per timing; the median is reported */
export function measureScale(nodeCount: number, partitionCount: number, repeat: number): ScaleRow {
  const members = Array.from({ length: nodeCount }, (_, k) => memberOf(k));
  const events = historyOf(members);
  const joins = memberOf(nodeCount);
  const oneMore = makeEvent({ counter: nodeCount + 1, incarnation: INCARNATION }, joins.id, {
    kind: 'join',
    node: joins.id,
    member: joins,
  });
  const foldMs: number[] = [];
  const eventMs: number[] = [];
  for (let round = 0; round < repeat; round++) {
    const startMs = cpuMs();
    const knowledge = new ClusterView(partitionCount, events, 'neighbours');
    const foldedMs = cpuMs();
    knowledge.addEvents([oneMore]);
    eventMs.push(cpuMs() - foldedMs);
    foldMs.push(foldedMs - startMs);
  }
  const knowledge = new ClusterView(partitionCount, events, 'neighbours');
  const ownershipBytes = declareOwnership(knowledge, members);
  return {
    nodes: nodeCount,
    historyBytes: events.reduce((sum, { bytes }) => sum + bytes.length, 0),
    ownershipBytes,
    gossipBytesPerSecond: (idleGossipBytes(knowledge, members) * 1_000) / GOSSIP_PERIOD_MS,
    foldMs: median(foldMs),
    eventMs: median(eventMs),
  };
}

export function scaleTable(rows: readonly ScaleRow[]): string {
  const cells = rows.map((row) => [
    row.nodes.toLocaleString('en'),
    row.historyBytes.toLocaleString('en'),
    row.ownershipBytes.toLocaleString('en'),
    row.gossipBytesPerSecond.toFixed(0),
    row.foldMs.toFixed(0),
    row.eventMs.toFixed(1),
  ]);
  return textTable(
    ['nodes', 'history bytes', 'ownership bytes', 'gossip bytes/s', 'fold ms', 'one more event ms'],
    cells,
  );
}

function cpuMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1_000;
}

/** Creates member `k`. Members are spread over three zones, each on its own host. */
function memberOf(k: number): Member {
  const host = `10.0.${k >>> 8}.${k & 0xff}`;
  return { id: nodeIdOf(host, 17_000), host, port: 7_000, peerPort: 17_000, zone: `zone ${k % ZONES}`, weight: 1 };
}

/** Builds a membership log with three founding nodes, after which the others join one by one. */
function historyOf(members: readonly Member[]): MembershipEvent[] {
  const joins = members
    .slice(FOUNDERS)
    .map((member, k) =>
      makeEvent({ counter: k + 1, incarnation: INCARNATION }, member.id, { kind: 'join', node: member.id, member }),
    );
  return [...foundingEvents(members.slice(0, FOUNDERS)), ...joins];
}

/**
 * Has every node declare ownership of the partitions it is a primary for. Returns the encoded size of all declarations.
 */
function declareOwnership(knowledge: ClusterView, members: readonly Member[]): number {
  const { partitionCount } = knowledge;
  const bits = new Map(members.map(({ id }) => [id, Buffer.alloc(Math.ceil(partitionCount / 8))]));
  for (let partition = 0; partition < partitionCount; partition++) {
    for (const id of knowledge
      .ring()
      .preferenceList(partition as Partition)
      .slice(0, PRIMARIES)) {
      const held = bits.get(id);
      if (held !== undefined) held[partition >>> 3] = (held[partition >>> 3] ?? 0) | (1 << (partition & 7));
    }
  }
  let bytes = 0;
  for (const [node, held] of bits) {
    const classes = new Map([[PRIMARIES, held]]);
    const ownership = { node, kind: 'declared', version: members.length + 1, classes } as const;
    knowledge.ownerships.merge(ownership);
    bytes += encodeOwnership(ownership, partitionCount).length;
  }
  return bytes;
}

/**
 * Returns the bytes that an idle node sends per gossip period: one digest, and on average one response to another
 * node's digest.
 */
function idleGossipBytes(view: ClusterView, [self]: readonly Member[]): number {
  assert(self !== undefined, 'a cluster needs a node');
  const side: Side = { id: self.id, flags: { isFresh: false, scheme: 'neighbours', isTentative: false }, view };
  const request = digestOf(side);
  const digest = decodeGossip(request);
  assert(typeof digest !== 'string' && digest.step === 'digest', 'a digest is a gossip message');
  const response = respondToDigest(side, digest);
  return 2 * FRAME_HEADER_BYTES + QUERY_KIND_BYTES + request.length + response.length;
}
