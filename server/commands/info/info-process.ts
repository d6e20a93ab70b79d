/** The `INFO` sections about this process. Field names match Redis, because tools depend on them. */

import { release, type } from 'node:os';
import type { Partition } from '../../../cluster/ring/slots.js';
import { offsetOf, replicaFields } from '../../migration/from-redis/link-state.js';
import { versionText } from '../../protocol/product-version.js';
import { announcedMode } from '../announced-mode.js';
import { MODULES } from '../modules.js';
import type { Server } from '../server.js';
import type { InfoField, InfoSection } from './info-section.js';
import { usageSections } from './info-usage.js';

const US_PER_S = 1_000_000;
const MS_PER_S = 1000;
/** Redis's default `hz`, reported for compatibility only. */
const HZ = 10;
/** Redis's LRU clock wraps at 24 bits. */
const LRU_CLOCK_PERIOD_S = 2 ** 24;
const S_PER_DAY = 86_400;
const CARTWHEEL_VERSION = versionText();

function serverFields(server: Server): InfoField[] {
  const nowMs = server.clock.nowMs();
  const uptimeS = Math.max(0, Math.trunc((nowMs - server.startedMs) / MS_PER_S));
  return [
    ['redis_version', server.config.announceVersion],
    ['redis_git_sha1', '00000000'],
    ['redis_git_dirty', 0],
    ['redis_build_id', '0'],
    ['redis_mode', announcedMode(server)],
    ['os', `${type()} ${release()} ${process.arch}`],
    ['arch_bits', 64],
    ['monotonic_clock', 'POSIX clock_gettime'],
    ['multiplexing_api', 'epoll'],
    ['atomicvar_api', 'c11-builtin'],
    ['gcc_version', '0.0.0'],
    ['process_id', process.pid],
    ['process_supervised', 'no'],
    ['run_id', server.runId],
    ['tcp_port', server.node.membership.self.port],
    ['server_time_usec', Math.trunc(nowMs * MS_PER_S)],
    ['uptime_in_seconds', uptimeS],
    ['uptime_in_days', Math.trunc(uptimeS / S_PER_DAY)],
    ['hz', HZ],
    ['configured_hz', HZ],
    ['lru_clock', Math.trunc(nowMs / MS_PER_S) % LRU_CLOCK_PERIOD_S],
    ['executable', process.execPath],
    ['config_file', server.config.configFile],
    ['io_threads_active', 0],
    ...listenerFields(server),
    ['availability_zone', server.config.zone],
    ['cartwheel_version', CARTWHEEL_VERSION],
    ['node_version', process.version],
    ['clock', server.node.clock.verdict],
    ['clock_ahead_ms', server.node.clock.machineAheadMs],
  ];
}

/** The client listeners, in the format of Redis 8.8. */
function listenerFields({ config, node }: Server): InfoField[] {
  const { port, tlsPort, bind, foreign } = config;
  const addresses = bind.map((address) => `bind=${address}`).join(',');
  const listeners = [
    port === 0 && (tlsPort !== 0 || foreign.unixsocket)
      ? ''
      : `name=tcp,${addresses},port=${node.membership.self.port}`,
    foreign.unixsocket ? `name=unix,bind=${foreign.unixsocket}` : '',
    tlsPort === 0 ? '' : `name=tls,${addresses},port=${tlsPort}`,
  ];
  return listeners.filter((listener) => listener !== '').map((listener, at) => [`listener${at}`, listener]);
}

function clientFields(server: Server): InfoField[] {
  const totals = server.clientSurvey.totals();
  return [
    ['connected_clients', server.clients.count],
    ['cluster_connections', [...server.node.peers.values()].filter((peer) => peer.reachable()).length],
    ['maxclients', server.config.maxclients],
    ['client_recent_max_input_buffer', totals.largestInputBytes],
    ['client_recent_max_output_buffer', totals.largestOutputBytes],
    ['blocked_clients', totals.blocked],
    ['tracking_clients', server.tracking.clientCount],
    ['pubsub_clients', totals.subscribed],
    ['watching_clients', totals.watching],
    ['clients_in_timeout_table', totals.blockedWithTimeout],
    ['total_watched_keys', totals.watchedKeys],
    ['total_blocking_keys', totals.blockingKeys.all],
    // Only `XREADGROUP` stops waiting when its key is deleted.
    ['total_blocking_keys_on_nokey', totals.blockingKeys.ofGroups],
    ['held_clients', totals.held],
  ];
}

