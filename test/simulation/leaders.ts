/**
 * Simulates clients whose operations must be serialized (`leader-clients.ts`) while nodes join, leave and fail
 * (`leader-events.ts`).
 *
 * `transactions.ts` has similar clients, but checks the order of appends only on a fixed ring. During joins it checks only
 * clients that merge siblings, which lose nothing even if a key has two leaders.
 */

import { LeaderClients } from './leader-clients.js';
import { ALL_EVENTS, type ClusterEvent, injectEvents, NO_CRASH_EVENTS } from './leader-events.js';
import { MembershipChanges } from './membership-changes.js';
import { Prng } from './prng.js';
import { ROW, SmallCluster } from './small-cluster.js';

const NODES = [3, 5];

export interface LeadersOptions {
  readonly seed: number;
  /** How long the clients run, in simulated time. */
  readonly durationMs: number;
  /** The kinds of event to inject. Derived from the seed by default. */
  readonly eventKinds?: readonly ClusterEvent[];
  /** Set to false to disable money transfers. */
  readonly transfer?: boolean;
  readonly print?: ((line: string) => void) | undefined;
}

export interface LeadersResult {
  readonly violations: readonly string[];
  readonly events: number;
  readonly done: number;
  /** The last lines of the trace. */
  readonly recent: readonly string[];
  readonly traceHash: string;
}

export async function simulateLeaders({
  seed,
  durationMs,
  eventKinds,
  transfer,
  print,
}: LeadersOptions): Promise<LeadersResult> {
  const random = new Prng(seed);
  const drawn = random.pick([NO_CRASH_EVENTS, ALL_EVENTS]);
  const small = new SmallCluster({
    nodes: random.pick(NODES),
    random,
    jitterUs: random.pick([0, 2_000]),
    isElastic: true,
    keyspaces: [{ ...ROW, durability: 'log' }],
    print,
  });
  const { cluster, scheduler, trace } = small;
  await small.open();
  const clients = await LeaderClients.open(small);
  clients.begin(random.fork(), transfer);
  const changes = new MembershipChanges(random.fork(), { cluster, scheduler, trace, losses: { mayLose: () => false } });
  void injectEvents({ small, changes, clients, chance: random.fork() }, eventKinds ?? drawn);
  await scheduler.run(scheduler.nowUs + durationMs * 1_000);
  const violations = await clients.end();
  return {
    violations,
    events: scheduler.executed,
    done: clients.done,
    recent: trace.recent(),
    traceHash: trace.hash,
  };
}
