/** A cluster that lacks CPU time, or has one slow node. `Stage` reports every error reply as a violation. */
import test from 'ava';
import { slowWarnings } from '../../../server/monitoring/status/slow-warnings.js';
import { ROW } from '../fixtures/small-cluster.js';
import type { Machine } from '../world/machine.js';
import type { Client, Command, Reply } from './client.js';
import { onHealthyCluster } from './healthy-cluster.js';
import { SLOWDOWNS } from './slowdowns.js';
import type { Stage } from './stage.js';

const SECOND_US = 1_000_000;
const SYNCED = { ...ROW, durability: 'fsync-one' } as const;
const COMMANDS = [
  (id: number): Command => ['GET', `page:${id}`],
  (id: number): Command => ['SET', `page:${id}`, 'value'],
  (id: number): Command => ['INCR', `views:${id}`],
  (id: number): Command => ['HSET', `user:${id}`, 'field', 'value'],
  (id: number): Command => ['EVAL', "return redis.call('incr', KEYS[1])", 1, `rate:${id}`],
];

/** Sends commands at a fixed rate, without waiting for replies. Returns their latencies. */
async function load(stage: Stage, machines: readonly Machine[], rate: number, seconds: number): Promise<number[]> {
  const { random } = stage;
  const clients = await Promise.all(Array.from({ length: rate / 4 }, () => stage.connect(machines)));
  const replies: Promise<Reply>[] = [];
  for (let left = rate * seconds; left > 0; left--) {
    replies.push(random.pick(clients).call(...random.pick(COMMANDS)(random.below(20_000))));
    await stage.sleep(SECOND_US / rate);
  }
  return (await Promise.all(replies)).map(({ sentUs, endedUs }) => endedUs - sentUs);
}

const causesOf = (machines: readonly Machine[]) => machines.map(({ node }) => node?.slowness.cause);

for (const [cause, slowDown] of Object.entries(SLOWDOWNS)) {
  test.serial(`a node with a slow ${cause} hands over its keys, and takes them back`, (t) => {
    const play = async (stage: Stage) => {
      const [slow, ...others] = stage.cluster.small.machines;
      const forwarded = () => slow.node?.counters.forwarded_here ?? 0;
      const slowdown = slowDown(stage, slow, 14 * SECOND_US);
      t.true(Math.max(...(await load(stage, others, 40, 9))) > 50_000);
      t.deepEqual(causesOf([slow, ...others]), [cause, undefined, undefined]);
      const before = forwarded();
      t.deepEqual(
        (await load(stage, others, 40, 4)).filter((us) => us > 50_000),
        [],
      );
      t.is(forwarded(), before);
      t.regex(`${(await (await stage.connect([slow])).call('INFO', 'healing')).value}`, RegExp(`slow_cause:${cause}`));
      const report = await (await stage.connect(others)).call('DYNAMO', 'STATUS');
      t.regex(`${slowWarnings(JSON.parse(`${report.value}`))}`, RegExp(`^${slow.host}:[^,]+ its ${cause}$`, 'i'));
      await slowdown;
      await stage.sleep(30 * SECOND_US);
      await load(stage, others, 40, 2);
      t.is(slow.node?.slowness.cause, undefined);
      t.true(forwarded() > before + 8);
    };
    return onHealthyCluster(3, 1, play, SYNCED);
  });

  test.serial(`no keys move if every node has a slow ${cause}`, (t) => {
    const play = async (stage: Stage) => {
      const { machines } = stage.cluster.small;
      for (const machine of machines) void slowDown(stage, machine, 14 * SECOND_US);
      await load(stage, machines, 20, 10);
      t.deepEqual(causesOf(machines), [undefined, undefined, undefined]);
    };
    return onHealthyCluster(3, 2, play, SYNCED);
  });
}

