/** Tests what a blocked client does when its timeout passes or its node shuts down. */

import test from 'ava';
import { OVERDUE_MS_MAX } from '../../../cluster/services/blocking/limits.js';
import { SEED } from '../../run-mode.js';
import { onHealthyCluster } from './healthy-cluster.js';
import { holdJob } from './held-job.js';
import { lockKey } from './lock-key.js';

const TIMEOUT_S = 2;
const QUEUES = 20;
const DELAY_US = 5_000;

test('clients on empty keys time out without an error when their leaders have just failed', async (t) => {
  await onHealthyCluster(5, SEED, async (stage) => {
    const [origin, , ...failing] = stage.cluster.small.machines;
    const clients = await Promise.all(Array.from({ length: QUEUES }, () => stage.connectUser([origin])));
    const replies = Promise.all(clients.map((client, at) => client.call('BRPOP', `queue${at}`, TIMEOUT_S)));
    await stage.sleep(TIMEOUT_S * 950_000);
    for (const machine of failing) machine.crash('power');
    for (const { error, value } of await replies) t.deepEqual([error, value], [undefined, null]);
  });
});

test('a client times out although a client ahead of it cannot finish its attempt', async (t) => {
  await onHealthyCluster(3, SEED, async (stage) => {
    const leader = stage.leaderOf('queue');
    const attempt = () => new Promise<never>(() => undefined);
    const addresses = [leader.node?.openSession().addressOf(0, Buffer.from('queue'))].flatMap((each) => each ?? []);
    await leader.node?.blockedClients.begin({ id: 1, type: 'list', addresses: () => addresses, attempt });
    const client = await stage.connect();
    await client.call('LPUSH', 'queue', 'job');
    const reply = await stage.within(2 * OVERDUE_MS_MAX * 1_000, client.call('BRPOP', 'queue', TIMEOUT_S));
    t.is(reply?.value, null);
  });
});

test('jobs that arrive after its timeout do not keep a client waiting behind slow clients', async (t) => {
  const turnUs = 150_000;
  for (const isBlocked of [true, false]) {
    await onHealthyCluster(3, SEED, async (stage) => {
      const { node } = stage.leaderOf('queue');
      const addresses = [node?.openSession().addressOf(0, Buffer.from('queue'))].flatMap((each) => each ?? []);
      const [client, others] = await stage.connectUsers(2);
      // Each client ahead is slow to take its job, and the next job has arrived by then.
      for (let id = 1; id <= (2 * OVERDUE_MS_MAX * 1_000) / turnUs; id++) {
        const attempt = async () => {
          await stage.sleep(turnUs);
          await others.call('LPUSH', 'queue', `job${id}`);
          await others.call('RPOP', 'queue');
          node?.blockedClients.end(id);
          return 'served' as const;
        };
        await node?.blockedClients.begin({ id, type: 'list', addresses: () => addresses, attempt });
      }
      if (!isBlocked) await others.call('LPUSH', 'queue', 'first');
      const reply = stage.within((TIMEOUT_S + 1) * 1_000_000, client.call('BRPOP', 'high', 'queue', TIMEOUT_S));
      await stage.sleep(turnUs);
      if (isBlocked) await others.call('LPUSH', 'queue', 'first');
      t.is((await reply)?.value, null, `blocked: ${isBlocked}`);
    });
  }
});

