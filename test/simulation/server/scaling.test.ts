/** Tests that the traffic between nodes per request hardly depends on the size of the cluster. */

import test, { type ExecutionContext } from 'ava';
import { BatchedWriter } from '../../../cluster/wire/batched-writer.js';
import { Prng } from '../prng.js';
import { stubMethod } from '../stub-method.js';
import type { Client, Reply } from './client.js';
import { onHealthyCluster } from './healthy-cluster.js';

const CLIENTS_PER_NODE = 2;
const REQUESTS = 600;
const GROWTH_MAX = 1.5;
const COUNT = "redis.call('incr', KEYS[1]) return redis.call('expire', KEYS[1], 60)";
const RANK = "redis.call('zincrby', KEYS[1], 1, ARGV[1]) return redis.call('zrevrank', KEYS[1], ARGV[1])";
/** Like a queue library, these scripts derive a job's key from its id. */
const ADD_JOB = `local id = redis.call('incr', KEYS[1])
redis.call('hset', ARGV[1] .. id, 'data', ARGV[2])
redis.call('lpush', KEYS[2], id)
return redis.call('xadd', KEYS[3], 'maxlen', 100, '*', 'added', id)`;
const FINISH_JOB = `local id = redis.call('rpop', KEYS[2])
redis.call('del', ARGV[1] .. id)
return redis.call('xadd', KEYS[3], 'maxlen', 100, '*', 'completed', id)`;

type Load = (client: Client, id: number) => Promise<Reply>;

function queueLoad(prefix: string): Load {
  const words = [3, ...['id', 'wait', 'events'].map((name) => prefix + name), prefix, 'x'.repeat(100)];
  return (client) => client.call('EVAL', ADD_JOB, ...words).then(() => client.call('EVAL', FINISH_JOB, ...words));
}

const LOADS: Readonly<Record<string, Load>> = {
  'script on a random key': (client, id) => client.call('EVAL', COUNT, 1, `rate:${id}`),
  'script on one sorted set': (client, id) => client.call('EVAL', RANK, 1, 'board', id),
  'MULTI on a random key': (client, id) =>
    client.multi([
      ['INCR', `rate:${id}`],
      ['EXPIRE', `rate:${id}`, 60],
    ]),
  'MULTI on one sorted set': (client, id) =>
    client.multi([
      ['ZINCRBY', 'board', 1, id],
      ['ZREVRANK', 'board', id],
    ]),
  'MULTI on two random keys': (client, id) =>
    client.multi([
      ['DECR', `from:${id}`],
      ['INCR', `to:${id}`],
    ]),
  'MULTI on a set and a list': (client) =>
    client.multi([
      ['SADD', 'queues', 'default'],
      ['LPUSH', 'queue:default', 'x'.repeat(200)],
    ]),
  'queue with a hash tag': queueLoad('{mail}:'),
  'queue with a placement pattern': queueLoad('group:mail:'),
};

/** Counts all frames and bytes between nodes, including those of background work. */
function countTraffic(t: ExecutionContext) {
  const traffic = { messages: 0, bytes: 0 };
  const { appended, flush } = BatchedWriter.prototype;
  stubMethod(t, BatchedWriter.prototype, 'appended', function (this: BatchedWriter) {
    traffic.messages++;
    appended.call(this);
  });
  stubMethod(t, BatchedWriter.prototype, 'flush', function (this: BatchedWriter) {
    traffic.bytes += this.out.length;
    flush.call(this);
  });
  return traffic;
}

function costsWith(t: ExecutionContext, nodes: number, traffic: ReturnType<typeof countTraffic>) {
  const random = new Prng(nodes);
  return onHealthyCluster(nodes, nodes, async (stage) => {
    const { machines } = stage.cluster.small;
    const costs = new Map<string, typeof traffic>();
    const clients: Client[] = [];
    for (let at = 0; at < CLIENTS_PER_NODE * nodes; at++) clients.push(await stage.connect([machines[at % nodes]]));
    for (const [name, load] of Object.entries(LOADS)) {
      const send = async (client: Client): Promise<void> => {
        for (let left = REQUESTS / clients.length; left > 0; left--)
          t.is((await load(client, random.below(20_000))).outcome, 'ok', name);
      };
      await Promise.all(clients.map(send));
      const before = { ...traffic };
      await Promise.all(clients.map(send));
      costs.set(name, {
        messages: (traffic.messages - before.messages) / REQUESTS,
        bytes: (traffic.bytes - before.bytes) / REQUESTS,
      });
    }
    return costs;
  });
}

test('messages and bytes per request grow by at most half from 5 nodes to 30', async (t) => {
  const traffic = countTraffic(t);
  const [few, many] = [await costsWith(t, 5, traffic), await costsWith(t, 30, traffic)];
  const excessive: string[] = [];
  for (const [name, cost] of few) {
    for (const unit of ['messages', 'bytes'] as const) {
      const larger = many.get(name)?.[unit] ?? Number.NaN;
      const text = `${name}: ${cost[unit].toFixed(1)} to ${larger.toFixed(1)} ${unit}`;
      t.log(text);
      if (!(larger <= GROWTH_MAX * cost[unit])) excessive.push(text);
    }
  }
  t.deepEqual(excessive, []);
});