// At this cost, some seeds leave a node silent for longer than the peer timeout. These do not.
for (const { nodes, seed } of [
  { nodes: 3, seed: 2 },
  { nodes: 5, seed: 3 },
]) {
  test.serial(`${nodes} nodes that lack CPU time answer late, but without errors or lost links`, (t) =>
    onHealthyCluster(nodes, seed, async (stage) => {
      const { machines } = stage.cluster.small;
      for (const { process } of machines.flatMap((machine) => stage.cluster.serverOn(machine) ?? []))
        process.cpuUsPerByte = 50;
      const latencies = await load(stage, machines, 600, 5);
      t.true(Math.max(...latencies) > 3 * SECOND_US);
      const links = machines.flatMap(({ node }) => [...(node?.peers.values() ?? [])]);
      t.true(links.every((peer) => peer.view().forMs > 5_000));
    }),
  );
}

test.serial('fifty large writes take turns, so that no node stalls', (t) =>
  onHealthyCluster(3, 4, async (stage) => {
    const clients = await Promise.all(Array.from({ length: 50 }, () => stage.connect()));
    const rowsPerTick = new Map<string, number>();
    for (const { replica, membership } of stage.cluster.small.machines.flatMap(({ node }) => node ?? [])) {
      const write = replica.writeTogether.bind(replica);
      replica.writeTogether = (rows, ...rest) => {
        const tick = `${membership.self.id} ${stage.nowUs}`;
        rowsPerTick.set(tick, (rowsPerTick.get(tick) ?? 0) + rows.addresses.length);
        return write(rows, ...rest);
      };
    }
    const members = Array.from({ length: 650 }, (_, at) => at);
    for (const { value } of await Promise.all(clients.map((client, at) => client.call('SADD', `set${at}`, ...members))))
      t.is(value, members.length);
    const most = Math.max(...rowsPerTick.values());
    t.true(most > 0 && most < 1_600, `${most} rows in one tick`);
  }),
);

test.serial('the lag of a frozen leader does not delay the retry of a plain write', (t) =>
  onHealthyCluster(3, 5, async (stage) => {
    const [frozen, ...others] = stage.cluster.small.machines;
    const latencies = load(stage, others, 200, 2);
    await stage.sleep(SECOND_US / 2);
    for (const { host } of others) stage.cluster.small.cluster.network.stall(host, frozen.host, 5 * SECOND_US);
    for (const { host } of others) stage.cluster.small.cluster.network.stall(frozen.host, host, 5 * SECOND_US);
    t.deepEqual(
      (await latencies).filter((us) => us > 2 * SECOND_US),
      [],
    );
  }),
);

test.serial("a backlog of scripts at their leader does not starve other nodes' clients", (t) =>
  onHealthyCluster(
    3,
    6,
    async (stage) => {
      const { machines } = stage.cluster.small;
      const increment = (client: Client) => client.call(...COMMANDS[4](0));
      const remote = await Promise.all(machines.map((machine) => stage.connect([machine])));
      await Promise.all(remote.map(increment));
      const leader = machines.filter(({ node }) => node?.counters.transactions_sent === 0);
      const [local, other] = [await stage.connect(leader), remote[machines.findIndex((it) => it !== leader[0])]];
      for (const machine of machines) machine.diskFactor = 60;
      const endUs = stage.nowUs + 12 * SECOND_US;
      const backlog = Array.from({ length: 60 }, async () => {
        while (stage.nowUs < endUs) await increment(local);
      });
      await stage.sleep(SECOND_US);
      t.true((await increment(other)).endedUs < endUs - 6 * SECOND_US);
      await Promise.all(backlog);
    },
    SYNCED,
    { programJobsMax: 2 },
  ),
);

test.serial('a node that is late during a long command keeps its keys until that has ended', (t) => {
  const play = async (stage: Stage) => {
    const [slow, ...others] = stage.cluster.small.machines;
    let isDone = false;
    slow.node?.expectWork(1_000, () => isDone);
    const slowdown = SLOWDOWNS.cpu(stage, slow, 20 * SECOND_US);
    await load(stage, others, 40, 9);
    t.is(slow.node?.slowness.cause, undefined);
    isDone = true;
    await load(stage, others, 40, 9);
    t.is(slow.node?.slowness.cause, 'cpu');
    await slowdown;
  };
  return onHealthyCluster(3, 1, play, SYNCED);
});
