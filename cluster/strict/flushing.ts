/**
 * Database flushes and swaps for strict keys. They take effect once a majority of a key's voters has persisted them,
 * because a voter rejects writes prepared against a different database state.
 */
import type { Failure } from '../failure.js';
import type { NodeId } from '../ring/ring.js';
import type { Partition } from '../ring/slots.js';
import { strictGroup } from './epoch-config.js';
import { CALL_TRIES_MAX, PARTITIONS_NAMED_MAX, RETRY_MS } from './limits.js';
import { VERDICT } from './queries.js';
import { placementOf, type StrictNode, writeTargetsOf } from './strict-node.js';

/** `ns` lists the N values of the strict keyspaces. */
export async function flushAtVoters(
  node: StrictNode,
  ns: readonly number[],
  change: () => Promise<Failure | undefined>,
): Promise<Failure | undefined> {
  const unreached = withoutMajority(node, ns, node.rpc.isReachable);
  if (unreached !== '') return { code: 'Unavailable', reason: `no majority of the voters of ${unreached} answers` };
  const failure = await change();
  if (failure !== undefined) return failure;
  const confirmed = new Set<NodeId>();
  const lacking = (): string => withoutMajority(node, ns, (id) => confirmed.has(id));
  for (let tries = 0; tries < CALL_TRIES_MAX; tries++) {
    const request = { databases: node.databases.stamp, prepare: { id: '', epochs: new Map(), rows: [] } };
    await node.rpc.gather(
      node.queries.vote,
      node.membership.nodes().map(({ id }) => [id, request]),
      (reply, id) => reply?.answer.verdict === VERDICT.ok && confirmed.add(id),
    );
    if (lacking() === '') return undefined;
    await node.pause.sleep(RETRY_MS);
  }
  return { code: 'OutcomeUnknown', reason: `no majority of the voters of ${lacking()} has confirmed it` };
}

/**
 * Describes the partitions in which the available nodes may not form a majority, or returns '' if there are none. While
 * a partition moves, any node that holds it may be a voter.
 */
function withoutMajority(node: StrictNode, ns: readonly number[], isAvailable: (id: NodeId) => boolean): string {
  const lacks = (partition: Partition, n: number): boolean => {
    const group = strictGroup(partition, n);
    return 2 * writeTargetsOf(node, group).filter((id) => !isAvailable(id)).length >= placementOf(node, group).n;
  };
  const known = ns.filter((n) => node.keyspaces.ns.includes(n));
  const partitions = Array.from({ length: node.routes.partitionCount }, (_, at) => at as Partition).filter(
    (partition) => known.some((n) => lacks(partition, n)),
  );
  if (partitions.length === 0) return '';
  const more = partitions.length - PARTITIONS_NAMED_MAX;
  return `the partitions ${partitions.slice(0, PARTITIONS_NAMED_MAX).join(', ')}${more > 0 ? ` and ${more} more` : ''}`;
}
