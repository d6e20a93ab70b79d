/** Saturates a simulated cluster with transactions. Each node is modelled as a single CPU. */
import type { Keys } from '../../cluster/executor/keys.js';
import type { Address } from '../../cluster/ring/address.js';
import { SmallCluster } from '../../test/simulation/fixtures/small-cluster.js';
import type { Machine } from '../../test/simulation/world/machine.js';
import { Prng } from '../../test/simulation/world/prng.js';
import { Processor } from '../../test/simulation/world/processor.js';
import { costOfBytes, type ServiceTimes, scaled } from './service-times.js';

const VALUE = Buffer.alloc(100, 'x');
const DELAY_US = 100;
const PARTITIONS = 256;
const OTHER_REPLICAS = 2;
const TIMEOUT_US = 60_000_000;
/**
 * Maximum simulated CPU time per transaction. Above it, with hundreds of clients queued, some transactions would time
 * out.
 */
const WORK_US_MAX = 1_500;
/** Large enough that two transactions rarely conflict. */
const KEYS_PER_PARTITION = 100_000;

export interface SimulatedLoad {
  readonly seed: number;
  readonly nodes: number;
  readonly clients: number;
  /** Number of transactions to measure, after a warm-up of about one per client. */
  readonly measured: number;
  readonly times: ServiceTimes;
  /** Keys per transaction. */
  readonly keys: number;
  /** Number of distinct leaders per transaction. */
  readonly leaders: number;
  /** Whether all transactions use the same leaders, rather than random ones. */
  readonly areSameLeaders: boolean;
}

export interface SimulatedOutcome {
  /** Transactions per second. */
  readonly rate: number;
  readonly failed: number;
  /** CPU utilization from 0 to 1: of the busiest node, and averaged over all nodes. */
  readonly busiest: number;
  readonly average: number;
}

/**
 * Runs the load deterministically in simulated time. Service times measured on a slow machine are scaled down for the
 * run, and the resulting rate is scaled back.
 */
export async function simulateLoad(load: SimulatedLoad): Promise<SimulatedOutcome> {
  const { origin, leader, replica } = load.times;
  const perLeaderUs = origin.leader + leader.part + leader.unlock + OTHER_REPLICAS * replica.part;
  const perKeyUs = origin.key + leader.key + OTHER_REPLICAS * replica.key;
  const workUs = origin.transaction + load.leaders * perLeaderUs + load.keys * perKeyUs;
  const speed = Math.max(1, workUs / WORK_US_MAX);
  const outcome = await simulateFast({ ...load, times: scaled(load.times, 1 / speed) }, Math.ceil(DELAY_US / speed));
  return { ...outcome, rate: outcome.rate / speed };
}

async function simulateFast(load: SimulatedLoad, delayUs: number): Promise<SimulatedOutcome> {
  const { nodes, times, clients, measured } = load;
  const random = new Prng(load.seed);
  const processors = new Map<Machine, Processor>();
  const small: SmallCluster = new SmallCluster({
    nodes,
    random,
    partitionCount: PARTITIONS,
    delayUs,
    tampering: {
      world: (machine, world) => {
        const processor = new Processor(small.scheduler, machine.incarnation);
        processors.set(machine, processor);
        return { ...world, transport: processor.wrapTransport(world.transport, () => costOfBytes(times, PARTITIONS)) };
      },
    },
  });
  await small.open();
  const { scheduler, machines, violations } = small;
  const tags = tagsByLeader(small);
  let [done, failed] = [0, 0];
  const runTransaction = (prng: Prng): void => {
    const machine = prng.pick(machines);
    const parts = pickParts(small, tags, load, prng);
    const { origin, leader } = times;
    let costUs = origin.transaction + load.keys * origin.key;
    // A part that the origin node leads itself needs no request, so its leader cost is charged here.
    for (const part of parts)
      costUs += part.leader === machine ? leader.part + part.keys.length * leader.key : origin.leader;
    const wanted = parts.flatMap(({ keys }) => keys);
    processors.get(machine)?.work(costUs, () => {
      small.request<boolean>(
        machine,
        (session, respond) =>
          session.transact(
            wanted.map((address) => ({ address, reads: false })),
            (within, end) => write(within, wanted, end),
            (failure) => respond(failure === undefined),
          ),
        (isDone) => {
          if (isDone === true) done++;
          else failed++;
          runTransaction(prng);
        },
      );
    });
  };
  for (let client = 0; client < clients; client++) runTransaction(random.fork());
  const untilDone = (count: number): Promise<void> =>
    scheduler.run(scheduler.nowUs + TIMEOUT_US, () => done + failed >= count || violations.length > 0);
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

/** The keys of a transaction that share a leader. They are all in one partition. */
interface Part {
  readonly leader: Machine;
  readonly keys: readonly Address[];
}

/** One hash tag per partition, grouped by the partition's first primary. */
type Tags = ReadonlyMap<Machine, readonly string[]>;

function tagsByLeader({ cluster, machines }: SmallCluster): Tags {
  const tags = new Map(machines.map((machine) => [machine, [] as string[]]));
  const seen = new Set<number>();
  for (let tag = 0; seen.size < PARTITIONS; tag++) {
    const partition = cluster.partitionOf(`{${tag}}`);
    if (seen.has(partition)) continue;
    seen.add(partition);
    const [leader] = cluster.primariesOf(`{${tag}}`, 1);
    if (leader !== undefined) tags.get(leader)?.push(`{${tag}}`);
  }
  return tags;
}

function pickParts({ cluster, machines }: SmallCluster, tags: Tags, load: SimulatedLoad, prng: Prng): Part[] {
  const { keys, leaders, areSameLeaders } = load;
  const left = [...machines];
  return Array.from({ length: leaders }, () => {
    const [leader] = left.splice(areSameLeaders ? 0 : prng.below(left.length), 1);
    if (leader === undefined) throw new RangeError('there are fewer nodes than leaders');
    const tag = prng.pick(tags.get(leader) ?? []);
    const first = prng.below(KEYS_PER_PARTITION);
    return {
      leader,
      keys: Array.from({ length: keys / leaders }, (_, at) => cluster.addressOf(`${tag}${first + at}`)),
    };
  });
}

function write(within: Keys, addresses: readonly Address[], end: () => void): void {
  const written = { tombstone: false, expiryMs: 0, value: VALUE };
  within.putMany(
    addresses.map((address) => ({ address, context: undefined, written })),
    end,
  );
}
