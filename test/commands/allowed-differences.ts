import { restoredLibraries } from '../../server/datatypes/rdb/library-payload.js';
import { dumped, restored } from '../unit/server/datatypes/rdb/words.js';
import { aclDifferences } from './allowed-acl-differences.js';
import { monitoringDifferences } from './allowed-monitoring-differences.js';
import { streamDifferences } from './allowed-stream-differences.js';
import { type ReplyTree, treeOf, valuesOf } from './reply-tree.js';

/**
 * The allowed differences from Redis 8.8, with reasons. Replies are compared as raw bytes, followed by `<closed>` if
 * the connection was closed. A difference that no longer occurs fails the tests, unless `mayBeAbsent` is set.
 */
export interface AllowedDifference {
  readonly reason: string;
  /** Matches the steps that the difference applies to. */
  readonly when: RegExp;
  /** For differences that depend on earlier steps: must match the case's steps so far, joined by newlines. */
  readonly after?: RegExp;
  /** Reduces a reply from either server to the part that must be equal. */
  readonly normalize: (reply: string) => string;
  /** The difference need not occur in every run, e.g. because Redis's random hash order can happen to match ours. */
  readonly mayBeAbsent?: boolean;
}

/** Builds a normalizer for replies that have nothing in common: each must match one of the two patterns. */
function either(redis: RegExp, ours: RegExp): (reply: string) => string {
  return (reply) => (redis.test(reply) || ours.test(reply) ? 'as expected' : reply);
}

const CLIENT_FIELDS = /(?<= )(?:name|flags|db|sub|psub|ssub|multi|events|cmd|user|redir|resp)=\S*/g;
const COUNTED_STATS =
  /^(?:total_connections_received|total_commands_processed|total_net_(?:in|out)put_bytes|keyspace_hits|keyspace_misses|total_error_replies|expired_keys|evicted_keys):\d+/gm;
const OWN_ARITY = /(\$3\r\nget\r\n):-?2\r\n/g;
/** The index of the tips in the reply to COMMAND INFO. */
const TIPS_INDEX = '7';
const STARTED_OR_ENDED = /^cmdstat_(?:info|config\|resetstat)/;

/** The year 287396 in seconds, and the same in milliseconds. */
const FAR_SECONDS = 9_000_000_000_000;
const maskFarFuture = (from: number) => (reply: string) =>
  reply.replace(/:(\d+)/, (whole, digits) => (Number(digits) >= from ? ':far away' : whole));

