import test from 'ava';
import { commandRows } from '../../../../server/commands/table.js';
import { LiveServer, type RawClient } from './live-server.js';

/** One element of this size makes a collection count as large. */
const LONG_WORD = 'x'.repeat(20_000);

/**
 * All read-only commands. `h`, `l`, `s`, `z`, `x`, `a` and `geo` are collections, each tested small and large. `k`, `n`
 * and `hll` are strings, `j` is a JSON document, `cms` a count-min sketch and `bf` a Bloom filter.
 */
const READS = `
  BITCOUNT k | BITFIELD_RO k GET u8 0 | BITPOS k 1 | DUMP k | DUMP h | EXISTS k h | EXPIRETIME h | GEODIST geo 1 2 | GEOHASH geo 1
  GEOPOS geo 1 | GEORADIUS_RO geo 1 1 9 km | GEORADIUSBYMEMBER_RO geo 1 9 km | GEOSEARCH geo FROMMEMBER 1 BYRADIUS 9 km | GET k
  GETBIT k 1 | GETRANGE k 0 1 | HEXISTS h 1 | HGET h 1 | HGETALL h | HKEYS h | HLEN h | HMGET h 1 2 | HRANDFIELD h | HSCAN h 0
  DIGEST k | HSTRLEN h 1 | HVALS h | LCS k n | LINDEX l 1 | LLEN l | LPOS l 1 | LRANGE l 0 -1 | MEMORY USAGE h | MEMORY USAGE k | MGET k n
  OBJECT ENCODING h | OBJECT ENCODING k | OBJECT IDLETIME k | OBJECT REFCOUNT h | PEXPIRETIME k | PFCOUNT hll | PFCOUNT hll hll2
  PTTL h | SCARD s | SDIFF s s2 | SINTER s s2 | SINTERCARD 2 s s2 | SISMEMBER s 1 | SMEMBERS s | SMISMEMBER s 1 2 | SORT_RO l ALPHA
  SORT_RO s BY nosort | SRANDMEMBER s | SSCAN s 0 | STRLEN k | SUBSTR k 0 1 | SUNION s s2 | TOUCH k h | TTL x | TYPE x
  XINFO CONSUMERS x g | XINFO GROUPS x | XINFO STREAM x | XINFO STREAM x FULL | XLEN x | XPENDING x g | XPENDING x g - + 9
  XRANGE x - + | XREAD STREAMS x 0 | XREAD COUNT 2 STREAMS x x2 0 0 | XREAD STREAMS x $ | XREVRANGE x + - | ZCARD z | ZCOUNT z 0 9
  ZDIFF 2 z z2 | ZINTER 2 z z2 | ZINTERCARD 2 z z2 | ZLEXCOUNT z - + | ZMSCORE z 1 | ZRANDMEMBER z | ZRANGE z 0 -1
  ZRANGEBYLEX z - + | ZRANGEBYSCORE z 0 9 | ZRANK z 1 | ZREVRANGE z 0 -1 | ZREVRANGEBYLEX z + - | ZREVRANGEBYSCORE z 9 0
  ZREVRANK z 1 | ZSCAN z 0 | ZSCORE z 1 | ZUNION 2 z z2 | HTTL h FIELDS 1 1 | HPTTL h FIELDS 1 1 | HEXPIRETIME h FIELDS 1 1
  HPEXPIRETIME h FIELDS 1 1 | ARGET a 1 | ARMGET a 1 2 | ARGETRANGE a 0 2 | ARSCAN a 0 9 | ARLEN a | ARCOUNT a | ARNEXT a
  ARLASTITEMS a 2 | ARGREP a - + MATCH 1 | AROP a 0 9 SUM | ARINFO a | JSON.GET j | JSON.MGET j k $ | JSON.TYPE j
  JSON.RESP j | JSON.DEBUG MEMORY j | JSON.STRLEN j $ | JSON.ARRLEN j | JSON.ARRINDEX j $ 1 | JSON.OBJKEYS j $ | JSON.OBJLEN j $
  CMS.QUERY cms a | CMS.INFO cms | BF.EXISTS bf a | BF.MEXISTS bf a b | BF.INFO bf | BF.CARD bf | BF.SCANDUMP bf 1`
  .split(/[|\n]/)
  .map((line) => line.trim())
  .filter((line) => line !== '');

/** Read-only commands that are not tested here, mainly those that take no key or run a script. */
const EXCLUDED =
  /^(dbsize|keys|lolwut|randomkey|scan|clusterscan|eval_ro|evalsha_ro|fcall_ro|object\|freq|dynamo.*|ft\..*)$/;

