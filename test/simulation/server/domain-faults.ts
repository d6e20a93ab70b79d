/** Fails a zone or a machine as a whole, restarts the other nodes in turn, and checks the promises of `zones.md`. */
import type { ClusterNode } from '../../../cluster/node.js';
import type { Partition } from '../../../cluster/ring/slots.js';
import { VERSION_MAX } from '../../../cluster/wire/versions.js';
import type { Machine } from '../world/machine.js';
import type { Prng } from '../world/prng.js';
import { type Configuration, drawConfiguration, machineOption, writesWithoutDomain } from './configuration.js';
import { atRandomMessage, type Burst, recover } from './faults.js';
import type { Fault, FaultKind } from './reply-checker.js';
import type { Stage } from './stage.js';

const LAYOUTS: readonly Pick<Configuration, 'nodes' | 'zones' | 'machines' | 'isElastic'>[] = [
  { nodes: 3, zones: 3 },
  { nodes: 5, zones: 3 },
  { nodes: 6, zones: 3 },
  { nodes: 6, zones: 3 },
  { nodes: 7, zones: 4 },
  { nodes: 4, zones: 2 },
  { nodes: 5, machines: 3, isElastic: true },
  { nodes: 6, machines: 3, isElastic: true },
  { nodes: 7, machines: 3, isElastic: true },
  { nodes: 7, machines: 4, isElastic: true },
];
/** Failure detection, and the revocation of the lost leaders. */
const SETTLE_US = 4_000_000;
const CATCH_UP_US_MAX = 20_000_000;
const FOREVER_US = 3_600_000_000;
const KEYS_PER_CHECK = 12;

export function drawDomains(random: Prng): { configuration: Configuration; kind: FaultKind } {
  const layout = random.pick(LAYOUTS);
  const drawn = drawConfiguration(random, layout.nodes);
  // With two zones, some keys keep one replica, so their reads need a fallback.
  const sloppy = drawn.keyspace.sloppy || layout.zones === 2;
  const keyspace = { ...drawn.keyspace, sloppy, n: 3, r: 2, w: 2, ...(layout.zones && { writeZones: 2 }) };
  const configuration = { ...drawn, ...layout, keyspace, origins: layout.nodes, protocolVersionMax: VERSION_MAX };
  return { configuration, kind: layout.zones ? 'zone loss' : 'machine loss' };
}

export async function loseDomain(stage: Stage, kind: FaultKind, burst: Burst): Promise<void> {
  const { random, cluster, configuration } = stage;
  const { machines, cluster: hosts } = cluster.small;
  const victim = random.pick([stage.focus, random.pick(machines)]);
  const domainOf = (machine: Machine): string => machineOption(configuration, machine.host) ?? hosts.zoneOf(machine);
  const lost = machines.filter((machine) => domainOf(machine) === domainOf(victim));
  const survivors = machines.filter((machine) => !lost.includes(machine));
  const ledger = new Ledger(stage);
  if (kind === 'machine loss') await whenSpread(stage);
  await ledger.write(machines);
  const first = Promise.all([burst(), ledger.write(machines)]);
  const [faults, end] = await atRandomMessage(stage, victim, async () => {
    const begun = lost.map((machine) => record(stage, kind, machine));
    return [begun, fail(stage, lost, survivors)] as const;
  });
  const early = burst(survivors);
  await stage.sleep(SETTLE_US);
  await ledger.check(survivors);
  const during = burst(survivors);
  // With two zones, a restarted node has no caught-up replica to sync with, and may have no record yet.
  if (writesWithoutDomain(configuration) && random.chance(0.6)) {
    await stage.within(SETTLE_US, during);
    for (const survivor of survivors) await restart(stage, survivor, () => ledger.write(survivors));
    await stage.sleep(SETTLE_US);
    await ledger.check(survivors);
  }
  end();
  for (const fault of faults) fault.endedUs = stage.nowUs;
  await Promise.all([first, early, during, burst()]);
  await recover(stage, faults);
  await ledger.check(machines);
}

