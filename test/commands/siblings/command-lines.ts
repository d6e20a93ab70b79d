/**
 * At least one request for each command that takes a key. `$key` has siblings, `$new` is missing, and `$names` is a
 * list that holds the word `key`, so that the pattern `$*` names `$key`.
 */

export type KeyType = 'string' | 'hash' | 'set' | 'zset' | 'list' | 'stream' | 'array';

export const FAR_MS: number = 4_102_444_800_000;
export const TYPE_SCRIPT = "return redis.call('type',KEYS[1])";

function lines(text: string): readonly string[] {
  return text.split(/[;\n]/).map((line) => line.trim());
}

/** Requests by the type on which they succeed. */
export const COMMAND_LINES: Readonly<Record<KeyType | 'any', readonly string[]>> = {
  any: lines(`DEL $key; UNLINK $key; EXISTS $key; TOUCH $key; TYPE $key; RENAME $key $new; RENAMENX $key $new
    RENAME $names $key; RENAMENX $names $key; COPY $key $new; COPY $names $key REPLACE; MOVE $key $db
    DUMP $key; DUMP $key VERSION 13; RESTORE $key 0 $payload; RESTORE-ASKING $key 0 $payload REPLACE
    MIGRATE 127.0.0.1 $port $key $db 60000; WATCH $key; DYNAMO FENCE $key 1; DYNAMO OWNERS $key
    SORT $key ALPHA; SORT $key ALPHA STORE $new; SORT_RO $key ALPHA DESC; SORT $names ALPHA STORE $key
    SORT $names BY $*->e1 GET $* GET $*->e1 GET $*->e100 GET $*->e200
    OBJECT ENCODING $key; OBJECT FREQ $key; OBJECT IDLETIME $key; OBJECT REFCOUNT $key; MEMORY USAGE $key
    DEBUG OBJECT $key; EXPIRE $key 9000; PEXPIRE $key 9000000 NX; EXPIREAT $key 1; PEXPIREAT $key ${FAR_MS + 1} GT
    TTL $key; PTTL $key; EXPIRETIME $key; PEXPIRETIME $key; PERSIST $key
    SET $key v; SET $key v XX KEEPTTL; SETNX $key v; MSETNX $key v $new v; MGET $key $new; DELEX $key
    EVAL $script 1 $key; EVAL_RO $script 1 $key; EVALSHA $sha 1 $key; EVALSHA_RO $sha 1 $key
    FCALL type 1 $key; FCALL_RO type 1 $key`),
  string: lines(`GET $key; SET $key v GET; MSET $key v $new v; STRLEN $key; SETEX $key 9000 v; PSETEX $key 9000000 v
    GETSET $key v; GETDEL $key; GETEX $key PERSIST; MSETEX 1 $key v XX KEEPTTL; DELEX $key IFNE v; DELIFEQ $key 200
    DIGEST $key; INCREX $key BYINT 2; GETRANGE $key 0 -1; SUBSTR $key 1 2; APPEND $key v; SETRANGE $key 1 v
    LCS $key $key; SETBIT $key 7 1; GETBIT $key 7; BITCOUNT $key; BITPOS $key 1; BITOP NOT $new $key
    BITFIELD $key INCRBY u8 0 1; BITFIELD_RO $key GET u16 0; INCR $key; DECR $key; INCRBY $key 5; DECRBY $key 5
    INCRBYFLOAT $key 0.5; PFADD $key v; PFCOUNT $key; PFMERGE $new $key; PFDEBUG ENCODING $key`),
  hash: lines(`HSET $key e100 v n v; HMSET $key n v; HSETNX $key e200 v; HGET $key e200; HMGET $key e1 e100 e200
    HDEL $key e1 e100 e200; HEXISTS $key e100; HLEN $key; HSTRLEN $key e100; HGETALL $key; HKEYS $key; HVALS $key
    HSCAN $key 0 COUNT 1000; HINCRBY $key e100 1; HINCRBYFLOAT $key e200 0.5; HRANDFIELD $key 1000
    HEXPIRE $key 9000 FIELDS 2 e100 e200; HPEXPIRE $key 9000000 FIELDS 1 e1; HEXPIREAT $key 1 FIELDS 2 e100 e200
    HPEXPIREAT $key ${FAR_MS} FIELDS 1 e100; HTTL $key FIELDS 2 e100 e200; HPTTL $key FIELDS 2 e100 e200
    HEXPIRETIME $key FIELDS 2 e100 e200; HPEXPIRETIME $key FIELDS 2 e100 e200; HPERSIST $key FIELDS 2 e100 e200
    HGETEX $key PERSIST FIELDS 2 e100 e200; HSETEX $key FXX FIELDS 1 e100 v; HGETDEL $key FIELDS 2 e100 e200`),
  set: lines(`SADD $key e1 e100 e200 n; SREM $key e1 e100 e200; SMEMBERS $key; SISMEMBER $key e100; SCARD $key
    SMISMEMBER $key e1 e100 e200; SSCAN $key 0 COUNT 1000; SPOP $key 1000; SRANDMEMBER $key 1000; SMOVE $key $new e100
    SINTER $key $key; SINTERCARD 2 $key $key; SINTERSTORE $new $key $key; SUNION $key $new; SUNIONSTORE $key $key $new
    SDIFF $key $new; SDIFFSTORE $new $key $new`),
  zset: lines(`ZADD $key CH 5 e100 5 n; ZINCRBY $key 1 e200; ZREM $key e1 e100 e200; ZCARD $key; ZSCORE $key e100
    ZMSCORE $key e1 e100 e200; ZRANK $key e200; ZREVRANK $key e100; ZSCAN $key 0 COUNT 1000; ZRANGE $key 0 -1
    ZREVRANGE $key 0 -1; ZRANGEBYSCORE $key 2 200; ZREVRANGEBYSCORE $key 200 2; ZRANGEBYLEX $key - +
    ZREVRANGEBYLEX $key + -; ZCOUNT $key 2 200; ZLEXCOUNT $key - +; ZREMRANGEBYRANK $key 1 -2
    ZREMRANGEBYSCORE $key 2 200; ZREMRANGEBYLEX $key - +; ZRANGESTORE $new $key 0 -1; ZPOPMIN $key; ZPOPMAX $key 2
    ZMPOP 2 $new $key MAX; BZMPOP 0.001 2 $new $key MAX; BZPOPMIN $key 0.001; BZPOPMAX $new $key 0.001
    ZRANDMEMBER $key 1000; ZUNION 2 $key $new; ZINTER 2 $key $key; ZDIFF 2 $key $new; ZINTERCARD 2 $key $key
    ZUNIONSTORE $key 2 $key $key; ZINTERSTORE $new 2 $key $key; ZDIFFSTORE $new 2 $key $new
    GEOADD $key 1 1 e100; GEODIST $key e100 e200; GEOHASH $key e100 e200; GEOPOS $key e100 e200
    GEOSEARCH $key FROMMEMBER e100 BYRADIUS 1 km; GEOSEARCHSTORE $new $key FROMMEMBER e200 BYRADIUS 1 km
    GEORADIUS $key -180 -85 99 km STORE $new; GEORADIUS_RO $key -180 -85 99 km; GEORADIUSBYMEMBER $key e100 1 km
    GEORADIUSBYMEMBER_RO $key e200 1 km`),
  list: lines(`LLEN $key; LINDEX $key -1; LRANGE $key 0 -1; LSET $key -1 v; LINSERT $key BEFORE e100 v; LREM $key 0 e200
    LTRIM $key 1 -2; LPOS $key e100; LPUSH $key v; RPUSH $key v; LPUSHX $key v; RPUSHX $key v; LPOP $key; RPOP $key 2
    LMOVE $names $key LEFT RIGHT; RPOPLPUSH $key $new; BLMOVE $key $key RIGHT LEFT 0.001; BRPOPLPUSH $key $new 0.001
    LMPOP 2 $new $key RIGHT; BLMPOP 0.001 2 $new $key RIGHT; BLPOP $key 0.001; BRPOP $new $key 0.001`),
  stream: lines(`XADD $key 900-0 f v; XADD $key 150-0 f v; XLEN $key; XRANGE $key - +; XREVRANGE $key + - COUNT 2
    XDEL $key 1-0 100-0 200-0; XTRIM $key MAXLEN 2; XSETID $key 150-0; XREAD STREAMS $key $new 0 0
    XREADGROUP GROUP g c STREAMS $key >; XGROUP CREATE $key h 0; XGROUP CREATECONSUMER $key g d
    XGROUP DELCONSUMER $key g c; XGROUP DESTROY $key g; XGROUP SETID $key g 0; XACK $key g 1-0; XPENDING $key g
    XCLAIM $key g d 0 1-0 100-0 200-0 FORCE; XAUTOCLAIM $key g d 0 0; XDELEX $key IDS 2 100-0 200-0
    XACKDEL $key g IDS 2 1-0 100-0; XNACK $key g FAIL IDS 1 1-0; XCFGSET $key IDMP-MAXSIZE 5
    XIDMPRECORD $key p i 100-0; XINFO CONSUMERS $key g; XINFO GROUPS $key; XINFO STREAM $key`),
  array: lines(`ARSET $key 100 v; ARMSET $key 100 v 200 v; ARGET $key 100; ARMGET $key 1 100 200; ARGETRANGE $key 99 102
    ARSCAN $key 0 999; ARDEL $key 1 100 200; ARDELRANGE $key 2 200; ARLEN $key; ARCOUNT $key; ARINSERT $key v
    ARRING $key 300 v; ARNEXT $key; ARSEEK $key 5; ARLASTITEMS $key 3; ARGREP $key 0 999 MATCH 00; AROP $key 0 999 USED
    ARINFO $key`),
};
