/** The expected sizes and bits are those of RedisBloom 8.8. */
import { setTimeout } from 'node:timers/promises';
import test from 'ava';
import * as fc from 'fast-check';
import { Redis } from 'ioredis';
import { ModuleWriter } from '../../../../../server/datatypes/rdb/module-parts.js';
import { appendFooter, stripFooter } from '../../../../../server/datatypes/rdb/payload.js';
import { PayloadWriter } from '../../../../../server/datatypes/rdb/payload-writer.js';
import { SparseString } from '../../../../../server/datatypes/rdb/sparse-string.js';
import { encodeHeader } from '../../../../../server/types/bloom/chunk-header.js';
import { DEFAULT_RESERVATION, firstShape } from '../../../../../server/types/bloom/layer.js';
import { LiveServer } from '../../commands/live-server.js';

const servers = await LiveServer.startCluster(4, { n: 3, r: 2, w: 2, loginDelayMaxMs: 0 });
const clients = servers.map(({ port }) => new Redis(port, '127.0.0.1', { protocol: 2 }));
let turn = 0;

test.after.always(async () => {
  for (const client of clients) client.disconnect();
  await Promise.all(servers.map((server) => server.stop()));
});

type Word = string | number | Buffer;
type Chunk = [iterator: number, bytes: Buffer];

const next = (): Redis => clients[turn++ % clients.length];
const messageOf = ({ message }: Error): string => message;
const call = (name: string, ...words: Word[]): Promise<unknown> =>
  next()
    .call(name, ...words)
    .catch(messageOf);
const dump = async (key: string): Promise<Buffer> => (await next().callBuffer('DUMP', key)) as Buffer;
const items = (count: number): string[] => Array.from({ length: count }, (_, at) => `n${at}`);

/** Until the nodes of a new cluster have caught up, an addition counts double, as in a network partition. */
async function countsDouble(key: string): Promise<boolean> {
  await call('DEL', key);
  await call('BF.INSERT', key, 'CAPACITY', 2, 'ITEMS', 'a', 'b');
  return String(await call('BF.INFO', key, 'FILTERS')) !== '1';
}

test.before(async () => {
  while ((await Promise.all(items(40).map(countsDouble))).includes(true)) await setTimeout(20);
});

async function chunksOf(key: string): Promise<Chunk[]> {
  const chunks: Chunk[] = [];
  for (;;) {
    const chunk = (await next().callBuffer('BF.SCANDUMP', key, chunks.at(-1)?.[0] ?? 0)) as Chunk;
    if (chunk[0] === 0) return chunks;
    chunks.push(chunk);
  }
}

async function areEqual(a: string, b: string): Promise<boolean> {
  const [one, other] = [await chunksOf(a), await chunksOf(b)].map((all) =>
    Buffer.concat(all.map(([, bytes]) => bytes)),
  );
  return one.equals(other);
}

test.serial('a filter has the sizes and bits of RedisBloom', async (t) => {
  t.deepEqual(await call('BF.INSERT', 'two', 'CAPACITY', 3, 'ITEMS', ...'abcde'), [1, 1, 1, 1, 1]);
  t.deepEqual(
    (await chunksOf('two')).slice(1).map(([at, bytes]) => `${at} ${bytes.toString('hex')}`),
    ['9 3a44208e10d20921', '25 00098000c000280018900088000c000a'],
  );
  t.is(await call('BF.RESERVE', 'huge', 0.01, 76_000_000), 'OK');
  t.is(
    String(await call('BF.INFO', 'huge')),
    'Capacity,76000000,Size,104763760,Number of filters,1,Number of items inserted,0,Expansion rate,2',
  );
  t.is(await call('TYPE', 'huge'), 'MBbloom--');
});

test.serial('lookups treat a key of another type as empty, and other commands refuse it', async (t) => {
  await call('SET', 'text', 'v');
  t.is(await call('BF.EXISTS', 'text', 'a'), 0);
  t.deepEqual(await call('BF.MEXISTS', 'text', 'a', 'b'), [0, 0]);
  t.regex(String(await call('BF.ADD', 'text', 'a')), /^WRONGTYPE/);
});

test.serial('bad arguments and sizes that cannot fit create nothing', async (t) => {
  for (const [line, error] of [
    ['BF.RESERVE bad 1 10', /^ERR error rate must be in the range/],
    ['BF.RESERVE bad 0.1 0', /^ERR capacity must be in the range/],
    ['BF.RESERVE bad 0.1 5 EXPANSION 2 NONSCALING', /^Nonscaling filters cannot expand/],
    ['BF.RESERVE bad 1e-300 1073741824', /^ERR could not create filter: it would have a layer of \d+ bytes/],
    ['BF.RESERVE bad 5e-324 1', /^ERR could not create filter: it would have an error rate of 0/],
    ['BF.INSERT bad CAPACITY 5 ITEMS', /^ERR wrong number of arguments/],
    ['BF.INSERT bad NOCREATE ITEMS a', /^ERR not found/],
  ] as const) {
    const [name, ...words] = line.split(' ');
    t.regex(String(await call(name, ...words)), error);
  }
  t.is(await call('EXISTS', 'bad'), 0);
});

test.serial('a filter is full once its next layer cannot fit', async (t) => {
  await call('BF.RESERVE', 'steep', 1e-9, 20_000, 'EXPANSION', 32_768);
  await call('BF.MADD', 'steep', ...items(20_000));
  t.regex(String(await call('BF.ADD', 'steep', 'more')), /^ERR the filter is full: growing would give it a layer of/);
  t.is(await call('BF.CARD', 'steep'), 20_000);
});

