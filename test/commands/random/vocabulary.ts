/** The keys and argument values of random commands. The pools are small, so that commands often meet existing data. */
import { createHash } from 'node:crypto';
import type { ArgumentRow } from '../../../server/protocol/catalog/described-command.js';

const list = (text: string): string[] => text.split(' ');
const BINARY = '\x01\xff\r\n';

/** The keys that a command group mostly uses, with commands that fill and read such a key (written as `K`). */
interface Fixture {
  readonly keys: readonly string[];
  readonly fill: readonly (readonly string[])[];
  readonly read: readonly string[];
}

export const FUTURE_ID = '4102444800000-0';
const STREAM = ['XADD K 1-0 a 1', 'XADD K 2-0 b 2', 'XADD K 2-1 c 3', 'XADD K 3-0 a 4', 'XGROUP CREATE K g 0'];
const READ_SORTED_SET = ['ZRANGE K 0 -1 WITHSCORES'];

export const FIXTURES: Readonly<Record<string, Fixture>> = {
  string: {
    keys: list('str1 str2 str3'),
    fill: [['SET K a'], ['SET K 10'], ['SET K 1.5 PXAT 4102444800000']],
    read: ['GET K'],
  },
  bitmap: { keys: list('bits1 bits2'), fill: [['SET K foobar'], ['SETBIT K 70 1']], read: ['GET K'] },
  list: { keys: list('list1 list2'), fill: [['RPUSH K a b c a 1 a'], ['RPUSH K 3 1 2 10']], read: ['LRANGE K 0 -1'] },
  set: { keys: list('set1 set2 {t}set'), fill: [['SADD K a b c 1'], ['SADD K 1 2 10']], read: ['SMEMBERS K'] },
  hash: {
    keys: list('hash1 {t}hash'),
    fill: [['HSET K a 1 b x c 2.5'], ['HSET K a 1 b 2', 'HPEXPIREAT K 4102445800000 FIELDS 1 a']],
    read: ['HGETALL K', 'HPEXPIRETIME K FIELDS 3 a b c'],
  },
  'sorted-set': {
    keys: list('zset1 zset2 {t}zset'),
    fill: [['ZADD K 1 a 2 b 3.3 c 10 d'], ['ZADD K 0 a 0 b 0 c 0 1']],
    read: READ_SORTED_SET,
  },
  geo: { keys: list('geo1 geo2'), fill: [['GEOADD K 13.4 52.5 a 13.36 38.11 b 15.08 37.5 c']], read: READ_SORTED_SET },
  stream: {
    keys: list('log1 log2'),
    fill: [STREAM, [...STREAM, 'XREADGROUP GROUP g ann COUNT 3 STREAMS K >'], [...STREAM, `XADD K ${FUTURE_ID} a 5`]],
    read: ['XINFO STREAM K FULL'],
  },
  array: {
    keys: list('array1 array2'),
    fill: [['ARSET K 0 a b 1 2'], ['ARMSET K 1 10 7 a 5000 2.5']],
    read: ['ARSCAN K 0 100000'],
  },
  hyperloglog: { keys: list('hll1 hll2'), fill: [['PFADD K a b c']], read: ['PFCOUNT K'] },
};

/** Words that replace an argument or are inserted anywhere. */
export const WRONG_WORDS: readonly string[] = [
  ...['', '', ' 1', '1 ', BINARY],
  ...list('foo 0 1 -1 2 3 -0 +1 01 1.5 1e2 0x10 nan inf -inf ( [ - + * $ > 2147483648 4294967296 1e400'),
  ...list('9223372036854775807 9223372036854775808 -9223372036854775807 -9223372036854775808 18446744073709551616'),
];

const MEMBERS = [...list('a a b b c d 1 2 10'), '', BINARY];
const VALUES = [...list('a a b c 0 1 2 10 -1 2.5 foobar 9223372036854775807'), '', BINARY, 'long'.repeat(20)];
const COUNTS = list('1 1 2 2 3 10 100 0 -1 -2');
const SCORES = list('0 1 1 2 3.3 -2.7 0.1 10 1e17 1.5e-7 inf -inf');
const INDEXES = list('0 0 1 2 3 7 -1 -1 -2 100 -100');
const IDS = list('0 0-1 1 1-0 1-0 2-0 2-0 2-1 3-0 3-0 4-0 5-1 9-0');
/** XXH3 digests: of `a`, and of no value in use. */
const DIGESTS = list('e6c632b61e964e1f E6C632B61E964E1F 0000000000000000');
const SCRIPTS = [
  'return {KEYS, ARGV}',
  "return redis.call('INCR', KEYS[1])",
  '#!lua flags=no-writes\nreturn 1.5',
  'error(#ARGV)',
];
const LIBRARY = "#!lua name=lib\nredis.register_function('echo', function(keys, args) return {keys, args} end)";
/** The `DUMP` payload of the string `10`. */
const PAYLOAD = '\x00\xc0\n\n\x00n\x9fWE\x0e\xaec\xbb';

