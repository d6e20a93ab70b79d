import type { Case, CaseFamily } from '../case.js';

const raw = (bytes: string): Case => [{ raw: bytes }];
const rawLast = (bytes: string): Case => [{ rawLast: bytes }];

const inline: readonly Case[] = [
  raw('PING\r\n'),
  raw('PING\n'),
  raw('  PING  hello \r\n'),
  raw('\r\n'),
  raw('\n\n\r\nPING\r\n'),
  raw('   \r\n'),
  raw('\t\r\nPING\r\n'),
  raw('SET k "hello world"\r\nGET k\r\n'),
  raw("SET k 'single \\' quote'\r\nGET k\r\n"),
  raw('SET k "\\x00\\xfF\\n\\r\\t\\b\\a\\"\\\\\\q"\r\nGET k\r\n'),
  raw('SET k ""\r\nGET k\r\n'),
  raw("SET k ''\r\nGET k\r\n"),
  raw('ECHO a"b"\r\n'),
  raw('ECHO "\\x"\r\n'),
  raw('ECHO "\\xg1"\r\n'),
  raw("ECHO 'a\\n'\r\n"),
  raw('ECHO a\tb\r\n'),
  raw('ECHO\ta\r\n'),
  raw('ECHO a\\b\r\n'),
  raw('PING\r\r\n'),
  raw('ECHO \xff\xfe\r\n'),
  raw('ECHO "a\\x41b"\r\n'),
  raw('ECHO a\x0bb\r\n'),
  raw('ECHO \x0ca\r\n'),
  raw('"PING"\r\n'),
  raw('"" x\r\n'),
  rawLast('ECHO "abc\r\n'),
  rawLast("ECHO 'abc\r\n"),
  rawLast('ECHO "abc"d\r\n'),
  rawLast("ECHO 'abc'd\r\n"),
  rawLast('ECHO "abc""d"\r\n'),
  rawLast('PING\r\nECHO "\\\r\nPING\r\n'),
  rawLast('x'.repeat(70_000)),
  raw(`ECHO ${'x'.repeat(60_000)}\r\n`),
  raw('POST / HTTP/1.1\r\nHost: x\r\n\r\n'),
  raw('GET k\r\nHost: localhost:6379\r\n'),
  raw('post /\r\n'),
  raw('host: x\r\n'),
];

const PING = '*1\r\n$4\r\nPING\r\n';
const multibulk: readonly Case[] = [
  raw(PING),
  raw(PING.repeat(50)),
  raw(`*0\r\n${PING}`),
  raw(`*-1\r\n${PING}`),
  raw(`*-5\r\n${PING}`),
  raw(`\r\n${PING}`),
  raw('*1\r\n$4\r\npingXY*1\r\n$4\r\nPING\r\n'),
  raw('*2\r\n$4\r\nECHO\r\n$0\r\n\r\n'),
  raw('*2\r\n$4\r\nECHO\r\n$4\r\n\r\n\r\n\r\n'),
  raw('*1\r\n$0\r\n\r\n'),
  raw('*1\rX$4\rXPING\r\n'),
  ...[
    '*abc\r\n',
    '*\r\n',
    '* 1\r\n',
    '*1 \r\n',
    '*+1\r\n',
    '*01\r\n',
    '*1.0\r\n',
    '*--1\r\n',

    '*2147483648\r\n',
    '*9223372036854775807\r\n',
    '*9223372036854775808\r\n',
    '*99999999999999999999\r\n',
    '*1\r\nPING\r\n',
    '*1\r\n:1\r\n',
    '*1\r\n+PING\r\n',
    '*1\r\n*1\r\n',
    '*1\r\n\r\n',
    '*1\r\n$-1\r\n',
    '*1\r\n$abc\r\n',
    '*1\r\n$\r\n',
    '*1\r\n$ 4\r\nPING\r\n',
    '*1\r\n$04\r\nPING\r\n',
    '*1\r\n$+4\r\nPING\r\n',
    '*1\r\n$4.0\r\nPING\r\n',
    '*1\r\n$536870913\r\n',
    '*1\r\n$2147483648\r\n',
    '*1\r\n$9223372036854775808\r\n',
    '*1\r\n$-0\r\n',
    '*1\r\n\xff\r\n',

    '*2\r\n$4\r\nECHO\r\n!5\r\n',
    `${PING}*x\r\n${PING}`,
    `*${'1'.repeat(70_000)}`,
    '*1\r\n\0\r\n',
  ].map(rawLast),
  raw('*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$3\r\n\x00\r\n\r\nGET k\r\n*1\r\n$4\r\nPING\r\nPING inline\r\n'),
];

