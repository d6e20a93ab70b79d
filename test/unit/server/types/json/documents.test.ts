/** A JSON document is one more data type: it works with everything that keys work with. */
import { setTimeout as pause } from 'node:timers/promises';
import test, { type ExecutionContext } from 'ava';
import * as fc from 'fast-check';
import { Redis } from 'ioredis';
import { TextParser } from '../../../../../server/types/json/text-parser.js';
import { byMode } from '../../../../run-mode.js';
import { stubMethod } from '../../../../simulation/fixtures/stub-method.js';
import { LiveServer } from '../../commands/live-server.js';
import { cartwheel, startFixture } from '../../migration/import-export/fixture.js';

async function connect(t: ExecutionContext, count = 1, options: Record<string, unknown> = {}): Promise<Redis[]> {
  const nodes =
    count === 1
      ? [await LiveServer.start(options)]
      : await LiveServer.startCluster(count, options, { smallElementsMax: 4 });
  const clients = nodes.map(({ port }) => new Redis(port));
  t.teardown(async () => {
    for (const client of clients) client.disconnect();
    await Promise.all(nodes.map((node) => node.stop()));
  });
  return clients;
}

type Plain = number | string | Plain[] | { [name: string]: Plain };
type Place = readonly [path: string, parent: Record<string, Plain>, step: string];

function* placesIn(parent: Plain, path: string): Generator<Place> {
  for (const [step, child] of typeof parent === 'object' ? Object.entries(parent) : []) {
    const inner = Array.isArray(parent) ? `${path}[${step}]` : `${path}.${step}`;
    yield [inner, parent as Record<string, Plain>, step];
    yield* placesIn(child, inner);
  }
}

/** Applies a write to a plain value, and returns its command. */
function write([path, parent, step]: Place, dice: number, value: Plain): string[] {
  const [old, text] = [parent[step], JSON.stringify(value)];
  if (dice % 7 === 0) {
    if (Array.isArray(parent)) parent.splice(Number(step), 1);
    else delete parent[step];
    return ['JSON.DEL', path];
  }
  if (dice % 7 === 1 || typeof old === 'string') {
    parent[step] = value;
    return ['JSON.SET', path, text];
  }
  if (typeof old === 'number') {
    parent[step] = old + dice / 10;
    return ['JSON.NUMINCRBY', path, `${dice / 10}`];
  }
  if (!Array.isArray(old)) {
    old['abc'[dice % 3]] = value;
    return ['JSON.SET', `${path}.${'abc'[dice % 3]}`, text];
  }
  if (dice % 7 === 2) {
    parent[step] = old.slice(1, 4);
    return ['JSON.ARRTRIM', path, '1', '3'];
  }
  const at = dice % (old.length + 1);
  old.splice(at, 0, value, 'next');
  return ['JSON.ARRINSERT', path, `${at}`, text, '"next"'];
}

test.serial(
  'random writes through five nodes give the document of one server, also after failed commands',
  async (t) => {
    const clients = await connect(t, 5);
    const { plain } = fc.letrec<{ plain: Plain }>((tie) => ({
      plain: fc.oneof(
        { maxDepth: 2 },
        fc.nat(99),
        fc.constantFrom('s', 'é"'),
        fc.array(tie('plain'), { maxLength: 4, size: 'max' }),
        fc.dictionary(fc.constantFrom('a', 'b', 'c'), tie('plain'), { maxKeys: 10, size: 'max' }),
      ),
    }));
    const steps = fc.array(fc.tuple(fc.nat(), fc.nat(200), plain), { minLength: 20, maxLength: 60 });
    const tooDeep = `{"a":{"b":null},"z":${'['.repeat(126)}${']'.repeat(126)}}`;
    const run = fc.property(steps, async (all) => {
      const model: Plain = { a: { b: [1, { c: 2 }, 3], c: [] }, keep: 'x' };
      await clients[0].call('JSON.SET', 'd', '$', JSON.stringify(model));
      for (const [choice, dice, value] of all) {
        const client = clients[choice % clients.length];
        const places = [...placesIn(model, '$')].filter(([path]) => path !== '$.keep');
        if (places.length === 0) break;
        const [name, ...words] = write(places[choice % places.length], dice, structuredClone(value));
        const batch = dice % 2 === 0 ? client.pipeline() : client.multi();
        if (dice % 5 === 0) batch.call('JSON.MSET', 'd', '$..c', '0', 'd', '$.keep.x.*', '1');
        if (dice % 11 === 0)
          batch.call('JSON.SET', 'd', '$.keep', `[${tooDeep}]`).call('JSON.SET', 'd', '$..*', tooDeep);
        if (dice % 13 === 0) batch.rename('d', 'other').rename('other', 'd');
        const replies = await batch
          .call(name, 'd', ...words)
          .call('JSON.GET', 'd')
          .exec();
        t.is(JSON.stringify(JSON.parse(`${replies?.at(-1)?.[1]}`)), JSON.stringify(model));
      }
      t.is(JSON.stringify(JSON.parse(`${await clients[4].call('JSON.GET', 'd')}`)), JSON.stringify(model));
    });
    await fc.assert(run, { numRuns: byMode(15, 100) });
  },
);

