import type { ClusterStatus } from './status-fields.js';

/**
 * One warning for each slow node. That is not a fault, because the node still has its copies and counts for quorums.
 */
export function slowWarnings({ nodes }: Pick<ClusterStatus, 'nodes'>): string[] {
  return nodes.flatMap(({ host, port, slowCause }) =>
    slowCause ? `${host}:${port} is much slower than its peers: check its ${slowCause.replace('cpu', 'CPU')}` : [],
  );
}
