/**
 * Runs every command on an uncached large collection, and checks that it reads little of it unless the command
 * reference says otherwise.
 */

import { readFileSync } from 'node:fs';
import test, { type ExecutionContext } from 'ava';
import { Redis } from 'ioredis';
import { NodeTimers } from '../../cluster/ports/node-timers.js';
import { STORAGE_KIND, storageKey } from '../../cluster/storage/disk/layout.js';
import { Elements } from '../../cluster/storage/replica/elements.js';
import { commandRows } from '../../server/commands/table.js';
import { longTest } from '../long-test.js';
import { type MemoryDisk, MemoryStore } from '../simulation/world/memory-store.js';
import { LiveServer } from '../unit/server/commands/live-server.js';

const OPTIONS = { smallElementsMax: 8 };
/** Ten times the size from which commands that name their elements never load the others. */
const COUNT = 1_600;
const SHARE_MAX = 0.15;

/** `k` is the large key. Elements are named by number, and `800` is in the middle. */
const LINES: Readonly<Record<string, string>> = {
  hash: `hset k 800 v, hmset k 800 v, hsetnx k 800 v, hget k 800, hmget k 800 1, hdel k 800, hexists k 800, hlen k, hstrlen k 800,
    hgetall k, hkeys k, hvals k, hscan k 0, hincrby k n 1, hincrbyfloat k n 1, hrandfield k, hexpire k 99 fields 1 800,
    hpexpire k 99999 fields 1 800, hexpireat k 9000000000 fields 1 800, hpexpireat k 9000000000000 fields 1 800, httl k fields 1 800,
    hpttl k fields 1 800, hexpiretime k fields 1 800, hpexpiretime k fields 1 800, hpersist k fields 1 800, hgetex k fields 1 800,
    hsetex k fields 1 800 v, hgetdel k fields 1 800`,
  set: `sadd k n, srem k 800, smembers k, sismember k 800, smismember k 800 1, scard k, sscan k 0, spop k, srandmember k, smove k few 800,
    sinter k few, sintercard 2 k few, sinterstore to k few, sunion k few, sunionstore to k few, sdiff k few, sdiffstore to k few`,
  'sorted-set': `zadd k 1 800, zincrby k 1 800, zrem k 800, zcard k, zscore k 800, zmscore k 800 1, zrank k 800, zrevrank k 800, zscan k 0,
    zrange k 0 0, zrevrange k 0 0, zrangebyscore k 1 2, zrevrangebyscore k 2 1, zrangebylex k [1 [1, zrevrangebylex k [1 [1, zcount k 1 2,
    zlexcount k [1 [1, zremrangebyrank k 0 0, zremrangebyscore k 1 2, zremrangebylex k [1 [1, zrangestore to k 0 0, zpopmin k, zpopmax k,
    zmpop 1 k min, bzmpop 1 1 k min, bzpopmin k 1, bzpopmax k 1, zrandmember k, zunion 2 k few, zinter 2 k few, zdiff 2 k few,
    zintercard 2 k few, zunionstore to 2 k few, zinterstore to 2 k few, zdiffstore to 2 k few`,
  list: `llen k, lindex k 800, lrange k 800 801, lset k 800 v, linsert k before none v, lrem k 0 none, ltrim k 1 -2, lpos k none, lpush k v,
    rpush k v, lpushx k v, rpushx k v, lpop k, rpop k, lmove k to left left, rpoplpush k to, blmove k to left left 1, brpoplpush k to 1,
    lmpop 1 k left, blmpop 1 1 k left, blpop k 1, brpop k 1`,
  stream: `xadd k * f v, xlen k, xrange k 800 + count 1, xrevrange k 800 - count 1, xdel k 800, xtrim k maxlen ~ 0 limit 100, xsetid k 9999,
    xread count 1 streams k 800, xreadgroup group g c count 1 streams k >, xgroup create k h 900, xack k g 801, xpending k g,
    xclaim k g d 0 801, xautoclaim k g d 0 0, xdelex k ids 1 700, xackdel k g ids 1 801, xnack k g fail ids 1 801,
    xcfgset k idmp-duration 5, xidmprecord k p i 700-0, xinfo stream k full`,
  geo: `geoadd k 1 1 n, geodist k 800 1, geohash k 800, geopos k 800, geosearch k frommember 800 byradius 1 m,
    geosearchstore to k frommember 800 byradius 1 m, georadius k 1 1 1 m, georadius_ro k 1 1 1 m, georadiusbymember k 800 1 m,
    georadiusbymember_ro k 800 1 m`,
  array: `arset k 800 v, armset k 800 v, arget k 800, armget k 800 1, argetrange k 800 801, arscan k 800 801, ardel k 800, ardelrange k 800 801,
    arlen k, arcount k, arinsert k v, arring k 1600 v, arnext k, arseek k 800, arlastitems k 1, argrep k 800 801 exact v, arop k 800 801 used,
    arinfo k`,
  generic: `del k, unlink k, exists k, touch k, type k, rename k to, renamenx k to, copy k to, move k 1, dump k, sort k alpha limit 0 1,
    sort_ro k alpha limit 0 1, object encoding k, scan 0, keys *, randomkey, expire k 99, pexpire k 99999, expireat k 9000000000,
    pexpireat k 9000000000000, ttl k, pttl k, expiretime k, pexpiretime k, persist k`,
};
/** These take no existing key, or need another server. */
const NOT_RUN = ['migrate', 'restore', 'restore-asking', 'wait', 'waitaof'];

