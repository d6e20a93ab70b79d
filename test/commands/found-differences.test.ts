/** Regression cases for differences from Redis 8.8 that the short random comparison is unlikely to hit. */
import test from 'ava';
import { LiveServer } from '../unit/server/commands/live-server.js';
import { Comparison } from './comparison.js';
import { Reference } from './reference.js';

const redis = await Reference.open('found-differences');
const live = await LiveServer.start();

test.after.always(async () => {
  await live.stop();
  await redis.close();
});

const STREAM = [
  ...[1, 2, 3, 4, 5].map((id) => `XADD k ${id} a b`),
  'XGROUP CREATE k g 0',
  'XREADGROUP GROUP g c COUNT 1 STREAMS k >',
];
const CASES = {
  'an empty word is not a missing option': ['SET k v', 'DELEX k "" v', 'GET k', 'DELEX k2 "" v', 'SCRIPT FLUSH ""'],
  'extra arguments of GET and DUMP abort a transaction': ['GET', 'DUMP'].flatMap((name) => [
    { raw: `MULTI\r\nSET k v\r\n${name} k x\r\nEXEC\r\nEXISTS k\r\n` },
    `ACL DRYRUN default ${name} k x`,
  ]),
  'the Unix time 0 expires a field': [
    'HSET k a 1 b 2',
    'HGETEX k EXAT 0 FIELDS 1 a',
    'HSETEX k PXAT 0 FIELDS 1 b 3',
    'HLEN k',
  ],
  'lag after trimming': [
    ...STREAM,
    'XTRIM k MAXLEN 2',
    'XINFO GROUPS k',
    'XREADGROUP GROUP g c COUNT 1 STREAMS k >',
    'XINFO GROUPS k',
  ],
  'lag after deleting': [...STREAM, 'XDEL k 1 2', 'XINFO GROUPS k', 'XDEL k 3 4 5', 'XINFO GROUPS k'],
  'ENTRIESREAD is limited and cannot be repeated': [
    ...STREAM,
    'XGROUP SETID k g $ ENTRIESREAD 50',
    'XINFO GROUPS k',
    'XGROUP CREATE k h 0 ENTRIESREAD 1 ENTRIESREAD 2',
  ],
  'approximate trimming with DELREF is exact': [...STREAM, 'XTRIM k MAXLEN ~ 2 DELREF'],
  'the order of argument checks': [
    'SET k v',
    'XIDMPRECORD k p i x',
    'XIDMPRECORD k "" i 1',
    'XIDMPRECORD k p "" 1',
    'XIDMPRECORD k2 p "" 1',
    'INCREX k BYINT x y',
    'INCREX k LBOUND x ENX',
    'BLPOP k 1e400',
  ],
  'a saturated increment must fit 64 bits': [
    'SET k 9223372036854775807',
    'INCREX k UBOUND -2 SATURATE EX 100',
    'TTL k',
    'INCREX k UBOUND -1 SATURATE',
    'SET k -9223372036854775808',
    'INCREX k LBOUND 0 SATURATE',
    'INCREX k LBOUND -1 SATURATE',
  ],
  'Lua functions of Redis 8': [
    'return type(os.clock())',
    "local json = cjson.new() json.decode_array_with_array_mt(true) return json.encode(json.decode('[[],[1],{}]'))",
    "return redis.acl_check_cmd('SET')",
    'return {unpack({1}, 1, math.huge)}',
    'return {unpack({1}, -1, 2147483647)}',
  ].map((code) => `EVAL "${code}" 0`),
};

for (const [name, steps] of Object.entries(CASES)) {
  test.serial(`${name}: replies match Redis`, async (t) => {
    t.deepEqual(await new Comparison(redis, live.port).differences(steps, 2), []);
  });
}
