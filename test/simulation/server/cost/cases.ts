/** At least one case for each command and subcommand, in the notation of `case-syntax.ts`. */

/** The kinds of state that a command does not touch. */
export type StateKind =
  'elements' | 'users' | 'connections' | 'channels' | 'patterns' | 'blocked clients' | 'libraries' | 'scripts' | 'keys';

export interface Case {
  readonly text: string;
  /** The state with which the command's work grows in Redis. */
  readonly linearIn: readonly StateKind[];
  /** Whether that state is also returned or written. Otherwise it is only searched, so the traffic must not grow. */
  readonly movesState: boolean;
}

function cases(text: string, linearIn: readonly StateKind[] = [], movesState = false): Case[] {
  return text.split(/\n| \| /).map((line) => ({ text: line.trim(), linearIn, movesState }));
}

const FAR_S = 4_102_444_800;
const EACH_KEY = `"for _, key in ipairs(KEYS) do redis.call('incr', key) end"`;
const EACH_ARGUMENT = `"for _, id in ipairs(ARGV) do redis.call('hset', KEYS[1] .. id, 'f', 1) end"`;
const EACH_ELEMENT = `"for _ = 1, ARGV[1] do redis.call('incr', KEYS[1] .. redis.call('lpop', KEYS[1])) end"`;
const CLIENTS: readonly StateKind[] = ['connections', 'channels', 'patterns', 'blocked clients'];

const STRINGS = cases(`GET $string | GET $new | SET $string v | SET $new v NX PX 900000 | SET $string v GET
  MGET ($string) | MSET ($new v) | MSETNX ($new v) | MSETEX $n ($new v) EX 900 | STRLEN $text | SETNX $new v
  SETEX $new 900 v | PSETEX $new 900000 v | GETSET $string v | GETDEL $string | GETEX $string EX 900
  DELEX $string IFEQ 1 | DELIFEQ $string 1 | DIGEST $string | INCREX $string BYINT 2 | GETRANGE $text 0 1
  SUBSTR $text 0 1 | APPEND $text v | SETRANGE $text # w | LCS $string $string2 | INCR $string | DECR $string
  INCRBY $string 2 | DECRBY $string 2 | INCRBYFLOAT $string 0.5
  SETBIT $text # 1 | GETBIT $text # | BITCOUNT $text 0 1 | BITPOS $text 1 0 1 | BITOP OR $new ($string)
  BITFIELD $text (INCRBY u8 # 1) | BITFIELD_RO $text (GET u8 #) | PFADD $hll (e#) | PFCOUNT ($hll) | PFMERGE $new ($hll)`);

const HASHES = cases(`HSET $hash (n# v) | HMSET $hash (e# v) | HSETNX $hash n# v | HGET $hash e# | HMGET $hash (e#)
  HDEL $hash (e#) | HEXISTS $hash e# | HLEN $hash | HSTRLEN $hash e# | HSCAN $hash 0 COUNT $n | HINCRBY $hash e# 1
  HINCRBYFLOAT $hash e# 0.5 | HRANDFIELD $hash $n | HEXPIRE $hash 900 FIELDS $n (e#) | HPEXPIRE $hash 900000 FIELDS $n (e#)
  HEXPIREAT $hash ${FAR_S} FIELDS $n (e#) | HPEXPIREAT $hash ${FAR_S}000 FIELDS $n (e#) | HTTL $hash FIELDS $n (e#)
  HPTTL $hash FIELDS $n (e#) | HEXPIRETIME $hash FIELDS $n (e#) | HPEXPIRETIME $hash FIELDS $n (e#)
  HEXPIRE $hash 900 FIELDS $n (e#) => HPERSIST $hash FIELDS $n (e#) | HGETEX $hash EX 900 FIELDS $n (e#)
  HSETEX $hash EX 900 FIELDS $n (e# v) | HGETDEL $hash FIELDS $n (e#)`);

const SETS = cases(`SADD $set (n#) | SREM $set (e#) | SISMEMBER $set e# | SMISMEMBER $set (e#) | SCARD $set
  SSCAN $set 0 COUNT $n | SPOP $set $n | SRANDMEMBER $set $n | SMOVE $set $set2 e# | SINTER $set ($set2)
  SINTERCARD $n ($set) | SINTERSTORE $new $set ($set2) | SUNION ($set) | SUNIONSTORE $new ($set) | SDIFF ($set) $set2
  SDIFFSTORE $new ($set) $set2`);