test.serial('a document has a type, a TTL, a dump and events, and works in scripts and strict keyspaces', async (t) => {
  const [client, other] = await connect(t, 3, { keyspace: 'strict: strict=yes' });
  await client.config('SET', 'notify-keyspace-events', 'Ed');
  const events: string[] = [];
  await other
    .on('pmessage', (_pattern, channel, key) => events.push(`${channel.split(':')[1]} ${key}`))
    .psubscribe('__keyevent*');
  for (const key of ['d', 'strict:d']) {
    await client.call('JSON.SET', key, '$', '{"n":1.0,"l":[]}');
    await client.expire(key, 900);
    await client.call('JSON.ARRAPPEND', key, '$.l', ...Array.from({ length: 600 }, (_, at) => `${at}`));
    await client.call('JSON.ARRTRIM', key, '$.l', 0, 1);
    t.is(await client.eval("return redis.call('JSON.NUMINCRBY', KEYS[1], 'n', 1)", 1, key), '2.0');
    await t.throwsAsync(client.call('JSON.MSET', key, '$.n', 5, key, '$.n', 'x'));
    await client.restore(`${key}2`, 0, (await client.dumpBuffer(key)) ?? '');
    t.is(await client.call('JSON.GET', `${key}2`), '{"n":2.0,"l":[0,1]}');
    t.true((await client.ttl(key)) > 800);
    t.is(await client.type(key), 'ReJSON-RL');
    await t.throwsAsync(client.hget(key, 'n'), { message: /^WRONGTYPE/ });
    await client.call('JSON.DEL', `${key}2`);
  }
  t.deepEqual((await client.scan(0, 'COUNT', 100_000, 'TYPE', 'ReJSON-RL'))[1].sort(), ['d', 'strict:d']);
  while (events.length < 10) await pause(10);
  t.deepEqual(events.filter((event) => !event.includes('strict')).sort(), [
    'json.arrappend d',
    'json.arrtrim d',
    'json.del d2',
    'json.numincrby d',
    'json.set d',
  ]);
});

test.serial('JSON has its ACL category, its module entry, and tracking', async (t) => {
  const live = await LiveServer.start();
  t.teardown(() => live.stop());
  const [client, writer] = [await live.connect(), await live.connect()];
  t.regex(await client.ask('MODULE LIST\r\nINFO modules'), /ReJSON\r\n.*:80800\r\n.*module:name=ReJSON,ver=80800/s);
  await writer.ask('JSON.SET d $ [1]\r\nACL SETUSER reader on nopass ~d +@json -@write +@connection');
  t.regex(await client.ask('HELLO 3 AUTH reader any'), /ReJSON/);
  t.regex(await client.ask('JSON.DEL d\r\nJSON.MGET d e $\r\nGET d'), /^(-NOPERM.*\r\n){3}$/);
  t.is(await client.ask('CLIENT TRACKING ON\r\nJSON.ARRLEN d'), '+OK\r\n:1\r\n');
  await writer.ask('JSON.ARRPOP d');
  t.regex(await client.ask('JSON.ARRLEN d'), /invalidate\r\n\*1\r\n\$1\r\nd\r\n/);
});