/** Resolves once the new cluster has moved the replicas of each key to distinct machines. */
async function whenSpread(stage: Stage): Promise<void> {
  const { cluster, configuration } = stage;
  const nodes = cluster.small.machines.flatMap(({ node }) => node ?? []);
  const usesMachines = (): boolean =>
    nodes.every(({ membership }) => membership.nodes().every((member) => member.ringMachine !== undefined));
  const isMoving = ({ routes }: ClusterNode): boolean =>
    Array.from({ length: routes.partitionCount }).some((_, at) =>
      routes.isMoving(at as Partition, [configuration.keyspace.n]),
    );
  cluster.isThrottled = false;
  await stage.until(() => usesMachines() && !nodes.some(isMoving) && cluster.isHealthy);
  cluster.isThrottled = true;
}

function record(stage: Stage, kind: FaultKind, victim: Machine): Fault {
  const never = Number.POSITIVE_INFINITY;
  const fault = { kind, victim, beganUs: stage.nowUs, endedUs: never, recoveredUs: never };
  stage.faults.push(fault);
  return fault;
}

/** Kills the nodes, or cuts them off. Returns the function that ends the fault. */
function fail({ random, cluster, configuration }: Stage, lost: Machine[], survivors: Machine[]): () => void {
  if (random.chance(0.7)) {
    for (const machine of lost) machine.crash(configuration.keyspace.durability === 'fsync' ? 'power' : 'process');
    return () => {
      for (const machine of lost) machine.start();
    };
  }
  const { network } = cluster.small.cluster;
  const links = lost.flatMap(({ host }) => survivors.map((other) => [host, other.host] as const));
  cluster.small.trace.line('run', `cuts off ${lost.map(({ host }) => host)}`);
  for (const [one, other] of links) {
    network.drop(one, other, FOREVER_US);
    network.drop(other, one, FOREVER_US);
  }
  return () => {
    network.heal();
    for (const [one, other] of links) network.reset(one, other);
  };
}

/** Restarts a node while it misses some writes, and waits until it has caught up. */
async function restart(stage: Stage, machine: Machine, write: () => Promise<void>): Promise<void> {
  const { cluster } = stage;
  const fault = record(stage, 'restart', machine);
  await cluster.stop(machine);
  await write();
  machine.start();
  const isBack = (): boolean => cluster.serverOn(machine) !== undefined && machine.node?.isCatchingUp === false;
  cluster.isThrottled = false;
  await stage.until(isBack, CATCH_UP_US_MAX);
  cluster.isThrottled = true;
  if (!isBack()) stage.report(`no catch-up: ${machine.host} still waits for the lost nodes`);
  fault.endedUs = fault.recoveredUs = stage.nowUs;
}

/** Keys that are written once, so that each acknowledged one must be readable ever after. */
class Ledger {
  readonly #acknowledged: string[] = [];

  constructor(private readonly stage: Stage) {}

  async write(machines: readonly Machine[]): Promise<void> {
    const client = await this.stage.connect(machines);
    const keys = Array.from({ length: KEYS_PER_CHECK }, () => this.stage.unique('ledger'));
    const replies = await client.pipeline(keys.map((key) => ['SET', key, key]));
    this.#acknowledged.push(...keys.filter((_key, at) => replies[at].outcome === 'ok'));
    client.close();
  }

  /** Each node must be ready, and return every key. The reply checker judges the errors of the writes. */
  async check(machines: readonly Machine[]): Promise<void> {
    const { stage } = this;
    await this.write(machines);
    for (const machine of machines) {
      const unready = machine.node?.readiness.check();
      if (unready !== undefined) stage.report(`unready: ${machine.host} ${unready.reason}`);
      const client = await stage.connect([machine]);
      const replies = await client.pipeline(this.#acknowledged.map((key) => ['GET', key]));
      const wrong = replies.find(({ command, value }) => value !== command[1]);
      if (wrong !== undefined)
        stage.report(
          `${wrong.error ? 'unreadable' : 'lost write'}: ${machine.host} ${wrong.command[1]} ${wrong.error ?? ''}`,
        );
      client.close();
    }
  }
}
