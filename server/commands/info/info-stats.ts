/** The `INFO` sections for command, error, latency and Dynamo statistics. */

import { patternsText } from '../../../cluster/placement/pattern-state.js';
import type { LatencySummary } from '../../monitoring/node/latency-recording.js';
import { COMMAND_PREFIX } from '../../monitoring/node/latency-registry.js';
import type { Server } from '../server.js';
import { counterFields } from './info-healing.js';
import { type InfoField, type InfoSection, millisecondsText } from './info-section.js';
import { strictFields } from './info-strict.js';

function commandFields({ commands }: Server): InfoField[] {
  const fields: InfoField[] = [];
  for (const command of commands.withSubcommands()) {
    const { calls, totalUs, rejectedCalls, failedCalls, slow } = command;
    if (calls === 0 && rejectedCalls === 0) continue;
    const perCall = calls === 0 ? 0 : totalUs / calls;
    const slowText =
      slow.count === 0
        ? ''
        : `,slowlog_count=${slow.count},slowlog_time_ms_sum=${millisecondsText(slow.totalUs)},slowlog_time_ms_max=${millisecondsText(slow.maxUs)}`;
    fields.push([
      `cmdstat_${command.fullName}`,
      `calls=${calls},usec=${Math.round(totalUs)},usec_per_call=${perCall.toFixed(2)},rejected_calls=${rejectedCalls},failed_calls=${failedCalls}${slowText}`,
    ]);
  }
  return fields;
}

function errorFields({ statistics }: Server): InfoField[] {
  return [...statistics.errorCounts].sort().map(([code, count]) => [`errorstat_${code}`, `count=${count}`]);
}

function shownPercentiles(server: Server): { names: readonly string[]; values: readonly number[] } {
  const names = server.config.latencyTrackingInfoPercentiles;
  return { names, values: names.map(Number) };
}

function percentileText(names: readonly string[], summary: LatencySummary): string {
  return names.map((name, at) => `p${name}=${(summary.percentilesUs[at] ?? 0).toFixed(3)}`).join(',');
}

function commandLatencyFields(server: Server): InfoField[] {
  const { names, values } = shownPercentiles(server);
  return server.latency
    .entries(COMMAND_PREFIX, values)
    .map(({ name, lifetime }) => [
      `latency_percentiles_usec_${name.slice(COMMAND_PREFIX.length)}`,
      percentileText(names, lifetime),
    ]);
}

/**
 * Latencies of everything that is measured: commands, gets and puts that this node coordinates, round trips to peers,
 * the store.
 */
function latencyFields(server: Server): InfoField[] {
  const { names, values } = shownPercentiles(server);
  const line = (summary: LatencySummary): string => {
    const { count, meanUs, maxUs } = summary;
    return `count=${count},mean=${meanUs.toFixed(3)},${percentileText(names, summary)},max=${maxUs.toFixed(3)}`;
  };
  return server.latency.entries('', values).flatMap(({ name, lifetime, lastMinute }): InfoField[] => {
    // Field names cannot contain colons.
    const field = `latency_usec_${name.replaceAll(/[\s:]/g, '_')}`;
    return [
      [field, line(lifetime)],
      [`${field}_last_minute`, line(lastMinute)],
    ];
  });
}

/** Always 1, even in standalone mode, because the cluster client of redis-py 4 requires it. */
function clusterFields(): InfoField[] {
  return [['cluster_enabled', 1]];
}

/**
 * Percent-encodes a keyspace prefix for use in a field name (`cart%3A`). Also encodes the first byte if the name would
 * collide with a built-in field.
 */
export function fieldNameOf(prefix: string): string {
  if (/^(?:default|hits|misses)$/.test(prefix)) return `%${prefix.charCodeAt(0).toString(16)}${prefix.slice(1)}`;
  return prefix.replaceAll(
    /[^!-$&-9;-~]/g,
    (char) => `%${char.charCodeAt(0).toString(16).toUpperCase().padStart(2, '0')}`,
  );
}

export function keyspaceFieldName(prefix: string): string {
  return prefix === '' ? 'keyspace_default' : `keyspace_${fieldNameOf(prefix)}`;
}

function dynamoFields(server: Server): InfoField[] {
  const { node, waitingForMemory, waitingWrites } = server;
  const { membership, counters, keyspaces } = node;
  const members = membership.members();
  const replica = node.replica.stats();
  const fields: InfoField[] = [
    ['node_id', membership.self.id],
    ['zone', membership.self.zone],
    ['partitions', membership.ring().partitionCount],
    ['placement_patterns', patternsText(node.patterns.patterns)],
    ['nodes', members.length],
    ['nodes_reachable', members.filter((member) => node.isReachable(member.id)).length],
  ];
  for (const { prefix, n, r, w, sloppy, reconcile, durability, strict, writeZones, isLocal } of keyspaces.rows()) {
    const name = keyspaceFieldName(prefix);
    const quorum = `n=${n},r=${r},w=${w},sloppy=${sloppy ? 'yes' : 'no'}`;
    fields.push([
      name,
      `${quorum},reconcile=${reconcile},durability=${durability}${strict ? ',strict=yes' : ''}${writeZones ? `,write-zones=${writeZones}` : ''}${isLocal ? ',link=no' : ''}`,
    ]);
  }
  fields.push(...strictFields(server).map(([name, value]): InfoField => [`strict_${name}`, value]));
  fields.push(...counterFields(counters, false));
  for (const { prefix, jobsPerSecond } of node.spanningPrefixes())
    fields.push([`spanning_jobs_per_sec_${fieldNameOf(prefix)}`, jobsPerSecond]);
  fields.push(['flush_sweep_partitions_left', node.flushSweep.partitionsLeft]);
  fields.push(
    ['cached_objects', replica.entries],
    ['cached_bytes', replica.bytes],
    ['cached_bytes_max', node.replica.memoryBytesMax],
    ['refused_writes', replica.refusedWrites],
    ['writes_under_way_bytes', node.writes.bytes],
    ['writes_under_way_room', Math.round(node.writes.limitBytes)],
    ['admission_limit', server.clients.window.limit ?? 0],
    ['waiting_writes', waitingWrites.count + waitingForMemory.count],
    ['waiting_writes_refused', waitingWrites.refused + waitingForMemory.refused],
    ['warm', replica.warm ? 1 : 0],
  );
  return fields;
}

export const measuredSections: readonly InfoSection[] = [
  { name: 'commandstats', isDefault: false, fields: commandFields },
  { name: 'errorstats', isDefault: true, fields: errorFields },
  { name: 'latencystats', isDefault: false, fields: commandLatencyFields },
  { name: 'latency', isDefault: false, fields: latencyFields },
  { name: 'cluster', isDefault: true, fields: clusterFields },
  { name: 'dynamo', isDefault: true, fields: dynamoFields },
];