const SORTED_SETS = cases(`ZADD $zset (# n#) | ZINCRBY $zset 1 e# | ZREM $zset (e#) | ZCARD $zset | ZSCORE $zset e#
  ZMSCORE $zset (e#) | ZRANK $zset e# | ZREVRANK $zset e# | ZSCAN $zset 0 COUNT $n | ZRANGE $zset 0 $n
  ZREVRANGE $zset 0 $n | ZRANGEBYSCORE $zset 0 +inf LIMIT 0 $n | ZREVRANGEBYSCORE $zset +inf 0 LIMIT 0 $n
  ZRANGEBYLEX $lex - + LIMIT 0 $n | ZREVRANGEBYLEX $lex + - LIMIT 0 $n | ZCOUNT $zset 0 +inf | ZLEXCOUNT $lex - +
  ZREMRANGEBYRANK $zset 1 $n | ZREMRANGEBYSCORE $zset # # | ZREMRANGEBYLEX $lex [e# [e# | ZRANGESTORE $new $zset 0 $n
  ZPOPMIN $zset $n | ZPOPMAX $zset $n | ZMPOP 1 $zset MIN COUNT $n | ZMPOP $n ($zset) MIN | BZMPOP 0 $n ($zset) MIN
  BZPOPMIN ($new) $zset 0 | BZPOPMAX ($new) $zset 0 | & BZPOPMIN ($new2) $new 0 => ZADD $new 1 e# | ZRANDMEMBER $zset $n
  ZUNION $n ($zset) | ZINTER $n ($zset) | ZDIFF $n ($zset) | ZINTERCARD $n ($zset) | ZUNIONSTORE $new $n ($zset)
  ZINTERSTORE $new $n ($zset) | ZDIFFSTORE $new $n ($zset)
  GEOADD $geo (1 1 n#) | GEODIST $geo e1 e2 | GEOHASH $geo (e#) | GEOPOS $geo (e#) | GEORADIUS $geo 0.01 0 1 m
  GEORADIUS_RO $geo 0.01 0 1 m | GEORADIUSBYMEMBER $geo e# 1 m | GEORADIUSBYMEMBER_RO $geo e# 1 m
  GEOSEARCH $geo FROMMEMBER e# BYRADIUS 1 m | GEOSEARCHSTORE $new $geo FROMMEMBER e# BYRADIUS 1 m`);

const LISTS = cases(`LLEN $list | LINDEX $list -1 | LRANGE $list 0 $n | LSET $list -1 v | LINSERT $list BEFORE e1 v
  LREM $list 1 e# | LTRIM $list $n -1 | LPOS $list e1 | LPUSH $list (v) | RPUSH $list (v) | LPUSHX $list (v)
  RPUSHX $list (v) | LPOP $list $n | RPOP $list $n | LMOVE $list $list2 LEFT RIGHT | RPOPLPUSH $list $list2
  BLMOVE $list $list2 LEFT RIGHT 0 | BRPOPLPUSH $list $list2 0 | LMPOP $n ($list) LEFT | BLMPOP 0 $n ($list) LEFT
  BLPOP ($new) $list 0 | BRPOP ($new) $list 0 | & BLPOP ($new2) $new 0 => RPUSH $new v`);

const STREAMS =
  cases(`XADD $stream * (f# v) | XADD $stream MAXLEN ~ 9000 * f v | XLEN $stream | XRANGE $stream # + COUNT $n
  XREVRANGE $stream + - COUNT $n | XDEL $stream (#-1) | XTRIM $stream MINID #-2 | XSETID $stream ${FAR_S}000-#
  XREAD COUNT 1 STREAMS ($stream) (0) | XREAD COUNT $n STREAMS $stream 0
  & XREAD BLOCK 0 STREAMS ($stream2) $stream ($) $ => XADD $stream * f v
  XREADGROUP GROUP g c COUNT 1 STREAMS ($stream) (>) | XREADGROUP GROUP g c COUNT $n STREAMS $stream >
  XREADGROUP GROUP g c COUNT $n STREAMS $pending 0 | & XREADGROUP GROUP g c BLOCK 0 STREAMS $pending > => XADD $pending * f v
  XGROUP CREATE $stream g# $ | XGROUP CREATECONSUMER $pending g c# | XGROUP DELCONSUMER $pending g c#
  XGROUP DESTROY $stream g | XGROUP SETID $stream g # | XACK $pending g (#-1) | XPENDING $pending g
  XPENDING $pending g - + $n | XCLAIM $pending g d 0 (#-1) | XAUTOCLAIM $pending g d 0 # COUNT $n
  XDELEX $stream IDS $n (#-1) | XACKDEL $pending g IDS $n (#-1)
  XNACK $pending g FAIL IDS 1 2-1 => XNACK $pending g FAIL IDS $n (#-1)
  XCFGSET $stream IDMP-MAXSIZE # | XIDMPRECORD $stream p i# #-1 | XINFO CONSUMERS $pending g | XINFO GROUPS $pending
  XINFO STREAM $pending`);

