import type { NamedFunction } from '../datatypes/key-function.js';
import { namedFunction } from '../datatypes/key-function.js';
import type { DescribedCommand } from '../protocol/catalog/described-command.js';
import { arrayCommands } from '../types/array/commands/arrays.js';
import { fieldExpiryCommands } from '../types/hash/commands/hexpire-httl.js';
import { fieldOptionCommands } from '../types/hash/commands/hgetex-hsetex-hgetdel.js';
import { hashNumberCommands } from '../types/hash/commands/hincrby.js';
import { randomFieldCommands } from '../types/hash/commands/hrandfield.js';
import { hashCommands } from '../types/hash/commands/hset-hget-hdel.js';
import { jsonCommands } from '../types/json/commands/json.js';
import { listMultiPopCommands } from '../types/list/commands/blpop-lmpop.js';
import { listMoveCommands } from '../types/list/commands/lmove.js';
import { pushAndPopCommands } from '../types/list/commands/lpush-lpop.js';
import { listCommands } from '../types/list/commands/lrange-lset-lrem.js';
import { setCommands } from '../types/set/commands/sadd-srem-smembers.js';
import { combinationCommands } from '../types/set/commands/sinter-sunion-sdiff.js';
import { setMoveCommands } from '../types/set/commands/smove.js';
import { setRandomCommands } from '../types/set/commands/spop-srandmember.js';
import { sortedSetCommands } from '../types/sorted-set/commands/sorted-sets.js';
import { SUMMARY, summarize } from '../types/stream/commands/stream-summary.js';
import { pendingCommands } from '../types/stream/commands/xack-xpending.js';
import { streamCommands } from '../types/stream/commands/xadd-xrange-xtrim.js';
import { idempotencyCommands } from '../types/stream/commands/xcfgset-xidmprecord.js';
import { claimingCommands } from '../types/stream/commands/xclaim-xautoclaim.js';
import { deletingCommands } from '../types/stream/commands/xdelex-xackdel.js';
import { groupCommands } from '../types/stream/commands/xgroup.js';
import { streamInfoCommands } from '../types/stream/commands/xinfo.js';
import { releasingCommands } from '../types/stream/commands/xnack.js';
import { readingCommands } from '../types/stream/commands/xread-xreadgroup.js';
import { CLAIM, claimOfGroup } from '../types/stream/commands/xreadgroup-delivery.js';
import { aclCommands } from './acl/acl.js';
import { configCommands } from './admin/config.js';
import { debugCommands } from './admin/debug.js';
import { flushCommands } from './admin/flush.js';
import { hotKeysCommands } from './admin/hotkeys.js';
import { introspectionCommands } from './admin/introspection.js';
import { latencyCommands } from './admin/latency.js';
import { lolwutCommands } from './admin/lolwut.js';
import { memoryCommands } from './admin/memory.js';
import { monitorCommands } from './admin/monitor.js';
import { persistenceCommands } from './admin/persistence.js';
import { replicaofCommands } from './admin/replicaof.js';
import { serverCommands } from './admin/server-admin.js';
import { slowlogCommands } from './admin/slowlog.js';
import { bitCommands } from './bits/bit-commands.js';
import { bitfieldCommands } from './bits/bitfield.js';
import { bitopCommands } from './bits/bitop.js';
import { clusterCommands } from './cluster/cluster.js';
import { type CommandRow, type Handler, withRedisMetadata } from './command.js';
import { clientCommands } from './connection/client.js';
import { connectionCommands } from './connection/connection.js';
import { transactionCommands } from './connection/multi-exec-watch.js';
import { waitCommands } from './connection/wait.js';
import { dynamoCommands } from './dynamo/dynamo.js';
import { geoCommands } from './geo/geo.js';
import { hyperloglogCommands } from './hyperloglog/pfadd-pfcount-pfmerge.js';
import { infoCommands } from './info/info.js';
import { keyCommands } from './keys/del-exists-type.js';
import { dumpCommands } from './keys/dump-restore.js';
import { expireCommands } from './keys/expire-ttl.js';
import { migrateCommands } from './keys/migrate.js';
import { objectCommands } from './keys/object.js';
import { renameCommands } from './keys/rename-copy-move.js';
import { keyspaceScanCommands } from './keys/scan-keys-randomkey.js';
import { sortCommands } from './keys/sort.js';
import { publishingCommands } from './pubsub/publish.js';
import { pubsubCommands } from './pubsub/pubsub.js';
import { subscribingCommands } from './pubsub/subscribe.js';
import { replicaCommands } from './replication/replconf-psync.js';
import { scriptCommands } from './scripting/eval-script.js';
import { functionCommands } from './scripting/fcall-function.js';
import { substringCommands } from './strings/append-getrange-setrange.js';
import { comparingCommands } from './strings/delex-digest.js';
import { stringCommands } from './strings/get-set.js';
import { writeCommands } from './strings/get-set-variants.js';
import { counterCommands } from './strings/incr-decr.js';
import { increxCommands } from './strings/increx.js';
import { lcsCommands } from './strings/lcs.js';
import { atomicMsetCommands } from './strings/msetnx-msetex.js';
import { unsupportedFeatures } from './unsupported-features.js';

