/** A simulated cluster whose nodes do one thing at a time, under as many transactions as it takes. */
import type { Keys } from '../../cluster/executor/keys.js';
import type { Address } from '../../cluster/ring/address.js';
import type { Machine } from '../../test/simulation/machine.js';
import { Prng } from '../../test/simulation/prng.js';
import { Processor } from '../../test/simulation/processor.js';
import { SmallCluster } from '../../test/simulation/small-cluster.js';
import { costOfBytes, type ServiceTimes, scaled } from './service-times.js';

const VALUE = Buffer.alloc(100, 'x');
const DELAY_US = 100;
const PARTITIONS = 256;
const PATIENCE_US = 60_000_000;
/** With hundreds waiting for nodes that take longer for each transaction, some would be given up. */
const WORK_US_MAX = 1_500;
/** So many that two transactions hardly ever want the same. */
const KEYS_OF_A_PARTITION = 100_000;

export interface SimulatedLoad {
  readonly seed: number;
  readonly nodes: number;
  readonly clients: number;
  /** So many transactions are measured, after each client has had about one. */
  readonly measured: number;
  readonly times: ServiceTimes;
  /** Of each transaction. */
  readonly keys: number;
  /** How many leads these have. */
  readonly leads: number;
  /** Whether these are the same for all transactions. */
  readonly areSameLeads: boolean;
}

export interface SimulatedOutcome {
  /** Transactions a second. */
  readonly rate: number;
  readonly failed: number;
  /** For which share of the time the nodes worked: the one that worked most, and all on average. */
  readonly busiest: number;
  readonly average: number;
}

/** Runs it in simulated time. The same load gives the same outcome. What a slow machine has measured runs in fast motion. */
export async function simulateLoad(load: SimulatedLoad): Promise<SimulatedOutcome> {
  const { asked, lead, replica } = load.times;
  const workUs = asked.transaction + lead.part + replica.part + load.keys * (asked.key + lead.key + replica.key);
  const speed = Math.max(1, workUs / WORK_US_MAX);
  const outcome = await simulateFast({ ...load, times: scaled(load.times, 1 / speed) });
  return { ...outcome, rate: outcome.rate / speed };
}

async function simulateFast(load: SimulatedLoad): Promise<SimulatedOutcome> {
  const { nodes, times, clients, measured } = load;
  const random = new Prng(load.seed);
  const processors = new Map<Machine, Processor>();
  const small: SmallCluster = new SmallCluster({
    nodes,
    random,
    partitionCount: PARTITIONS,
    delayUs: DELAY_US,
    tampering: {
      world: (machine, world) => {
        const processor = new Processor(small.scheduler, machine.life);
        processors.set(machine, processor);
        return { ...world, transport: processor.behind(world.transport, () => costOfBytes(times, PARTITIONS)) };
      },
    },
  });
  await small.open();
  const { scheduler, machines, violations } = small;
  const tags = tagsByLead(small);
  let [done, failed] = [0, 0];
  const act = (chance: Prng): void => {
    const machine = chance.pick(machines);
    const parts = drawParts(small, tags, load, chance);
    const { asked, lead } = times;
    let costUs = asked.transaction + load.keys * asked.key;
    // What it leads itself it asks nobody for.
    for (const part of parts) costUs += part.lead === machine ? lead.part + part.keys.length * lead.key : asked.lead;
    const wanted = parts.flatMap(({ keys }) => keys);
    processors.get(machine)?.work(costUs, () => {
      small.ask<boolean>(
        machine,
        (session, answer) =>
          session.transact(
            wanted.map((address) => ({ address, reads: false })),
            (within, end) => write(within, wanted, end),
            (failure) => answer(failure === undefined),
          ),
        (isDone) => {
          if (isDone === true) done++;
          else failed++;
          act(chance);
        },
      );
    });
  };
  for (let client = 0; client < clients; client++) act(random.fork());
  const untilDone = (count: number): Promise<void> =>
    scheduler.run(scheduler.nowUs + PATIENCE_US, () => done + failed >= count || violations.length > 0);
  const busyUs = (): number[] => machines.map((machine) => processors.get(machine)?.busyUs ?? 0);
  await untilDone(clients);
  const [beganUs, before, doneBefore] = [scheduler.nowUs, busyUs(), done];
  await untilDone(clients + measured);
  if (violations.length > 0) throw new Error(violations.join('; '));
  const tookUs = scheduler.nowUs - beganUs;
  const shares = busyUs().map((us, at) => (us - (before[at] ?? 0)) / tookUs);
  return {
    rate: ((done - doneBefore) / tookUs) * 1_000_000,
    failed,
    busiest: Math.max(...shares),
    average: shares.reduce((sum, share) => sum + share, 0) / shares.length,
  };
}

/** The keys of a transaction that have the same lead. They share a partition. */
interface Part {
  readonly lead: Machine;
  readonly keys: readonly Address[];
}

/** Hash tags, each of another partition, by the first primary of these. */
type Tags = ReadonlyMap<Machine, readonly string[]>;

function tagsByLead({ cluster, machines }: SmallCluster): Tags {
  const tags = new Map(machines.map((machine) => [machine, [] as string[]]));
  const seen = new Set<number>();
  for (let tag = 0; seen.size < PARTITIONS; tag++) {
    const partition = cluster.partitionOf(`{${tag}}`);
    if (seen.has(partition)) continue;
    seen.add(partition);
    const [lead] = cluster.primariesOf(`{${tag}}`, 1);
    if (lead !== undefined) tags.get(lead)?.push(`{${tag}}`);
  }
  return tags;
}

function drawParts({ cluster, machines }: SmallCluster, tags: Tags, load: SimulatedLoad, chance: Prng): Part[] {
  const { keys, leads, areSameLeads } = load;
  const left = [...machines];
  return Array.from({ length: leads }, () => {
    const [lead] = left.splice(areSameLeads ? 0 : chance.below(left.length), 1);
    if (lead === undefined) throw new RangeError('there are fewer nodes than leads');
    const tag = chance.pick(tags.get(lead) ?? []);
    const first = chance.below(KEYS_OF_A_PARTITION);
    return { lead, keys: Array.from({ length: keys / leads }, (_, at) => cluster.addressOf(`${tag}${first + at}`)) };
  });
}

function write(within: Keys, addresses: readonly Address[], end: () => void): void {
  const written = { tombstone: false, expiryMs: 0, value: VALUE };
  within.putTogether(
    addresses.map((address) => ({ address, context: undefined, written })),
    end,
  );
}
