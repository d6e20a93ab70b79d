/** What `cartwheel status` and the console say about keys that are used together but stored apart. */
import { countText } from './format.js';
import type { ClusterStatus } from './status-fields.js';

const HINTS_MAX = 3;

export function placementHints({ spanningPrefixes }: Pick<ClusterStatus, 'spanningPrefixes'>): string[] {
  return spanningPrefixes
    .slice(0, HINTS_MAX)
    .map(
      ({ prefix, jobsPerSecond }) =>
        `${countText(jobsPerSecond)} scripts or transactions a second on "${prefix}" lock keys at several nodes, which is slow. ` +
        'Give each group of keys that is used together a hash tag of its own, or match it with placement-patterns when ' +
        'you create a cluster. Keys with the same tag are all on the same nodes',
    );
}
