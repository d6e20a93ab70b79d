import { restoredLibraries } from '../../server/datatypes/rdb/library-payload.js';
import { dumped, restored } from '../../server/datatypes/rdb/value-payload.js';
import { aclDifferences } from './allowed-acl-differences.js';
import { streamDifferences } from './allowed-stream-differences.js';
import { watchingDifferences } from './allowed-watching-differences.js';
import { type ReplyTree, treeOf, valuesOf } from './reply-tree.js';

/**
 * The allowed differences from Redis 7.0, with reasons. An answer is the bytes of the replies, followed by `<closed>`
 * if the connection was closed. A difference that no longer occurs fails the tests, unless it is a matter of chance.
 */
export interface AllowedDifference {
  readonly reason: string;
  /** The steps to which it applies. */
  readonly when: RegExp;
  /** For differences that depend on earlier steps: decides from the steps of a case up to this one. */
  readonly after?: RegExp;
  /** Extracts from an answer, Redis's or ours, the part that must be equal. */
  readonly even: (answer: string) => string;
  /** Redis draws its order anew at each start, and it can be ours. */
  readonly mayBeAbsent?: boolean;
}

/** For answers that have nothing in common: what each of them must be. */
function either(redis: RegExp, ours: RegExp): (answer: string) => string {
  return (answer) => (redis.test(answer) || ours.test(answer) ? 'as expected' : answer);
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
const farAway = (from: number) => (answer: string) =>
  answer.replace(/:(\d+)/, (whole, digits) => (Number(digits) >= from ? ':far away' : whole));

export const allowedDifferences: readonly AllowedDifference[] = [
  {
    reason: 'LOLWUT tells the version that clients are told',
    when: /^LOLWUT/i,
    even: (answer) => answer.replace(/[$=]\d+|ver\. [\d.]+/g, ''),
  },
  ...aclDifferences,
  ...watchingDifferences,
  ...streamDifferences,
  {
    reason: 'a request of too many arguments is told how many it may have',
    when: /^\*2147483648/,
    even: (answer) => answer.replace(/: a request has at most \d+ arguments/, ''),
  },
  {
    reason: 'connections of the two servers have different numbers',
    when: /^CLIENT ID/i,
    even: (answer) => answer.replace(/^:\d+/, ':number'),
  },
  {
    reason:
      'clients are told the last version of Redis whose commands there are, and that several nodes are a cluster; connections have different numbers',
    when: /^HELLO/i,
    even: (answer) =>
      answer
        .replace(/(\$2\r\nid\r\n):\d+/, '$1:number')
        .replace(/(version\r\n)\$\d+\r\n[\d.]+/, '$1version')
        .replace(/\$(?:10\r\nstandalone|7\r\ncluster)/, 'mode'),
  },
  {
    reason:
      'descriptors, buffers and memory of a connection are inside Node; lib-name and lib-ver (7.2) are for ioredis',
    when: /^CLIENT (?:INFO|LIST)/i,
    even: (answer) => JSON.stringify([answer[0], ...(answer.match(CLIENT_FIELDS) ?? [])]),
  },
  {
    reason: 'the same inside of a transaction, in which nothing further is read',
    when: /^MULTI\r\n[\s\S]*CLIENT (?:INFO|LIST)/,
    even: (answer) =>
      answer.replace(/[$=]\d+\r\n(?:txt:)?id=.*/g, (line) =>
        (line.match(CLIENT_FIELDS) ?? []).filter((field) => !field.startsWith('events=')).join(' '),
      ),
  },
  {
    reason: 'RESET is always answered, so that who sends it knows where it stands; Redis mutes it after REPLY SKIP',
    when: /^CLIENT REPLY SKIP\r\nRESET\r\n/,
    even: (answer) => answer.replace(/^\+RESET\r\n/, ''),
  },
  {
    reason: 'Redis quotes arguments, and compares options, as C strings, which a NUL byte ends; ours go on behind it',
    when: /\\x00/,
    // Redis accepts `NX\0` as NX.
    even: (answer) =>
      /^-ERR syntax error|^(?:\$-1|_)\r\n$/.test(answer)
        ? 'NX'
        : answer.replace(/^(-ERR Unsupported option )[\s\S]*$/, '$1').replaceAll('\0', ''),
  },
  {
    reason:
      'times beyond the year 287396 are kept as the last instant of it: the greatest number that is exact in JavaScript',
    when: /^(?:TTL|EXPIRETIME)/i,
    even: farAway(FAR_SECONDS),
  },
  {
    reason: 'the same in milliseconds',
    when: /^(?:PTTL|PEXPIRETIME)/i,
    even: farAway(FAR_SECONDS * 1000),
  },
  {
    reason: '`GET key CONTEXT` makes the arity of GET -2',
    when: /^COMMAND INFO .*get/i,
    even: (answer) => answer.replaceAll(OWN_ARITY, '$1:arity\r\n'),
  },
  {
    reason: 'the same in COMMAND GETKEYS',
    when: /^COMMAND GETKEYS(?:ANDFLAGS)? GET a b$/,
    even: either(/^-ERR Invalid number of arguments specified for command\r\n$/, /^\*1\r\n(?:\*2\r\n)?\$1\r\na\r\n/),
  },
  {
    reason: '`ZRANK key member WITHSCORE` (7.2) makes the arity of ZRANK and ZREVRANK -3',
    when: /^COMMAND INFO z(?:rev)?rank$/i,
    even: (answer) => answer.replace(/(rank\r\n):-?3\r\n/, '$1:arity\r\n'),
  },
  {
    reason: '`DUMP key VERSION n` makes the arity of DUMP -2',
    when: /^COMMAND INFO dump$/i,
    even: (answer) => answer.replace(/(dump\r\n):-?2\r\n/, '$1:arity\r\n'),
  },
  {
    reason: '`REPLICAOF host port MERGE` makes its arity -3',
    when: /^COMMAND INFO (?:replicaof|slaveof)$/i,
    even: (answer) => answer.replace(/(of\r\n):-?3\r\n/, '$1:arity\r\n'),
  },
  {
    reason:
      'Redis compares names up to a NUL, if its hash table, whose seed it draws at each start, has both in one place',
    when: /^"GET\\x00"$/,
    even: either(/^-ERR wrong number of arguments for 'get' command\r\n$/, /^-ERR unknown command 'GET\0'/),
    mayBeAbsent: true,
  },
  {
    reason: 'a payload of a type that is not known here is told apart from a damaged one',
    when: /^RESTORE/i,
    even: (answer) => answer.replace(': values of this type are not known here', ''),
  },
  {
    reason:
      'DBSIZE, SCAN and their kin tell of the keys of the whole cluster: a client that asked all nodes would be told thrice',
    when: /^COMMAND INFO (?:dbsize|scan|keys|randomkey|wait)$/,
    even: (answer) => JSON.stringify(treeOf(answer), (key, value) => (key === TIPS_INDEX ? 'tips' : value)),
  },
  {
    reason: 'Redis compresses long strings and packs small collections: what is in them must be the same',
    when: /^DUMP/i,
    even: (answer) => {
      const payload = treeOf(answer);
      const value = typeof payload === 'string' ? restored(Buffer.from(payload, 'latin1'), 2 ** 30) : 'none';
      if (typeof value === 'string') return answer;
      if (value.type === 'stream' || value.type === 'array') return dumped(value).toString('latin1');
      const texts = value.words.map((word) => word.toString('latin1'));
      const pairs = texts.flatMap((text, at) => (at % 2 === 0 ? [JSON.stringify([text, texts[at + 1]])] : []));
      // Only the elements of lists have an order.
      const evened = { string: texts, list: texts, set: texts.toSorted(), hash: pairs.sort(), zset: pairs.sort() };
      return JSON.stringify([value.type, evened[value.type]]);
    },
  },
  {
    reason: 'the same of libraries, whose order is that of a hash in Redis',
    when: /^FUNCTION DUMP$/,
    even: (answer) => {
      const payload = treeOf(answer);
      const codes = typeof payload === 'string' ? restoredLibraries(Buffer.from(payload, 'latin1'), 2 ** 30) : answer;
      return typeof codes === 'string' ? codes : codes.map(String).sort().join();
    },
  },
  {
    reason: 'libraries, their functions and the flags of these come in the order of a hash in Redis',
    when: /^FUNCTION LIST/,
    mayBeAbsent: true,
    even: (answer) => (answer.startsWith('*') ? JSON.stringify(sortedDeeply(treeOf(answer))) : answer),
  },
  {
    reason: 'keys come in the order of another hash',
    when: /^(?:SCAN|KEYS)/i,
    even: (answer) => (answer.startsWith('*') ? JSON.stringify(sorted(treeOf(answer))) : answer),
  },
  {
    reason: 'Redis remembers that a string was changed in place; ours is shown as if it had been SET',
    when: /^OBJECT ENCODING/i,
    after: /^(?:APPEND|SETRANGE|SETBIT|BITFIELD|BITOP)\b/im,
    even: (answer) => answer.replace(/^\$\d\r\n(?:raw|embstr|int)\r\n/, 'a string'),
  },
  {
    reason: 'members of sets come in the order of another hash, unless all are integers and they are few',
    when: /^(?:(?:SMEMBERS|SINTER|SUNION|SDIFF|SPOP|SRANDMEMBER|SSCAN)\b|SORT \S+ BY [#k](?: |$))/i,
    after: /^SADD .* (?:[a-z"+]|0\d|\d+\.|9223372036854775808)|^SADD(?: \S+){600}/im,
    even: (answer) => (/^[*~]/.test(answer) ? JSON.stringify(sorted(treeOf(answer))) : answer),
  },
  {
    reason: 'which of several keys RANDOMKEY gives is chance',
    when: /^RANDOMKEY$/i,
    even: (answer) => answer.replace(/^\$\d+\r\n.*\r\n$/s, 'some key'),
  },
  {
    reason: 'containers do not have all subcommands of Redis, and in another order; each is compared by itself',
    when: /^COMMAND INFO (?:acl|client|config|latency|command|cluster|slowlog|memory|function|script|module|object|pubsub|xgroup|xinfo)$/,
    even: (answer) => JSON.stringify(valuesBeforeSubcommands(answer)),
  },
  {
    reason: 'COMMAND GETKEYS documents its arguments, for the hints of redis-cli; in Redis 7.0 it does not',
    when: /^COMMAND DOCS command\|getkeys(?:andflags)?$/,
    even: (answer) => JSON.stringify(valuesOf(documentation(answer), ['since', 'group'])),
  },
  {
    reason: 'commands are described in our own words, without the history of Redis, and with arguments of our own',
    when: /^COMMAND DOCS (?!(?:acl|client|config|latency|command|cluster|slowlog|memory|function|script|module|object)$)/,
    even: (answer) => JSON.stringify(documented(answer)),
  },
  {
    reason: 'the documentation of a container holds that of its subcommands, which are compared one by one',
    when: /^COMMAND DOCS (?:acl|client|config|latency|command|cluster|slowlog|memory|function|script|module|object)$/,
    even: (answer) => JSON.stringify(valuesOf(documentation(answer), ['since', 'group'])),
  },
  {
    reason: 'options stand in the order of our table; in Redis in that of a hash table',
    when: /^CONFIG GET \w+ \w+/,
    even: (answer) => JSON.stringify(pairsOf(answer).sort()),
  },
  {
    reason: 'the port cannot be changed while a node runs: its peers know it under that port',
    when: /^CONFIG SET port /,
    even: (answer) => answer.replace(/ - .*\r\n/, ''),
  },
  {
    reason: 'refused percentiles are named with their bounds, as bad values of all our options are',
    when: /^CONFIG SET latency-tracking-info-percentiles /,
    even: (answer) => answer.replace(/ - .*\r\n/, ''),
  },
  {
    reason: 'INFO stats has no fields about what we do not have',
    when: /^INFO stats$/,
    even: (answer) => JSON.stringify(answer.match(COUNTED_STATS)),
  },
  {
    reason: 'INFO commandstats has the order of our table, and counts a command when it begins, not when it has ended',
    when: /^INFO commandstats$/,
    even: (answer) =>
      JSON.stringify(
        answer
          .split('\r\n')
          .filter((line) => line.startsWith('cmdstat_') && !STARTED_OR_ENDED.test(line))
          .map((line) => line.replace(/usec=.*?,usec_per_call=.*?,/, ''))
          .sort(),
      ),
  },
];

function valuesBeforeSubcommands(answer: string): unknown {
  const [command] = treeOf(answer);
  return typeof command === 'string' ? command : command?.slice(0, -1);
}

function documentation(answer: string) {
  const tree = treeOf(answer);
  return typeof tree === 'string' ? tree : tree[1];
}

const DOCUMENTED = ['since', 'group', 'doc_flags', 'deprecated_since', 'replaced_by'];

/** The parts of a command's documentation that must equal Redis's. */
export function documented(answer: string): unknown {
  const [args, ...texts] = valuesOf(documentation(answer), ['arguments', ...DOCUMENTED]);
  const own = (argument: unknown): boolean => /CONTEXT|MERGE|SIBLING|rdb-version/.test(JSON.stringify(argument));
  return [...texts, typeof args === 'string' ? args : args?.filter((argument) => !own(argument))];
}

/** Sorts the strings of each list. */
function sorted(tree: ReplyTree): unknown {
  return typeof tree === 'string' ? tree : tree.map(sorted).sort();
}

/** Sorts all lists, with those in them. */
function sortedDeeply(tree: ReplyTree): string {
  return typeof tree === 'string' ? tree : `[${tree.map(sortedDeeply).sort().join()}]`;
}

function pairsOf(answer: string): string[] {
  const tree = treeOf(answer);
  if (typeof tree === 'string') return [tree];
  return tree.flatMap((name, index) => (index % 2 === 0 ? [`${name}=${tree[index + 1]}`] : []));
}

/**
 * Input to which Redis does not reply, and after which it keeps the connection open. We close it after a reply of this
 * pattern.
 */
export interface Unanswered {
  readonly reason: string;
  readonly input: string;
  readonly ours: RegExp;
}

export const unansweredByRedis: readonly Unanswered[] = [
  {
    reason: 'Redis closes after a reply, and so never when QUIT is not answered',
    input: 'CLIENT REPLY OFF\r\nPING\r\nQUIT\r\n',
    ours: /^$/,
  },
  { reason: 'the same with REPLY SKIP', input: 'CLIENT REPLY SKIP\r\nQUIT\r\n', ours: /^$/ },
  { reason: 'the same with a protocol error', input: 'CLIENT REPLY OFF\r\n*1\r\nfoo\r\n', ours: /^$/ },
  {
    reason: 'a request has at most 262144 arguments; Redis waits for up to 2147483647',
    input: '*262145\r\n',
    ours: /^-ERR Protocol error: invalid multibulk length: a request has at most 262144 arguments\r\n$/,
  },
  {
    reason: 'Redis looks for the end of the line with strchr, which a NUL byte ends',
    input: '*1\r\n\0\r\n',
    ours: /^-ERR Protocol error: expected '\$', got '\0'\r\n$/,
  },
];
