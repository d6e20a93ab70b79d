/** The `CMS.*` commands on three nodes, against plain arrays of counters. */
import anyTest, { type ExecutionContext, type TestFn } from 'ava';
import { Redis } from 'ioredis';
import { appendFooter } from '../../../../../server/datatypes/rdb/payload.js';
import { murmur2 } from '../../../../../server/types/count-min/murmur2.js';
import { byMode, SEED } from '../../../../run-mode.js';
import { Prng } from '../../../../simulation/world/prng.js';
import { LiveServer } from '../../commands/live-server.js';

const test = anyTest as TestFn<{ servers: LiveServer[]; clients: Redis[] }>;
const COUNT_MAX = 2 ** 32 - 1;

type Words = [name: string, ...args: (string | number | Buffer)[]];

test.before(async (t) => {
  const servers = await LiveServer.startCluster(3, {}, { smallElementsMax: 32 });
  t.context = { servers, clients: servers.map(({ port }) => new Redis(port, '127.0.0.1', { protocol: 2 })) };
});

test.after.always(async ({ context: { servers, clients } }) => {
  for (const client of clients) client.disconnect();
  await Promise.all(servers.map((server) => server.stop()));
});

function plain(reply: unknown): unknown {
  return Array.isArray(reply) ? reply.map(plain) : reply instanceof Error ? reply.message : reply;
}

function ask(client: Redis, ...words: Words): Promise<unknown> {
  return client.call(...words).then(plain, plain);
}

async function expectErrors(t: ExecutionContext, client: Redis, cases: Readonly<Record<string, RegExp>>) {
  for (const [line, error] of Object.entries(cases))
    t.regex(String(await ask(client, ...(line.split(' ') as Words))), error, line);
}

class Model {
  total = 0;
  cells: number[];

  constructor(
    readonly width: number,
    readonly depth: number,
  ) {
    this.cells = new Array(width * depth).fill(0);
  }

  add(item: string, by: number): number {
    this.total += by;
    const counts = Array.from({ length: this.depth }, (_, row) => {
      const at = row * this.width + (murmur2(Buffer.from(item), row) % this.width);
      this.cells[at] = Math.min(this.cells[at] + by, COUNT_MAX);
      return this.cells[at];
    });
    return Math.min(...counts);
  }

  assign(sources: readonly Model[], weights: readonly number[]): string {
    const sum = (of: (source: Model) => number) => sources.reduce((all, each, at) => all + of(each) * weights[at], 0);
    const [total, cells] = [sum((each) => each.total), this.cells.map((_, at) => sum((each) => each.cells[at]))];
    if (total < 0 || cells.some((count) => count < 0 || count > COUNT_MAX)) return 'CMS: MERGE overflow';
    Object.assign(this, { total, cells });
    return 'OK';
  }
}

for (const [width, depth, itemsMax, steps] of [
  [7, 3, 4, byMode(200, 10_000)],
  [400, 4, 60, byMode(60, 1_000)],
]) {
  test.serial(`random commands on sketches of ${width * depth} cells reply as arrays of counters do`, async (t) => {
    const { clients } = t.context;
    const random = new Prng(SEED);
    const keys = ['a', 'b', 'c', 'd'].map((name) => `${name}${width}`);
    const models = new Map(keys.map((key) => [key, new Model(width, depth)]));
    const modelOf = (key: string): Model => models.get(key) as Model;
    const items = () => Array.from({ length: 1 + random.below(itemsMax) }, () => `item ${random.below(40 * itemsMax)}`);
    const actions = {
      increment(key: string): [Words, unknown] {
        const pairs = items().map(
          (item) => [item, random.below(60 * itemsMax) === 0 ? 2 ** 32 : random.below(9)] as const,
        );
        const counts = pairs.map(([item, by]) => modelOf(key).add(item, by));
        return [
          ['CMS.INCRBY', key, ...pairs.flat()],
          counts.map((n) => (n === COUNT_MAX ? 'CMS: INCRBY overflow' : n)),
        ];
      },
      query(key: string): [Words, unknown] {
        const asked = items();
        return [['CMS.QUERY', key, ...asked], asked.map((item) => modelOf(key).add(item, 0))];
      },
      info: (key: string): [Words, unknown] => [
        ['CMS.INFO', key],
        ['width', width, 'depth', depth, 'count', modelOf(key).total],
      ],
      merge(key: string): [Words, unknown] {
        const sources = Array.from({ length: 1 + random.below(3) }, () => random.pick(keys));
        const weights = sources.map(() => random.pick([1, 1, 1, 2, 0, -1]));
        const reply = modelOf(key).assign(sources.map(modelOf), weights);
        return [['CMS.MERGE', key, sources.length, ...sources, 'WEIGHTS', ...weights], reply];
      },
    };
    const { increment, query, info, merge } = actions;
    for (const key of keys) await clients[0].call('CMS.INITBYDIM', key, width, depth);
    for (let step = 0; step < steps; step++) {
      const [client, key] = [random.pick(clients), random.pick(keys)];
      const form = random.below(12);
      if (form === 0) {
        const source = random.pick(keys.filter((other) => other !== key));
        if (random.below(2) === 0) await client.copy(source, key, 'REPLACE');
        else await client.restore(key, 0, await client.dumpBuffer(source), 'REPLACE');
        modelOf(key).assign([modelOf(source)], [1]);
        continue;
      }
      const planned = Array.from({ length: 1 + random.below(3) }, () =>
        random.pick([increment, increment, query, info, merge])(random.pick([key, random.pick(keys)])),
      );
      const batch = form < 5 ? client.multi() : client.pipeline();
      for (const [words] of planned) batch.call(...words);
      const replies = (await batch.exec())?.map(([error, reply]) => plain(error ?? reply));
      t.deepEqual(
        replies,
        planned.map(([, reply]) => reply),
        `step ${step} (TEST_SEED=${SEED})`,
      );
    }
  });
}

