/**
 * Round-trips values of all types from Redis through our server with `DUMP` and `RESTORE`. Redis compares the result
 * with the original.
 */
import test, { type ExecutionContext } from 'ava';
import { Redis } from 'ioredis';
import { appendFooter } from '../../server/datatypes/rdb/payload.js';
import { encodeLength, encodeString } from '../../server/datatypes/rdb/rdb-writer.js';
import { LiveServer } from '../unit/server/commands/live-server.js';
import { RedisProcess } from './redis-process.js';

const process = await RedisProcess.start(['--enable-debug-command', 'yes']);
const live = await LiveServer.start({ loginDelayMaxMs: 0 });
const theirs = new Redis(process.port, { lazyConnect: true });
const ours = new Redis(live.port, { lazyConnect: true });

test.after.always(async () => {
  theirs.disconnect();
  ours.disconnect();
  await live.stop();
  await process.stop();
});

const long = (bytes: number): string => Array.from({ length: bytes }, (_, at) => (at * at * 7919) % 10).join('');
/** Covers every element encoding of listpacks and ziplists. */
const ELEMENTS = [
  ...['0', '12', '13', '127', '128', '-1', '-128', '-129', '4095', '4096', '-4096', '-4097', '32767', '-32769'],
  ...['8388607', '-8388609', '2147483647', '2147483648', '9223372036854775807', '-9223372036854775808'],
  ...['9223372036854775808', '007', '', 'a', 'two words', '\u0000\u00ff', long(63), long(64), 'abc'.repeat(1000)],
  ...[long(4095), long(4096), long(16_383), long(16_384), long(70_000)],
];
const numbers = (count: number, step = 1): string[] => Array.from({ length: count }, (_, at) => `${at * step - 7}`);
const pairs = (elements: readonly string[]): string[] => elements.flatMap((element, at) => [element, `${at}`]);
const scored = (elements: readonly string[]): string[] =>
  elements.flatMap((element, at) => [['inf', '-inf', '1.5', '-0', '1e300', '3'][at % 6] ?? '0', element]);

/** The expected Redis encoding, the `CONFIG SET` arguments that force it, and the command that creates `k`. */
const VALUES: readonly (readonly [encoding: string, settings: readonly string[], command: readonly string[]])[] = [
  ['raw', [], ['SET', 'k', 'abc'.repeat(1000)]],
  ['listpack', ['hash-max-listpack-value', '100000'], ['HSET', 'k', ...pairs(ELEMENTS)]],
  ['hashtable', [], ['HSET', 'k', ...pairs(ELEMENTS)]],
  ['intset', [], ['SADD', 'k', ...numbers(300)]],
  ['intset', [], ['SADD', 'k', ...numbers(300, 1000)]],
  ['intset', [], ['SADD', 'k', ...numbers(300, 1e15)]],
  ['hashtable', [], ['SADD', 'k', ...ELEMENTS]],
  ['listpack', ['zset-max-listpack-value', '100000'], ['ZADD', 'k', ...scored(ELEMENTS)]],
  ['skiplist', [], ['ZADD', 'k', ...scored(ELEMENTS)]],
  ['quicklist', [], ['RPUSH', 'k', ...ELEMENTS, ...ELEMENTS]],
  ['quicklist', ['list-compress-depth', '1'], ['RPUSH', 'k', ...ELEMENTS, ...numbers(500)]],
];

for (const [encoding, settings, command] of VALUES) {
  test.serial(
    `a Redis dump survives a round trip: ${command[0]} … ${command.at(-1)?.slice(0, 20)} as ${[encoding, ...settings].join(' ')}`,
    async (t) => {
      await theirs.flushall();
      const before = settings[0] === undefined ? [] : ((await theirs.config('GET', settings[0])) as string[]);
      if (settings.length > 0) await theirs.config('SET', ...(settings as [string, string]));
      await theirs.call(command[0] ?? '', ...command.slice(1).map((word) => Buffer.from(word, 'latin1')));
      t.is(await theirs.object('ENCODING', 'k'), encoding);
      await assertRoundTrip(t, (await theirs.dumpBuffer('k')) as Buffer);
      if (before.length > 0) await theirs.config('SET', ...(before as [string, string]));
    },
  );
}

