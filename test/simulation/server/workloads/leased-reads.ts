/**
 * A client polls a key at its leader, which therefore holds a lease. A write then bypasses the leader,
 * while clocks drift. No read may miss a value that any client knew of when the read was sent.
 */
import type { Machine } from '../../world/machine.js';
import { type Client, itemsOf } from '../client.js';
import type { Configuration } from '../configuration.js';
import { recover } from '../faults.js';
import type { Fault } from '../reply-checker.js';
import type { Stage, Workload } from '../stage.js';

const EPISODES_MAX = 4;
const POLL_US = 2_000;
const ACQUIRE_US_MAX = 400_000;
/** Shorter and longer than a lease, but too short for a node to count as failed. */
const ABSENCES_US = [20_000, 200_000, 200_000];
/** The most by which chrony slews a clock. */
const SLEW = 0.083;

export function withLeases({ nodes, keyspace }: Configuration): Partial<Configuration> {
  const count = Math.max(nodes, 3);
  const quorums = keyspace.n === 5 ? { n: 5, r: 3, w: 3 } : { n: 3, r: 2, w: 2 };
  return { nodes: count, origins: count, keyspace: { ...keyspace, ...quorums, hasLeases: true }, clockReadUs: 0 };
}

/** One key, whose value only grows. */
class Episode {
  readonly leader: Machine;
  readonly others: readonly Machine[];
  /** The highest value that a client has written or read. */
  known = 0;
  isOver = false;

  constructor(
    readonly stage: Stage,
    readonly key: string,
  ) {
    [this.leader, ...this.others] = stage.cluster.small.cluster.primariesOf(key, stage.configuration.keyspace.n);
  }

  /** Sends each read without waiting for the last, which may be stalled. */
  async poll(machine: Machine): Promise<void> {
    const reads: Promise<void>[] = [];
    const idle: Client[] = [];
    while (!this.isOver) {
      const client = idle.pop() ?? (await this.stage.connectUser([machine]));
      reads.push(this.#read(client).then(() => void idle.push(client)));
      await this.stage.sleep(POLL_US);
    }
    await Promise.all(reads);
    for (const client of idle) client.close();
  }

  async #read(client: Client): Promise<void> {
    const { known } = this;
    const { outcome, value } = await client.call('GET', this.key);
    if (outcome !== 'ok') return;
    if (Number(value) < known)
      this.stage.report(`stale lease: ${client.machine.host} read ${value} for ${this.key} after ${known} was known`);
    this.known = Math.max(this.known, Number(value));
  }

  /** Calls `action` for each direction of each of the leader's links. */
  eachLink(action: (from: string, to: string) => void): void {
    const { host } = this.leader;
    for (const other of this.stage.cluster.small.machines) {
      if (other === this.leader) continue;
      action(host, other.host);
      action(other.host, host);
    }
  }

  /** Slows the leader's clock, and speeds up the others. */
  slew(by: number): void {
    const { cluster } = this.stage;
    for (const machine of cluster.small.machines)
      cluster.serverOn(machine)?.process.setClockRate(machine === this.leader ? 1 - by : 1 + by);
  }
}

/** A write with a context token bypasses a leader that is paused, or whose links have stalled. */
async function bypass(episode: Episode, writer: Client): Promise<void> {
  const { key, leader, stage } = episode;
  const { cluster, random } = stage;
  const [token] = itemsOf((await writer.call('GET', key, 'CONTEXT')).value);
  const absenceUs = random.pick(ABSENCES_US);
  episode.eachLink((from, to) => cluster.small.cluster.network.stall(from, to, absenceUs));
  if (random.chance(0.3)) leader.freeze(random.below(absenceUs));
  if ((await writer.call('SET', key, 2, 'CONTEXT', `${token}`)).outcome === 'ok') episode.known = 2;
  await stage.sleep(absenceUs);
}

/** The other nodes lose their links to the leader, and replace it at once. */
async function replace(episode: Episode, writer: Client): Promise<void> {
  const { key, leader, stage } = episode;
  const { network } = stage.cluster.small.cluster;
  const never = Number.POSITIVE_INFINITY;
  const fault: Fault = { kind: 'link loss', victim: leader, beganUs: stage.nowUs, endedUs: never, recoveredUs: never };
  stage.faults.push(fault);
  episode.eachLink((from, to) => network.reset(from, to));
  episode.eachLink((from, to) => network.drop(from, to, 20_000_000));
  const { outcome } = await writer.call(
    ...stage.random.pick([
      ['INCR', key],
      ['SET', key, 2],
    ]),
  );
  if (outcome === 'ok') episode.known = 2;
  await stage.sleep(20_000);
  episode.isOver = true;
  episode.slew(0);
  episode.eachLink((from, to) => network.stall(from, to, 0));
  episode.eachLink((from, to) => network.reset(from, to));
  fault.endedUs = stage.nowUs;
  await recover(stage, [fault]);
}

export function leasedReads(stage: Stage): Workload {
  const { random } = stage;
  let [isRunning, left] = [false, EPISODES_MAX];

  const play = async (): Promise<void> => {
    const episode = new Episode(stage, stage.keys('l', 1)[0]);
    const { key, leader, others } = episode;
    const writer = await stage.connectUser([random.pick(others)]);
    if ((await writer.call('SET', key, 1)).outcome !== 'ok') return;
    episode.known = 1;
    const leasedCount = (): number => leader.node?.counters.leased_reads ?? 0;
    const before = leasedCount();
    const polled = [leader, ...(random.chance(0.5) ? [random.pick(others)] : [])].map((each) => episode.poll(each));
    await stage.until(() => leasedCount() > before, ACQUIRE_US_MAX);
    episode.slew(random.pick([0, SLEW, SLEW]));
    await stage.sleep(random.between(30_000, 60_000));
    await random.pick([bypass, bypass, replace])(episode, writer);
    episode.isOver = true;
    episode.slew(0);
    await Promise.all(polled);
    writer.close();
  };

  return {
    async step() {
      if (isRunning || left === 0) return;
      [isRunning, left] = [true, left - 1];
      await play();
      isRunning = false;
    },
  };
}