/** The three kinds of sorted set bounds. Both bounds of a command come from the same pool. */
export const BOUNDS = {
  index: INDEXES,
  score: list('-inf -inf +inf +inf 0 1 (1 2 3.3 (3.3'),
  lex: list('- - + + [a (a [b (c ['),
};

/** The first pattern that matches `group command argument:type` provides the argument's values. */
const POOLS: readonly (readonly [RegExp, readonly string[]])[] = [
  [/ unix-time-seconds:/, list('4102444800 4102445800 4102446800 4102447800 1')],
  [/:unix-time$/, list('4102444800000 4102445800000 4102446800000 4102447800999 1')],
  [/ (seconds|milliseconds):/, list('100 100 100 100 100 0 -1')],
  [/ (ttl|timeout):/, list('0 0 100')],
  [/ cursor:/, ['0']],
  [/ (by-|get-)pattern:/, list('# nosort str* hash*->a')],
  [/^array .* pattern:/, list('a ^f.*r$ [0-9]+ a|b * ?')],
  [/pattern/, list('* * a [ab] ? *1 l*')],
  [/ (destination-db|db|index[12]):|select index/, list('0 0 1 2')],
  [/ type:/, list('string list hash set zset stream array')],
  [/ serialized-value:/, [PAYLOAD]],
  [/digest:/, DIGESTS],
  [/ longitude:/, list('13.4 13.36 15.08 14 -179.9 0')],
  [/ latitude:/, list('52.5 38.11 37.5 38 85 0')],
  [/ (radius|width|height):/, list('0 100 200.5 2000 20000 500000')],
  [/ encoding:/, list('u1 u8 i5 i8 u16 i32 u63 i64')],
  [/bitfield\S* offset:/, list('0 1 7 30 #0 #1 #2')],
  [/bitfield (value|increment):/, list('0 1 -1 100 255 -129 9223372036854775807')],
  [/setbit value:| bit:/, list('0 1')],
  [/ offset:/, list('0 0 1 2 7 70 -1')],
  [/ group:/, list('g g g g h')],
  [/ consumer:/, list('ann bob')],
  [/ (min-idle-time|ms):/, list('0 0 0 5000000')],
  [/ xadd id:/i, [FUTURE_ID, ...list('3-1 4-0 4-* 5-1 5-* 6 7-0 8-* 9-0 9-* 5-18446744073709551615')]],
  [/ xread id:/i, [...IDS, ...list('$ + + +')]],
  [/ xreadgroup id:/i, list('> > > 0 2-0')],
  [/ [pi]id:/, list('p q')],
  [/^stream .* start:/, list('- - - 0 2 (1-0 2-1')],
  [/^stream .* end:/, list('+ + + 2 (3-0 9-0')],
  [/^stream .*id:/i, IDS],
  [/ threshold:/, list('0 1 2 3 5 2-1')],
  [/ idmp-duration:/, list('900 86400 0')],
  [/^array .* (index|start|end):/, list('0 0 1 2 3 7 10 100')],
  [/^sorted-set .* (score|increment|weight):/, SCORES],
  [/ (member\d?|field|element|pivot):/, MEMBERS],
  [/ (index|start|stop|end):/, INDEXES],
  [/bound:/, list('0 1 10 -10 100 2.5')],
  [/ script:/, SCRIPTS],
  [/ sha1:/, SCRIPTS.map((script) => createHash('sha1').update(script).digest('hex'))],
  [/ function-code:/, [LIBRARY]],
  [/ function:/, ['echo']],
  [/ library-name:/, ['lib']],
  [/ username:/, list('default nobody')],
  [/ command(-name)?:/, list('set mset zunion eval sort xread lmpop ping nosuch')],
  [/command\|getkeys\S* arg:/, list('1 1 2 a b STORE STREAMS')],
  [/ protover:/, list('2 3')],
  [/:integer$/, COUNTS],
  [/:double$/, list('0.5 -1.25 2 1e2 0')],
];

export function valuesFor(group: string, command: string, { name, type }: ArgumentRow): readonly string[] {
  const subject = `${group} ${command} ${name}:${type}`;
  return POOLS.find(([pattern]) => pattern.test(subject))?.[1] ?? VALUES;
}