test.serial('invalid arguments and sizes get an error, and change nothing', async (t) => {
  const [client] = t.context.clients;
  await client.set('text', 'v');
  await client.call('CMS.INITBYDIM', 'deep', 1, 1024);
  await client.call('CMS.INITBYDIM', 'other', 2, 1024);
  await expectErrors(t, client, {
    'CMS.INITBYDIM new 0 5': /^CMS: invalid width$/,
    'CMS.INITBYDIM new 5 x': /^CMS: invalid depth$/,
    'CMS.INITBYDIM new 16000001 1': /^CMS: Insufficient memory .* at most 16000000$/,
    'CMS.INITBYDIM new 1 1025': /^CMS: Insufficient memory .* at most 1024$/,
    'CMS.INITBYDIM new 100000000000000 100000000000000': /^CMS: invalid init arguments$/,
    'CMS.INITBYPROB new 1e-16 0.5': /^CMS: Insufficient memory/,
    'CMS.INITBYPROB new 0.5 1e-300': /^CMS: invalid init arguments$/,
    'CMS.INITBYPROB new 0.5 0.999999999999': /^CMS: invalid init arguments$/,
    'CMS.INITBYPROB new nan 0.5': /^CMS: invalid overestimation value$/,
    'CMS.INITBYDIM text 0 0': /^CMS: key already exists$/,
    'CMS.INCRBY new a 1': /^CMS: key does not exist$/,
    'CMS.INCRBY deep a 1 b': /^ERR wrong number of arguments/,
    'CMS.INCRBY deep a 1 b -1': /^CMS: Number cannot be negative$/,
    [`CMS.INCRBY deep${' a 1'.repeat(257)}`]: /at most 256 items/,
    [`CMS.QUERY deep${' a'.repeat(257)}`]: /at most 256 items/,
    [`CMS.QUERY deep ${'a'.repeat(2 ** 18 + 1)}`]: /at most 262144 bytes/,
    [`CMS.INCRBY deep ${'a'.repeat(2 ** 18 + 1)} 1`]: /at most 262144 bytes/,
    'CMS.MERGE new x deep': /^CMS: key does not exist$/,
    'CMS.MERGE text 1 deep': /^WRONGTYPE/,
    'CMS.MERGE deep x deep': /^CMS: invalid numkeys$/,
    'CMS.MERGE deep -1 deep': /^CMS: Number of keys must be positive$/,
    'CMS.MERGE deep 9223372036854775807 deep': /^CMS: wrong number of keys$/,
    'CMS.MERGE deep 1 deep WEIGHTS x': /^CMS: invalid weight value$/,
    'CMS.MERGE deep 1 new': /^CMS: key does not exist$/,
    'CMS.MERGE deep 1 text': /^WRONGTYPE/,
    'CMS.MERGE deep 1 other': /^CMS: width\/depth is not equal$/,
    'CMS.NONE deep': /^ERR unknown command 'CMS.NONE', with args/,
  });
  t.is(await client.exists('new'), 0);
  t.deepEqual(await client.call('CMS.INFO', 'deep'), ['width', 1, 'depth', 1024, 'count', 0]);
});

