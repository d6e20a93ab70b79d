/** Tests express-rate-limit with several apps that share their counters through rate-limit-redis. */
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import test, { type ExecutionContext } from 'ava';
import express from 'express';
import { rateLimit } from 'express-rate-limit';
import { Redis } from 'ioredis';
import { RedisStore, type SendCommandFn } from 'rate-limit-redis';
import { waitUntil } from '../../../scripts/harness/processes/wait.js';
import { READY_MS } from '../processes.js';
import { cluster } from '../shared-cluster.js';
import { connectClient } from './node-redis-clients.js';
import { runWithNodeKill } from './run-with-node-kill.js';

const VICTIM = 2;
const LIMIT = 3;
const LONG_MS = 600_000;
const SHORT_MS = 500;

function byIoredis(t: ExecutionContext, index: number): SendCommandFn {
  const client = new Redis(cluster.node(index).port, '127.0.0.1');
  client.on('error', (error: Error) => t.fail(error.message));
  t.teardown(() => client.disconnect());
  return (command, ...args) => client.call(command, ...args) as ReturnType<SendCommandFn>;
}

async function byNodeRedis(t: ExecutionContext, index: number): Promise<SendCommandFn> {
  const client = await connectClient(cluster.node(index).port, (error) => t.fail(error.message));
  t.teardown(() => client.destroy());
  return (...args) => client.sendCommand(args) as ReturnType<SendCommandFn>;
}

interface HttpResult {
  readonly status: number;
  readonly left: number;
}

type Visit = (user: string) => Promise<HttpResult>;

/** Starts an app that allows each user `LIMIT` requests per `windowMs`. */
async function serve(
  t: ExecutionContext,
  prefix: string,
  sendCommand: SendCommandFn,
  windowMs = LONG_MS,
): Promise<Visit> {
  const app = express();
  const limiter = rateLimit({
    windowMs,
    limit: LIMIT,
    keyGenerator: (request) => request.path,
    store: new RedisStore({ sendCommand, prefix }),
  });
  app.use(limiter, (_, response) => void response.end());
  const server = app.listen(0, '127.0.0.1');
  await once(server, 'listening');
  t.teardown(() => server.close());
  const { port } = server.address() as AddressInfo;
  return async (user) => {
    const { status, headers } = await fetch(`http://127.0.0.1:${port}/${user}`);
    return { status, left: Number(headers.get('x-ratelimit-remaining')) };
  };
}

test.serial(
  'rate-limit-redis: apps on all nodes share the request count of a user, with ioredis and node-redis',
  async (t) => {
    const visits = [
      await serve(t, 'together:', byIoredis(t, 0)),
      await serve(t, 'together:', await byNodeRedis(t, 1)),
      await serve(t, 'together:', byIoredis(t, 2)),
    ];
    const responses: HttpResult[] = [];
    for (const visit of [...visits, ...visits]) responses.push(await visit('ada'));
    const refused = { status: 429, left: 0 };
    const taken = [2, 1, 0].map((left) => ({ status: 200, left }));
    t.deepEqual(responses, [...taken, refused, refused, refused]);
    t.deepEqual(await visits[1]?.('bob'), { status: 200, left: 2 });
  },
);

test.serial(
  'rate-limit-redis: concurrent requests through all nodes are accepted exactly up to the limit',
  async (t) => {
    const visits = await Promise.all([0, 1, 2].map((index) => serve(t, 'crowd:', byIoredis(t, index))));
    const responses = await Promise.all(Array.from({ length: 10 }, () => visits.map((visit) => visit('ada'))).flat());
    t.is(responses.filter(({ status }) => status === 200).length, LIMIT);
  },
);

test.serial('rate-limit-redis: a user is admitted again after the window ends', async (t) => {
  const visit = await serve(t, 'window:', byIoredis(t, 0), SHORT_MS);
  await waitUntil('the user is refused', READY_MS, async () => {
    // Send the requests concurrently. With one per poll, each might fall into a new window.
    const responses = await Promise.all(Array.from({ length: LIMIT + 1 }, () => visit('ada')));
    return responses.some(({ status }) => status === 429) || 'not yet';
  });
  await waitUntil('the user is let in', READY_MS, async () => (await visit('ada')).status === 200 || 'not yet');
  t.pass();
});

test.serial('rate-limit-redis: requests are limited while a node is killed and comes back', async (t) => {
  const visit = await serve(t, 'kept:', byIoredis(t, 0));
  await runWithNodeKill(cluster, VICTIM, async (index) => {
    const statuses: number[] = [];
    for (let count = 0; count <= LIMIT; count++) statuses.push((await visit(`${index}`)).status);
    t.deepEqual(statuses, [200, 200, 200, 429]);
  });
});
