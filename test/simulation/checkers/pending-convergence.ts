import type { Cluster } from '../world/cluster.js';
import { membershipProblems } from './membership-convergence.js';

/**
 * Lists the membership changes, rebalancing and hinted handoff still pending in a small cluster. Empty once the cluster
 * has converged.
 */
export function pendingConvergence(cluster: Cluster): string[] {
  const rows = cluster.machines.find(({ node }) => node !== undefined)?.node?.keyspaces.rows() ?? [];
  const hints = cluster.machines.filter(({ node }) => (node?.hints.count ?? 0) > 0);
  return [...membershipProblems(cluster, rows), ...hints.map(({ host }) => `hints left: at ${host}`)];
}
