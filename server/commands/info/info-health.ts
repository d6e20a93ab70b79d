/** `INFO health`: what `/readyz` says, and the partitions that lack copies. Status, console and alerts read it. */
import type { Server } from '../server.js';
import type { InfoField } from './info-section.js';

export function healthFields({ node, search }: Server): InfoField[] {
  const unready = node.readiness.check();
  const missing = node.copies.missing();
  const { short, withoutCopy, nodes } = missing;
  return [
    ['readiness', unready?.state ?? 'ready'],
    ['readiness_reason', unready?.reason ?? ''],
    ['partitions_under_replicated', short.length],
    ['partitions_without_copy', withoutCopy.length],
    ['nodes_lacking_copies', nodes.join(',')],
    ['read_epoch', node.copies.readEpoch(missing) ?? 'incomplete'],
    ['store_failing', Number(node.replica.health.isStoreFailing)],
    ['store_damaged_partitions', node.copies.damaged().length],
    ['partitions_damaged_without_copy', node.copies.damagedOnlyCopies().length],
    ['search_over_limit', Number(search.indexes.statistics().overLimit.length > 0)],
  ];
}
