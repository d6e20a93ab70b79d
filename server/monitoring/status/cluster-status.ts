/** Builds the result of `cartwheel status` from the nodes' replies. */

import { type InfoFields, numberOf, readPairs } from '../../client/info-text.js';
import { differingKeyspaces, differingUsers, prefixOf } from './differences.js';
import {
  DISK_FULL,
  EXPIRED,
  faultsOf,
  LOST,
  NO_MAJORITY,
  SEARCH_OVER_LIMIT,
  STORE_DAMAGED,
  STORE_FAILING,
  STRICT_TRANSITION,
} from './faults.js';
import type { NodeResponse } from './node-response.js';
import { siteIn } from './site-status.js';
import type {
  ClusterStatus,
  KeyspaceStatus,
  NodeStatus,
  SpanningPrefixStatus,
  TransferStatus,
} from './status-fields.js';

/** Lists the members known to the queried node. Fields that each member reports about itself are left empty. */
export function nodesIn({ info }: NodeResponse): NodeStatus[] {
  const partitions = Number(info.get('partitions') ?? 0);
  return [...info].flatMap(([name, value]): NodeStatus[] => {
    if (!/^member\d+$/.test(name)) return [];
    const pairs = readPairs(value);
    const count = (pair: string): number => numberOf(pairs.get(pair)) ?? 0;
    return [
      {
        id: pairs.get('id') ?? '',
        host: pairs.get('host') ?? '',
        port: count('port'),
        peerPort: count('peer_port'),
        tlsPort: count('tls_port'),
        zone: pairs.get('zone') ?? '',
        machine: pairs.get('machine') ?? pairs.get('host') ?? '',
        weight: count('weight'),
        state: pairs.get('state') ?? '',
        reachable: pairs.get('reachable') === '1',
        downSince: null,
        answered: false,
        readiness: null,
        readinessReason: null,
        share: partitions === 0 ? 0 : count('tokens') / partitions,
        held: count('held'),
        toReceive: count('to_receive'),
        toHandOver: count('to_hand_over'),
        keys: null,
        hints: null,
        getP999Us: null,
        putP999Us: null,
        program: null,
        clock: null,
        catchesUp: null,
        slowCause: null,
        unsettled: null,
        awaits: [],
        troubles: [],
      },
    ];
  });
}

/** `responses` is keyed by node id, and includes the queried node. */
export function statusOf(
  asked: string,
  view: NodeResponse,
  responses: ReadonlyMap<string, NodeResponse>,
  at: Date,
): ClusterStatus {
  const { info } = view;
  const nodes = nodesIn(view)
    .map((node) => withResponse(node, responses.get(node.id)))
    .map((node) => (node.reachable ? node : { ...node, downSince: downSince(node.id, responses) }))
    .sort((a, b) => (a.host === b.host ? a.port - b.port : a.host < b.host ? -1 : 1));
  const histories = new Set([...responses.values()].map((response) => response.info.get('history_digest')));
  const site = siteIn(info);
  const views = nodes.flatMap(({ id, reachable }) => (reachable ? (responses.get(id)?.info ?? []) : []));
  const status = {
    version: 1 as const,
    asked,
    askedId: info.get('node_id') ?? '',
    askedState: info.get('membership_state') ?? 'member',
    at: at.toISOString(),
    state: info.get('cluster_state') ?? 'ok',
    partitions: numberOf(info.get('partitions')) ?? 0,
    placement: info.get('placement') ?? 'scattered',
    partitionsUnderReplicated: highest('partitions_under_replicated', views),
    partitionsWithoutCopy: highest('partitions_without_copy', views),
    nodesLackingCopies: nodes
      .map(({ id }) => id)
      .filter((id) => views.some((each) => each.get('nodes_lacking_copies')?.includes(id))),
    keys: nodes.reduce((sum, { keys }) => sum + (keys ?? 0), 0),
    events: numberOf(info.get('history_events')) ?? 0,
    agreed: histories.size <= 1,
    nodes,
    transfers: transfersIn(responses),
    keyspaces: keyspacesIn(info),
    differingKeyspaces: differingKeyspaces(responses),
    differingUsers: differingUsers(responses),
    spanningPrefixes: spanningPrefixesIn(responses),
    ...(site && { site }),
  };
  return { ...status, faults: faultsOf(status) };
}

/** The worst report counts, because a node learns before its peers that its own copies are incomplete. */
function highest(field: string, views: readonly InfoFields[]): number | null {
  const counts = views.flatMap((info) => numberOf(info.get(field)) ?? []);
  return counts.length === 0 ? null : Math.max(...counts);
}

/** The latest time counts, because a node that was down itself may remember an earlier outage. */
function downSince(id: string, responses: ReadonlyMap<string, NodeResponse>): string | null {
  const timesMs = [...responses.values()].flatMap(({ info }) => numberOf(info.get(`last_heard_ms_${id}`)) ?? []);
  return timesMs.length === 0 ? null : new Date(Math.max(...timesMs)).toISOString();
}

