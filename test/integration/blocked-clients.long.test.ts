/** Workers block on list queues through several nodes while one node fails. */
import test from 'ava';
import { Redis } from 'ioredis';
import { waitUntil } from '../../scripts/harness/processes/wait.js';
import { byMode } from '../run-mode.js';
import { DEFAULT_PEER_TIMEOUT, READY_MS, TestCluster } from './processes.js';

const TIMEOUT_MS = 180_000;
/** Enough queues that every node is the leader for some. */
const QUEUES = ['q0', 'q1', 'q2', 'q3', 'q4', 'q5'];
const WORKERS_PER_NODE = 6;
const ELEMENTS_BEFORE = 100;
const ELEMENTS_AFTER = 200;

for (const signal of byMode<readonly NodeJS.Signals[]>(['SIGKILL'], ['SIGKILL', 'SIGSTOP'])) {
  test.serial(`BLPOP loses and duplicates no element when one of three nodes gets ${signal}`, async (t) => {
    const cluster = await TestCluster.start({ args: signal === 'SIGSTOP' ? DEFAULT_PEER_TIMEOUT : [] });
    const clients: Redis[] = [];
    t.teardown(() => {
      for (const client of clients) client.disconnect();
      return cluster.close();
    });
    const connect = (index: number): Redis => {
      const client = new Redis(cluster.node(index).port, { retryStrategy: () => null });
      client.on('error', () => undefined);
      clients.push(client);
      return client;
    };

    // On these queues, the longest-blocked clients are connected to the node that will fail.
    const quiet = QUEUES.map((queue) => `quiet ${queue}`);
    const lost = quiet.map((queue) => connect(0).blpop(queue, 0));
    const watcher = connect(0);
    await waitUntil('the clients are blocked', READY_MS, async () => {
      const info = await watcher.info('clients');
      return info.includes(`blocked_clients:${quiet.length}\r\n`) || info;
    });
    const nextWaiters = quiet.map((queue, index) => connect(1 + (index % 2)).blpop(queue, 0));

    const popped: string[] = [];
    const work = async (client: Redis): Promise<void> => {
      for (;;) {
        const element = (await client.blpop(...QUEUES, 0))?.[1] ?? 'nothing';
        if (element === 'end') return;
        popped.push(element);
      }
    };
    const workers = Array.from({ length: 2 * WORKERS_PER_NODE }, (_, index) => work(connect(1 + (index % 2))));

    const pushed: string[] = [];
    /** Elements whose push failed with an unknown outcome. */
    const uncertain: string[] = [];
    const pusher = connect(1);
    const push = async (count: number): Promise<void> => {
      for (let left = count; left > 0; left--) {
        const element = String(pushed.length + uncertain.length);
        const queue = QUEUES[left % QUEUES.length] ?? '';
        await pusher.rpush(queue, element).then(
          () => pushed.push(element),
          () => uncertain.push(element),
        );
      }
    };
    await push(ELEMENTS_BEFORE);
    const pushing = push(ELEMENTS_AFTER);
    cluster.node(0).signal(signal);
    if (signal === 'SIGKILL') await Promise.all(lost.map((reply) => t.throwsAsync(reply)));
    else for (const reply of lost) reply.catch(() => undefined);
    await pushing;
    await waitUntil(
      'all elements are popped',
      TIMEOUT_MS,
      () => popped.length >= pushed.length || `${popped.length} of ${pushed.length}`,
    );

    for (const queue of quiet) await pusher.rpush(queue, 'a');
    t.deepEqual(
      await Promise.all(nextWaiters),
      quiet.map((queue) => [queue, 'a']),
    );

    for (const _ of workers) await pusher.rpush('q0', 'end');
    await Promise.all(workers);
    t.log(`${pushed.length} elements pushed, and ${uncertain.length} with an unknown outcome`);
    t.is(new Set(popped).size, popped.length);
    t.deepEqual(
      pushed.filter((element) => !popped.includes(element)),
      [],
    );
    t.deepEqual(
      popped.filter((element) => !pushed.includes(element) && !uncertain.includes(element)),
      [],
    );
  });
}
