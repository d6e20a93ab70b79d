/**
 * Decides whether this node can stop: every partition must keep a quorum of complete copies on other nodes. Each peer
 * is asked for its copies, because this node may not have noticed yet that the peer has died or lost its disk. Every
 * remaining node must reach that quorum over its own links.
 */
import type { ClusterNode } from '../../../cluster/node.js';
import type { KeyspaceRow } from '../../../cluster/placement/keyspaces/keyspaces.js';
import { lacksSecondMachine } from '../../../cluster/placement/machines.js';
import type { Target } from '../../../cluster/placement/target.js';
import { writableZones } from '../../../cluster/placement/zones.js';
import { canAcknowledge } from '../../../cluster/quorum/write-rule.js';
import type { NodeId } from '../../../cluster/ring/ring.js';
import type { Partition } from '../../../cluster/ring/slots.js';
import type { StopObstacle } from '../status/stop-obstacle.js';
import { majorityOf } from '../status/write-margin.js';
import type { GatherResult } from './scatter-gather.js';

export interface CopyReport {
  /** By N, the partitions of which the node has a complete copy. */
  readonly complete: Readonly<Record<number, readonly Partition[]>>;
  /** The nodes that have yet to receive hints from it. */
  readonly hinted: readonly NodeId[];
  /** The nodes to which it has no link. Absent up to 1.1.0. */
  readonly unlinked?: readonly NodeId[];
  readonly isReady: boolean;
  readonly isStopping: boolean;
  /** Whether it leads strict keys whose voters have no majority. */
  readonly lacksMajority: boolean;
}

type Reports = ReadonlyMap<NodeId, CopyReport>;

const RESET_ADVICE = '. Strict keys have no majority: if those nodes have lost their data, run DYNAMO STRICT RESET';

export function copyReportOf({ copies, hints, keyspaces, peers, readiness, strict }: ClusterNode): CopyReport {
  return {
    complete: Object.fromEntries(keyspaces.ns.map((n) => [n, copies.own(n)])),
    hinted: hints.byTarget().flatMap(({ target, count }) => (count > 0 ? target : [])),
    unlinked: [...peers.values()].flatMap((peer) => (peer.reachable() ? [] : peer.id)),
    isReady: readiness.check() === undefined,
    isStopping: readiness.isStopping,
    lacksMajority: strict.stats().withoutMajority > 0,
  };
}

/** Returns undefined if this node can stop. An obstacle that will pass takes precedence over a permanent one. */
export function stopObstacleOf(node: ClusterNode, reports: GatherResult<CopyReport>): StopObstacle | undefined {
  const remaining = remainingNodes(node.membership.self.id, reports);
  const obstacles = viewsOf(remaining, reports.responses).flatMap((view) =>
    node.keyspaces.rows().flatMap((row) => obstacleIn(row, node, view, reports.responses) ?? []),
  );
  return obstacles.find(({ code }) => code === 'UNSAFE') ?? obstacles[0];
}

/** The other nodes that have responded, will keep running, and await no hints. */
function remainingNodes(self: NodeId, { responses, unsupported }: GatherResult<CopyReport>): Set<NodeId> {
  const remaining = new Set([...responses.keys(), ...unsupported]);
  remaining.delete(self);
  for (const [id, { hinted, isStopping }] of responses) {
    if (isStopping) remaining.delete(id);
    for (const target of hinted) remaining.delete(target);
  }
  return remaining;
}

interface View {
  readonly remaining: ReadonlySet<NodeId>;
  /** The node whose links limit `remaining`, if any. */
  readonly from?: NodeId;
}

/**
 * All remaining nodes, and then those that each node with a lost link still reaches. Either end may report the loss.
 */
function viewsOf(remaining: ReadonlySet<NodeId>, reports: Reports): View[] {
  const lacks = (one: NodeId, other: NodeId): boolean => reports.get(one)?.unlinked?.includes(other) === true;
  const views = [...remaining].map((from) => ({
    from,
    remaining: new Set([...remaining].filter((id) => !lacks(from, id) && !lacks(id, from))),
  }));
  return [{ remaining }, ...views.filter((view) => view.remaining.size < remaining.size)];
}

