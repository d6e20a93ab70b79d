import type { NamedFunction } from '../datatypes/key-function.js';
import { namedFunction } from '../datatypes/key-function.js';
import type { DescribedCommand } from '../protocol/catalog/described-command.js';
import { absentFeatures } from './absent-features.js';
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
import { arrayCommands } from './arrays/arrays.js';
import { bitCommands } from './bits/bit-commands.js';
import { bitfieldCommands } from './bits/bitfield.js';
import { bitopCommands } from './bits/bitop.js';
import { clusterCommands } from './cluster/cluster.js';
import { type CommandRow, described, type Handler } from './command.js';
import { clientCommands } from './connection/client.js';
import { connectionCommands } from './connection/connection.js';
import { transactionCommands } from './connection/transactions.js';
import { waitCommands } from './connection/wait.js';
import { dynamoCommands } from './dynamo/dynamo.js';
import { geoCommands } from './geo/geo.js';
import { fieldExpiryCommands } from './hashes/field-expiry.js';
import { fieldOptionCommands } from './hashes/field-options.js';
import { hashNumberCommands } from './hashes/hash-numbers.js';
import { hashCommands } from './hashes/hashes.js';
import { randomFieldCommands } from './hashes/random-fields.js';
import { hyperloglogCommands } from './hyperloglog/hyperloglog.js';
import { infoCommands } from './info/info.js';
import { dumpCommands } from './keys/dump.js';
import { expireCommands } from './keys/expire.js';
import { keyCommands } from './keys/keys.js';
import { keyspaceScanCommands } from './keys/keyspace-scan.js';
import { migrateCommands } from './keys/migrate.js';
import { objectCommands } from './keys/object.js';
import { renameCommands } from './keys/rename.js';
import { sortCommands } from './keys/sort.js';
import { listCommands } from './lists/lists.js';
import { movingCommands } from './lists/moving.js';
import { poppingFirstCommands } from './lists/popping-first.js';
import { pushAndPopCommands } from './lists/push-and-pop.js';
import { publishingCommands } from './pubsub/publishing.js';
import { pubsubCommands } from './pubsub/pubsub.js';
import { subscribingCommands } from './pubsub/subscribing.js';
import { replicaCommands } from './replication/replica-commands.js';
import { functionCommands } from './scripting/functions.js';
import { scriptCommands } from './scripting/scripts.js';
import { combinationCommands } from './sets/combinations.js';
import { drawCommands } from './sets/draws.js';
import { setCommands } from './sets/sets.js';
import { setMoveCommands } from './sets/smove.js';
import { sortedSetCommands } from './sorted-sets/sorted-sets.js';
import { claimingCommands } from './streams/claiming.js';
import { deletingCommands } from './streams/deleting.js';
import { CLAIM, claimOfGroup } from './streams/group-reading.js';
import { groupCommands } from './streams/groups.js';
import { streamInfoCommands } from './streams/info.js';
import { pendingCommands } from './streams/pending.js';
import { producingCommands } from './streams/producing.js';
import { readingCommands } from './streams/reading.js';
import { releasingCommands } from './streams/releasing.js';
import { streamCommands } from './streams/streams.js';
import { comparingCommands } from './strings/comparing.js';
import { counterCommands } from './strings/counters.js';
import { increxCommands } from './strings/increx.js';
import { lcsCommands } from './strings/lcs.js';
import { setTogetherCommands } from './strings/set-together.js';
import { pieceCommands } from './strings/string-pieces.js';
import { writeCommands } from './strings/string-writes.js';
import { stringCommands } from './strings/strings.js';

const ROWS: readonly CommandRow[] = [
  ...stringCommands,
  ...writeCommands,
  ...setTogetherCommands,
  ...comparingCommands,
  ...increxCommands,
  ...pieceCommands,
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
  ...drawCommands,
  ...setMoveCommands,
  ...combinationCommands,
  ...sortedSetCommands,
  ...geoCommands,
  ...listCommands,
  ...pushAndPopCommands,
  ...movingCommands,
  ...poppingFirstCommands,
  ...streamCommands,
  ...readingCommands,
  ...groupCommands,
  ...pendingCommands,
  ...claimingCommands,
  ...deletingCommands,
  ...releasingCommands,
  ...producingCommands,
  ...streamInfoCommands,
  ...arrayCommands,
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
  ...absentFeatures,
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
export const commandRows: readonly DescribedCommand<Handler>[] = ROWS.map((row) => described(row));

/** The functions of keys, by the names of their commands. */
export const keyFunctions: ReadonlyMap<string, NamedFunction> = new Map([
  ...ROWS.flatMap(({ name, onKey }): [string, NamedFunction][] =>
    onKey === undefined ? [] : [[name, namedFunction(name, onKey)]],
  ),
  [CLAIM, namedFunction(CLAIM, claimOfGroup)],
]);

/** All commands as a Markdown table: name, group, how many arguments, since which version of Redis, what they do. */
export function commandTable(): string {
  const lines = commandRows.map(({ name, group, arity, since, summary, subcommands }) => {
    const inner = (subcommands ?? []).map((subcommand) => subcommand.name.toUpperCase()).join(', ');
    const about = inner === '' ? summary : `${summary}: ${inner}`;
    const count = arity < 0 ? `${-arity} or more` : `${arity}`;
    return `| \`${name.toUpperCase()}\` | ${group} | ${count} | ${since} | ${about} |`;
  });
  return ['| command | group | words | since | what it does |', '|---|---|---|---|---|', ...lines, ''].join('\n');
}
