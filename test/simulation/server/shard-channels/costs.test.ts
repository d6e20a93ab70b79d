/** Tests what shard channels cost, and the counts that transactions and scripts need. */
import test from 'ava';
import { PAGE_BYTES_MAX } from '../../../../cluster/services/pubsub/limits.js';
import type { Client, Command } from '../client.js';
import { countFrames } from '../frame-count.js';
import { onHealthyCluster } from '../healthy-cluster.js';
import type { Stage } from '../stage.js';

const ROUNDS = 100;
const SCRIPT = "redis.call('incr', KEYS[1]) return redis.call('spublish', ARGV[1], 'reply')";

function connectAll(stage: Stage): Promise<Client[]> {
  return Promise.all(stage.cluster.small.machines.map((machine) => stage.connect([machine])));
}

/** Returns a client of each node, with the messages that all have received. Every node has used a shard channel. */
async function subscribers(stage: Stage): Promise<{ clients: Client[]; inbox: string[] }> {
  const clients = await connectAll(stage);
  const inbox: string[] = [];
  for (const client of clients) {
    client.onPush = (push) => inbox.push(`${push.at(-1)}`);
    await client.call('SSUBSCRIBE', 'all');
  }
  return { clients, inbox };
}

const FORMS: Readonly<Record<string, { command(channel: string): Command; framesMax: number }>> = {
  SPUBLISH: { command: (channel) => ['SPUBLISH', channel, 'reply'], framesMax: 11 },
  'a script': { command: (channel) => ['EVAL', SCRIPT, 1, `{${channel}}`, channel], framesMax: 22 },
};

for (const nodes of [3, 12]) {
  test.serial(`a reply channel per request costs a bounded number of frames on ${nodes} nodes`, async (t) => {
    const count = countFrames(t);
    await onHealthyCluster(nodes, nodes, async (stage) => {
      const { clients, inbox } = await subscribers(stage);
      const publishers = await connectAll(stage);
      for (const [name, { command, framesMax }] of Object.entries(FORMS)) {
        const before = count.frames;
        for (let round = 0; round < ROUNDS; round++) {
          const [channel, client] = [stage.unique('reply'), stage.random.pick(clients)];
          await client.call('SSUBSCRIBE', channel);
          t.is((await stage.random.pick(publishers).call(...command(channel))).value, 1);
          await stage.until(() => inbox.pop() === 'reply');
          await client.call('SUNSUBSCRIBE', channel);
        }
        const frames = (count.frames - before) / ROUNDS;
        t.log(`${name}: ${frames} frames`);
        t.true(frames <= framesMax, name);
      }
    });
  });
}

test.serial('pipelined messages to new channels share their lookups and keep their order', async (t) => {
  const count = countFrames(t);
  await onHealthyCluster(5, 1, async (stage) => {
    const { clients, inbox } = await subscribers(stage);
    const [publisher] = await connectAll(stage);
    const channels = Array.from({ length: ROUNDS }, (_, at) => `reply${at}`);
    for (const channel of channels) await clients[1].call('SSUBSCRIBE', channel);
    const before = count.frames;
    const replies = await publisher.pipeline(channels.map((channel) => ['SPUBLISH', channel, channel]));
    await stage.until(() => inbox.length === ROUNDS);
    t.true(replies.every(({ value }) => value === 1));
    t.deepEqual(inbox, channels);
    t.true(count.frames - before < ROUNDS);
  });
});

test.serial('a script counts the subscribers of many channels, even if it names others in each run', async (t) => {
  await onHealthyCluster(5, 1, async (stage) => {
    const { clients, inbox } = await subscribers(stage);
    const [publisher] = await connectAll(stage);
    for (let at = 1; at <= ROUNDS; at++) await stage.random.pick(clients).call('SSUBSCRIBE', `user${at}`);
    const fanOut = "local sum = 0 for at = 1, ARGV[1] do sum = sum + redis.call('spublish', 'user' .. at, at) end";
    t.is((await publisher.call('EVAL', `${fanOut} return sum`, 0, ROUNDS)).value, ROUNDS);
    await stage.until(() => inbox.length >= ROUNDS);
    t.is(new Set(inbox).size, inbox.length);
    const timed = "for at = 1, 50 do redis.call('spublish', redis.call('time')[2] .. at, '') end";
    t.is((await publisher.call('EVAL', `${timed} return redis.call('spublish', 'all', '')`, 0)).value, 5);
  });
});

test.serial('a transaction that needs subscriber counts runs its commands once', async (t) => {
  await onHealthyCluster(5, 1, async (stage) => {
    const { clients, inbox } = await subscribers(stage);
    const [publisher] = await connectAll(stage);
    for (let round = 0; round < 10; round++) {
      const [first, second, key] = ['first', 'second', 'key'].map((name) => stage.unique(name));
      for (const channel of [first, second]) await stage.random.pick(clients).call('SSUBSCRIBE', channel);
      await publisher.call('CONFIG', 'RESETSTAT');
      await publisher.call('ACL', 'SETUSER', 'gone');
      const { value } = await publisher.multi([
        ['SPUBLISH', first, 'a'],
        ['INCR', key],
        ['ACL', 'DELUSER', 'gone'],
        ['PUBSUB', 'SHARDNUMSUB', second, 'all'],
        ['PUBSUB', 'SHARDCHANNELS', first],
        ['SPUBLISH', second, 'b'],
      ]);
      t.deepEqual(value, [1, 1, 1, [second, 1, 'all', 5], [first], 1]);
      t.regex(`${(await publisher.call('INFO', 'commandstats')).value}`, /cmdstat_spublish:calls=2,/);
      await stage.until(() => inbox.length >= 2);
      t.deepEqual(inbox.splice(0).toSorted(), ['a', 'b']);
    }
  });
});

test.serial('a script that reruns for its counts logs each ACL denial once', async (t) => {
  await onHealthyCluster(5, 1, async (stage) => {
    await subscribers(stage);
    const [client] = await connectAll(stage);
    await client.call('ACL', 'SETUSER', 'user', 'on', '>secret', '&reply*', '+@all');
    await client.call('AUTH', 'user', 'secret');
    const script =
      "redis.pcall('spublish', 'denied', '') for at = 1, 20 do redis.call('spublish', 'reply' .. at, '') end";
    t.is((await client.call('EVAL', script, 0)).outcome, 'ok');
    t.deepEqual([(await client.call('ACL', 'LOG')).value].flat(2).slice(0, 2), ['count', 1]);
  });
});

test.serial('SHARDCHANNELS lists more channels than fit in one response', async (t) => {
  await onHealthyCluster(3, 1, async (stage) => {
    const [first, second] = await connectAll(stage);
    const channels = Array.from({ length: 14 }, (_, at) => `${at}`.padEnd(PAGE_BYTES_MAX / 12, '.'));
    for (const channel of channels) await first.call('SSUBSCRIBE', channel);
    const { value } = await second.call('PUBSUB', 'SHARDCHANNELS', '1?.*');
    const numbers = [value].flat().map((name) => Number.parseInt(`${name}`, 10));
    t.deepEqual(numbers.toSorted(), [1, 10, 11, 12, 13]);
    t.is([(await second.call('PUBSUB', 'SHARDCHANNELS')).value].flat().length, channels.length);
  });
});
