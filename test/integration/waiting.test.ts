/** Queues whose workers wait at several nodes, while one of these dies. */
import test from 'ava';
import { Redis } from 'ioredis';
import { waitUntil } from '../../scripts/harness/processes/wait.js';
import { byMode } from '../run-mode.js';
import { READY_MS, TestCluster, WATCHFUL } from './processes.js';

const SEEN_MS = 180_000;
/** Enough that each node leads some of them. */
const QUEUES = ['q0', 'q1', 'q2', 'q3', 'q4', 'q5'];
const WORKERS_A_NODE = 6;
const ELEMENTS_BEFORE = 100;
const ELEMENTS_AFTER = 200;

for (const signal of byMode<readonly NodeJS.Signals[]>(['SIGKILL'], ['SIGKILL', 'SIGSTOP'])) {
  test.serial(`no element is lost or given twice while one of three nodes gets ${signal}`, async (t) => {
    const cluster = await TestCluster.start({ args: signal === 'SIGSTOP' ? WATCHFUL : [] });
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

    // The first in line are clients of the node that dies.
    const quiet = QUEUES.map((queue) => `quiet ${queue}`);
    const lost = quiet.map((queue) => connect(0).blpop(queue, 0));
    const watcher = connect(0);
    await waitUntil('they wait', READY_MS, async () => {
      const info = await watcher.info('clients');
      return info.includes(`blocked_clients:${quiet.length}\r\n`) || info;
    });
    const heirs = quiet.map((queue, index) => connect(1 + (index % 2)).blpop(queue, 0));

    const taken: string[] = [];
    const work = async (client: Redis): Promise<void> => {
      for (;;) {
        const element = (await client.blpop(...QUEUES, 0))?.[1] ?? 'nothing';
        if (element === 'end') return;
        taken.push(element);
      }
    };
    const workers = Array.from({ length: 2 * WORKERS_A_NODE }, (_, index) => work(connect(1 + (index % 2))));

    const pushed: string[] = [];
    /** Nobody knows whether these are there. */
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
    const further = push(ELEMENTS_AFTER);
    cluster.node(0).signal(signal);
    if (signal === 'SIGKILL') await Promise.all(lost.map((reply) => t.throwsAsync(reply)));
    else for (const reply of lost) reply.catch(() => undefined);
    await further;
    await waitUntil(
      'all is taken',
      SEEN_MS,
      () => taken.length >= pushed.length || `${taken.length} of ${pushed.length}`,
    );

    for (const queue of quiet) await pusher.rpush(queue, 'a');
    t.deepEqual(
      await Promise.all(heirs),
      quiet.map((queue) => [queue, 'a']),
    );

    for (const _ of workers) await pusher.rpush('q0', 'end');
    await Promise.all(workers);
    t.log(`${pushed.length} elements, and ${uncertain.length} of which it is not certain`);
    t.is(new Set(taken).size, taken.length);
    t.deepEqual(
      pushed.filter((element) => !taken.includes(element)),
      [],
    );
    t.deepEqual(
      taken.filter((element) => !pushed.includes(element) && !uncertain.includes(element)),
      [],
    );
  });
}
