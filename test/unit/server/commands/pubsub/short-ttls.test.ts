/** Tests the expiry events of TTLs that pass before their write is stored. */
import test, { type ExecutionContext } from 'ava';
import { Redis } from 'ioredis';
import { waitUntil } from '../../../../../scripts/harness/processes/wait.js';
import { LiveServer } from '../live-server.js';

const DEADLINE_MS = 60_000;
/** The clock is frozen in a script, so a TTL of 1 ms has passed when the script's writes are stored. */
const SLOWLY = 'redis.call(ARGV[1], KEYS[1], unpack(ARGV, 2)) for i = 1, 1e6 do end';
const SETTERS: readonly (readonly string[])[] = [
  ['HPEXPIRE', '1', 'FIELDS', '1', 'f0'],
  ['HGETEX', 'PX', '1', 'FIELDS', '1', 'f0'],
  ['HSETEX', 'PX', '1', 'FIELDS', '1', 'f0', 'v'],
];

interface Subscribed {
  /** Returns a client of the next node. */
  client(): Redis;
  /** Waits for the events of these keys, and returns the keys of all events. */
  received(keys: readonly string[]): Promise<string[]>;
}

async function subscribe(t: ExecutionContext, nodes: number, event: string): Promise<Subscribed> {
  const cluster = await LiveServer.startCluster(nodes, { notifyKeyspaceEvents: 'Ehx' });
  const [subscriber, ...clients] = [cluster[0], ...cluster].map(({ port }) => new Redis({ port }));
  t.teardown(async () => {
    for (const each of [subscriber, ...clients]) each.disconnect();
    for (const live of cluster) await live.stop();
  });
  const events: string[] = [];
  subscriber.on('message', (_channel, key: string) => events.push(key));
  await subscriber.subscribe(`__keyevent@0__:${event}`);
  let turn = 0;
  return {
    client: () => clients[turn++ % nodes],
    async received(keys) {
      const missing = (): string[] => keys.filter((key) => !events.includes(key));
      await waitUntil('the events arrive', DEADLINE_MS, () => missing().length === 0 || missing().join());
      return events.toSorted();
    },
  };
}

function fieldsOf(size: number): (string | number)[] {
  return Array.from({ length: size }, (_, at) => [`f${at}`, at]).flat();
}

/** Expires a field of the hash `end`, and returns all events. Those that were due earlier have arrived by then. */
async function allEvents({ client, received }: Subscribed): Promise<string[]> {
  await client().hset('end', ...fieldsOf(600));
  await client().call('HPEXPIRE', 'end', 2000, 'FIELDS', 1, 'f0');
  return (await received(['end'])).filter((key) => key !== 'end');
}

for (const nodes of [1, 5]) {
  test.serial(`a field with a TTL of 1 ms emits one hexpired event, with ${nodes} nodes`, async (t) => {
    const subscribed = await subscribe(t, nodes, 'hexpired');
    const { client, received } = subscribed;
    const keys: string[] = [];
    for (const size of [1, 3, 600]) {
      for (const [name, ...args] of SETTERS) {
        for (const form of ['plain', 'slow', 'rewritten']) {
          const key = `${name}-${size}-${form}`;
          keys.push(key);
          await client().hset(key, ...fieldsOf(size));
          await (form === 'plain' ? client().call(name, key, ...args) : client().eval(SLOWLY, 1, key, name, ...args));
          if (form === 'rewritten') await client().hset(key, 'other', 1);
        }
      }
    }
    await received(keys);
    // This stores a small hash again, with its expired field.
    for (const key of keys) await client().expire(key, 1000);
    t.deepEqual(await allEvents(subscribed), keys.sort());
  });

  test.serial(`a key with a TTL of 1 ms emits one expired event, with ${nodes} nodes`, async (t) => {
    const { client, received } = await subscribe(t, nodes, 'expired');
    const keys = Array.from({ length: 10 }, (_, at) => ['set', 'getex', 'small', 'large'].map((key) => key + at));
    for (const [set, getEx, small, large] of keys) {
      await client().eval(SLOWLY, 1, set, 'SET', 'v', 'PX', 1);
      await client().set(getEx, 'v');
      await client().getex(getEx, 'PX', 1);
      await client().hset(small, ...fieldsOf(3));
      await client().pexpire(small, 1);
      await client().hset(large, ...fieldsOf(600));
      await client().pexpire(large, 1);
    }
    t.deepEqual(await received(keys.flat()), keys.flat().sort());
  });
}

test.serial('the fields of a large hash that was replaced before their deadline emit no hexpired event', async (t) => {
  const subscribed = await subscribe(t, 1, 'hexpired');
  const { client } = subscribed;
  await client().hset('replaced', ...fieldsOf(600));
  await Promise.all([client().call('HPEXPIRE', 'replaced', 900, 'FIELDS', 1, 'f0'), client().set('replaced', 'v')]);
  t.deepEqual(await allEvents(subscribed), []);
});
