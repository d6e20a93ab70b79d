import test from 'ava';
import * as fc from 'fast-check';
import { REDIS_NAMES, redisCommand } from '../../server/protocol/catalog/redis-commands.js';
import { byMode } from '../run-mode.js';
import { ruleLists } from '../unit/server/acl/rule-lists.js';
import { LiveServer } from '../unit/server/commands/live-server.js';
import { Comparison } from './comparison.js';
import { RawConnection } from './raw-connection.js';
import { Reference } from './reference.js';
import { treeOf } from './reply-tree.js';
import { requestOf, wordsOf } from './request.js';

const RUNS = byMode(30, 60);

const redis = await Reference.open('acl-random');
const live = await LiveServer.start();

test.after.always(async () => {
  await live.stop();
  await redis.close();
});

/** Commands to check with `ACL DRYRUN`. Their keys match different key patterns of `ruleLists`. */
const REQUESTS = [
  'GET a',
  'SET a1 x',
  'SET z x GET',
  'SET a x NX',
  'MGET a bx',
  'MSET a 1 cx 2',
  'MSETNX a 1 key:1 2',
  'DEL key:1',
  'UNLINK a z',
  'EXISTS a cx',
  'TYPE a',
  'STRLEN a',
  'TTL z',
  'EXPIRE "" 1',
  'PERSIST a',
  'GETEX a',
  'GETEX a EX 9',
  'GETDEL a',
  'GETSET a x',
  'SETNX a x',
  'APPEND a x',
  'SETRANGE a 0 x',
  'GETRANGE a 0 1',
  'INCR a',
  'INCRBYFLOAT z 1',
  'SETBIT a 1 1',
  'GETBIT a 1',
  'BITCOUNT a',
  'BITOP AND a bx cx',
  'BITFIELD a GET u8 0',
  'BITFIELD a SET u8 0 1',
  'BITFIELD_RO a GET u8 0',
  'LCS a bx',
  'COPY a bx',
  'RENAME a bx',
  'RENAMENX bx a',
  'MOVE a 1',
  'TOUCH a z',
  'DUMP a',
  'OBJECT ENCODING a',
  'OBJECT HELP',
  'SCAN 0',
  'KEYS x',
  'RANDOMKEY',
  'DBSIZE',
  'FLUSHALL',
  'SELECT 0',
  'SELECT x',
  'PING',
  'CONFIG GET x',
  'CONFIG SET x y',
  'CLIENT ID',
  'CLIENT KILL x',
  'ACL WHOAMI',
  'ACL LIST',
  'COMMAND',
  'COMMAND COUNT',
  'INFO',
  'CLUSTER SLOTS',
  'AUTH x',
  'HELLO',
  'QUIT',
  'RESET',
  'LATENCY RESET',
];

function quoted(rule: string): string {
  return `"${rule}"`;
}

for (const resp of [2, 3] as const) {
  test.serial(`random ACL rules produce the same user as in Redis (RESP${resp})`, async (t) => {
    const comparison = new Comparison(redis, live.port);
    const property = fc.property(ruleLists, async (rules) => {
      const found = await comparison.differences(
        [
          'ACL DELUSER u',
          `ACL SETUSER u ${rules.map(quoted).join(' ')}`,
          'ACL GETUSER u',
          'ACL LIST',
          ...REQUESTS.map((request) => `ACL DRYRUN u ${request}`),
        ],
        resp,
      );
      if (found.length > 0) throw new Error(found.join('\n\n'));
    });
    await t.notThrowsAsync(fc.assert(property, { numRuns: RUNS }));
  });
}

/** Words made from parts of rules. Most of them are invalid. */
const oddWords = fc.array(
  fc
    .array(
      fc.constantFrom(
        '+',
        '-',
        '@',
        '|',
        '~',
        '%',
        'R',
        'w',
        '&',
        '>',
        '<',
        '#',
        '!',
        '(',
        ')',
        ' ',
        '*',
        '\\t',
        '\\r',
        '\\n',
        '\\"',
        "'",
        '\\\\',
        '\\xff',
        'get',
        'GET',
        'config',
        'all',
        'read',
        'on',
        'nopass',
        'reset',
        'keys',
        'a',
      ),
      { maxLength: 5 },
    )
    .map((pieces) => pieces.join('')),
  { maxLength: 5 },
);

test.serial('malformed ACL rules are accepted or rejected as in Redis', async (t) => {
  const comparison = new Comparison(redis, live.port);
  const property = fc.property(oddWords, async (words) => {
    const found = await comparison.differences(
      ['ACL DELUSER u', `ACL SETUSER u ${words.map(quoted).join(' ')}`, 'ACL GETUSER u', 'ACL LIST'],
      2,
    );
    if (found.length > 0) throw new Error(found.join('\n\n'));
  });
  await t.notThrowsAsync(fc.assert(property, { numRuns: RUNS * 4 }));
});

test.serial('rules from our ACL LIST create the same user on both servers', async (t) => {
  const comparison = new Comparison(redis, live.port);
  const ours = await RawConnection.open(live.port);
  t.teardown(() => ours.close());
  const property = fc.property(ruleLists, async (rules) => {
    await ours.exchange(requestOf(wordsOf('ACL DELUSER u')));
    await ours.exchange(requestOf(['ACL', 'SETUSER', 'u', ...rules].map((word) => Buffer.from(word))));
    const described = treeOf((await ours.exchange(requestOf(wordsOf('ACL LIST')))).bytes);
    const line = String(described[1]).split(' ').slice(2).map(quoted).join(' ');
    const found = await comparison.differences([`ACL SETUSER v ${line}`, 'ACL GETUSER v', 'ACL DELUSER v'], 2);
    if (found.length > 0) throw new Error(found.join('\n\n'));
  });
  await t.notThrowsAsync(fc.assert(property, { numRuns: RUNS }));
});

test.serial('our table of Redis commands matches redis-server in arity, flags and categories', async (t) => {
  const tree = await redis.observe('COMMAND', async (port) => {
    const connection = await RawConnection.open(port);
    t.teardown(() => connection.close());
    return treeOf((await connection.exchange(requestOf(wordsOf('COMMAND')))).bytes);
  });
  const theirs: [name: string, description: string][] = [];
  const collect = (command: unknown): void => {
    if (!Array.isArray(command)) return;
    const [name, arity, flags, , , , categories, , , subcommands] = command;
    theirs.push([String(name), [arity, ...flags, ...categories].join(' ')]);
    for (const subcommand of subcommands) collect(subcommand);
  };
  for (const command of tree) collect(command);
  const ours = REDIS_NAMES.map((name) => {
    const { arity, flags = [], categories = [] } = redisCommand(name) ?? {};
    return [name, [`:${arity}`, ...[...flags, ...categories].map((word) => `+${word}`)].join(' ')];
  });
  t.deepEqual(ours.sort(), theirs.filter(([, description]) => !description.includes('+module')).sort());
});
