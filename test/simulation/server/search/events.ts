/** What happens to the cluster while its clients write and search. Each event ends with a healthy, idle cluster. */
import type { KeyspaceRow } from '../../../../cluster/placement/keyspaces/keyspaces.js';
import { Scenario } from '../../fixtures/scenario.js';
import type { Machine } from '../../world/machine.js';
import type { Configuration } from '../configuration.js';
import { type Burst, injectFault, recover } from '../faults.js';
import { joinDuring, workAroundChanges } from '../order/join.js';
import type { NodeFaultKind } from '../reply-checker.js';
import { evict } from '../workloads/evicted-keys.js';
import type { SearchClients } from './clients.js';

/** Every replica has a write this long after its reply, unless something fails. */
export const REPLICATION_US = 100_000;
const OUTAGES_MS = [300, 1_500, 2_500];
const LINK_DOWN_US_MAX = 60_000_000;

export type SearchEvent = (clients: SearchClients) => Promise<unknown>;

export function rowsOf({ keyspace, cacheKeyspace }: Configuration): KeyspaceRow[] {
  return cacheKeyspace === undefined ? [keyspace] : [keyspace, cacheKeyspace];
}

/** Whether writes stay ordered, and reads see them, while one node fails and returns. */
function survivesFault(configuration: Configuration): boolean {
  const { nodes } = configuration;
  // With R = 1, a primary that was replaced by a fallback answers alone when it resumes.
  const survives = ({ n, r, w, sloppy }: KeyspaceRow): boolean =>
    r + w > n && w > 1 && (r > 1 || !sloppy || nodes <= n);
  return nodes === 1 || rowsOf(configuration).every(survives);
}

async function quiet({ burst }: SearchClients): Promise<void> {
  await burst();
  await burst();
}

/** A node receives the messages of another late, so it lacks acknowledged writes without anything having failed. */
async function lag(clients: SearchClients): Promise<void> {
  const { stage, model } = clients;
  const { random, cluster } = stage;
  const { machines, network } = cluster.small.cluster;
  const victim = random.pick(machines);
  const others = machines.filter((machine) => machine !== victim);
  if (others.length === 0) return quiet(clients);
  const leader = random.pick(others);
  const lagUs = random.pick([40_000, 90_000, 200_000]);
  network.stall(leader.host, victim.host, lagUs);
  const keys = model.keys.filter((key) => stage.leaderOf(key) === leader);
  await Promise.all([0, 1, 2].map(() => clients.write([leader], 5, keys)));
  await Promise.all([clients.search([victim], 3), clients.search(machines, 2), clients.burst([victim])]);
  await stage.sleep(network.stalledForUs(leader.host, victim.host));
}

/** A node receives each write of a leader some time after the reply, and so passes through states that are over. */
async function trail(clients: SearchClients): Promise<void> {
  const { stage, model } = clients;
  const { random, cluster } = stage;
  const { machines, network } = cluster.small.cluster;
  const key = random.pick(model.keys);
  const leader = stage.leaderOf(key) ?? machines[0];
  const lagUs = random.pick([8_000, 12_000]);
  for (const victim of machines.filter((machine) => machine !== leader)) {
    network.setLag(leader.host, victim.host, lagUs);
    await clients.flicker(leader, victim, key, lagUs);
    network.setLag(leader.host, victim.host, 0);
  }
  await clients.burst();
}

/** A node responds at once, but takes long to index its backlog. */
async function backlog({ stage, burst }: SearchClients): Promise<void> {
  const { random, cluster } = stage;
  const [local] = cluster.serverOn(random.pick(cluster.small.machines))?.server.search.indexes.all() ?? [];
  const { caughtUp } = local;
  let delaysLeft = 4;
  local.caughtUp = async () => {
    if (delaysLeft-- > 0) await stage.sleep(random.pick([10_000, 60_000, 60_000, 1_100_000]));
    return caughtUp.call(local);
  };
  await burst();
  local.caughtUp = caughtUp;
}

async function operation(clients: SearchClients): Promise<void> {
  const { origins, random } = clients.stage;
  const operated = clients.stage.sleep(random.below(5_000)).then(() => clients.operate(origins));
  await Promise.all([operated, clients.burst(), clients.search(origins, 6)]);
  await clients.burst();
}

