/**
 * A node joins while clients work. That is no fault, so all checks apply. A join takes seconds, so clients work only
 * around its steps: the change of the ring, the takeover of partitions, and their release by the former owners.
 */
import assert from 'node:assert/strict';
import { type ElasticMembership, isElastic } from '../../../../cluster/membership/membership.js';
import type { Partition } from '../../../../cluster/ring/slots.js';
import type { Machine } from '../../world/machine.js';
import type { Burst } from '../faults.js';
import type { Stage } from '../stage.js';

const LEAD_IN_US_MAX = 30_000;
/** Most runs end before the release, which comes seconds later. */
const RELEASE_CHANCE = 0.3;

export async function joinDuring(stage: Stage, burst: Burst): Promise<void> {
  const { cluster, random } = stage;
  const joiner = cluster.add();
  const { machines } = cluster.small;
  cluster.isThrottled = false;
  stage.origins.push(joiner);
  joiner.start();
  await stage.until(() => joiner.node !== undefined);
  const { work, end } = workAroundChanges(stage, burst);
  while (membershipOf(joiner).state() !== 'member') await work();
  await work();
  const awaited = random.chance(RELEASE_CHANCE) ? machines : [joiner];
  await stage.until(() => awaited.every((machine) => holdsOnlyAssigned(machine, stage)));
  await end();
}

/**
 * Until `end`, delays each change of ownership, as a slow disk would, until requests are in flight. `work` starts a burst
 * unless one is running.
 */
export function workAroundChanges(stage: Stage, burst: Burst): Record<'work' | 'end', () => Promise<unknown>> {
  let running: Promise<unknown> | undefined;
  let isOver = false;
  const work = (): Promise<unknown> => {
    running ??= burst().then(() => {
      running = undefined;
    });
    return running;
  };
  for (const membership of stage.cluster.small.machines.map(membershipOf)) {
    const declare = membership.declare.bind(membership);
    membership.declare = async (changes) => {
      if (!isOver) void work();
      await stage.sleep(stage.random.below(LEAD_IN_US_MAX));
      return declare(changes);
    };
  }
  const end = async (): Promise<void> => {
    isOver = true;
    await running;
  };
  return { work, end };
}

export function membershipOf({ node }: Machine): ElasticMembership {
  assert(node !== undefined && isElastic(node.membership));
  return node.membership;
}

export function holdsOnlyAssigned(machine: Machine, { configuration: { partitionCount, keyspace } }: Stage): boolean {
  const membership = membershipOf(machine);
  return Array.from({ length: partitionCount }, (_, at) => at as Partition).every((partition) => {
    const isAssigned = membership.ring().preferenceList(partition).slice(0, keyspace.n).includes(machine.id);
    return membership.holds(machine.id, partition, keyspace.n) === isAssigned;
  });
}