const ARRAYS =
  cases(`ARSET $array # (w) | ARMSET $array (# w) | ARGET $array # | ARMGET $array (#) | ARGETRANGE $array 0 $n
  ARSCAN $array 0 $n | ARDEL $array (#) | ARDELRANGE $array (# #) | ARLEN $array | ARCOUNT $array | ARINSERT $array (w)
  ARRING $new 9000 (w) | ARNEXT $array | ARSEEK $array # | ARLASTITEMS $array $n | ARGREP $array 0 $n EXACT v
  AROP $array 0 $n USED`);

const DOCUMENTS =
  cases(`JSON.SET $json $.n 2 | JSON.MERGE $json $.o '{"g":2}' | JSON.DEL $json $.o | JSON.FORGET $json $.o
  JSON.CLEAR $json $.o | JSON.MSET ($json $.n 2) | JSON.GET $json ($.n) | JSON.MGET ($json) $.n | JSON.TYPE $json $.n
  JSON.RESP $json $.n | JSON.DEBUG MEMORY $json $.n | JSON.NUMINCRBY $json $.n 1 | JSON.NUMMULTBY $json $.n 1
  JSON.NUMPOWBY $json $.n 1 | JSON.TOGGLE $json $.b | JSON.STRAPPEND $json $.s '"b"' | JSON.STRLEN $json $.s
  JSON.ARRAPPEND $json $.a (#) | JSON.ARRINSERT $json $.a 0 (#) | JSON.ARRINDEX $json $.a 1 | JSON.ARRLEN $json $.a
  JSON.ARRPOP $json $.a | JSON.ARRTRIM $json $.a 0 0 | JSON.OBJKEYS $json $.o | JSON.OBJLEN $json $.o`);

const COUNT_MIN = cases(`CMS.INITBYDIM $new 100000 5 | CMS.INITBYPROB $new 0.0001 0.01 | CMS.INCRBY $cms (e# 1)
  CMS.QUERY $cms (e#) | CMS.INFO $cms`);

const FILTERS =
  cases(`BF.RESERVE $new 0.01 9000000 | BF.ADD $bloom n# | BF.MADD $bloom (n#) | BF.INSERT $bloom ITEMS (n#)
  BF.EXISTS $bloom e# | BF.MEXISTS $bloom (e#) | BF.INFO $bloom | BF.CARD $bloom | BF.SCANDUMP $bloom 0
  BF.LOADCHUNK $bloom 1#0 v | BF.EXISTS $largebloom e#`);

/** Each has one hit. They share a case, because filling the index takes most of the time. */
const LOOKUPS = [
  `FT.SEARCH $index '@t:{all} @t:{e1}' SORTBY n RETURN $n (f#)`,
  'FT.SEARCH $index rare',
  `FT.SEARCH $index '@t:{e1}=>[KNN 1 @v $v]' DIALECT 2 PARAMS 2 v 1234`,
].join('; ');
const SEARCHES = cases(`${LOOKUPS} | FT.INFO $index | FT._LIST | FT.CREATE $index SCHEMA t TAG`);

const KEYS = cases(`DEL ($string) | UNLINK ($string) | EXISTS ($string) | EXISTS $hash | TOUCH ($string) | TYPE $hash
  RENAME $string $new | RENAME $hash $new | RENAMENX $string $new | COPY $string $new | MOVE $string 1 | DUMP $string
  RESTORE $new 0 $payload | RESTORE-ASKING $new 0 $payload | OBJECT ENCODING $hash | OBJECT IDLETIME $hash
  OBJECT REFCOUNT $hash | OBJECT FREQ $hash | MEMORY USAGE $hash | EXPIRE $hash 900 | PEXPIRE $string 900000
  EXPIREAT $string ${FAR_S} | PEXPIREAT $string ${FAR_S}000 | TTL $hash | PTTL $string | EXPIRETIME $string
  PEXPIRETIME $string | EXPIRE $hash 900 => PERSIST $hash | SET $new v; WAIT 1 0 | SET $new v; WAITAOF 0 0 0
  EXISTS $text | TYPE $text | TTL $text | EXPIRE $text 900 | SETNX $text v | SET $text v | DEL $text
  SCAN 0 COUNT $n | CLUSTERSCAN 0 COUNT $n | RANDOMKEY | DBSIZE`);