const LONG_LIST = Array.from({ length: 3_000 }, (_, at) => `job${at}`);
for (const [name, type, command, push] of [
  ['BLMOVE', 'list', ['BLMOVE', 'queue', 'done', 'LEFT', 'LEFT', TIMEOUT_S], ['RPUSH', 'queue', 'a']],
  ['a long list', 'list', ['BLPOP', 'queue', TIMEOUT_S], ['RPUSH', 'queue', ...LONG_LIST]],
  ['many keys', 'list', ['BLPOP', ...LONG_LIST.slice(0, QUEUES), 'queue', TIMEOUT_S], ['RPUSH', 'queue', 'a']],
  ['BZPOPMIN', 'zset', ['BZPOPMIN', 'other', 'queue', TIMEOUT_S], ['ZADD', 'queue', 1, 'a']],
  [
    'XREADGROUP',
    'stream',
    ['XREADGROUP', 'GROUP', 'g', 'c', 'BLOCK', TIMEOUT_S * 1_000, 'STREAMS', 'queue', '>'],
    ['XADD', 'queue', '*', 'f', 'v'],
  ],
] as const) {
  test(`an overdue client gets what a slow client leaves, unless it is unblocked: ${name}`, async (t) => {
    for (const event of ['blocks first', 'blocks later', 'is unblocked']) {
      await onHealthyCluster(3, SEED, async (stage) => {
        const { node } = stage.leaderOf('queue');
        const addresses = [node?.openSession().addressOf(0, Buffer.from('queue'))].flatMap((each) => each ?? []);
        const [client, other] = await stage.connectUsers(2);
        const group = type === 'stream' ? 'g' : undefined;
        if (group !== undefined) await other.call('XGROUP', 'CREATE', 'queue', group, '$', 'MKSTREAM');
        const attempt = async () => {
          await stage.sleep((TIMEOUT_S + 2) * 1_000_000);
          node?.blockedClients.end(1);
          return 'gone' as const;
        };
        await node?.blockedClients.begin({ id: 1, type, group, addresses: () => addresses, attempt });
        const id = String((await client.call('CLIENT', 'ID')).value);
        if (event === 'blocks later') await other.call(...push);
        const reply = client.call(...command);
        await stage.sleep(100 * DELAY_US);
        if (event !== 'blocks later') await other.call(...push);
        await stage.sleep(TIMEOUT_S * 1_000_000);
        if (type === 'zset') await other.call('ZINCRBY', 'queue', 1, 'a');
        if (event === 'is unblocked') await other.call('CLIENT', 'UNBLOCK', id);
        const { error, value } = await reply;
        t.deepEqual([error, value === null], [undefined, event === 'is unblocked'], event);
      });
    }
  });
}

test('a pause ends the wait of an overdue client, which leaves the element', async (t) => {
  await onHealthyCluster(3, SEED, async (stage) => {
    const leader = stage.leaderOf('queue');
    const attempt = () => new Promise<never>(() => undefined);
    const addresses = [leader.node?.openSession().addressOf(0, Buffer.from('queue'))].flatMap((each) => each ?? []);
    await leader.node?.blockedClients.begin({ id: 1, type: 'list', addresses: () => addresses, attempt });
    const [client, admin] = [await stage.connectUser([leader]), await stage.connectUser([leader])];
    await admin.call('LPUSH', 'queue', 'job');
    const reply = client.call('BRPOP', 'queue', TIMEOUT_S);
    await stage.sleep((TIMEOUT_S + 1) * 1_000_000);
    await admin.call('CLIENT', 'PAUSE', OVERDUE_MS_MAX, 'WRITE');
    t.is((await stage.within(1_000_000, reply))?.value, null);
    t.is((await admin.call('LLEN', 'queue')).value, 1);
  });
});

test('clients that are past their timeout are served in batches, like other blocked clients', async (t) => {
  const count = 64;
  const roundTripsFor = (timeoutS: number) =>
    onHealthyCluster(3, SEED, async (stage) => {
      const { machines, network } = stage.cluster.small.cluster;
      for (const one of machines)
        for (const other of machines) if (one !== other) network.setDistance(one.host, other.host, DELAY_US);
      const leader = stage.leaderOf('queue');
      const { node } = leader;
      const addresses = [node?.openSession().addressOf(0, Buffer.from('queue'))].flatMap((each) => each ?? []);
      let resumedUs = 0;
      const attempt = async () => {
        await stage.sleep((TIMEOUT_S + 1) * 1_000_000);
        resumedUs = stage.nowUs;
        node?.blockedClients.end(1);
        return 'gone' as const;
      };
      await node?.blockedClients.begin({ id: 1, type: 'list', addresses: () => addresses, attempt });
      const others = machines.filter((machine) => machine !== leader);
      const workers = await Promise.all(Array.from({ length: count }, () => stage.connectUser(others)));
      const replies = Promise.all(workers.map((worker) => worker.call('BRPOP', 'queue', timeoutS)));
      await stage.sleep(100 * DELAY_US);
      await (await stage.connectUser()).call('LPUSH', 'queue', ...workers.map((_, at) => `job${at}`));
      t.false((await replies).some(({ value }) => value === null));
      return (stage.nowUs - resumedUs) / (2 * DELAY_US);
    });
  const [patient, overdue] = [await roundTripsFor(0), await roundTripsFor(TIMEOUT_S)];
  t.true(overdue < 2 * patient, `${overdue} round trips, against ${patient} without a timeout`);
});