function keyspacesIn(info: InfoFields): KeyspaceStatus[] {
  // `INFO` lists the default keyspace last.
  return [...info].reverse().flatMap(([field, value]) => {
    const name = /^quorum_keyspace_(.+)$/.exec(field)?.[1];
    if (name === undefined) return [];
    const pairs = readPairs(value);
    const count = (pair: string): number => numberOf(pairs.get(pair)) ?? 0;
    return {
      name: prefixOf(name),
      configuredN: count('configured_n'),
      n: count('n'),
      r: count('r'),
      w: count('w'),
      quorum: pairs.get('quorum') ?? '',
      writeZones: count('write_zones'),
      failuresTolerated: count('failures_tolerated'),
      partitionsStopped: count('partitions_stopped'),
      partitionsOnOneMachine: count('partitions_on_one_machine'),
      ...(pairs.get('link') === 'no' && { isLocal: true }),
    };
  });
}

function spanningPrefixesIn(responses: ReadonlyMap<string, NodeResponse>): SpanningPrefixStatus[] {
  const rates = new Map<string, number>();
  for (const [field, value] of [...responses.values()].flatMap(({ info }) => [...info])) {
    const name = /^spanning_jobs_per_sec_(.+)$/.exec(field)?.[1];
    if (name !== undefined) rates.set(name, (rates.get(name) ?? 0) + (numberOf(value) ?? 0));
  }
  return [...rates]
    .sort(([, a], [, b]) => b - a)
    .map(([name, jobsPerSecond]) => ({ prefix: prefixOf(name), jobsPerSecond }));
}

function problemsIn(info: InfoFields): string[] {
  const hasExpired = [...info].some(([name, value]) => /^tls_.*certificate_days_left$/.test(name) && Number(value) < 0);
  const problems = {
    [DISK_FULL]: info.get('store_disk_nearly_full') === '1',
    [EXPIRED]: hasExpired,
    [LOST]: Number(info.get('transfer_partitions_lost')) > 0,
    [NO_MAJORITY]: Number(info.get('strict_partitions_without_majority')) > 0,
    [SEARCH_OVER_LIMIT]: info.get('search_over_limit') === '1',
    [STORE_DAMAGED]: Number(info.get('store_damaged_partitions')) > 0,
    [STORE_FAILING]: info.get('store_failing') === '1',
    [STRICT_TRANSITION]: info.get('strict_state') === 'turning',
  };
  return Object.entries(problems).flatMap(([problem, applies]) => (applies ? problem : []));
}

function withResponse(node: NodeStatus, response: NodeResponse | undefined): NodeStatus {
  if (response === undefined) return node;
  const { info } = response;
  return {
    ...node,
    answered: true,
    readiness: info.get('readiness') ?? null,
    readinessReason: info.get('readiness_reason') || null,
    keys: [...info].reduce((sum, [name, value]) => (/^db\d+$/.test(name) ? sum + keysIn(value) : sum), 0),
    hints: numberOf(info.get('hints_pending')) ?? null,
    getP999Us: p999Of(info.get('latency_usec_coordinator_get_last_minute')),
    putP999Us: p999Of(info.get('latency_usec_coordinator_put_last_minute')),
    program: info.get('cartwheel_version') ?? null,
    clock: info.get('clock') ?? null,
    catchesUp: info.has('catching_up') ? info.get('catching_up') === '1' : null,
    slowCause: info.get('slow_cause') || null,
    unsettled: numberOf(info.get('partitions_unsettled')) ?? null,
    awaits: info.get('partitions_unsettled_await')?.split(',').filter(Boolean) ?? [],
    troubles: problemsIn(info),
  };
}

function keysIn(database: string): number {
  return numberOf(readPairs(database).get('keys')) ?? 0;
}

function p999Of(summary: string | undefined): number | null {
  if (summary === undefined) return null;
  const pairs = readPairs(summary);
  return pairs.get('count') === '0' ? null : (numberOf(pairs.get('p99.9')) ?? null);
}

/** Sender and receiver both report a transfer. It is listed once, with the receiver's statistics if available. */
function transfersIn(responses: ReadonlyMap<string, NodeResponse>): TransferStatus[] {
  const byRoute = new Map<string, TransferStatus>();
  for (const direction of ['incoming', 'outgoing']) {
    for (const [id, { transfers }] of responses) {
      for (const row of rowsOf(transfers)) {
        if (row.get('direction') !== direction) continue;
        const other = String(row.get('node'));
        const [from, to] = direction === 'incoming' ? [other, id] : [id, other];
        const route = `${from} ${to}`;
        if (!byRoute.has(route)) byRoute.set(route, transferOf(from, to, row));
      }
    }
  }
  return [...byRoute.values()];
}

function transferOf(from: string, to: string, row: ReadonlyMap<unknown, unknown>): TransferStatus {
  const count = (name: string): number => Number(row.get(name) ?? 0);
  const eta = row.get('eta-seconds');
  const waitsSince = row.get('waits-since');
  return {
    from,
    to,
    partitionsDone: count('partitions-done'),
    partitions: count('partitions'),
    keys: count('keys'),
    bytes: count('bytes'),
    bytesPerSecond: count('bytes-a-second'),
    etaSeconds: typeof eta === 'number' ? eta : null,
    waitsSince: typeof waitsSince === 'string' ? waitsSince : null,
  };
}

/** Parses an array of RESP2 maps, each a flat list of names and values. */
function rowsOf(reply: unknown): ReadonlyMap<unknown, unknown>[] {
  if (!Array.isArray(reply)) return [];
  return reply.filter(Array.isArray).map((row: readonly unknown[]) => {
    const pairs = new Map<unknown, unknown>();
    for (let at = 0; at + 1 < row.length; at += 2) pairs.set(row[at], row[at + 1]);
    return pairs;
  });
}