test.serial('a list with plain quicklist nodes survives a round trip', async (t) => {
  await theirs.flushall();
  await theirs.call('DEBUG', 'QUICKLIST-PACKED-THRESHOLD', '100b');
  await theirs.rpush('k', 'a', long(500), 'b', long(5000), 'c');
  await assertRoundTrip(t, (await theirs.dumpBuffer('k')) as Buffer);
});

/** Legacy encodings that Redis 7.0 still reads. */
const OLDER: readonly (readonly [name: string, type: number, value: readonly Buffer[]])[] = [
  ['zipmap', 9, encodeString(zipmap(['f', 'v', 'long', 'x'.repeat(300), '', '1']))],
  ['list as a ziplist', 10, encodeString(ziplist(ELEMENTS))],
  ['sorted set as a ziplist', 12, encodeString(ziplist(['a', '-1.5', 'b', '2', 'c', 'inf']))],
  ['hash as a ziplist', 13, encodeString(ziplist(pairs(ELEMENTS)))],
  ['quicklist of ziplists', 14, [encodeLength(2), ...[ELEMENTS, ['z']].flatMap((each) => encodeString(ziplist(each)))]],
  [
    'sorted set with scores as text',
    3,
    [
      encodeLength(3),
      ...textScores([
        ['a', '-1.5'],
        ['b', '17'],
        ['c', undefined],
      ]),
    ],
  ],
  ['plain list', 1, [encodeLength(ELEMENTS.length), ...ELEMENTS.flatMap((element) => encodeString(bytesOf(element)))]],
];

for (const [name, type, value] of OLDER) {
  test.serial(`a payload of an older Redis is restored as Redis 7.0 does: ${name}`, async (t) => {
    await theirs.flushall();
    const payload = appendFooter([Buffer.of(type), ...value]);
    await theirs.restore('k', 0, payload);
    await assertRoundTrip(t, payload);
  });
}

test.serial('DUMP and RENAME preserve the value of incremented hash fields', async (t) => {
  await theirs.flushall();
  await ours.del('k', 'n');
  for (const client of [theirs, ours]) {
    await client.hset('n', 'f', 1);
    await client.hincrby('n', 'f', 4);
    await client.rename('n', 'k');
    await client.hincrby('k', 'f', 2);
  }
  t.is(await ours.hget('k', 'f'), '7');
  await assertRoundTrip(t, (await ours.dumpBuffer('k')) as Buffer);
});

test.serial('a list that was restored can be pushed to at both ends', async (t) => {
  await theirs.flushall();
  await theirs.rpush('k', 'b', 'c');
  await ours.restore('pushed', 0, (await theirs.dumpBuffer('k')) as Buffer);
  await ours.lpush('pushed', 'a');
  await ours.rpush('pushed', 'd');
  t.deepEqual(await ours.lrange('pushed', 0, -1), ['a', 'b', 'c', 'd']);
});

test.serial('a stream survives a round trip with its groups and pending entries', async (t) => {
  await theirs.flushall();
  for (let at = 1; at <= 250; at++) {
    const fields = at % 3 === 0 ? pairs(ELEMENTS.slice(at % 7, 20)) : ['f', `${at * at}`, 'g', ELEMENTS[at % 30] ?? ''];
    await theirs.xadd('k', `${at}-${at % 5}`, ...fields);
  }
  await theirs.xgroup('CREATE', 'k', 'none', '$');
  await theirs.xgroup('CREATE', 'k', 'some', '7', 'ENTRIESREAD', '7');
  await theirs.xreadgroup('GROUP', 'some', 'c1', 'COUNT', 100, 'STREAMS', 'k', '>');
  await theirs.xreadgroup('GROUP', 'some', 'c2', 'COUNT', 3, 'STREAMS', 'k', '>');
  const payload = (await theirs.dumpBuffer('k')) as Buffer;
  await assertRoundTrip(t, payload);
  const streamInfo = async (key: string): Promise<unknown> => theirs.call('XINFO', 'STREAM', key, 'FULL', 'COUNT', '0');
  t.deepEqual(await streamInfo('back'), await streamInfo('k'));
  // Redis keeps deleted entries in their listpack node, so they appear in the dump.
  await theirs.xdel('k', '1-1', '9-4', '250-0');
  await assertRoundTrip(t, (await theirs.dumpBuffer('k')) as Buffer);
  t.deepEqual(await streamInfo('back'), await streamInfo('k'));
});