/** For each key, builds a command that adds one element. */
const FILLING: Readonly<Record<string, (at: number, word: string) => string>> = {
  a: (_at, word) => `ARINSERT a ${word}`,
  h: (_at, word) => `HSET h ${word} v`,
  l: (_at, word) => `RPUSH l ${word}`,
  s: (_at, word) => `SADD s ${word}`,
  s2: (_at, word) => `SADD s2 ${word}`,
  z: (at, word) => `ZADD z ${at} ${word}`,
  z2: (at, word) => `ZADD z2 ${at} ${word}`,
  geo: (at, word) => `GEOADD geo ${at / 1000} 1 ${word}`,
  x: (at, word) => `XADD x ${at}-1 f ${word}`,
  x2: (at, word) => `XADD x2 ${at}-1 f ${word}`,
};
const STRINGS = [
  'SET k value',
  'SET n 12',
  'PFADD hll a b',
  'PFADD hll2 b c',
  'JSON.SET j $ [1]',
  'CMS.INITBYDIM cms 9 2',
  'BF.ADD bf a',
];
const KEYS = new Set([...Object.keys(FILLING), 'k', 'n', 'hll', 'hll2', 'j', 'cms', 'bf']);

/** Adds the hash tag to every key in the command, so that all keys share a slot. */
function withHashTag(tag: string, line: string): string {
  return line.replace(/(?<= )[a-z]\w*/g, (word) => (KEYS.has(word) ? `{${tag}}${word}` : word));
}

test('the leader failure tests cover every read-only command', (t) => {
  const named = new Set(READS.map((line) => line.toLowerCase().split(' ')));
  const names = new Set([...named].flatMap(([name = '', inner = '']) => [name, `${name}|${inner}`]));
  const all = commandRows.flatMap((row) => [
    { name: row.name, flags: row.flags },
    ...(row.subcommands ?? []).map(({ name, flags }) => ({ name: `${row.name}|${name}`, flags })),
  ]);
  const reads = all.filter(({ name, flags }) => flags.includes('readonly') && !EXCLUDED.test(name));
  t.deepEqual(
    reads.map(({ name }) => name).filter((name) => !names.has(name)),
    [],
  );
});

for (const [size, words] of [
  ['small', ['1', '2']],
  ['large', ['1', '2', LONG_WORD]],
] as const) {
  test.serial(`read-only commands on a ${size} value succeed when the key's leader goes down`, async (t) => {
    const cluster = await LiveServer.startCluster(3);
    const [origin, leader] = cluster as [LiveServer, LiveServer];
    t.teardown(() => Promise.all(cluster.filter((live) => live !== leader).map((live) => live.stop())));
    const { node } = origin.server;
    const session = leader.server.node.openSession();
    const addressOf = (key: string) => session.addressOf(0, Buffer.from(key));
    const leaderOf = (tag: string) => node.membership.ring().preferenceList(addressOf(`{${tag}}`).partition)[0];
    let tag = 0;
    while (leaderOf(`${tag}`) !== leader.server.node.membership.self.id) tag++;
    const client = await origin.connect();
    for (const line of STRINGS) await client.ask(withHashTag(`${tag}`, line));
    for (const fill of Object.values(FILLING)) {
      for (const [at, word] of words.entries()) await client.ask(withHashTag(`${tag}`, fill(at + 1, word)));
    }
    await client.ask(withHashTag(`${tag}`, 'XGROUP CREATE x g 0'));
    await client.ask(withHashTag(`${tag}`, 'XREADGROUP GROUP g me COUNT 1 STREAMS x >'));
    // Lock the keys and never unlock them, so that requests for them hang at the leader.
    const wanted = [...KEYS].map((key) => ({ address: addressOf(`{${tag}}${key}`), reads: true }));
    await new Promise<void>((resolve) =>
      session.transact(
        wanted,
        () => resolve(),
        () => undefined,
      ),
    );
    const clients: RawClient[] = [];
    // Connect sequentially, because the server's listen backlog is small.
    for (const _line of READS) {
      const next = await origin.connect();
      await next.ask('PING');
      clients.push(next);
    }
    const pending = READS.map((line, at) => clients[at]?.ask(withHashTag(`${tag}`, line)));
    // This round trip ensures that the node has received the reads above.
    await client.ask('PING');
    await leader.stop();
    const replies = await Promise.all(pending);
    t.deepEqual(
      READS.map((line, at) => `${line}: ${replies[at]}`).filter((_line, at) => replies[at]?.startsWith('-') !== false),
      [],
    );
  });
}
