/**
 * A flush or a swap counts for a strict key once a majority of its voters has it on the disk: a voter takes only votes that were made with the
 * databases as it knows them.
 */
import type { Failure } from '../failure.js';
import type { NodeId } from '../ring/ring.js';
import type { Partition } from '../ring/slots.js';
import { AGAIN_MS, CALL_TRIES_MAX, PARTITIONS_NAMED_MAX } from './limits.js';
import { VERDICT } from './questions.js';
import { placementOf, type StrictNode, writtenOf } from './strict-node.js';
import { strictPlace } from './terms.js';

/** `ns`: those of strict keys. */
export async function flushAtVoters(
  node: StrictNode,
  ns: readonly number[],
  change: () => Promise<Failure | undefined>,
): Promise<Failure | undefined> {
  const unreached = missed(node, ns, node.calls.reaches);
  if (unreached !== '') return { code: 'Unavailable', reason: `no majority of the voters of ${unreached} answers` };
  const failure = await change();
  if (failure !== undefined) return failure;
  const told = new Set<NodeId>();
  const lacking = (): string => missed(node, ns, (id) => told.has(id));
  for (let tries = 0; tries < CALL_TRIES_MAX; tries++) {
    const asked = { databases: node.databases.stamp, vote: { id: '', epochs: new Map(), rows: [] } };
    await node.calls.gather(
      node.questions.vote,
      node.membership.nodes().map(({ id }) => [id, asked]),
      (reply, id) => reply?.answer.verdict === VERDICT.heard && told.add(id),
    );
    if (lacking() === '') return undefined;
    await node.pause.sleep(AGAIN_MS);
  }
  return { code: 'OutcomeUnknown', reason: `no majority of the voters of ${lacking()} has confirmed it` };
}

/** The partitions of which these nodes may be no majority, in words. While one moves, any of the nodes that have it may be its voters. */
function missed(node: StrictNode, ns: readonly number[], isThere: (id: NodeId) => boolean): string {
  const lacks = (partition: Partition, n: number): boolean => {
    const place = strictPlace(partition, n);
    return 2 * writtenOf(node, place).filter((id) => !isThere(id)).length >= placementOf(node, place).n;
  };
  const known = ns.filter((n) => node.keyspaces.ns.includes(n));
  const partitions = Array.from({ length: node.routes.partitionCount }, (_, at) => at as Partition).filter(
    (partition) => known.some((n) => lacks(partition, n)),
  );
  if (partitions.length === 0) return '';
  const more = partitions.length - PARTITIONS_NAMED_MAX;
  return `the partitions ${partitions.slice(0, PARTITIONS_NAMED_MAX).join(', ')}${more > 0 ? ` and ${more} more` : ''}`;
}