test.serial('excessive nesting, size and work are refused, and change nothing', async (t) => {
  const [client] = await connect(t, 1, { valueMaxLen: 100_000 });
  const nested = (depth: number, inner = ''): string => '['.repeat(depth) + inner + ']'.repeat(depth);
  const text = `{"deep":${nested(126)},"text":"${'a'.repeat(50_000)}","many":[${Array(5_000).fill(1)}]}`;
  await client.call('JSON.SET', 'd', '$', text);
  for (const [message, name, ...words] of [
    [/recursion limit/, 'JSON.SET', '$', nested(40_000)],
    [/recursion limit/, 'JSON.SET', '$.many[0]', nested(126)],
    [/recursion limit/, 'JSON.ARRAPPEND', '$.deep..*', '[]'],
    [/value-max-len/, 'JSON.STRAPPEND', '$.text', `"${'b'.repeat(50_000)}"`],
    [/too much work/, 'JSON.SET', '$.many[*]', `"${'b'.repeat(50_000)}"`],
    [/too much work/, 'JSON.GET', '$..*..*..*..*..*'],
    [/too much work/, 'JSON.GET', `$[${Array(5_000).fill('"text"')}]`],
    [/too much work/, 'JSON.RESP', `$[${Array(5_000).fill('"many"')}]`],
    [/too much work/, 'JSON.GET', 'INDENT', ' '.repeat(50_000)],
    [/too much work/, 'JSON.DEL', '$.many[?($.many[*]>$.many[*])]'],
    [/too much work/, 'JSON.ARRINSERT', `$[${Array(5_000).fill('"many"')}]`, '0', '1'],
    [
      /too much work/,
      'JSON.GET',
      'INDENT',
      ' '.repeat(1_000_000),
      ...Array(20)
        .fill(['SPACE', ' '.repeat(1_000_000)])
        .flat(),
    ],
    [/too much work/, 'JSON.GET', `$[${Array(5_000).fill('"deep"')}]`],
    [/too much work/, 'JSON.GET', '$[?(@=~"(.....){1000}[^a]")]'],
    [/too much work/, 'JSON.GET', `$[?(@=~"(${'a?'.repeat(100)}){1000}")]`],
    [/too much work/, 'JSON.DEL', '$.many[?($.text=~"(a+)+[bc]")]'],
    [/too much work/, 'JSON.GET', ...Array.from({ length: 50 }, (_, at) => `$[?(@=~"a{${300 + at}}[bc]")]`)],
    [/nested filters/, 'JSON.GET', `$[?${'('.repeat(10_000)}`],
  ] as const) {
    await t.throwsAsync(client.call(name, 'd', ...words), { message }, `${name} ${words[0].slice(0, 40)}`);
    t.is(await client.call('JSON.GET', 'd'), text);
  }
});

test.serial('a document without concurrent writes may grow item by item up to value-max-len', async (t) => {
  const [client] = await connect(t, 1, { valueMaxLen: 4_000 });
  await client.call('JSON.SET', 'd', '$', '[]');
  const replies = await client
    .pipeline(Array.from({ length: 2_000 }, () => ['call', 'JSON.ARRAPPEND', 'd', '$', '1']))
    .exec();
  t.is(
    replies?.findIndex(([error]) => error !== null),
    1_999,
  );
  t.true(Number(await client.call('JSON.DEBUG', 'MEMORY', 'd')) <= 8_000);
});

test.serial('a document that a merge has made longer than value-max-len is restored, and can shrink', async (t) => {
  const [[source], [target]] = [await connect(t), await connect(t, 1, { valueMaxLen: 1_000 })];
  await source.call('JSON.SET', 'd', '$', JSON.stringify(['a'.repeat(900), 'b'.repeat(900), 'c']));
  await target.restore('d', 0, (await source.dumpBuffer('d')) ?? '');
  await t.throwsAsync(target.call('JSON.ARRAPPEND', 'd', '$', '1'), { message: /value-max-len/ });
  t.is(await target.call('JSON.ARRPOP', 'd'), '"c"');
});

test.serial('a removed value is erased from what is stored', async (t) => {
  const [client] = await connect(t);
  await client.call('JSON.SET', 'd', '$', `{"${'n'.repeat(1_000)}":1,"a":["${'s'.repeat(1_000)}",2]}`);
  await client.call('JSON.DEL', 'd', '$.a[0]');
  await client.call('JSON.DEL', 'd', 'n'.repeat(1_000));
  t.true(Number(await client.memory('USAGE', 'd')) < 500);
});

test.serial('documents are exported, imported and verified, whatever their member order', async (t) => {
  const [source, [target]] = [await startFixture(t), await connect(t, 3)];
  const port = `${target.options.port}`;
  const large = JSON.stringify({ text: 'x'.repeat(900_000) });
  await source.ask('JSON.MSET', 'd', '$', '{"a":[1,1.0],"b":2}', 'large', '$', large, 'number', '$', '12');
  await source.ask('JSON.NUMINCRBY', 'd', 'b', 1);
  t.regex((await cartwheel('export', source.file, '-p', source.port)).text, /JSON documents, .*: 3\n/);
  await target.call('JSON.SET', 'd', '$', '{"b":3,"a":[1,1.0]}');
  t.like(await cartwheel('import', source.file, '-p', port), { code: 0 });
  t.deepEqual(await target.call('JSON.MGET', 'large', 'number', '.'), [large, '12']);
  const verify = () => cartwheel('verify', `redis://127.0.0.1:${source.port}`, '-p', port);
  const same = await verify();
  t.is(same.code, 0, same.text);
  await target.call('JSON.SET', 'd', 'a[1]', 1);
  t.regex((await verify()).text, /value at \$\["a"\]\[1\]: "1.0" at the source, "1" in the cluster/);
  t.like(await cartwheel('import', source.file, '-p', port), { code: 1 });
});