async function eviction(clients: SearchClients): Promise<void> {
  const { stage, model } = clients;
  const { random, configuration } = stage;
  const bursting = clients.burst();
  for (let left = configuration.strictPrefix === undefined ? 4 : 0; left > 0; left--) {
    await stage.sleep(random.below(3_000));
    const key = random.pick(model.keys);
    if (!model.isFree(key)) continue;
    // No reply says whether the key was evicted.
    model.begin([{ keys: [key], apply: () => [undefined] }]);
    evict(stage, key);
  }
  await bursting;
}

function fault(kind: NodeFaultKind, erasesDisk = false): SearchEvent {
  const event: SearchEvent = async (clients) => {
    const { stage, model } = clients;
    const { random, configuration, cluster } = stage;
    const { machines } = cluster.small;
    const victim = random.pick(machines);
    const others = machines.filter((machine) => machine !== victim);
    const isSafe = survivesFault(configuration) && others.length > 1;
    if (!survivesFault(configuration)) model.disorder(REPLICATION_US);
    if (erasesDisk && isSafe) victim.incarnation?.onExit.push(() => victim.replaceDisk(undefined));
    let mayOperate = isSafe && random.chance(0.25);
    const burst: Burst = async (origins) => {
      await clients.burst(origins);
      if (!mayOperate || stage.faults.at(-1)?.endedUs !== Number.POSITIVE_INFINITY) return;
      mayOperate = false;
      await clients.operate(others);
    };
    await injectFault(stage, kind === 'link loss' && machines.length < 3 ? 'pause' : kind, burst, victim);
  };
  return Object.defineProperty(event, 'name', { value: erasesDisk ? 'erased disk' : kind });
}

/** More fails than the quorums allow for. A search may then fail, but must not omit a key that was written before. */
async function beyondQuorums(clients: SearchClients, begin: (few: Machine[], rest: Machine[]) => () => void) {
  const { stage, model, burst } = clients;
  const { random, cluster } = stage;
  const { machines } = cluster.small;
  if (machines.length < 3) return quiet(clients);
  const rest = [...machines];
  const few = [0, 1].flatMap(() => rest.splice(random.below(rest.length), 1));
  model.disorder(REPLICATION_US);
  stage.excuses = () => true;
  const first = burst(rest);
  await stage.sleep(random.below(5_000));
  const end = begin(few, rest);
  await stage.sleep(random.pick(OUTAGES_MS) * 1_000);
  const running = few.filter((machine) => cluster.serverOn(machine) !== undefined);
  await Promise.all([first, burst(rest), running.length > 0 && burst(running)]);
  end();
  await burst();
  await recover(stage, []);
  stage.excuses = undefined;
}

function networkPartition(clients: SearchClients): Promise<unknown> {
  const { network } = clients.stage.cluster.small.cluster;
  return beyondQuorums(clients, (few, rest) => {
    const pairs = few.flatMap((a) => rest.flatMap((b) => [[a.host, b.host] as const, [b.host, a.host] as const]));
    for (const [from, to] of pairs) network.drop(from, to, LINK_DOWN_US_MAX);
    return () => {
      for (const [from, to] of pairs) network.stall(from, to, 0);
      for (const [from, to] of pairs) network.reset(from, to);
    };
  });
}

function twoCrashes(clients: SearchClients): Promise<unknown> {
  return beyondQuorums(clients, (few) => {
    for (const machine of few) machine.crash('process');
    return () => {
      for (const machine of few) machine.start();
    };
  });
}

function join({ stage, burst }: SearchClients): Promise<void> {
  return joinDuring(stage, burst);
}

async function leave({ stage, burst }: SearchClients): Promise<void> {
  const { cluster, random, origins } = stage;
  const leaver = random.pick(cluster.small.machines);
  cluster.isThrottled = false;
  const { work, end } = workAroundChanges(stage, burst);
  new Scenario(cluster.small).leave(leaver);
  await work();
  await stage.until(() => leaver.status === 'out');
  origins.splice(origins.indexOf(leaver), 1);
  await work();
  await end();
}

/** These need gossiped membership, and come last in a run. */
export const MEMBERSHIP_EVENTS = { join, leave };

/** An event is listed as often as its weight. */
export const HEALTHY_EVENTS: readonly SearchEvent[] = [
  quiet,
  backlog,
  eviction,
  lag,
  lag,
  lag,
  lag,
  trail,
  trail,
  operation,
  operation,
];

export const FAULT_EVENTS: readonly SearchEvent[] = [
  ...(['crash', 'crash', 'crash', 'pause', 'pause', 'restart', 'link loss', 'full disk'] as const).map((kind) =>
    fault(kind),
  ),
  fault('crash', true),
  networkPartition,
  twoCrashes,
];