type Fill = (at: number, padding: string) => (string | number)[];
const ZADD: Fill = (at, padding) => ['zadd', 'k', at, at === 800 || at === 1 ? at : at + padding];
const FILLS: Readonly<Record<string, Fill>> = {
  hash: (at, padding) => ['hset', 'k', at, `v${padding}`],
  set: (at, padding) => ['sadd', 'k', at === 800 ? at : at + padding],
  'sorted-set': ZADD,
  list: (at, padding) => ['rpush', 'k', `v${at}${padding}`.padEnd(300)],
  stream: (at, padding) => ['xadd', 'k', `${at}-0`, 'f', `v${padding}`.padEnd(300)],
  geo: ZADD,
  array: (at, padding) => ['arset', 'k', at, `v${padding}`],
  generic: (at, padding) => ['sadd', 'k', at + padding],
};

/** The commands that the reference lists as reading more of a large collection than they return. */
function documented(): Set<string> {
  const manual = readFileSync('server/docs/commands.md', 'utf8');
  const [section] = manual.slice(manual.indexOf('## Large collections')).split(/\n## /);
  const cells = section.split('\n').flatMap((line) => (line.startsWith('| `') ? line.split('|')[1] : []));
  return new Set(cells.flatMap((cell) => Array.from(cell.matchAll(/`(\w+)`/g), ([, name]) => name.toLowerCase())));
}

async function onDisk<T>(disk: MemoryDisk, use: (client: Redis) => Promise<T>): Promise<T> {
  const live = await LiveServer.start(
    { partitions: 8 },
    undefined,
    new MemoryStore(new NodeTimers(), { disk }),
    OPTIONS,
  );
  const client = new Redis(live.port);
  try {
    return await use(client);
  } finally {
    client.disconnect();
    await live.stop();
  }
}

async function filledDisk(group: string, padding: string): Promise<MemoryDisk> {
  const disk: MemoryDisk = { rows: new Map(), unsynced: [], synced: new Map() };
  await onDisk(disk, async (client) => {
    const commands = Array.from({ length: COUNT }, (_, at) => FILLS[group](at + 1, padding));
    await Promise.all(commands.map(([name, ...words]) => client.call(`${name}`, ...words)));
    await client.sadd('few', '800');
    if (group !== 'stream') return;
    await client.xgroup('CREATE', 'k', 'g', '800');
    await client.xreadgroup('GROUP', 'g', 'c', 'COUNT', 1, 'STREAMS', 'k', '>');
  });
  // A clean stop saves the sorted sets that are loaded, and the next start would take them from there.
  disk.rows.delete(storageKey(STORAGE_KIND.meta, 0, 0, 'packed').toString('latin1'));
  return disk;
}

/** The bytes of element rows that a node reads from its start until it has run the command. */
async function bytesRead({ rows }: MemoryDisk, [name, ...words]: readonly string[]): Promise<number> {
  const { read } = Elements.prototype;
  let bytes = 0;
  Elements.prototype.read = async function (...args) {
    const found = await read.apply(this, args);
    bytes += found.reduce((sum, { object }) => sum + object.length, 0);
    return found;
  };
  try {
    await onDisk({ rows: new Map(rows), unsynced: [], synced: new Map(rows) }, (client) => client.call(name, ...words));
    return bytes;
  } finally {
    Elements.prototype.read = read;
  }
}

for (const [group, text] of Object.entries(LINES)) {
  const lines = text.split(/,\s+/).map((line) => line.split(' '));
  test(`every ${group} command is measured`, (t) => {
    const names = commandRows
      .filter((row) => row.group === group && !NOT_RUN.includes(row.name))
      .map(({ name }) => name);
    t.deepEqual(lines.map(([name]) => name).sort(), names.sort());
  });

  for (const [size, padding, declare] of [
    ['small', '', test.serial] as const,
    ['large', '.'.repeat(5_000), longTest] as const,
  ]) {
    declare(
      `${group} commands read little of a key with ${size} elements, except those that the manual lists`,
      async (t: ExecutionContext) => {
        const [disk, listed] = [await filledDisk(group, padding), documented()];
        const costly: string[] = [];
        const total = await bytesRead(disk, ['dump', 'k']);
        t.true(total > 0);
        for (const words of lines) if ((await bytesRead(disk, words)) > SHARE_MAX * total) costly.push(words[0]);
        t.deepEqual(
          costly,
          lines.map(([name]) => name).filter((name) => listed.has(name)),
        );
      },
    );
  }
}
