/**
 * Differential test of collections in transactions and scripts. The same operations run on one key inside transactions,
 * through random nodes, and on another key as plain commands. Both keys must end up equal.
 */

import test from 'ava';
import { ElementRuns } from '../../../../cluster/collections/element-runs.js';
import { Slot } from '../../../../cluster/executor/slot.js';
import { siblingsIn } from '../../../../cluster/versioning/codec.js';
import { LARGE } from '../../../../cluster/versioning/kinds.js';
import { waitUntil } from '../../../../scripts/harness/processes/wait.js';
import { byMode, SEED } from '../../../run-mode.js';
import { Prng } from '../../../simulation/world/prng.js';
import { LiveServer, type RawClient } from './live-server.js';

/** Initial element counts. A large collection is stored as one row per element, a small one as a single row. */
const SIZES = { large: 600, small: 20 } as const;
const ROUNDS = byMode(30, 150);
const BATCH_MAX = 4;

interface Kind {
  readonly fill: (key: string, words: readonly number[]) => string;
  readonly operations: readonly ((key: string, word: number, count: number) => string)[];
  readonly show: (key: string) => string;
}

/** Operations that may delete the key or change its type. Used only on small collections. */
const ANY_KIND: Kind['operations'] = [
  (key) => `DEL ${key}`,
  (key, word) => `SET ${key} ${word}`,
  (key) => `SADD ${key} a b`,
  (key) => `SREM ${key} a b`,
  (key) => `GETDEL ${key}`,
  (key) => `TYPE ${key}`,
  (key) => `EXPIRE ${key} 1000`,
  (key) => `ZADD ${key} 1 a x b`,
];
const KINDS: Readonly<Record<string, Kind>> = {
  list: {
    fill: (key, words) => `RPUSH ${key} ${words.join(' ')}`,
    operations: [
      (key, word) => `RPUSH ${key} a${word} b${word}`,
      (key, word) => `LPUSH ${key} ${word}`,
      (key) => `LPOP ${key} 2`,
      (key) => `RPOP ${key}`,
      (key, word) => `LREM ${key} 1 ${word}`,
      (key, word) => `LINSERT ${key} BEFORE ${word} x`,
      (key, word) => `LSET ${key} ${word % 100} y${word}`,
    ],
    show: (key) => `LRANGE ${key} 0 -1`,
  },
  zset: {
    fill: (key, words) => `ZADD ${key} ${words.map((word) => `${word % 7} ${word}`).join(' ')}`,
    operations: [
      (key, word) => `ZADD ${key} ${word % 5} ${word}`,
      (key, word) => `ZINCRBY ${key} 3 ${word}`,
      (key, word) => `ZREM ${key} ${word}`,
      (key) => `ZPOPMIN ${key}`,
    ],
    show: (key) => `ZRANGE ${key} 0 -1 WITHSCORES`,
  },
  hash: {
    fill: (key, words) => `HSET ${key} ${words.map((word) => `${word} ${word}`).join(' ')}`,
    operations: [
      (key, word) => `HSET ${key} ${word} new`,
      (key, word) => `HINCRBY ${key} n${word % 9} ${word}`,
      (key, word) => `HDEL ${key} ${word} ${word + 1}`,
    ],
    show: (key) => `SORT ${key}-fields ALPHA GET # GET ${key}->*`,
  },
  stream: {
    fill: (key) => `XADD ${key} 1-1 f v`,
    operations: [
      (key, word, count) => `XADD ${key} MAXLEN 700 ${count + 1000}-1 f ${word}`,
      (key, word) => `XDEL ${key} ${word}-1`,
      (key, word) => `XGROUP CREATE ${key} g${word % 3} 0`,
      (key) => `XREADGROUP GROUP g1 me COUNT 2 STREAMS ${key} >`,
      (key, word) => `XACK ${key} g1 ${word}-1`,
    ],
    show: (key) => `XRANGE ${key} - +`,
  },
};

const cluster = await LiveServer.startCluster(3);
test.after.always(() => Promise.all(cluster.map((server) => server.stop())));