function replicationFields(server: Server): InfoField[] {
  const { source, note } = server.following;
  const sent = Array.from(server.clients.replicas, ({ replica }) => replica?.sentBytes() ?? 0);
  // A replica that compares this offset with its own must be able to reach it.
  const offset = sent.length > 0 ? Math.min(...sent) : ((source && offsetOf(note)) ?? 0);
  return [
    ...(source === undefined ? ([['role', 'master']] as const) : replicaFields(source, note, server.clock.nowMs())),
    ...connectedReplicaFields(server, offset),
    ['master_failover_state', 'no-failover'],
    ['master_replid', server.runId],
    ['master_replid2', '0'.repeat(40)],
    ['master_repl_offset', offset],
    ['second_repl_offset', -1],
    ['repl_backlog_active', 0],
    ['repl_backlog_size', 0],
    ['repl_backlog_first_byte_offset', 0],
    ['repl_backlog_histlen', 0],
    ['last_dump_inexact_keys', server.lastDumpInexactKeys],
  ];
}

/** Describes the Redis servers that replicate from this node. */
function connectedReplicaFields({ clients }: Server, masterOffset: number): InfoField[] {
  const lines = [...clients.replicas].flatMap(({ address, replica }) => {
    const status = replica?.status(masterOffset);
    return status === undefined ? [] : `ip=${address.replace(/^\[|\]?:\d+$/g, '')},${status}`;
  });
  return [['connected_slaves', lines.length], ...lines.map((line, at): InfoField => [`slave${at}`, line])];
}

function cpuFields(): InfoField[] {
  const { system, user } = process.cpuUsage();
  return [
    ['used_cpu_sys', (system / US_PER_S).toFixed(6)],
    ['used_cpu_user', (user / US_PER_S).toFixed(6)],
    ['used_cpu_sys_children', '0.000000'],
    ['used_cpu_user_children', '0.000000'],
    ['used_cpu_sys_main_thread', (system / US_PER_S).toFixed(6)],
    ['used_cpu_user_main_thread', (user / US_PER_S).toFixed(6)],
  ];
}

/**
 * Counts only the keys of partitions for which this node is first in the preference list, so that the counts of all
 * nodes add up as in Redis Cluster. `DBSIZE`, in contrast, queries the other nodes.
 */
function keyspaceFields({ node, config }: Server): InfoField[] {
  const { routes, keyspaces } = node;
  const [minN = 1] = keyspaces.ns;
  const own: Partition[] = [];
  for (let partition = 0; partition < routes.partitionCount; partition++) {
    const candidate = partition as Partition;
    if (routes.placement(candidate, minN).ownPosition === 0) own.push(candidate);
  }
  const fields: InfoField[] = [];
  for (let db = 0; db < config.databases; db++) {
    const stored = node.databases.stored(db);
    const count = node.replica.counts.live(stored, own);
    if (count === 0) continue;
    const expires = node.replica.counts.expiring(stored, own);
    const averageTtlMs = expires === 0 ? 0 : node.replica.expiry.averageTtlMs(stored);
    fields.push([`db${db}`, `keys=${count},expires=${expires},avg_ttl=${averageTtlMs}`]);
  }
  return fields;
}

export const processSections: readonly InfoSection[] = [
  { name: 'server', isDefault: true, fields: serverFields },
  { name: 'clients', isDefault: true, fields: clientFields },
  ...usageSections,
  { name: 'replication', isDefault: true, fields: replicationFields },
  { name: 'cpu', isDefault: true, fields: cpuFields },
  {
    name: 'modules',
    isDefault: true,
    fields: () =>
      MODULES.map(({ name, ver }) => [
        'module',
        `name=${name},ver=${ver},api=1,filters=0,usedby=[],using=[],options=[]`,
      ]),
  },
];

/** The last section, as in Redis. */
export const keyspaceSection: InfoSection = { name: 'keyspace', isDefault: true, fields: keyspaceFields };
