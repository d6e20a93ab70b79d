/** What `cartwheel status` and the console say about writes that have stopped or are about to. */
import type { ClusterStatus, KeyspaceStatus } from './status-fields.js';

export interface WriteWarnings {
  readonly stopped: string | undefined;
  readonly atRisk: string | undefined;
  readonly onOneMachine: string | undefined;
}

const LOOPBACK = /^(127\.[\d.]+|::1|localhost)$/;

/** These are not faults: a cluster that is configured to tolerate no failure is still healthy. */
export function writeWarnings({ keyspaces, nodes, partitions }: ClusterStatus): WriteWarnings {
  const stopped = keyspaces.filter(({ partitionsStopped }) => partitionsStopped > 0);
  const atRisk = keyspaces.filter((keyspace) => keyspace.failuresTolerated === 0 && !stopped.includes(keyspace));
  const scope = (some: readonly KeyspaceStatus[]): string =>
    some.length === keyspaces.length
      ? ''
      : ` in keyspace${some.length > 1 ? 's' : ''} ${some.map(({ name }) => `"${name}"`).join(', ')}`;
  const extent = stopped.every(({ partitionsStopped }) => partitionsStopped === partitions) ? '' : ' for some keys';
  const failure = nodes.every(({ reachable }) => reachable) ? 'a single node failure' : 'one more node failure';
  const crowded = keyspaces.filter(({ partitionsOnOneMachine }) => partitionsOnOneMachine > 0);
  const crowdedCount = Math.max(0, ...crowded.map(({ partitionsOnOneMachine }) => partitionsOnOneMachine));
  const machines = new Set(nodes.map(({ machine }) => machine));
  // A cluster on loopback addresses, such as that of `npm start`, is on one machine by design.
  const isLocal = [...machines].every((machine) => LOOPBACK.test(machine));
  const remedy = crowded.some(({ n }) => n <= machines.size) ? 'run DYNAMO SPREAD' : 'use more machines';
  return {
    onOneMachine:
      crowded.length > 0 && !isLocal
        ? `one machine holds a quorum of ${crowdedCount} of ${partitions} partitions${scope(crowded)}: ${remedy}`
        : undefined,
    stopped: stopped.length > 0 ? `writes have stopped${extent}${scope(stopped)}` : undefined,
    atRisk: atRisk.length > 0 && nodes.length > 1 ? `${failure} can stop writes${scope(atRisk)}` : undefined,
  };
}
