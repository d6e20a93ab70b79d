import type { Case, CaseFamily } from '../case.js';

/** The cases unsubscribe in an explicit order, because Redis would otherwise use hash table order. */
const subscriptions: readonly Case[] = [
  ['SUBSCRIBE a', 'SUBSCRIBE a a b', 'UNSUBSCRIBE a', 'UNSUBSCRIBE a', 'UNSUBSCRIBE', 'UNSUBSCRIBE', 'UNSUBSCRIBE a b'],
  ['PSUBSCRIBE p* q?', 'SUBSCRIBE a', 'PUNSUBSCRIBE p*', 'PUNSUBSCRIBE', 'PUNSUBSCRIBE', 'UNSUBSCRIBE a'],
  ['SSUBSCRIBE s', 'SUBSCRIBE a', 'SSUBSCRIBE t', 'SUNSUBSCRIBE t', 'UNSUBSCRIBE', 'SUNSUBSCRIBE', 'SUNSUBSCRIBE'],
  ['SUBSCRIBE "\\x00\\xff\\r\\n" ""', 'UNSUBSCRIBE "" "\\x00\\xff\\r\\n"'],
  ['SUBSCRIBE', 'PSUBSCRIBE', 'SSUBSCRIBE', 'subscribe A', 'UNSUBSCRIBE a A'],
];

const whileSubscribed: readonly Case[] = [
  [
    'SUBSCRIBE a',
    'PING',
    'PING x',
    'PING x y',
    'ping ""',
    'GET k',
    'get',
    'NOPE',
    'MULTI',
    'PUBLISH a b',
    'RESET',
    'PING',
  ],
  ['PSUBSCRIBE p', 'CLIENT GETNAME', 'CONFIG GET nosuch', 'EXEC', 'PUNSUBSCRIBE', 'PING', 'GET k'],
  ['SSUBSCRIBE s', 'PING', 'SET k v', 'SUNSUBSCRIBE s', 'SET k v', 'GET k'],
  ['SUBSCRIBE a', { last: 'QUIT' }],
  ['HELLO 3', 'SUBSCRIBE a', 'PING', 'SET k v', 'GET k', 'HELLO 2', 'GET k', 'PING', 'UNSUBSCRIBE', 'GET k'],
  ['SUBSCRIBE a', { raw: 'PING\r\nPING x\r\nUNSUBSCRIBE\r\nPING\r\n' }],
];

const messages: readonly Case[] = [
  ['PUBLISH a b', 'PUBLISH a', 'PUBLISH a b c', 'SPUBLISH a b', 'SPUBLISH a', 'publish "" ""'],
  ['HELLO 3', 'SUBSCRIBE a', 'PUBLISH a x', 'PUBLISH A x', 'PUBLISH a "\\x00\\r\\n\\xff"', 'SPUBLISH a x'],
  [
    'HELLO 3',
    'SUBSCRIBE ab',
    'PSUBSCRIBE a*',
    'PUBLISH ab x',
    'PUBLISH a x',
    'PUBLISH b x',
    'UNSUBSCRIBE',
    'PUBLISH ab x',
  ],
  [
    'HELLO 3',
    'PSUBSCRIBE [a-c]x \\\\*y ?z',
    'PUBLISH bx 1',
    'PUBLISH *y 1',
    'PUBLISH ay 1',
    'PUBLISH zz 1',
    'PUBLISH z 1',
  ],
  ['HELLO 3', 'SSUBSCRIBE a', 'SPUBLISH a x', 'PUBLISH a x', 'RESET', 'SPUBLISH a x'],
  ['HELLO 3', { raw: 'CLIENT REPLY OFF\r\nSUBSCRIBE a\r\nPUBLISH a x\r\nCLIENT REPLY ON\r\n' }, 'UNSUBSCRIBE'],
];

const counts: readonly Case[] = [
  [
    'PUBSUB',
    'PUBSUB CHANNELS',
    'PUBSUB NUMSUB',
    'PUBSUB NUMSUB a b a',
    'PUBSUB NUMPAT',
    'PUBSUB NOPE',
    'PUBSUB NUMPAT x',
  ],
  [
    'PUBSUB SHARDCHANNELS',
    'PUBSUB SHARDNUMSUB',
    'PUBSUB SHARDNUMSUB a',
    'PUBSUB CHANNELS a b',
    'PUBSUB SHARDCHANNELS a b',
  ],
  [
    'HELLO 3',
    'SUBSCRIBE ab',
    'PSUBSCRIBE p*',
    'SSUBSCRIBE s',
    'PUBSUB CHANNELS',
    'PUBSUB CHANNELS a*',
    'PUBSUB CHANNELS b*',
    'PUBSUB NUMSUB ab s',
    'PUBSUB NUMPAT',
    'PUBSUB SHARDCHANNELS',
    'PUBSUB SHARDNUMSUB s ab',
  ],
];

const within: readonly Case[] = [
  ['MULTI', 'PUBLISH a x', 'SPUBLISH a x', 'PUBSUB NUMPAT', 'EXEC'],
  ['MULTI', 'SSUBSCRIBE s', 'EXEC', 'PING'],
  ['MULTI', 'SUBSCRIBE a', 'GET k', 'EXEC', 'PING', 'UNSUBSCRIBE a', 'PING'],
  [
    "EVAL \"return redis.call('PUBLISH', 'a', 'b')\" 0",
    "EVAL \"return redis.call('SPUBLISH', 'a', 'b')\" 0",
    "EVAL \"return redis.pcall('SUBSCRIBE', 'a')\" 0",
    "EVAL \"return redis.pcall('UNSUBSCRIBE', 'a')\" 0",
    "EVAL \"return redis.call('PUBSUB', 'NUMPAT')\" 0",
  ],
  ['COMMAND GETKEYS PUBLISH a b', 'COMMAND GETKEYS SPUBLISH a b', 'COMMAND INFO SPUBLISH SSUBSCRIBE PUBSUB|NUMSUB'],
];

const rights: readonly Case[] = [
  [
    'ACL SETUSER listener on nopass +@all ~* resetchannels &foo* &bar',
    'ACL DRYRUN listener PUBLISH foo x',
    'ACL DRYRUN listener PUBLISH baz x',
    'ACL DRYRUN listener SPUBLISH baz x',
    'ACL DRYRUN listener SUBSCRIBE foo1 bar baz',
    'ACL DRYRUN listener PSUBSCRIBE foo*',
    'ACL DRYRUN listener PSUBSCRIBE foo1',
    'ACL DRYRUN listener UNSUBSCRIBE baz',
    'AUTH listener x',
    'PUBLISH baz x',
    'PUBLISH bar x',
    "EVAL \"return redis.pcall('PUBLISH', 'baz', 'b')\" 0",
    'MULTI',
    'PUBLISH baz x',
    'EXEC',
    'SUBSCRIBE baz',
    'SUBSCRIBE foo bar',
    'PSUBSCRIBE foo*',
    'PSUBSCRIBE foo1',
    'RESET',
    'ACL SETUSER listener (+publish &baz)',
    'ACL DRYRUN listener PUBLISH baz x',
    'ACL DRYRUN listener SUBSCRIBE baz',
    'ACL DELUSER listener',
  ],
];

export const pubsubFamilies: readonly CaseFamily[] = [
  { name: 'subscriptions', cases: subscriptions },
  { name: 'clients that have subscribed', cases: whileSubscribed },
  { name: 'messages', cases: messages },
  { name: 'PUBSUB', cases: counts },
  { name: 'publish and subscribe in transactions and scripts', cases: within },
  { name: 'rights to channels', cases: rights },
];
