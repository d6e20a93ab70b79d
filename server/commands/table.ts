import type { NamedFunction } from '../datatypes/key-function.js';
import { namedFunction } from '../datatypes/key-function.js';
import type { DescribedCommand } from '../protocol/catalog/described-command.js';
import { searchCommands } from '../search/commands/search-commands.js';
import { arrayCommands } from '../types/array/commands/arrays.js';
import { bloomCommands } from '../types/bloom/commands/bloom.js';
import { countMinCommands } from '../types/count-min/commands/count-min.js';
import { hashCommands } from '../types/hash/commands/hashes.js';
import { jsonCommands } from '../types/json/commands/json.js';
import { listCommands } from '../types/list/commands/lists.js';
import { setCommands } from '../types/set/commands/sets.js';
import { sortedSetCommands } from '../types/sorted-set/commands/sorted-sets.js';
import { streamCommands } from '../types/stream/commands/streams.js';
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
  ...setCommands,
  ...sortedSetCommands,
  ...geoCommands,
  ...listCommands,
  ...streamCommands,
  ...arrayCommands,
  ...jsonCommands,
  ...bloomCommands,
  ...countMinCommands,
  ...searchCommands,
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

/** The functions that run on a key's leader, by name. */
export const keyFunctions: ReadonlyMap<string, NamedFunction> = new Map(
  ROWS.flatMap(({ name, onKey, innerFunctions = {} }) =>
    Object.entries({ ...(onKey && { [name]: onKey }), ...innerFunctions }),
  ).map(([name, run]) => [name, namedFunction(name, run)]),
);