function obstacleIn(
  row: KeyspaceRow,
  node: ClusterNode,
  { remaining, from }: View,
  reports: Reports,
): StopObstacle | undefined {
  const failing = failingPartitions(row, node, remaining, reports);
  if (failing.length === 0) return undefined;
  const keyspace = row.prefix === '' ? 'the default keyspace' : `keyspace ${JSON.stringify(row.prefix)}`;
  const quorum = `${quorumOf(row, node)}${row.writeZones === undefined ? '' : `, in ${row.writeZones} zones`}`;
  const effect = `${failing.length} of ${node.routes.partitionCount} partitions of ${keyspace} would lack a quorum of complete copies (${quorum})`;
  const awaited = new Set(failing.flat());
  if (awaited.size === 0) return { code: 'NOSPARE', reason: `${effect}, because it has no copy to spare` };
  const addressesOf = (ids: ReadonlySet<NodeId>): string =>
    node.membership
      .nodes()
      .flatMap(({ id, host, port }) => (ids.has(id) ? `${host}:${port}` : []))
      .join(', ');
  const link = from === undefined ? '' : `${addressesOf(new Set([from]))} to reach `;
  const reset = [...reports.values()].some(({ lacksMajority }) => lacksMajority) ? RESET_ADVICE : '';
  return { code: 'UNSAFE', reason: `${effect}; wait for ${link}${addressesOf(awaited)}${reset}` };
}

/** For each partition that would lack a quorum, returns the nodes whose recovery could change that. */
function failingPartitions(
  row: KeyspaceRow,
  node: ClusterNode,
  remaining: ReadonlySet<NodeId>,
  reports: Reports,
): NodeId[][] {
  const { copies, membership, routes } = node;
  const { n, writeZones = 0 } = row;
  const quorum = quorumOf(row, node);
  // A node of an earlier release, or without this N, cannot report its copies, so this node's view of it is used.
  const reported = new Map([...reports].map(([id, { complete }]) => [id, complete[n] && new Set(complete[n])]));
  const remains = ({ id }: Target): boolean => remaining.has(id);
  const failing: NodeId[][] = [];
  for (let partition = 0 as Partition; partition < routes.partitionCount; partition++) {
    const placement = routes.placement(partition, n);
    const left = copies
      .completeAt({ partition, n })
      .filter((id) => remaining.has(id) && reported.get(id)?.has(partition) !== false);
    const spansDomains =
      (writeZones === 0 || writableZones(placement, row, remains) >= writeZones) &&
      !lacksSecondMachine(placement, row, remains);
    const holders = placement.targets.filter(({ id }) => left.includes(id));
    if (canAcknowledge(holders, { w: quorum }) && spansDomains) continue;
    const absent = placement.targets
      .map(({ id }) => id)
      .filter((id, position) =>
        position < placement.written ? !left.includes(id) : !spansDomains && !remaining.has(id),
      )
      .filter((id) => id !== membership.self.id);
    // While a lower N is rolled out, the nodes that have it release copies permanently.
    const hasReleased = (id: NodeId): boolean =>
      reports.get(id)?.isReady === true && reported.get(id) === undefined && !membership.holds(id, partition, n);
    const isLowered = absent.length > 0 && absent.every(hasReleased) && left.length > 0 && spansDomains;
    if (!isLowered) failing.push(absent.filter((id) => !hasReleased(id)));
  }
  return failing;
}

/** The number of copies with which a keyspace can both read and write. */
function quorumOf(row: KeyspaceRow, { membership, strict }: ClusterNode): number {
  const n = Math.min(row.n, membership.members().length);
  const isStrict = row.strict === true || strict.stats().keyspaces.some(({ prefix }) => prefix === row.prefix);
  return isStrict ? majorityOf(n) : Math.min(n, Math.max(row.r, row.w));
}