for (const [name, capacity, count] of [
  ['small layers', 10, 200],
  ['large layers', 5_000, 20_000],
  ['a sparse layer of several chunks', 13_000_000, 300],
] as const) {
  test.serial(`chunks, payloads and copies reproduce ${name}`, async (t) => {
    await call('DEL', 'from', 'loaded', 'restored', 'copied');
    await call('BF.INSERT', 'from', 'CAPACITY', capacity, 'ITEMS', ...items(count));
    for (const chunk of await chunksOf('from')) t.is(await call('BF.LOADCHUNK', 'loaded', ...chunk), 'OK');
    t.is(await call('RESTORE', 'restored', 0, await dump('from')), 'OK');
    t.is(await call('COPY', 'from', 'copied'), 1);
    for (const key of ['loaded', 'restored', 'copied']) {
      t.true(await areEqual('from', key), key);
      t.false(((await call('BF.MEXISTS', key, ...items(count))) as number[]).includes(0), key);
    }
  });
}

test.serial('a chunk that does not fit changes nothing', async (t) => {
  await call('BF.ADD', 'kept', 'a');
  const before = await chunksOf('kept');
  const ones = (length: number): Buffer => Buffer.alloc(length, 0xff);
  t.is(await call('BF.LOADCHUNK', 'kept', 146, ones(145)), 'ERR invalid chunk - Too big for current filter');
  t.is(await call('BF.LOADCHUNK', 'kept', 146, ones(1)), 'ERR invalid offset - no link found');
  t.is(await call('BF.LOADCHUNK', 'kept', -1, ones(1)), 'ERR received bad data');
  t.regex(String(await call('BF.LOADCHUNK', 'kept', 1, ones(2 ** 24 + 1))), /^ERR chunk is 16777217 bytes long/);
  t.deepEqual(await chunksOf('kept'), before);
});

test.serial('a damaged header or payload is refused, or gives a filter that works', async (t) => {
  await call('BF.INSERT', 'sound', 'CAPACITY', 2, 'ITEMS', ...'abcde');
  const [[, header]] = await chunksOf('sound');
  const body = stripFooter(await dump('sound'))?.bytes ?? Buffer.alloc(0);
  await fc.assert(
    fc.property(fc.boolean(), fc.nat(), fc.nat(255), async (isHeader, at, byte) => {
      const damaged = Buffer.from(isHeader ? header : body);
      damaged[1 + (at % (damaged.length - 1))] = byte;
      await call('DEL', 'damaged');
      const reply = await (isHeader
        ? call('BF.LOADCHUNK', 'damaged', 1, damaged)
        : call('RESTORE', 'damaged', 0, appendFooter([damaged])));
      if (reply !== 'OK') return void t.is(await call('EXISTS', 'damaged'), 0, String(reply));
      await call('BF.ADD', 'damaged', 'new');
      t.is(await call('BF.EXISTS', 'damaged', 'new'), 1);
      t.is(await call('RESTORE', 'damaged', 0, await dump('damaged'), 'REPLACE'), 'OK');
    }),
  );
});

test.serial('a command whose items select too many pages is refused, and changes nothing', async (t) => {
  const refusal = 'ERR too many items for a filter of this size: send at most 262 in one command';
  await call('BF.RESERVE', 'wide', '1e-300', 10_000_000);
  for (const name of ['BF.MADD', 'BF.MEXISTS']) t.is(await call(name, 'wide', ...items(263)), refusal);
  t.is(await call('BF.CARD', 'wide'), 0);
  const growing = ['CAPACITY', 100, 'ERROR', '1e-300', 'EXPANSION', 32_768, 'ITEMS', ...items(1_000)];
  t.regex(String(await call('BF.INSERT', 'growing', ...growing)), /^ERR too many items/);
  t.is(await call('EXISTS', 'growing'), 0);
});

test.serial('a header or payload is refused if a single item would be too much work', async (t) => {
  const shape = firstShape({ ...DEFAULT_RESERVATION, errorRate: 1e-300 });
  for (const [count, bits, refusal] of [
    [300, 2 ** 23, /one item selects more than 268435456 bytes$/],
    [2_000, 64, /more than 1048576 hash functions$/],
  ] as const) {
    const layers = Array.from({ length: count }, (_, at) => ({ ...shape, capacity: at + 1, bits, items: 0 }));
    t.regex(String(await call('BF.LOADCHUNK', 'deep', 1, encodeHeader({ ...DEFAULT_RESERVATION, layers }))), refusal);
    const to = new ModuleWriter(new PayloadWriter());
    to.begin({ name: 'MBbloom--', version: 4 });
    for (const field of [0, count, 5, 2]) to.unsigned(field);
    for (const { capacity, errorRate, hashes, bitsPerItem } of layers) {
      to.unsigned(capacity);
      to.double(errorRate);
      to.unsigned(hashes);
      to.double(bitsPerItem);
      for (const field of [bits, 0]) to.unsigned(field);
      const zeros = new SparseString();
      zeros.begin(to, bits / 8);
      zeros.end(to);
      to.unsigned(0);
    }
    to.end();
    t.regex(String(await call('RESTORE', 'deep', 0, appendFooter(to.payload.pieces))), refusal);
    t.is(await call('EXISTS', 'deep'), 0);
  }
});
