/**
 * Clients that need one order of what they do (`lead-clients.ts`), while nodes join, leave and are away (`lead-happenings.ts`).
 *
 * `transfers.ts` has such clients too, but while nodes join it looks only at those that merge siblings, so that two leads of one key lose
 * nothing; the order of what is appended it checks on a ring that stays the same.
 */
import { Changes } from './changes.js';
import { LeadClients } from './lead-clients.js';
import { ALL_HAPPENINGS, type Happening, happen, NOBODY_DIES } from './lead-happenings.js';
import { Prng } from './prng.js';
import { ROW, SmallCluster } from './small-cluster.js';

const NODES = [3, 5];

export interface LeadsOptions {
  readonly seed: number;
  /** For how long clients work, in simulated ms. */
  readonly durationMs: number;
  /** What may happen; drawn from the seed if absent. */
  readonly happenings?: readonly Happening[];
  /** False: nobody moves money. */
  readonly transfer?: boolean;
  readonly print?: ((line: string) => void) | undefined;
}

export interface LeadsResult {
  readonly violations: readonly string[];
  readonly events: number;
  readonly done: number;
  /** The last lines of the trace. */
  readonly recent: readonly string[];
  readonly traceHash: string;
}

export async function simulateLeads({
  seed,
  durationMs,
  happenings,
  transfer,
  print,
}: LeadsOptions): Promise<LeadsResult> {
  const random = new Prng(seed);
  const drawn = random.pick([NOBODY_DIES, ALL_HAPPENINGS]);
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
  const clients = await LeadClients.open(small);
  clients.begin(random.fork(), transfer);
  const changes = new Changes(random.fork(), { cluster, scheduler, trace, losses: { mayLose: () => false } });
  void happen({ small, changes, clients, chance: random.fork() }, happenings ?? drawn);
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
