/** The cases that still cost too much, named as by `labelOf`. The test fails if one of them passes: remove it then. */
import type { DimensionName } from './dimensions.js';

export const KNOWN_GROWTH: Readonly<Partial<Record<DimensionName, string>>> = {
  'other state': `flushdb flushall pubsub|shardchannels scan clusterscan swapdb
    pubsub|numpat`,
  'a pipeline': `bzmpop bzpopmin bzpopmax blmove brpoplpush blmpop blpop brpop
    watch+multi+set+exec
    sort_ro`,
  'a pipeline on one key': `set setnx getset getdel getex delex delifeq increx append setrange
    incrbyfloat setbit bitfield bzmpop bzpopmin bzpopmax blmove brpoplpush blmpop blpop brpop del unlink restore
    restore-asking expire pexpire expireat pexpireat expire+persist watch+multi+set+exec
    sort_ro`,
  'a pipeline with writes to other keys': `bzmpop bzpopmin bzpopmax blmove brpoplpush blmpop blpop brpop
    watch+unwatch watch+multi+set+exec eval
    sort_ro`,
  'a pipeline with writes to its key': `get set mget mset msetnx msetex setnx setex psetex setrange lcs bitop
    pfcount pfmerge smove sinter sintercard sinterstore sunion sunionstore sdiff sdiffstore zrangestore bzmpop
    bzpopmin bzpopmax bzpopmin+zadd zunion zinter zdiff zintercard zunionstore zinterstore zdiffstore georadius
    georadiusbymember geosearchstore lmove rpoplpush blmove brpoplpush lmpop blmpop blpop brpop blpop+rpush xread
    xreadgroup xgroup|create xgroup|createconsumer xgroup|delconsumer xgroup|destroy xgroup|setid xinfo|consumers
    xinfo|groups xinfo|stream arring json.mset json.mget del unlink exists touch rename renamenx copy move restore
    restore-asking object|encoding object|idletime object|refcount object|freq memory|usage multi+incr+exec
    multi+hset+exec watch+unwatch watch+multi+set+exec eval eval_ro script|load+evalsha script|load+evalsha_ro
    fcall fcall_ro client|tracking+get client|tracking+client|caching+get sort sort_ro`,
};
