/** Tests which reads a leader answers alone. `workloads/leased-reads.ts` checks that they are never stale. */
import assert from 'node:assert/strict';
import test from 'ava';
import { encode } from '../../../cluster/bytes/codecs.js';
import { LEASE_REQUEST, leaseId } from '../../../cluster/quorum/leases/lease-messages.js';
import { QUORUM_READ_EVERY } from '../../../cluster/quorum/leases/limits.js';
import type { Partition } from '../../../cluster/ring/slots.js';
import { completeConfig } from '../../../server/config/config.js';
import { SEED } from '../../run-mode.js';
import { leadersAt, partsOf } from '../checkers/leaks.js';
import { ROW } from '../fixtures/small-cluster.js';
import { stubMethod } from '../fixtures/stub-method.js';
import type { Machine } from '../world/machine.js';
import { type Command, itemsOf } from './client.js';
import { onHealthyCluster } from './healthy-cluster.js';
import type { Stage } from './stage.js';

const LEASED = { ...ROW, hasLeases: true };
const GET: Command = ['GET', 'k'];

/** Repeats a command at the leader of `k`, and returns the share of the second half that used a lease. */
async function leasedShare(stage: Stage, command: Command, gapUs = 500, count = 300): Promise<number> {
  const leader = stage.leaderOf('k');
  const client = await stage.connect([leader]);
  const counts: number[] = [];
  for (let half = 0; half < 2; half++) {
    for (let left = count; left > 0; left--) await client.call(...command).then(() => stage.sleep(gapUs));
    counts.push(leader.node?.counters.leased_reads ?? 0);
  }
  return (counts[1] - counts[0]) / count;
}

test.serial('a busy leader answers all but a sample of its reads alone, also in scripts', async (t) => {
  const play = async (stage: Stage): Promise<void> => {
    t.is(await leasedShare(stage, GET, 50_000, 10), 0);
    for (const command of [GET, ['EVAL_RO', "return redis.call('get', KEYS[1])", 1, 'k']]) {
      const share = await leasedShare(stage, command, 500, QUORUM_READ_EVERY);
      t.true(share > 0.95 && share < 1, `${command[0]}: ${share}`);
      await stage.callAt(stage.origins[0], ['SET', 'k', 'v']);
    }
  };
  await onHealthyCluster(4, SEED, play, LEASED);
});

test.serial('a leader that serves only read-only scripts under a lease reports their latency', async (t) => {
  const play = async (stage: Stage): Promise<void> => {
    const latency = partsOf(stage.leaderOf('k'))?.quorum.getLatency ?? assert.fail();
    let samples = 0;
    stubMethod(t, latency, 'record', () => void samples++);
    t.true((await leasedShare(stage, ['EVAL_RO', "return redis.call('get', KEYS[1])", 1, 'k'], 500, 300)) > 0.95);
    t.is(samples, 600);
  };
  await onHealthyCluster(3, SEED, play, LEASED);
});

test.serial('writes through the leader keep its lease, and a write with a token recalls it', async (t) => {
  const play = async (stage: Stage): Promise<void> => {
    const other = await stage.connect(stage.origins.filter((each) => each !== stage.leaderOf('k')));
    const writes: Command[] = [
      ['SET', 'k', 1],
      ['INCR', 'k'],
      ['MSET', 'k', 3, 'a', 3, 'b', 3, 'c', 3],
    ];
    for (const write of writes) {
      await leasedShare(stage, GET);
      await other.call(...write);
      t.true((await leasedShare(stage, GET)) > 0.95, `${write}`);
    }
    t.is(recallCount(stage), 0);
    const [token] = itemsOf((await other.call('GET', 'k', 'CONTEXT')).value);
    await other.call('SET', 'k', 4, 'CONTEXT', `${token}`);
    t.true((await leasedShare(stage, GET)) > 0.95);
    t.true(recallCount(stage) > 0);
  };
  await onHealthyCluster(3, SEED, play, LEASED);
});

const FIELDS = Array.from({ length: 600 }, (_, at) => [`f${at}`, 0]).flat();
const HGET: Command = ['HGET', 'k', 'f0'];

function recallCount({ origins }: Stage): number {
  return origins.reduce((sum, { node }) => sum + (node?.counters.lease_recalls ?? 0), 0);
}

test.serial('changes of a large collection through its leader keep the lease', async (t) => {
  const play = async (stage: Stage): Promise<void> => {
    const other = await stage.connect(stage.origins.filter((each) => each !== stage.leaderOf('k')));
    await other.call('HSET', 'k', ...FIELDS);
    const writes: Command[] = [
      ['HINCRBY', 'k', 'f0', 1],
      ['HDEL', 'k', 'f1'],
      ['HPEXPIRE', 'k', 10, 'FIELDS', 1, 'f2'],
      ['COPY', 'k', '{k}copy'],
      ['DEL', '{k}copy'],
    ];
    for (const write of writes) {
      await leasedShare(stage, HGET);
      await other.call(...write);
      t.true((await leasedShare(stage, HGET)) > 0.95, `${write}`);
    }
    await leasedShare(stage, HGET, 3_000, 300);
    t.is(recallCount(stage), 0);
  };
  await onHealthyCluster(3, SEED, play, LEASED);
});

