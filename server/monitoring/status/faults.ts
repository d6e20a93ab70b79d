/**
 * The problems that need an operator's attention, shown in the first line of `cartwheel status`. A transition
 * that keeps N complete copies of every partition, such as a join, is not a fault.
 */
import { describeLostLink } from '../../../cluster/sites/lost-link-text.js';
import type { ClusterStatus, NodeStatus, SiteStatus } from './status-fields.js';

export const DISK_FULL = 'its disk is nearly full';
export const EXPIRED = 'its TLS certificate has expired';
export const LOST = 'it has taken over partitions whose copies were all lost';
export const NO_MAJORITY = 'it leads strict keys that have no majority';
export const SEARCH_OVER_LIMIT = 'an index does not fit in search-maxmemory';
export const STORE_DAMAGED = 'some of its stored data is damaged';
export const STORE_FAILING = 'it cannot write to its disk';
export const STRICT_TRANSITION = 'it waits for a change of the strict keyspaces';

const RESTORE_NODES = 'Start the nodes that are down, or repair the network between them.';
const AWAIT_NODE = 'Wait until it is ready before you stop another node.';
const AWAIT_COPIES =
  'Copies are restored automatically. If there is no progress, read the logs. Before you stop a node, run `cartwheel status --can-stop`.';

const REMEDIES: Readonly<Record<string, string>> = {
  [DISK_FULL]: 'The node rejects writes that need more space. Free disk space, delete keys, or add a node.',
  [EXPIRED]: 'Replace the certificate files. The node reloads them without a restart.',
  [LOST]: 'Keys are missing, so restore a backup. `CONFIG RESETSTAT` on that node clears this fault.',
  [NO_MAJORITY]:
    'Start the nodes that are down. If a majority have lost their data directories: `DYNAMO STRICT RESET`.',
  [SEARCH_OVER_LIMIT]:
    'Searches of that index can fail. Raise the limit with `CONFIG SET search-maxmemory`, or drop an index. The log names it.',
  [STORE_DAMAGED]:
    'If this lasts, replace its data directory. If it has the only copy of any key, first run `cartwheel backup FILE` against it.',
  [STORE_FAILING]: 'Recent writes are only in its memory. Read its log, and repair or replace the disk.',
  [STRICT_TRANSITION]: 'Run `DYNAMO STRICT` on that node to see what it is waiting for.',
};

type BaseStatus = Omit<ClusterStatus, 'faults'>;
type Finding = readonly [fault: string, remedy: string];

/** Returns one phrase per fault, or an empty array if the cluster is healthy. */
export function faultsOf(status: BaseStatus): string[] {
  return findingsOf(status).map(([fault]) => fault);
}

/** Returns the suggested fix for each fault, with commands in backticks. */
export function remediesOf(status: BaseStatus): string[] {
  return findingsOf(status).map(([, remedy]) => remedy);
}

function findingsOf(status: BaseStatus): Finding[] {
  const { asked, askedState, state, nodes, differingKeyspaces, differingUsers, site } = status;
  const findings: Finding[] = [];
  if (state !== 'ok') {
    findings.push([
      'too few nodes to write',
      `${RESTORE_NODES} They may also need to span two machines, or the zones of write-zones.`,
    ]);
  }
  if (askedState === 'gone' || askedState === 'forgotten') {
    findings.push([`${asked} is ${askedState}`, 'This node is no longer a member. Stop it, and query another node.']);
  }
  // It may know only itself so far, and then no other finding shows that the cluster is incomplete.
  if (askedState === 'joining') findings.push([`${asked} is joining`, 'Wait until it is a member.']);
  findings.push(...nodes.flatMap(findingsOfNode), ...findingsOfReadiness(status), ...findingsOfCopies(status));
  for (const { name } of differingKeyspaces) {
    const remedy = 'Give all nodes the same keyspace options, and restart those that you have changed.';
    findings.push([`keyspace ${name} is not the same on all nodes`, remedy]);
  }
  for (const { name } of differingUsers) {
    const remedy = 'Run `ACL SETUSER` or `ACL LOAD` on one node to update all nodes.';
    findings.push([`user ${name} is not the same on all nodes`, remedy]);
  }
  return site === undefined ? findings : [...findings, ...findingsOfSite(site)];
}