const TRANSACTIONS =
  cases(`MULTI; (INCR $string;) EXEC | MULTI; (HSET $hash2 n# v;) EXEC | MULTI; (GET $string;) DISCARD
  WATCH ($string); UNWATCH | WATCH ($string); MULTI; SET $new v; EXEC | EVAL ${EACH_KEY} $n ($string)
  EVAL ${EACH_ARGUMENT} 1 $new (#) | EVAL ${EACH_ELEMENT} 1 $list $n | EVAL_RO $script $n ($string) | EVAL "return 1" 0
  SCRIPT LOAD $script => EVALSHA $sha $n ($string) | SCRIPT LOAD $script => EVALSHA_RO $sha $n ($string)
  SCRIPT LOAD $script => SCRIPT SHOW $sha | SCRIPT LOAD $script | SCRIPT EXISTS ($sha) | SCRIPT KILL | SCRIPT DEBUG NO
  FCALL read $n ($string) | FCALL_RO read $n ($string) | FUNCTION LOAD REPLACE $library | FUNCTION KILL | FUNCTION STATS
  FUNCTION RESTORE $libraries REPLACE | FUNCTION DELETE library; FUNCTION LOAD $library`);

const MESSAGES =
  cases(`SUBSCRIBE (c@:#) | PSUBSCRIBE (c@:#*) | SSUBSCRIBE ({c}@:#) | SUBSCRIBE (c@:#) => UNSUBSCRIBE (c@:#)
  PSUBSCRIBE (c@:#*) => PUNSUBSCRIBE (c@:#*) | SSUBSCRIBE ({c}@:#) => SUNSUBSCRIBE ({c}@:#)
  & SSUBSCRIBE c@:# => SPUBLISH c@:# m | PUBSUB NUMSUB (c#) | PUBSUB SHARDNUMSUB (c#) | PUBSUB NUMPAT`);

const CONNECTIONS =
  cases(`AUTH default any | PING | ECHO m | HELLO 3 | QUIT | RESET | SELECT 0 | READONLY | READWRITE | ASKING
  CLIENT ID | CLIENT INFO | CLIENT GETNAME | CLIENT SETNAME name | CLIENT SETINFO LIB-NAME name | CLIENT REPLY ON
  CLIENT NO-EVICT ON | CLIENT NO-TOUCH ON | CLIENT CAPA (redirect) | CLIENT IMPORT-SOURCE OFF | CLIENT GETREDIR
  CLIENT TRACKING ON => GET $string | CLIENT TRACKING ON BCAST (PREFIX p@:#:) | CLIENT TRACKINGINFO
  CLIENT TRACKING ON OPTIN => CLIENT CACHING YES; GET $string | & HELLO 3; CLIENT TRACKING ON; GET $string => SET $string v
  CLIENT PAUSE 0 | CLIENT UNPAUSE | CLIENT UNBLOCK 999999 | CLIENT KILL ID 999999 | CLIENT LIST ID (999999)`);