test.serial("a payload has RedisBloom's layout, and a damaged one is refused", async (t) => {
  const [client] = t.context.clients;
  await client.call('CMS.INITBYDIM', 'tiny', 1, 2);
  await client.call('CMS.INCRBY', 'tiny', 'a', 7);
  // The type, the module's id, then opcodes with the width, depth, total and cells.
  const body = (width: string, cells: string) => Buffer.from(`078108c4a4f9360f1000${width}0202020705${cells}00`, 'hex');
  const whole = body('0201', '080700000007000000');
  t.deepEqual((await client.dumpBuffer('tiny')).subarray(0, -10), whole);
  for (const damaged of [body('0200', '00'), body('0202', '080700000007000000'), body('02807fffffff', '00')])
    t.regex(String(await ask(client, 'RESTORE', 'copy', 0, appendFooter([damaged]))), /^ERR /);
  t.is(await client.exists('copy'), 0);
  await client.restore('copy', 0, appendFooter([whole]));
  t.deepEqual(await client.call('CMS.QUERY', 'copy', 'b'), [7]);
});

test.serial(
  'the largest sketch stores only its used cells, and a merge keeps the expiry and emits no event',
  async (t) => {
    const [client, other] = t.context.clients;
    const events: string[] = [];
    const subscriber = client.duplicate().on('pmessage', (_pattern, _channel, event) => events.push(event));
    t.teardown(() => subscriber.disconnect());
    for (const each of t.context.clients) await each.config('SET', 'notify-keyspace-events', 'KAnoc');
    await subscriber.psubscribe('__keyspace@0__:sum');
    const pairs = Array.from({ length: 400 }, (_, at) => [`item ${at}`, at]).flat();
    for (const key of ['huge', 'sum']) await client.call('CMS.INITBYDIM', key, 3_200_000, 5);
    await client.call('CMS.INCRBY', 'huge', ...pairs);
    await client.pexpireat('sum', 4_102_444_800_000);
    // The destination is first small, and then large.
    for (const _ of [1, 2]) t.is(await other.call('CMS.MERGE', 'sum', 2, 'sum', 'huge'), 'OK');
    t.deepEqual(await client.call('CMS.QUERY', 'sum', 'item 399', 'none'), [798, 0]);
    t.is(await client.pexpiretime('sum'), 4_102_444_800_000);
    await other.del('sum');
    while (!events.includes('del')) await subscriber.ping();
    t.deepEqual(events.toSorted(), ['del', 'expire', 'new']);
  },
);

test.serial('permissions cover the category and all keys of a merge', async (t) => {
  const [client] = t.context.clients;
  await client.acl('SETUSER', 'counter', 'on', 'nopass', '~own:*', '%R~shared:*', '+@cms');
  await client.acl('SETUSER', 'reader', 'on', 'nopass', '~*', '+@read');
  await expectErrors(t, client, {
    'ACL DRYRUN counter CMS.MERGE own:1 2 own:2 shared:1 WEIGHTS 1 2': /^OK$/,
    'ACL DRYRUN counter CMS.MERGE own:1 2 own:2 secret': /no permissions to access the 'secret' key/,
    'ACL DRYRUN counter CMS.MERGE shared:1 1 own:2': /no permissions to access the 'shared:1' key/,
    'ACL DRYRUN reader CMS.QUERY key item': /^OK$/,
    'ACL DRYRUN reader CMS.INCRBY key item 1': /no permissions to run/,
  });
});

test.serial('commands whose cells outgrow the heap together are refused only in a transaction', async (t) => {
  const servers = await LiveServer.startCluster(2, { n: 1, r: 1, w: 1 }, { freeHeapBytes: () => 0 });
  const clients = servers.map(({ port }) => new Redis(port, '127.0.0.1', { protocol: 2 }));
  t.teardown(async () => {
    for (const client of clients) client.disconnect();
    await Promise.all(servers.map((server) => server.stop()));
  });
  await ask(clients[0], 'CMS.INITBYDIM', 'deep', 1, 1_024);
  const increments = Array.from({ length: 200 }, () => ['a', 1]).flat();
  let count = 0;
  for (const client of clients) {
    const twice = client.multi();
    for (let done = 0; done < 2; done++) twice.call('CMS.INCRBY', 'deep', ...increments);
    await t.throwsAsync(twice.exec(), { message: /do not fit in this node's heap/ });
    const pipelined = Array.from({ length: 3 }, () => ask(client, 'CMS.INCRBY', 'deep', ...increments));
    for (const reply of await Promise.all(pipelined)) {
      count += 200;
      t.is((reply as number[]).at(-1), count);
    }
  }
});