/** Very long numbers, which can be slow to parse, and long text that is echoed in an error. */
const longArguments: readonly Case[] = [
  raw(`SCAN ${'9'.repeat(50_000)}\r\n`),
  raw(`INCRBYFLOAT missing ${'1'.repeat(5_119)}.5x\r\n`),
  raw(`INCRBYFLOAT missing ${'1'.repeat(50_000)}\r\n`),
  raw(`*4\r\n$6\r\nCONFIG\r\n$3\r\nSET\r\n$40001\r\n${'\r\n'.repeat(20_000)}x\r\n$1\r\n1\r\n`),
];

/** Pipelines. Each command must see the effects of all earlier commands and of no later ones. */
const together: readonly Case[] = [
  ['RPUSH k 1 2', 'SET w1 5', 'SET w2 1', 'SORT k BY w* STORE d', 'SET w1 0', 'LRANGE d 0 -1'],
  ['RPUSH k 1', 'INCR w1', 'APPEND w1 7', 'SORT k GET w* STORE d', 'LRANGE d 0 -1'],
  ['RPUSH k 1', 'INCR w1', 'APPEND w1 7', 'MULTI', 'SORT k GET w*', 'EXEC'],
  ['XADD s 1-0 a 1', 'XREAD STREAMS s $', 'XADD s 2-0 b 2'],
  ['XADD s 1-0 a 1', 'XADD t 1-0 a 1', 'XREAD STREAMS s t 0 0', 'DEL t'],
  ['XGROUP CREATE s g 0 MKSTREAM', 'XGROUP CREATE t g 0 MKSTREAM', 'XREADGROUP GROUP g c STREAMS s t > >', 'DEL t'],
  ['WATCH k', 'SET k x', 'MULTI', 'PING', 'EXEC'],
  ['SET k a', 'WATCH k', 'MULTI', 'SET k b', 'EXEC', 'WATCH k', 'SET k c', 'MULTI', 'SET d 1', 'EXEC'],
  ['LMPOP 2 k k LEFT', 'RPUSH k a', 'LRANGE k 0 -1'],
  ['ZMPOP 2 k k MIN', 'ZADD k 1 a', 'ZCARD k'],
  ['MULTI', 'SET k 1', 'EXEC', 'RESET', 'GET k'],
  // An emptied collection is deleted, so the next write creates a new key.
  ['SADD k a b c', 'EXPIRE k 100', 'SREM k a b c', 'SADD k d', 'TTL k'],
  ['SADD k a b c', 'SREM k a b c', 'LPUSH k d', 'TYPE k'],
  ['RPUSH k d e', 'RPUSH k a b c', 'MULTI', 'LSET k -1 z', 'EXEC', 'LRANGE k 0 -1'],
  ['HSET k a 1', 'MULTI', 'HSET k b 1', 'EXPIRE k 0', 'HSET k z 9', 'EXEC', 'HGETALL k'],
  ['RPUSH k a b c', 'LRANGE k 0 -1', 'DEL k', 'LLEN k', 'RPUSH k z', 'SORT k ALPHA', 'SET k x'],
].map((lines) => [{ raw: lines.map((line) => `${line}\r\n`).join('') }]);

export const protocolFamilies: readonly CaseFamily[] = [
  { name: 'commands in one write', cases: together },
  { name: 'inline requests', cases: inline },
  { name: 'requests in RESP', cases: multibulk },
  { name: 'long arguments', cases: longArguments },
];