/** A node that leaves is unready by design, and `state` already reports a missing write quorum. */
function findingsOfReadiness({ nodes, state: clusterState }: BaseStatus): Finding[] {
  return nodes.flatMap(({ host, port, state, reachable, readiness, readinessReason }): Finding[] => {
    if (!reachable || readiness === null || readiness === 'ready' || state === 'leaving') return [];
    if (readiness !== 'no quorum') return [[`${host}:${port} is ${readiness} (${readinessReason})`, AWAIT_NODE]];
    return clusterState === 'ok' ? [[`${host}:${port} has no quorum (${readinessReason})`, RESTORE_NODES]] : [];
  });
}

function findingsOfCopies(status: BaseStatus): Finding[] {
  const { nodes, nodesLackingCopies, partitions, partitionsUnderReplicated, partitionsWithoutCopy } = status;
  const isAnyDown = nodes.some(({ reachable }) => !reachable);
  if (partitionsWithoutCopy) {
    const fault = `${partitionsWithoutCopy} of ${partitions} partitions have no complete copy`;
    return [[fault, isAnyDown ? RESTORE_NODES : AWAIT_COPIES]];
  }
  // A node that is down has a fault of its own, which implies this one.
  if (!partitionsUnderReplicated || isAnyDown) return [];
  const where = nodes.flatMap(({ id, host, port }) => (nodesLackingCopies.includes(id) ? `${host}:${port}` : []));
  return [
    [
      `${partitionsUnderReplicated} of ${partitions} partitions lack a complete copy on ${where.join(' or ')}`,
      AWAIT_COPIES,
    ],
  ];
}

export function isRetentionHigh({ retainedBytes, retainBytesMax }: SiteStatus): boolean {
  return retainedBytes > retainBytesMax / 2;
}

function findingsOfSite(site: SiteStatus): Finding[] {
  const findings = site.links.flatMap(({ name, state }): Finding[] => {
    const fault = `the link to site ${name} is ${state}`;
    if (state === 'refused') return [[fault, 'Correct the cause that `cartwheel link status` shows.']];
    const remedy = `Restore the site or the network. If the site is permanently lost: \`cartwheel link remove ${name} --lost\``;
    return state === 'down' ? [[fault, remedy]] : [];
  });
  findings.push(...site.lostLinks.map(describeLostLink));
  if (!isRetentionHigh(site)) return findings;
  const remedy = 'Restore the sites that are behind, or raise the limit. At the limit, they are removed.';
  return [...findings, ['over half of link-retain-bytes is in use', remedy]];
}

/** The fault that reports this node as down. */
export function downFault({ host, port }: Pick<NodeStatus, 'host' | 'port'>): string {
  return `${host}:${port} is down`;
}

function findingsOfNode({ id, host, port, reachable, answered, clock, troubles }: NodeStatus): Finding[] {
  const address = `${host}:${port}`;
  if (!reachable) {
    const remedy = `Restart the node, and it will catch up. If it is permanently lost: \`CLUSTER FORGET ${id}\``;
    return [[downFault({ host, port }), remedy]];
  }
  if (!answered) return [[`${address} does not answer`, 'The node may be short of CPU or memory. Check its log.']];
  const findings = troubles.map((what): Finding => [`${address}: ${what}`, REMEDIES[what] ?? '']);
  if (clock === null || clock === 'right') return findings;
  return [[`the clock of ${address} is ${clock}`, 'Fix time synchronization (NTP) on that machine.'], ...findings];
}