test.serial(
  "a new leader's write of an element recalls the lease, although it leaves the header unchanged",
  async (t) => {
    const play = async (stage: Stage): Promise<void> => {
      const { cluster } = stage.cluster.small;
      const [leader, next] = cluster.primariesOf('k', 2);
      const [reader, writer] = [await stage.connect([leader]), await stage.connect([next])];
      const leasedCount = (): number => leader.node?.counters.leased_reads ?? 0;
      stage.excuses = () => true;
      await writer.call('HSET', 'k', ...FIELDS);
      // A node rewrites the header once a second, so the next leader must have led within that time.
      leadersAt(leader).stepDown();
      await stage.sleep(1_800_000);
      await writer.call('HSET', 'k', 'f0', 1);
      for (const before = leasedCount(); leasedCount() === before; await stage.sleep(500)) await reader.call(...HGET);
      cutOff(stage, leader);
      t.is((await writer.call('HSET', 'k', 'f0', 2)).outcome, 'ok');
      t.not((await reader.call(...HGET)).value, '1');
    };
    await onHealthyCluster(3, SEED, play, { ...LEASED, sloppy: false });
  },
);

/** Resets the links to a machine, which notices nothing. */
function cutOff({ cluster: { small } }: Stage, victim: Machine): void {
  const { network } = small.cluster;
  for (const { host } of small.machines.filter((machine) => machine !== victim)) {
    network.resetAt(host, victim.host);
    network.stall(host, victim.host, 20_000_000);
    network.stall(victim.host, host, 20_000_000);
  }
}

/** Returns what the holder of a lease on `k` reads, just after it was cut off and `write` was acknowledged. */
function readAfter(write: (token: string) => Command, gapUs: number, sloppy = true): Promise<unknown> {
  const play = async (stage: Stage): Promise<unknown> => {
    const [leader, next] = stage.cluster.small.cluster.primariesOf('k', 2);
    const [reader, writer] = [await stage.connect([leader]), await stage.connect([next])];
    stage.excuses = () => true;
    await writer.call('SET', 'k', 'old');
    const [token] = itemsOf((await writer.call('GET', 'k', 'CONTEXT')).value);
    assert((await leasedShare(stage, GET)) > 0.95);
    cutOff(stage, leader);
    await stage.sleep(gapUs);
    assert.equal((await writer.call(...write(`${token}`))).outcome, 'ok');
    return (await reader.call(...GET)).value;
  };
  return onHealthyCluster(5, SEED, play, { ...LEASED, sloppy });
}

test.serial('a write waits for the recall at its coordinator, although a fallback completes its quorum', async (t) => {
  t.not(await readAfter((token) => ['SET', 'k', 'new', 'CONTEXT', token], 3_000), 'old');
  t.not(await readAfter(() => ['MSET', 'k', 'new', 'a', 1, 'b', 2], 30_000), 'old');
});

test.serial('a flush or a swap outlasts the lease of a node that it cannot reach', async (t) => {
  const commands: Command[] = [['FLUSHALL'], ['SWAPDB', 0, 1]];
  for (const command of commands) t.not(await readAfter(() => command, 3_000, false), 'old');
});

test.serial('no read uses a lease unless its keyspace allows it, and all its replicas are up', async (t) => {
  for (const keyspace of [ROW, { ...LEASED, r: 3, w: 1 }])
    await onHealthyCluster(3, SEED, async (stage) => t.is(await leasedShare(stage, GET), 0), keyspace);
  const play = async (stage: Stage): Promise<void> => {
    stage.origins.find((each) => each !== stage.leaderOf('k'))?.crash('process');
    t.is(await leasedShare(stage, GET), 0);
  };
  await onHealthyCluster(3, SEED, play, LEASED);
});

test('read-leases is set for all keyspaces, or for one', (t) => {
  const leased = (options: Parameters<typeof completeConfig>[0]): string[] =>
    completeConfig(options).keyspaces.flatMap(({ prefix, hasLeases }) => (hasLeases ? prefix : []));
  t.deepEqual(leased({ readLeases: false, keyspace: 'a: read-leases=yes\nb: n=3' }), ['a:']);
  t.deepEqual(leased({ keyspace: 'a: read-leases=no\nb: n=3' }), ['', 'b:']);
});

test('the bytes of a lease request are fixed', (t) => {
  const id = leaseId(3, 258 as Partition);
  const request = {
    incarnation: Buffer.alloc(6, 9),
    rules: 7,
    extended: [id],
    wanted: [{ id, root: Buffer.alloc(8, 1) }],
  };
  const fields = ['090909090909', '07000000', '01000000', '02010300', '01000000', '02010300', '0101010101010101'];
  t.is(encode(LEASE_REQUEST, request).toString('hex'), fields.join(''));
});
