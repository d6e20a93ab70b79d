/** What `cartwheel status` and the console say about the placement of replicas. */
import { countText } from './format.js';
import type { ClusterStatus } from './status-fields.js';

/** Names the placement, and says how far the replicas are from it. */
export function placementText({
  placement,
  nodes,
  keyspaces,
}: Pick<ClusterStatus, 'placement' | 'nodes' | 'keyspaces'>): string {
  const sumOf = (field: 'held' | 'toReceive' | 'toHandOver'): number =>
    nodes.reduce((sum, node) => sum + node[field], 0);
  const [toReceive, toRelease] = [sumOf('toReceive'), sumOf('toHandOver')];
  if (toReceive + toRelease > 0) {
    const inPlace = sumOf('held') - toRelease;
    const percent = Math.floor((100 * inPlace) / Math.max(1, inPlace + toReceive));
    return `${placement}, ${percent} % in place: ${countText(toReceive)} replicas to copy, ${countText(toRelease)} to release`;
  }
  const wouldGain = placement === 'scattered' && keyspaces.some(({ n }) => n > 1 && n < nodes.length);
  return wouldGain ? `${placement}; DYNAMO PLACEMENT shows what a conversion to neighbours would move` : placement;
}
