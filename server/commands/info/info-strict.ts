import type { Server } from '../server.js';

/**
 * Strict-keyspace status for `INFO` and `DYNAMO STRICT`. Partition counts cover the replication groups led by this
 * node.
 */
export function strictFields({ node }: Server): (readonly [name: string, value: string | number])[] {
  const { keyspaces, waitsFor, groups, withoutMajority, shortOfVoters, openVotes, epochsBegun } = node.strict.stats();
  const isTransitioning = waitsFor !== '' || keyspaces.some(({ isServed }) => !isServed);
  return [
    ['state', keyspaces.length === 0 ? 'off' : isTransitioning ? 'turning' : 'on'],
    ['partitions_led', groups],
    ['partitions_without_majority', withoutMajority],
    ['partitions_short_of_voters', shortOfVoters],
    ['open_votes', openVotes],
    ['epochs_begun', epochsBegun],
  ];
}