const ROWS: readonly CommandRow[] = [
  ...stringCommands,
  ...writeCommands,
  ...atomicMsetCommands,
  ...comparingCommands,
  ...increxCommands,
  ...substringCommands,
  ...lcsCommands,
  ...bitCommands,
  ...bitopCommands,
  ...bitfieldCommands,
  ...hashCommands,
  ...hashNumberCommands,
  ...randomFieldCommands,
  ...fieldExpiryCommands,
  ...fieldOptionCommands,
  ...setCommands,
  ...setRandomCommands,
  ...setMoveCommands,
  ...combinationCommands,
  ...sortedSetCommands,
  ...geoCommands,
  ...listCommands,
  ...pushAndPopCommands,
  ...listMoveCommands,
  ...listMultiPopCommands,
  ...streamCommands,
  ...readingCommands,
  ...groupCommands,
  ...pendingCommands,
  ...claimingCommands,
  ...deletingCommands,
  ...releasingCommands,
  ...idempotencyCommands,
  ...streamInfoCommands,
  ...arrayCommands,
  ...jsonCommands,
  ...hyperloglogCommands,
  ...counterCommands,
  ...keyCommands,
  ...renameCommands,
  ...dumpCommands,
  ...migrateCommands,
  ...sortCommands,
  ...objectCommands,
  ...waitCommands,
  ...keyspaceScanCommands,
  ...expireCommands,
  ...connectionCommands,
  ...clientCommands,
  ...aclCommands,
  ...infoCommands,
  ...configCommands,
  ...latencyCommands,
  ...slowlogCommands,
  ...hotKeysCommands,
  ...lolwutCommands,
  ...memoryCommands,
  ...persistenceCommands,
  ...unsupportedFeatures,
  ...replicaCommands,
  ...replicaofCommands,
  ...monitorCommands,
  ...subscribingCommands,
  ...publishingCommands,
  ...pubsubCommands,
  ...introspectionCommands,
  ...serverCommands,
  ...flushCommands,
  ...debugCommands,
  ...clusterCommands,
  ...dynamoCommands,
  ...transactionCommands,
  ...scriptCommands,
  ...functionCommands,
];

/** All commands. */
export const commandRows: readonly DescribedCommand<Handler>[] = ROWS.map((row) => withRedisMetadata(row));

/** The functions that implement single-key commands, by command name. */
export const keyFunctions: ReadonlyMap<string, NamedFunction> = new Map([
  ...ROWS.flatMap(({ name, onKey }): [string, NamedFunction][] =>
    onKey === undefined ? [] : [[name, namedFunction(name, onKey)]],
  ),
  [CLAIM, namedFunction(CLAIM, claimOfGroup)],
  [SUMMARY, namedFunction(SUMMARY, summarize)],
]);