export const allowedDifferences: readonly AllowedDifference[] = [
  {
    reason: 'LOLWUT shows only the version, without a poem',
    when: /^LOLWUT/i,
    normalize: (reply) => reply.replace(/^([$=])\d+.*Redis ver\. [\d.]+\s*$/s, '$1'),
  },
  {
    reason: 'we report the modules that are built in, and the recorded Redis has only vector sets',
    when: /^MODULE LIST$/i,
    normalize: either(/^\*1\r\n.*vectorset/s, /^\*\d\r\n.*ReJSON/s),
  },
  {
    reason: 'Redis checks a client name only up to a NUL byte',
    when: /^CLIENT SETNAME "\\x00"$/,
    normalize: either(/^\+OK/, /^-ERR Client names cannot contain/),
  },
  ...aclDifferences,
  ...monitoringDifferences,
  ...streamDifferences,
  {
    reason: 'DBSIZE counts an expired key until it is removed, which each server does at its own pace',
    when: /^DBSIZE/,
    after: /[EP]XAT [123]\b|EXPIREAT/i,
    mayBeAbsent: true,
    normalize: (reply) => reply.charAt(0),
  },
  {
    reason: 'the last digits of a stored distance depend on the math library',
    when: /^B?Z/,
    after: /STOREDIST/i,
    mayBeAbsent: true,
    normalize: (reply) =>
      reply.replaceAll(/(?:\$\d+\r\n|,)(-?\d+\.\d{6,})/g, (_whole, number) => Number(number).toPrecision(10)),
  },
  {
    reason: 'WAIT is not in the ACL category @blocking, so that existing users keep the command',
    when: /^COMMAND INFO wait$/,
    normalize: (reply) => JSON.stringify(treeOf(reply)[0].slice(0, 6)),
  },
  {
    reason: 'ARINFO describes a newly built array, while the layout in Redis depends on earlier writes',
    when: /^ARINFO/,
    mayBeAbsent: true,
    normalize: (reply) =>
      reply.replaceAll(/((?:directory-size|super-dir-entries|-slices|avg-[a-z-]+)\r\n)(?:\$\d+\r\n)?.*\r\n/g, '$1'),
  },
  {
    reason: 'OBJECT ENCODING describes the current elements, while Redis never returns to a compact encoding',
    when: /^OBJECT ENCODING/i,
    after: /^(?:SORT|HDEL|HGETDEL|HPERSIST|H[GS]ETEX|HP?EXPIRE|HM?SET .*\w{65}|SREM|SMOVE|\w+STORE|GEORADIUS)/m,
    mayBeAbsent: true,
    normalize: (reply) => reply.replace(/^\$\d+\r\n(?:intset|listpack(?:ex)?|skiplist|hashtable)\r\n/, 'a collection'),
  },
  {
    reason: 'Redis orders fields with a TTL by expiry time',
    when: /^HGETALL/,
    after: /^H(?:P?EXPIRE|SETEX|GETEX)/m,
    mayBeAbsent: true,
    normalize: (reply) => reply.charAt(0) + pairsOf(reply).sort().join(),
  },
  {
    reason: 'our error for too many arguments states the limit',
    when: /^\*2147483648/,
    normalize: (reply) => reply.replace(/: a request has at most \d+ arguments \(proto-max-multibulk-len\)/, ''),
  },
  {
    reason: 'client IDs differ',
    when: /^CLIENT ID/i,
    normalize: (reply) => reply.replace(/^:\d+/, ':number'),
  },
  {
    reason: 'we report cluster mode with several nodes, and other modules; client IDs differ',
    when: /^HELLO/i,
    normalize: (reply) =>
      reply
        .replace(/(\$2\r\nid\r\n):\d+/, '$1:number')
        .replace(/(modules\r\n)\*\d\r\n.*args\r\n/s, '$1')
        .replace(/(version\r\n)\$\d+\r\n[\d.]+/, '$1version')
        .replace(/\$(?:10\r\nstandalone|7\r\ncluster)/, 'mode'),
  },
  {
    reason:
      'Node hides the descriptor, buffers and memory of a connection; we add lib-name and lib-ver (7.2) for ioredis',
    when: /^CLIENT (?:INFO|LIST)/i,
    normalize: (reply) => JSON.stringify([reply[0], ...(reply.match(CLIENT_FIELDS) ?? [])]),
  },
  {
    reason: 'CLIENT INFO and LIST also differ inside a transaction, during which we pause reading',
    when: /^MULTI\r\n[\s\S]*CLIENT (?:INFO|LIST)/,
    normalize: (reply) =>
      reply.replace(/[$=]\d+\r\n(?:txt:)?id=.*/g, (line) =>
        (line.match(CLIENT_FIELDS) ?? []).filter((field) => !field.startsWith('events=')).join(' '),
      ),
  },
  {
    reason: 'we always reply to RESET so that the client knows its state; Redis suppresses the reply after REPLY SKIP',
    when: /^CLIENT REPLY SKIP\r\nRESET\r\n/,
    normalize: (reply) => reply.replace(/^\+RESET\r\n/, ''),
  },
  {
    reason: 'Redis quotes arguments and compares options as NUL-terminated strings; we use all bytes',
    when: /\\x00/,
    // Redis accepts `NX\0` as NX.
    normalize: (reply) =>
      /^-ERR syntax error|^(?:\$-1|_)\r\n$/.test(reply)
        ? 'NX'
        : reply.replace(/^(-ERR Unsupported option )[\s\S]*$/, '$1').replaceAll('\0', ''),
  },
  {
    reason: 'expiry times are clamped to the year 287396, the largest safe integer in JavaScript',
    when: /^(?:TTL|EXPIRETIME)/i,
    normalize: maskFarFuture(FAR_SECONDS),
  },
  {
    reason: 'expiry times in milliseconds are clamped too',
    when: /^(?:PTTL|PEXPIRETIME)/i,
    normalize: maskFarFuture(FAR_SECONDS * 1000),
  },
  {
    reason: '`GET key CONTEXT` makes the arity of GET -2',
    when: /^COMMAND INFO .*get/i,
    normalize: (reply) => reply.replaceAll(OWN_ARITY, '$1:arity\r\n'),
  },
  {
    reason: 'the arity of GET also affects COMMAND GETKEYS',
    when: /^COMMAND GETKEYS(?:ANDFLAGS)? GET a b$/,
    normalize: either(
      /^-ERR Invalid number of arguments specified for command\r\n$/,
      /^\*1\r\n(?:\*2\r\n)?\$1\r\na\r\n/,
    ),
  },
  {
    reason: 'the arity of GET also affects the error in a script',
    when: /^EVAL "redis.call\(\\"get\\",\\"a\\",/,
    normalize: (reply) => reply.replace(/^-ERR wrong number of arg.*?(?= script: )/i, ''),
  },
  {
    reason: '`DUMP key VERSION n` makes the arity of DUMP -2',
    when: /^COMMAND INFO dump$/i,
    normalize: (reply) => reply.replace(/(dump\r\n):-?2\r\n/, '$1:arity\r\n'),
  },
  {
    reason: '`REPLICAOF host port MERGE` makes its arity -3',
    when: /^COMMAND INFO (?:replicaof|slaveof)$/i,
    normalize: (reply) => reply.replace(/(of\r\n):-?3\r\n/, '$1:arity\r\n'),
  },
  {
    reason: 'Redis compares command names only up to a NUL if its randomly seeded hash puts both in the same bucket',
    when: /^"GET\\x00"$/,
    normalize: either(/^-ERR wrong number of arguments for 'get' command\r\n$/, /^-ERR unknown command 'GET\0'/),
    mayBeAbsent: true,
  },
  {
    reason: 'our error distinguishes an unsupported type from a corrupt payload',
    when: /^RESTORE/i,
    normalize: (reply) => reply.replace(': values of this type are not known here', ''),
  },
  {
    reason:
      'DBSIZE, SCAN and similar commands cover the whole cluster, so their tips must not make clients query every node',
    when: /^COMMAND INFO (?:dbsize|scan|keys|randomkey|waitaof)$/,
    normalize: (reply) => JSON.stringify(treeOf(reply), (key, value) => (key === TIPS_INDEX ? 'tips' : value)),
  },
  {
    reason: 'Redis compresses large strings and packs small collections, so only the decoded contents must match',
    when: /^DUMP/i,
    normalize: (reply) => {
      const payload = treeOf(reply);
      const value = typeof payload === 'string' ? restored(Buffer.from(payload, 'latin1'), 2 ** 30) : 'none';
      if (typeof value === 'string') return reply;
      if (
        value.type !== 'string' &&
        value.type !== 'list' &&
        value.type !== 'set' &&
        value.type !== 'hash' &&
        value.type !== 'zset'
      )
        return dumped(value).toString('latin1');
      const texts = value.words.map((word) => word.toString('latin1'));
      const pairs = texts.flatMap((text, at) => (at % 2 === 0 ? [JSON.stringify([text, texts[at + 1]])] : []));
      // Only the elements of lists have an order.
      const normalized = { string: texts, list: texts, set: texts.toSorted(), hash: pairs.sort(), zset: pairs.sort() };
      return JSON.stringify([value.type, normalized[value.type]]);
    },
  },
  {
    reason: 'only the decoded libraries must match, and Redis dumps them in hash table order',
    when: /^FUNCTION DUMP$/,
    normalize: (reply) => {
      const payload = treeOf(reply);
      const codes = typeof payload === 'string' ? restoredLibraries(Buffer.from(payload, 'latin1'), 2 ** 30) : reply;
      return typeof codes === 'string' ? codes : codes.map(String).sort().join();
    },
  },
  {
    reason: 'Redis lists libraries, functions and flags in hash table order',
    when: /^FUNCTION LIST/,
    mayBeAbsent: true,
    normalize: (reply) => (reply.startsWith('*') ? JSON.stringify(sortedDeeply(treeOf(reply))) : reply),
  },
  {
    reason: 'key order depends on the hash function',
    when: /^(?:SCAN|KEYS)/i,
    normalize: (reply) => (reply.startsWith('*') ? JSON.stringify(sorted(treeOf(reply))) : reply),
  },
  {
    reason: 'Redis remembers that a string was changed in place; ours is shown as if it had been SET',
    when: /^OBJECT ENCODING/i,
    after: /^(?:APPEND|SETRANGE|SETBIT|BITFIELD|BITOP)\b/im,
    normalize: (reply) => reply.replace(/^\$\d\r\n(?:raw|embstr|int)\r\n/, 'a string'),
  },
  {
    reason: 'member order depends on the hash function, except in small integer sets',
    when: /^(?:(?:SMEMBERS|SINTER|SUNION|SDIFF|SPOP|SRANDMEMBER|SSCAN)\b|SORT \S+ BY [#k](?: |$))/i,
    after: /^SADD .* (?:[a-z"+]|0\d|\d+\.|9223372036854775808)|^SADD(?: \S+){600}/im,
    normalize: (reply) => (/^[*~]/.test(reply) ? JSON.stringify(sorted(treeOf(reply))) : reply),
  },
  {
    reason: 'RANDOMKEY may return any key',
    when: /^RANDOMKEY$/i,
    normalize: (reply) => reply.replace(/^\$\d+\r\n.*\r\n$/s, 'some key'),
  },
  {
    reason: 'container commands differ in the set and order of their subcommands, which are compared separately',
    when: /^COMMAND INFO (?:acl|client|config|hotkeys|latency|command|cluster|slowlog|memory|function|script|module|object|pubsub|xgroup|xinfo)$/,
    normalize: (reply) => JSON.stringify(valuesBeforeSubcommands(reply)),
  },
  {
    reason: 'commands are described in our own words, without the history of Redis, and with arguments of our own',
    when: /^COMMAND DOCS (?!(?:acl|client|config|latency|command|cluster|slowlog|memory|function|script|module|object)$)/,
    normalize: (reply) => JSON.stringify(documented(reply)),
  },
  {
    reason: 'the documentation of a container holds that of its subcommands, which are compared one by one',
    when: /^COMMAND DOCS (?:acl|client|config|latency|command|cluster|slowlog|memory|function|script|module|object)$/,
    normalize: (reply) => JSON.stringify(valuesOf(documentation(reply), ['since', 'group'])),
  },
  {
    reason: 'we list options in table order; Redis uses hash table order',
    when: /^CONFIG GET \w+ \w+/,
    normalize: (reply) => JSON.stringify(pairsOf(reply).sort()),
  },
  {
    reason: 'the port cannot be changed while a node runs: its peers know it under that port',
    when: /^CONFIG SET port /,
    normalize: (reply) => reply.replace(/ - .*\r\n/, ''),
  },
  {
    reason: 'our error for invalid percentiles states the bounds, as for all our options',
    when: /^CONFIG SET latency-tracking-info-percentiles /,
    normalize: (reply) => reply.replace(/ - .*\r\n/, ''),
  },
  {
    reason: 'INFO stats has no fields about what we do not have',
    when: /^INFO stats$/,
    normalize: (reply) => JSON.stringify(reply.match(COUNTED_STATS)),
  },
  {
    reason: 'INFO commandstats has the order of our table, and counts a command when it begins, not when it has ended',
    when: /^INFO commandstats$/,
    normalize: (reply) =>
      JSON.stringify(
        reply
          .split('\r\n')
          .filter((line) => line.startsWith('cmdstat_') && !STARTED_OR_ENDED.test(line))
          .map((line) => line.replace(/usec=.*?,usec_per_call=.*?,/, '').replace(/,slowlog_count=.*/, ''))
          .sort(),
      ),
  },
];

function valuesBeforeSubcommands(reply: string): unknown {
  const [command] = treeOf(reply);
  return typeof command === 'string' ? command : command?.slice(0, -1);
}

function documentation(reply: string) {
  const tree = treeOf(reply);
  return typeof tree === 'string' ? tree : tree[1];
}

const DOCUMENTED = ['since', 'group', 'doc_flags', 'deprecated_since', 'replaced_by'];

/** The parts of a command's documentation that must equal Redis's. */
function documented(reply: string): unknown {
  const [args, ...texts] = valuesOf(documentation(reply), ['arguments', ...DOCUMENTED]);
  const own = (argument: unknown): boolean =>
    /CONTEXT|WITHMETA|MERGE|SIBLING|rdb-version|"CURSOR"/.test(JSON.stringify(argument));
  return [...texts, typeof args === 'string' ? args : args?.filter((argument) => !own(argument)).map(withoutSummaries)];
}

function withoutSummaries(tree: ReplyTree): ReplyTree {
  if (typeof tree === 'string') return tree;
  return tree.filter((_, at) => tree[at - (at % 2)] !== 'summary').map(withoutSummaries);
}

/** Sorts the strings of each list. */
function sorted(tree: ReplyTree): unknown {
  return typeof tree === 'string' ? tree : tree.map(sorted).sort();
}

/** Sorts nested lists recursively and returns them as a string. */
function sortedDeeply(tree: ReplyTree): string {
  return typeof tree === 'string' ? tree : `[${tree.map(sortedDeeply).sort().join()}]`;
}

function pairsOf(reply: string): string[] {
  const tree = treeOf(reply);
  if (typeof tree === 'string') return [tree];
  return tree.flatMap((name, index) => (index % 2 === 0 ? [`${name}=${tree[index + 1]}`] : []));
}

/** Input to which Redis does not reply, keeping the connection open. We send a reply matching `ours` and close it. */
export interface Unanswered {
  readonly reason: string;
  readonly input: string;
  readonly ours: RegExp;
}

export const unansweredByRedis: readonly Unanswered[] = [
  {
    reason: 'Redis closes only after sending a reply, so a silenced QUIT leaves the connection open',
    input: 'CLIENT REPLY OFF\r\nPING\r\nQUIT\r\n',
    ours: /^$/,
  },
  { reason: 'the same with REPLY SKIP', input: 'CLIENT REPLY SKIP\r\nQUIT\r\n', ours: /^$/ },
  { reason: 'the same with a protocol error', input: 'CLIENT REPLY OFF\r\n*1\r\nfoo\r\n', ours: /^$/ },
  {
    reason: 'a request has at most 1048576 arguments by default; Redis waits for up to 2147483647',
    input: '*1048577\r\n',
    ours: /^-ERR Protocol error: invalid multibulk length: a request has at most 1048576 arguments \(proto-max-multibulk-len\)\r\n$/,
  },
  {
    reason: 'Redis waits for the end of an argument length, however long it is',
    input: `*1\r\n$${'1'.repeat(70_000)}`,
    ours: /^-ERR Protocol error: too big bulk count string\r\n$/,
  },
];
