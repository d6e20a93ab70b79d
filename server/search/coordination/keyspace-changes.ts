/** Searches do not consult more nodes after a change of the quorums, as reads do. They fail until it is over. */

import type { ClusterNode } from '../../../cluster/node.js';
import type { RegisteredIndex } from '../registry/index-registry.js';

export const QUORUMS_DIFFER = 'TRYAGAIN the N, R or W of a keyspace that the index overlaps is changing';

/** Whether a read quorum may lack acknowledged writes to the index's keys. */
export function areQuorumsChanging(node: Pick<ClusterNode, 'quorumChanges'>, { definition }: RegisteredIndex): boolean {
  return definition.prefixes.some((prefix) => node.quorumChanges.under(prefix).length > 0);
}