test.serial('damaged collections are refused as Redis refuses them', async (t) => {
  const damaged = [
    [Buffer.of(2, 0)],
    [Buffer.of(4, 2, 1, 97, 1, 98)],
    [Buffer.of(11), ...encodeString(Buffer.of(2, 0, 0, 0, 9, 0, 0, 0, 1, 0))],
    [Buffer.of(16), ...encodeString(Buffer.of(7, 0, 0, 0, 0, 0, 255))],
    [Buffer.of(3, 1, 1, 97, 253)],
    [Buffer.of(19, 1, 1, 97, 1, 97)],
  ];
  for (const parts of damaged) {
    for (const client of [theirs, ours]) {
      await t.throwsAsync(client.restore('other', 0, appendFooter(parts)), { message: 'ERR Bad data format' });
    }
  }
});

/** Restores the payload on our server, dumps it back into Redis, and asserts that it equals Redis's `k`. */
async function assertRoundTrip(t: ExecutionContext, payload: Buffer): Promise<void> {
  await ours.call('RESTORE', 'k', 0, payload, 'REPLACE');
  t.is(await ours.type('k'), await theirs.type('k'));
  await theirs.del('back');
  await theirs.restore('back', 0, (await ours.dumpBuffer('k')) as Buffer);
  const [before, after] = (await theirs.call('DEBUG', 'DIGEST-VALUE', 'k', 'back')) as string[];
  t.is(after, before);
}

function bytesOf(text: string): Buffer {
  return Buffer.from(text, 'latin1');
}

function u32(number: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32LE(number);
  return bytes;
}

function ziplist(elements: readonly string[]): Buffer {
  const entries: Buffer[] = [];
  let last = 0;
  let at = 10;
  for (const element of elements) {
    const before = entries.at(-1)?.length ?? 0;
    last = at;
    const entry = Buffer.concat([
      before < 254 ? Buffer.of(before) : Buffer.concat([Buffer.of(254), u32(before)]),
      zipped(element),
    ]);
    entries.push(entry);
    at += entry.length;
  }
  const count = Buffer.of(elements.length & 255, elements.length >> 8);
  return Buffer.concat([u32(at + 1), u32(last), count, ...entries, Buffer.of(255)]);
}

function zipped(element: string): Buffer {
  const bytes = bytesOf(element);
  const integer = /^(?:0|-?[1-9]\d{0,18})$/.test(element) ? BigInt(element) : undefined;
  if (integer !== undefined && BigInt.asIntN(64, integer) === integer) return zippedInteger(integer);
  if (bytes.length < 64) return Buffer.concat([Buffer.of(bytes.length), bytes]);
  if (bytes.length < 16_384) return Buffer.concat([Buffer.of(64 | (bytes.length >> 8), bytes.length & 255), bytes]);
  return Buffer.concat([Buffer.of(128), u32(bytes.length).reverse(), bytes]);
}

function zippedInteger(integer: bigint): Buffer {
  if (integer >= 0n && integer <= 12n) return Buffer.of(0xf1 + Number(integer));
  const bytes = Buffer.alloc(8);
  bytes.writeBigInt64LE(integer);
  const widths = [
    [0xfe, 1],
    [0xc0, 2],
    [0xf0, 3],
    [0xd0, 4],
    [0xe0, 8],
  ] as const;
  const [code, width] = widths.find(([, each]) => BigInt.asIntN(each * 8, integer) === integer) ?? widths[4];
  return Buffer.concat([Buffer.of(code), bytes.subarray(0, width)]);
}

function zipmap(elements: readonly string[]): Buffer {
  const parts = elements.flatMap((element, at) => [
    element.length < 254 ? Buffer.of(element.length) : Buffer.concat([Buffer.of(254), u32(element.length)]),
    ...(at % 2 === 0 ? [] : [Buffer.of(0)]),
    bytesOf(element),
  ]);
  return Buffer.concat([Buffer.of(elements.length / 2), ...parts, Buffer.of(255)]);
}

/** An undefined score is encoded as +inf. */
function textScores(members: readonly (readonly [member: string, score: string | undefined])[]): Buffer[] {
  return members.flatMap(([member, score]) => [
    ...encodeString(bytesOf(member)),
    score === undefined ? Buffer.of(254) : Buffer.concat([Buffer.of(score.length), bytesOf(score)]),
  ]);
}