const cases = Object.entries(KINDS).flatMap(([name, kind]) =>
  Object.entries(SIZES).map(([size, elements]) => ({ name, kind, size, elements })),
);
for (const { name, kind, size, elements } of byMode(
  cases.filter((each) => each.size !== 'large'),
  cases,
)) {
  test.serial(`transactions modify a ${size} ${name} exactly as plain commands do`, async (t) => {
    const { fill, show } = kind;
    const operations = size === 'large' ? kind.operations : [...kind.operations, ...kind.operations, ...ANY_KIND];
    const words = Array.from({ length: elements }, (_, at) => at);
    const random = new Prng(SEED);
    const clients = await Promise.all(cluster.map((server) => server.connect()));
    const client = (): RawClient => clients[random.below(clients.length)] as RawClient;
    const [plain, within] = [`plain:${size}:${name}`, `moved:${size}:${name}`];
    for (const key of [plain, within]) await client().ask(fill(key, words));
    if (name === 'stream') {
      for (let at = 2; at < elements; at++)
        for (const key of [plain, within]) await client().ask(`XADD ${key} ${at}-1 f v`);
    }
    for (let count = 0; count < ROUNDS; count++) {
      const batch = Array.from({ length: count % 2 === 0 ? random.between(1, BATCH_MAX) : 1 }, (_, at) => {
        const operate = random.pick(operations);
        const word = random.below(elements);
        return (key: string): string => operate(key, word, count * BATCH_MAX + at);
      });
      let expected = '';
      for (const operate of batch) expected += await client().ask(operate(plain));
      const inside = batch.map((operate) => operate(within));
      const one = client();
      if (count % 2 === 0) {
        const reply = await one.ask(['MULTI', ...inside, 'EXEC'].join('\r\n'));
        const queued = '+QUEUED\r\n'.repeat(batch.length);
        t.is(reply.replaceAll(within, plain), `+OK\r\n${queued}*${batch.length}\r\n${expected}`, inside.join(', '));
        continue;
      }
      // The script modifies the collection and then accesses an undeclared key, which forces a rerun.
      const script = `'local done = redis.pcall(unpack(ARGV)) redis.call("incr", "{" .. KEYS[1] .. "}${count}") return done'`;
      const reply = await one.ask(`EVAL ${script} 1 ${within} ${inside[0]}`);
      // Lua does not distinguish a null array from a null bulk string.
      t.is(reply.replaceAll(within, plain), expected.replace('*-1', '$-1'), inside[0]);
    }
    const lacking = `EVAL 'if redis.call("get", "other") then return end return redis.call("type", KEYS[1])' 1 ${within}`;
    const types = await Promise.all(clients.map((each) => each.ask(lacking)));
    t.is(new Set(types).size, 1);
    const contentsOf = async (key: string): Promise<string> => {
      if (name !== 'hash') return client().ask(show(key));
      const fields = (await client().ask(`HGETALL ${key}`)).split('\r\n');
      return fields
        .filter((_, at) => at % 2 === 0)
        .join(' ')
        .split(' ')
        .sort()
        .join(' ');
    };
    t.is(await contentsOf(within), await contentsOf(plain));
  });
}

test.serial(
  'a collection written only by scripts also converts to one row per element when it grows large',
  async (t) => {
    const [first] = cluster;
    const client = await first?.connect();
    const push = `EVAL 'for i = 1, 600 do redis.call("SADD", KEYS[1], i) end' 1 grown`;
    t.is(await client?.ask(push), '$-1\r\n');
    const address = first?.server.node.openSession().addressOf(0, Buffer.from('grown'));
    const kind = (): number | undefined => {
      const object = address && first?.server.node.replica.peek(address);
      return object ? siblingsIn(object)[0].kind : undefined;
    };
    await waitUntil('the conversion to one row per element', 60_000, async () => kind() === LARGE || `kind ${kind()}`);
    t.is(await client?.ask('SCARD grown'), ':600\r\n');
  },
);

test.serial('a large list stays cached after a script, and is reloaded if the commit fails', async (t) => {
  const client = await cluster[0].connect();
  const push = (word: string): Promise<string> =>
    client.ask(`EVAL 'return redis.call("RPUSH", KEYS[1], ARGV[1])' 1 kept ${word}`);
  await client.ask(`RPUSH kept ${'x '.repeat(SIZES.large)}`);
  await client.ask('LLEN kept');
  t.is(await push('first'), ':601\r\n');
  const { applyRow } = ElementRuns.prototype;
  const { successor } = Slot.prototype;
  t.teardown(() => {
    ElementRuns.prototype.applyRow = applyRow;
    Slot.prototype.successor = successor;
  });
  let rowsRead = 0;
  ElementRuns.prototype.applyRow = function (this: ElementRuns, ...given) {
    rowsRead++;
    return applyRow.apply(this, given);
  };
  t.deepEqual([await push('a'), await push('b')], [':602\r\n', ':603\r\n']);
  // If another node is the leader, each script reloads the one row that the previous script has written.
  t.true(rowsRead <= 2, `${rowsRead} rows`);
  // The commit fails after it has turned the script's writes into rows.
  Slot.prototype.successor = () => ({ code: 'Refused', reason: 'not now' });
  t.regex(await push('lost'), /not now/);
  Slot.prototype.successor = successor;
  t.is(await push('c'), ':604\r\n');
  t.is(await client.ask('LINDEX kept -2'), '$1\r\nb\r\n');
});
