/** Loads on collections that fit one row, such as sessions, counters and rate limiters. */
import { Queue, Worker } from 'bullmq';
import type { Redis } from 'ioredis';
import { range, until } from '../apps/programs/life.js';

const KEYS = 1_000;
const WINDOW_MEMBERS = 100;
const COUNTERS = 100;
const JOBS = { active: 48, kept: 100 };

export interface Load {
  readonly requestsPerRound: number;
  /** Creates the keys, and resolves to the function that runs a round. */
  prepare(clients: readonly Redis[]): Promise<(requests: number) => Promise<void>>;
}

type Request = (client: Redis, key: string, visit: number) => Promise<unknown>;

export const LOADS: Readonly<Record<string, Load>> = {
  'hset-10': hashOf(10),
  'hset-500': hashOf(500),
  hincrby: onKeys(
    'counters',
    (client, key) => client.eval(`for at = 1, ${COUNTERS} do redis.call('HINCRBY', KEYS[1], at, 1) end`, 1, key),
    (client, key, visit) => client.hincrby(key, `${1 + (visit % COUNTERS)}`, 1),
  ),
  limiter: onKeys(
    'window',
    (client, key) => client.zadd(key, ...range(WINDOW_MEMBERS).flatMap((at) => [at, `request:${at}`])),
    async (client, key, visit) => {
      const now = visit + WINDOW_MEMBERS;
      const transaction = client.multi().zremrangebyscore(key, 0, visit).zadd(key, now, `request:${now}`);
      for (const [error] of (await transaction.zcard(key).expire(key, 3_600).exec()) ?? []) if (error) throw error;
    },
  ),
  bullmq: { requestsPerRound: 2_000, prepare: prepareQueue },
};

function hashOf(fields: number): Load {
  return onKeys(
    `hash${fields}`,
    (client, key) => client.hset(key, ...range(fields).flatMap((at) => [`f${at}`, 'some value'])),
    (client, key, visit) => client.hset(key, `f${Math.floor(Math.random() * fields)}`, `value ${visit}`),
  );
}

function onKeys(prefix: string, create: Request, request: Request): Load {
  return {
    requestsPerRound: 5_000,
    async prepare(clients) {
      await inLanes(clients, KEYS, (client, at) => create(client, `${prefix}:${at}`, 0));
      let sent = 0;
      return (requests) =>
        inLanes(clients, requests, (client) => request(client, `${prefix}:${sent % KEYS}`, Math.floor(sent++ / KEYS)));
    },
  };
}

/** The worker starts once half of a round's jobs are waiting. */
async function prepareQueue(clients: readonly Redis[]): ReturnType<Load['prepare']> {
  const queue = new Queue('jobs', { connection: clients[0] });
  const options = { connection: clients[1], concurrency: JOBS.active, removeOnComplete: { count: JOBS.kept } };
  let [backlog, left] = [Promise.resolve(), 0];
  await new Worker('jobs', () => backlog, options).on('completed', () => left--).waitUntilReady();
  const add = (count: number): Promise<void> => inLanes(clients, count, (_client, id) => queue.add('job', { id }));
  return async (jobs) => {
    left = jobs;
    backlog = add(Math.floor(jobs / 2));
    await backlog;
    await add(Math.ceil(jobs / 2));
    await until(() => left === 0);
  };
}

export async function inLanes(
  clients: readonly Redis[],
  count: number,
  send: (client: Redis, at: number) => Promise<unknown>,
): Promise<void> {
  let next = 0;
  await Promise.all(
    clients.map(async (client) => {
      while (next < count) await send(client, next++);
    }),
  );
}