test('a client keeps its place although its attempt outlasts the request timeout', async (t) => {
  await onHealthyCluster(3, SEED, async (stage) => {
    const others = stage.cluster.small.machines.filter((machine) => machine !== stage.leaderOf('queue'));
    const [first, second, pusher] = [await stage.connect(others), await stage.connect(), await stage.connect()];
    const moved = first.call('BLMOVE', 'queue', 'busy', 'LEFT', 'RIGHT', 0);
    await stage.sleep(20 * DELAY_US);
    const popped = second.call('BLPOP', 'queue', 0);
    await stage.sleep(20 * DELAY_US);
    const finish = await holdJob(stage.leaderOf('busy'), 'busy');
    await pusher.call('RPUSH', 'queue', 'a', 'b');
    await stage.sleep(TIMEOUT_S * 1_000_000);
    await finish();
    t.deepEqual([(await moved).value, (await popped).value], ['a', ['queue', 'b']]);
  });
});

test('a node that shuts down during a pop delivers the element or leaves it in the list', async (t) => {
  for (let stopUs = 0; stopUs < 4 * DELAY_US; stopUs += DELAY_US) {
    await onHealthyCluster(3, SEED, async (stage) => {
      const { machines, network } = stage.cluster.small.cluster;
      for (const one of machines)
        for (const other of machines) if (one !== other) network.setDistance(one.host, other.host, DELAY_US);
      const leader = stage.leaderOf('queue');
      const worker = await stage.connect(machines.filter((machine) => machine !== leader));
      const pusher = await stage.connect([leader]);
      const popped = worker.call('BRPOP', 'queue', 0);
      await stage.sleep(50 * DELAY_US);
      await pusher.call('LPUSH', 'queue', 'job');
      await stage.sleep(stopUs);
      await stage.cluster.stop(worker.machine);
      const delivered = (await popped).value === undefined ? 0 : 1;
      t.is((await pusher.call('LLEN', 'queue')).value, 1 - delivered, `stopped after ${stopUs} µs`);
    });
  }
});

test('a worker that has left during a slow first attempt takes no job that is pushed afterwards', async (t) => {
  await onHealthyCluster(3, SEED, async (stage) => {
    const [worker, pusher] = await stage.connectUsers(2);
    const unlock = await lockKey(stage, 'high');
    void worker.call('BRPOP', 'high', 'low', 0);
    await stage.sleep(50_000);
    worker.end();
    await stage.sleep(150_000);
    await pusher.call('LPUSH', 'low', 'job');
    unlock();
    await stage.sleep(1_000_000);
    t.is((await pusher.call('LLEN', 'low')).value, 1);
  });
});

test('a blocking command does not block on a key to which its pipeline has just given another type', async (t) => {
  const many = Array.from({ length: QUEUES }, (_, at) => `empty${at}`).join(' ');
  const pops = ['BLPOP %', 'BZPOPMIN a %', 'BLPOP a b %', `BLPOP ${many} %`, 'BRPOPLPUSH % a'];
  const writes = ['SET % v', 'APPEND % v', 'SADD % v', 'MSET % v other v'];
  for (const nodeCount of [1, 5]) {
    await onHealthyCluster(nodeCount, SEED, async (stage) => {
      const client = await stage.connect();
      client.mixesTypes = true;
      for (const [at, lines] of writes.flatMap((write) => pops.map((pop) => [write, `${pop} 1`])).entries()) {
        const unlock = await lockKey(stage, `key${at}`);
        const [, popped] = lines.map((line) => client.call(...line.replace('%', `key${at}`).split(' ')));
        await stage.sleep(DELAY_US);
        unlock();
        t.regex(`${(await popped).error}`, /^WRONGTYPE/, `${nodeCount} nodes: ${lines}`);
      }
    });
  }
});