test.serial('ordinary filters search a large document', async (t) => {
  const [client] = await connect(t);
  const users = Array.from({ length: 10_000 }, (_, id) => ({ id, mail: `zoë.last${id}@example.com` }));
  await client.call('JSON.SET', 'd', '$', JSON.stringify({ users, wanted: users.slice(0, 500).map(({ id }) => id) }));
  for (const [filter, count] of [
    ['@.mail =~ "^[\\w.]{1,64}@[a-z0-9.]{1,63}$"', 10_000],
    ['@.mail =~ "(?i)\\bZOË\\b"', 10_000],
    ['@.id == $.wanted[*]', 500],
  ] as const)
    t.is(JSON.parse(`${await client.call('JSON.GET', 'd', `$.users[?(${filter})].id`)}`).length, count, filter);
});

test.serial('every node parses a document once for all its reads, and shows each change', async (t) => {
  const clients = await connect(t, 5);
  const { whole } = TextParser.prototype;
  let parsed = 0;
  stubMethod(t, TextParser.prototype, 'whole', function (this: TextParser) {
    const value = whole.call(this);
    parsed += Number(JSON.stringify(value, (_, each) => (typeof each === 'bigint' ? 0 : each)).length > 5_000);
    return value;
  });
  await clients[0].call('JSON.SET', 'd', '$', JSON.stringify({ version: 0, items: Array(5_000).fill('item') }));
  for (let version = 1; version <= 5; version++) {
    await clients[version % 5].call('JSON.SET', 'd', '$.version', version);
    parsed = 0;
    for (let round = 0; round < 10; round++) {
      for (const client of clients) {
        t.is(await client.call('JSON.GET', 'd', 'version'), `${version}`);
        t.is(JSON.parse(`${await client.call('JSON.GET', 'd')}`).version, version);
      }
    }
    t.true(parsed <= clients.length, `${parsed} times`);
  }
  await clients[0].del('d');
  for (const client of clients) t.is(await client.call('JSON.GET', 'd', 'version'), null);
});

test.serial('a small document stays small, whatever was removed from it or inserted into it', async (t) => {
  const [client] = await connect(t);
  const expectSmall = async (value: unknown) => {
    t.is(await client.call('JSON.GET', 'd'), JSON.stringify(value));
    t.true(Number(await client.call('JSON.DEBUG', 'MEMORY', 'd')) < 8_192);
  };
  const members = Object.fromEntries(Array.from({ length: 5_000 }, (_, at) => [`m${at}`, at]));
  await client.call('JSON.SET', 'd', '$', JSON.stringify({ n: 1, l: Array(20_000).fill(3), o: { members } }));
  await client.call('JSON.NUMINCRBY', 'd', 'n', 1);
  await client.call('JSON.ARRTRIM', 'd', 'l', -2, -1);
  await client.call('JSON.DEL', 'd', '$.o.members[?(@>0)]');
  await expectSmall({ n: 2, l: [3, 3], o: { members: { m0: 0 } } });
  const items = [...Array(10).keys()];
  await client.call('JSON.SET', 'd', '$', JSON.stringify(items));
  const batch = client.pipeline();
  for (let at = 0; at < 3_000; at++) {
    batch.call('JSON.ARRINSERT', 'd', '$', 5, at).call('JSON.ARRPOP', 'd', '$', at % 2 ? 0 : -1);
    items.splice(5, 0, at);
    items.splice(at % 2 ? 0 : -1, 1);
  }
  await batch.exec();
  await expectSmall(items);
});

test.serial('a cluster drops the holes of a container when its last original child goes', async (t) => {
  const [client, other] = await connect(t, 5);
  const members = Object.fromEntries(Array.from({ length: 5_000 }, (_, at) => [`m${at}`, at]));
  await client.call('JSON.SET', 'd', '$', JSON.stringify({ l: Array(20_000).fill(3), members }));
  await other.call('JSON.ARRAPPEND', 'd', 'l', 4);
  await client.call('JSON.ARRTRIM', 'd', 'l', -2, -1);
  await other.call('JSON.CLEAR', 'd', 'members');
  await client.call('JSON.ARRPOP', 'd', 'l', 0);
  await other.call('JSON.ARRINSERT', 'd', 'l', 0, 5);
  t.is(await client.call('JSON.GET', 'd'), '{"l":[5,4],"members":{}}');
  t.true(Number(await client.call('JSON.DEBUG', 'MEMORY', 'd')) < 1_000);
});