const SERVER =
  cases(`INFO => INFO | INFO (server) | TIME | ROLE | LASTSAVE | LOLWUT | MODULE LIST | COMMAND COUNT | COMMAND INFO (get)
  COMMAND DOCS (get) | COMMAND LIST FILTERBY PATTERN get | COMMAND GETKEYS MGET (k#) | COMMAND GETKEYSANDFLAGS MGET (k#)
  CONFIG GET (maxmemory) | CONFIG SET slowlog-max-len 128 | CONFIG RESETSTAT | ACL CAT string | ACL WHOAMI | ACL GENPASS
  ACL GETUSER default | ACL DRYRUN default MGET (k#) | ACL LOG | ACL SETUSER user reset (~k#); ACL DELUSER user
  LATENCY HISTOGRAM (get) | LATENCY LATEST | LATENCY HISTORY command | LATENCY GRAPH command | LATENCY DOCTOR
  LATENCY RESET (command) | SLOWLOG GET 0 | SLOWLOG LEN | SLOWLOG RESET | COMMANDLOG GET 0 slow | COMMANDLOG LEN slow
  COMMANDLOG RESET slow | HOTKEYS START METRICS 1 CPU; HOTKEYS GET; HOTKEYS STOP; HOTKEYS RESET
  INFO => MEMORY DOCTOR | MEMORY MALLOC-STATS | INFO => MEMORY STATS | MONITOR; RESET
  CLUSTER INFO | CLUSTER KEYSLOT k | CLUSTER MYID | CLUSTER MYSHARDID | CLUSTER NODES | CLUSTER SHARDS | CLUSTER SLOTS
  CLUSTER LINKS | CLUSTER COUNTKEYSINSLOT 1 | CLUSTER GETKEYSINSLOT 1 1 | CLUSTER SLOT-STATS SLOTSRANGE 1 1
  DYNAMO DATABASES | DYNAMO ORDER | DYNAMO OWNERS $string | DYNAMO ROUTES | DYNAMO VERSIONS $string`);

export const CASES: readonly Case[] = [
  // First, while there are few keys.
  ...cases('KEYS none:*', ['keys']),
  // Each tracking client gets an invalidation.
  ...cases('FLUSHDB | FLUSHALL', ['connections', 'keys']),
  ...cases('SWAPDB 2 3', ['connections']),
  ...COUNT_MIN,
  ...cases('CMS.MERGE $cms $n ($cms2)', ['elements'], true),
  ...[STRINGS, HASHES, SETS, SORTED_SETS, LISTS, STREAMS, ARRAYS, DOCUMENTS, FILTERS, SEARCHES].flat(),
  ...[KEYS, TRANSACTIONS, MESSAGES, CONNECTIONS, SERVER].flat(),
  ...cases(
    'HGETALL $hash | HKEYS $hash | HVALS $hash | SMEMBERS $set | COPY $hash $new | DUMP $hash',
    ['elements'],
    true,
  ),
  ...cases('SORT $list ALPHA LIMIT 0 1 | SORT_RO $list BY nosort LIMIT 0 $n GET k*', ['elements'], true),
  ...cases('DEL $hash | UNLINK $hash | ARINFO $array', ['elements']),
  ...cases(`FT.SEARCH $index '@n:[1 inf]=>[KNN $k @v $v]' LIMIT 0 $n DIALECT 2 PARAMS 4 k $n v 1234`, ['elements']),
  ...cases('FT.DROPINDEX $index DD', ['elements'], true),
  ...cases('FT.CREATE new PREFIX 1 none: STOPWORDS $n (w#) SCHEMA t TAG; FT.DROPINDEX new', ['keys']),
  ...cases('ACL LIST | ACL USERS', ['users'], true),
  ...cases('CLIENT LIST TYPE master | CLIENT KILL USER default TYPE master', CLIENTS, true),
  ...cases('PUBSUB CHANNELS none* | PUBSUB SHARDCHANNELS none*', ['channels']),
  ...cases('PUBLISH nowhere m | & SUBSCRIBE c@:# => PUBLISH c@:# m', ['patterns']),
  ...cases('FUNCTION LIST | FUNCTION DUMP | FUNCTION FLUSH; FUNCTION LOAD $library', ['libraries'], true),
  ...cases('SCRIPT FLUSH', ['scripts']),
];

/** The commands without a case, besides `HELP` and those that are always refused. */
export const NOT_MEASURED: Readonly<Record<string, string>> = {
  'needs another server or a file': `migrate replconf sync psync replicaof slaveof acl|load acl|save config|rewrite
    dynamo|backup dynamo|follow dynamo|link dynamo|waitsites`,
  'needs a strict keyspace': 'dynamo|fence',
  'an operator changes the node or the cluster': `shutdown debug save bgsave bgrewriteaof memory|purge cluster|meet
    cluster|forget cluster|bumpepoch cluster|saveconfig cluster|migration dynamo|leave dynamo|placement
    dynamo|spread dynamo|strict dynamo|sync dynamo|fill`,
  'an operator or the console inspects the cluster': `cluster|count-failure-reports cluster|replicas cluster|slaves
    cluster|getslotmigrations dynamo|canstop dynamo|empty dynamo|hints dynamo|status dynamo|transfers
    dynamo|bigkeys dynamo|history dynamo|hotkeys dynamo|queues dynamo|slowlog`,
};
