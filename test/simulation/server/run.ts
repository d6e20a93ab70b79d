/**
 * One run of the whole server. The seed draws a configuration, a few workloads, and up to three successive faults, a
 * slow node, or the loss of a zone or a machine. In some runs, the time advances by up to a month during each burst.
 */

import { Prng } from '../world/prng.js';
import { withAdvances } from './advances.js';
import { buffered, drawConfiguration } from './configuration.js';
import { drawDomains, loseDomain } from './domain-faults.js';
import { drawFaults, injectFault } from './faults.js';
import { type CreateWorkload, type RunOptions, runWorkloads, type ServerResult } from './run-workloads.js';
import { slowDownOneNode } from './slowdowns.js';
import { blockedClients } from './workloads/blocked-clients.js';
import { chains } from './workloads/chains.js';
import { collections } from './workloads/collections.js';
import { counters } from './workloads/counters.js';
import { expiry } from './workloads/expiry.js';
import { moves } from './workloads/moves.js';
import { pipelines } from './workloads/pipelines.js';
import { queues } from './workloads/queues.js';
import { registers } from './workloads/registers.js';
import { renames } from './workloads/renames.js';
import { revokedAccess } from './workloads/revoked-access.js';
import { revokedJobs } from './workloads/revoked-jobs.js';
import { transactions } from './workloads/transactions.js';

/** Each workload with its weight. Those of the commit path need a fault at the right message, and so more runs. */
const WEIGHTS: readonly (readonly [CreateWorkload, number])[] = [
  [transactions, 7],
  [collections, 5],
  [queues, 3],
  [renames, 3],
  [moves, 2],
  [chains, 2],
  [counters, 2],
  [registers, 1],
  [pipelines, 1],
  [expiry, 1],
  [blockedClients, 1],
  [revokedAccess, 1],
  [revokedJobs, 1],
];
const WORKLOADS = WEIGHTS.flatMap(([create, weight]) => Array.from({ length: weight }, () => create));
const BUFFERED_SEED_PERIOD = 3;
const DOMAIN_SEED_PERIOD = 4;
const SLOW_SEED_PERIOD = 23;
const ADVANCED_SEED_PERIOD = 11;

function drawWorkloads(random: Prng): CreateWorkload[] {
  return [...new Set(Array.from({ length: random.pick([1, 1, 1, 2, 3]) }, () => random.pick(WORKLOADS)))];
}

export function simulateServer({ seed, print }: RunOptions): Promise<ServerResult> {
  const random = new Prng(seed);
  if (seed % DOMAIN_SEED_PERIOD === 0) {
    const { configuration, kind } = drawDomains(random);
    const plan = { random, configuration, faults: [kind], workloads: drawWorkloads(random), print };
    return runWorkloads(plan, (stage, burst) => loseDomain(stage, kind, burst));
  }
  if (seed % SLOW_SEED_PERIOD === 0) {
    const configuration = { ...drawConfiguration(random), cpuUsPerByte: random.pick([0.1, 1, 3]) };
    return runWorkloads(
      { random, configuration, faults: [], workloads: drawWorkloads(random), print },
      slowDownOneNode,
    );
  }
  const durable = drawConfiguration(random);
  const faults = drawFaults(random, durable);
  // With `durability buffer`, a crash may lose acknowledged writes.
  const configuration = faults.includes('crash') || seed % BUFFERED_SEED_PERIOD > 0 ? durable : buffered(durable);
  const workloads = drawWorkloads(random);
  // Such runs are rare, and have a write path of their own for `SET`.
  if (configuration !== durable && durable.keyspace.n === 1) workloads.push(registers);
  return runWorkloads({ random, configuration, faults, workloads, print }, async (stage, plainBurst) => {
    const burst = seed % ADVANCED_SEED_PERIOD === 0 ? withAdvances(stage, plainBurst) : plainBurst;
    if (stage.random.chance(0.5)) await burst();
    for (const kind of faults) await injectFault(stage, kind, burst);
    for (let left = faults.length === 0 ? 4 : stage.random.below(2); left > 0; left--) await burst();
  });
}
