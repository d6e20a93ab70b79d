/**
 * Tests the alert rules with `promtool test rules`. Each scenario on a three-node cluster must fire exactly the
 * expected alerts, at the expected times.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { removeDir } from '../../../scripts/harness/processes/remove-dir.js';
import { longTest } from '../../long-test.js';
import { sampledVariants } from '../../run-mode.js';
import { runProgram, temporaryDir } from '../processes.js';
import { monitoringFile } from './prometheus.js';

const MINUTE_S = 60;
const HOUR_S = 3600;
const DAY_S = 86_400;
const NODES = [0, 1, 2];
const EXPIRY = 'cartwheel_tls_certificate_expiry_timestamp_seconds';
const FAILURES = 'cartwheel_quorum_failures_total';
const BACKUP_STARTED = 'cartwheel_backup_last_started_timestamp_seconds';
const BACKUP_COMPLETED = 'cartwheel_backup_last_completed_timestamp_seconds';

interface ClusterState {
  readonly down?: readonly number[];
  /** Nodes that are running but cannot reach any other node. */
  readonly cutOff?: readonly number[];
  readonly unscraped?: readonly number[];
  /** Metrics of node 0 that differ from `HEALTHY`. */
  readonly metrics?: Readonly<Record<string, number>>;
  /** How each node's view of the link to another site differs from `LIVE`. If omitted, there is no link. */
  readonly link?: (node: number) => Partial<typeof LIVE>;
}

const LIVE = { state: 'live', lagS: 59, verifiedS: HOUR_S - 1, retainedPercent: 49 };
const UNKNOWN = Number.POSITIVE_INFINITY;

/** Returns the cluster state `s` seconds after the fault began. */
type Scenario = (s: number) => ClusterState;

const HEALTHY: Readonly<Record<string, number>> = {
  cartwheel_nodes: 3,
  cartwheel_disk_free_bytes: 11,
  cartwheel_disk_size_bytes: 100,
  cartwheel_disk_nearly_full: 0,
  cartwheel_store_failures_total: 0,
  cartwheel_waiting_writes_refused_total: 0,
  cartwheel_hints_pending: 0,
  cartwheel_hints_dropped_total: 0,
  cartwheel_partitions_unsettled: 0,
  cartwheel_partitions_lost_total: 0,
  cartwheel_clock_right: 1,
  cartwheel_slow: 0,
  cartwheel_search_indexes_over_limit: 0,
  cartwheel_search_memory_bytes: 84,
  cartwheel_search_memory_max_bytes: 100,
  cartwheel_nodes_with_other_keyspaces: 0,
  cartwheel_loop_delay_seconds: 0.09,
  redis_memory_used_rss_bytes: 84,
  redis_total_system_memory_bytes: 100,
  redis_rejected_connections_total: 0,
  redis_acl_access_denied_auth_total: 0,
  [FAILURES]: 0,
  [BACKUP_STARTED]: 0,
  [BACKUP_COMPLETED]: 0,
  [EXPIRY]: 30 * DAY_S,
};

const reporting =
  (name: string, value: number): Scenario =>
  () => ({ metrics: { [name]: value } });
const linked =
  (link: Partial<typeof LIVE>): Scenario =>
  () => ({ link: () => link });
/** A counter that rises by one a second. */
const rising =
  (name: string): Scenario =>
  (s) => ({ metrics: { [name]: s + 1 } });

/** Each entry has a title, a scenario, and the delay in seconds until each alert fires. */
const SCENARIOS: readonly (readonly [string, Scenario, Readonly<Record<string, number>>])[] = [
  ['all nodes are down', () => ({ down: NODES }), { NoNodeAnswers: MINUTE_S }],
  ['two nodes are down', () => ({ down: [1, 2] }), { CannotWrite: 30, TwoNodesDown: MINUTE_S }],
  [
    'a node is down for two days while the others store hints for it',
    () => ({ down: [2], metrics: { cartwheel_hints_pending: 9, cartwheel_partitions_unsettled: 9 } }),
    { NodeDown: 10 * MINUTE_S },
  ],
  ['a node is cut off', () => ({ cutOff: [2] }), { CannotWrite: 30, NodeDown: 600, LinksDown: 600 }],
  ['a running node cannot be scraped', () => ({ unscraped: [2] }), { NoMetrics: 10 * MINUTE_S }],
  ['quorums fail', rising(FAILURES), { QuorumFailures: 2 * MINUTE_S }],
  [
    'writes are rejected at the in-flight limit',
    rising('cartwheel_waiting_writes_refused_total'),
    { WritesRefused: 2 * MINUTE_S },
  ],
  ['a disk is full', reporting('cartwheel_disk_nearly_full', 1), { DiskFull: 30 }],
  ['a disk fills', reporting('cartwheel_disk_free_bytes', 9), { DiskLow: 10 * MINUTE_S }],
  ['a store fails once', reporting('cartwheel_store_failures_total', 1), { StoreFailures: 0 }],
  ['a certificate has expired', reporting(EXPIRY, 0), { CertificateExpired: 0 }],
  ['a certificate has 13 days left', reporting(EXPIRY, 13 * DAY_S), { CertificateEndsSoon: 0 }],
  ['hints are not delivered', reporting('cartwheel_hints_pending', 1), { HintsStuck: HOUR_S }],
  ['hints are dropped', reporting('cartwheel_hints_dropped_total', 1), { HintsDropped: 0 }],
  [
    'partition validation does not finish',
    reporting('cartwheel_partitions_unsettled', 1),
    { PartitionsUnsettled: DAY_S },
  ],
  ['a node refills', reporting('cartwheel_partitions_under_replicated', 9), { UnderReplicated: 10 * MINUTE_S }],
  ['all copies of a partition are lost', reporting('cartwheel_partitions_lost_total', 1), { PartitionsLost: 0 }],
  // The time is 20 minutes when this scenario begins.
  ['backups stop', reporting(BACKUP_COMPLETED, 20 * MINUTE_S - 1), { BackupOverdue: 27 * HOUR_S }],
  [
    'no backup ever completes',
    (s) => (s < DAY_S + HOUR_S ? {} : { metrics: { [BACKUP_STARTED]: DAY_S + HOUR_S } }),
    { BackupOverdue: 28 * HOUR_S },
  ],
  ['a clock is wrong', reporting('cartwheel_clock_right', 0), { ClockWrong: 5 * MINUTE_S }],
  ['keyspaces differ', reporting('cartwheel_nodes_with_other_keyspaces', 2), { KeyspacesDiffer: HOUR_S }],
  ['memory runs low', reporting('redis_memory_used_rss_bytes', 86), { MemoryHigh: 10 * MINUTE_S }],
  ['indexes grow', reporting('cartwheel_search_memory_bytes', 86), { SearchMemoryHigh: 10 * MINUTE_S }],
  ['an index does not fit', reporting('cartwheel_search_indexes_over_limit', 1), { SearchMemoryFull: 30 }],
  ['a node is starved of CPU', reporting('cartwheel_loop_delay_seconds', 0.11), { LoopSlow: 5 * MINUTE_S }],
  ['a node is slow', reporting('cartwheel_slow', 1), { NodeSlow: 2 * MINUTE_S }],
  ['a connection is rejected', reporting('redis_rejected_connections_total', 1), { ConnectionsRejected: 0 }],
  ['logins fail', (s) => ({ metrics: { redis_acl_access_denied_auth_total: s + 100 } }), { LoginsFail: 5 * MINUTE_S }],
  ['a site is down', linked({ state: 'down', lagS: 61 }), { SiteLinkDown: 600, SiteLagHigh: 600 }],
  ['a link is refused', linked({ state: 'refused' }), { SiteLinkRefused: MINUTE_S, SiteLinkDown: 600 }],
  [
    'a link flaps without progress',
    (s) => ({ link: () => (s % 120 < 60 ? { state: 'down', lagS: 61 + s } : { lagS: UNKNOWN }) }),
    { SiteLagHigh: 600 },
  ],
  [
    'lag and verification stay unknown',
    linked({ lagS: UNKNOWN, verifiedS: UNKNOWN }),
    { SiteLagHigh: 600, SiteNotVerified: HOUR_S },
  ],
  ['exchanges between sites stop', linked({ verifiedS: HOUR_S + 1 }), { SiteNotVerified: HOUR_S }],
  [
    'retained data grows',
    (s) => ({ link: () => ({ retainedPercent: s < 900 ? 51 : 81 }) }),
    { SiteRetentionHigh: 600, SiteRetentionNearlyFull: 960 },
  ],
  ['a link is removed', (s) => (s < MINUTE_S ? { link: () => LIVE } : {}), { SiteLinkRemoved: 2 * MINUTE_S }],
  [
    'a linked site stops',
    (s) => (s < MINUTE_S ? { link: () => LIVE } : { down: NODES }),
    { NoNodeAnswers: 2 * MINUTE_S },
  ],
];

/** Returns the samples from one scrape of every node, keyed by series. */
function samplesOf(
  { down = [], cutOff = [], unscraped = [], metrics, link }: ClusterState,
  job: string,
): Map<string, number> {
  const samples = new Map<string, number>();
  for (const node of NODES) {
    const set = (name: string, value: number, more = '') =>
      samples.set(`${name}{job="${job}",instance="node${node}"${more}}`, value);
    const isScraped = !down.includes(node) && !unscraped.includes(node);
    set('up', Number(isScraped));
    if (!isScraped) continue;
    const peers = NODES.filter((peer) => peer !== node);
    const reached = cutOff.includes(node) ? [] : peers.filter((peer) => ![...down, ...cutOff].includes(peer));
    for (const peer of peers) set('cartwheel_peer_reachable', Number(reached.includes(peer)), `,peer="node${peer}"`);
    set('cartwheel_nodes_reachable', reached.length + 1);
    set('cartwheel_partitions_under_replicated', reached.length < peers.length ? 256 : 0);
    set('cartwheel_slots_without_quorum', reached.length === 0 ? 16_384 : 0);
    for (const [name, value] of Object.entries({ ...HEALTHY, ...(node === 0 && metrics) })) {
      set(name, value, name === 'cartwheel_hints_dropped_total' ? ',reason="full"' : '');
    }
    if (link !== undefined) setLink(set, { ...LIVE, ...link(node) });
  }
  return samples;
}

function setLink(set: (name: string, value: number, labels?: string) => void, link: typeof LIVE): void {
  const remote = ',remote_site="fra"';
  set('cartwheel_site_link_up', Number(link.state === 'live'), remote);
  set('cartwheel_site_link_state', Number(link.state === 'refused'), `${remote},state="refused"`);
  set('cartwheel_site_lag_seconds', link.lagS, `${remote},direction="out"`);
  set('cartwheel_site_lag_seconds', LIVE.lagS, `${remote},direction="in"`);
  set('cartwheel_site_verified_age_seconds', link.verifiedS, remote);
  set('cartwheel_site_retained_bytes', link.retainedPercent);
  set('cartwheel_site_retained_max_bytes', 100);
}

interface AlertCase {
  readonly scenario: Scenario;
  readonly durationS: number;
  /** Seconds until each alert first fires. */
  readonly alerts: Readonly<Record<string, number>>;
  readonly job?: string;
}

/** Feeds promtool a few healthy scrapes followed by the scenario, and asserts which alerts fire when. */
async function assertAlerts(
  t: ExecutionContext,
  { scenario, durationS, alerts, job = 'cartwheel-shop' }: AlertCase,
): Promise<void> {
  const stepS = durationS > 2 * HOUR_S ? 5 * MINUTE_S : 15;
  const beginS = 4 * stepS;
  const scrapes = Array.from({ length: (beginS + durationS) / stepS + 1 }, (_, at) => at * stepS - beginS).map((s) =>
    samplesOf(s < 0 ? {} : scenario(s), job),
  );
  const series = [...new Set(scrapes.flatMap((samples) => [...samples.keys()]))].map((name) => ({
    series: name,
    values: scrapes
      .map((samples) => samples.get(name) ?? 'stale')
      .join(' ')
      .replaceAll('Infinity', '+Inf'),
  }));
  const times = [...Object.values(alerts).flatMap((s) => [s - stepS, s]), durationS];
  const checks = times.map((s) => ({
    expr: 'group by (alertname) (count_over_time(ALERTS{alertstate="firing"}[1w]))',
    eval_time: `${beginS + s}s`,
    exp_samples: Object.entries(alerts)
      .filter(([, afterS]) => afterS <= s)
      .map(([name]) => ({ labels: `{alertname="Cartwheel${name}"}`, value: 1 })),
  }));
  const dir = temporaryDir();
  t.teardown(() => removeDir(dir));
  const path = join(dir, 'story.yml');
  const tests = [{ interval: `${stepS}s`, input_series: series, promql_expr_test: checks }];
  // JSON is valid YAML.
  writeFileSync(
    path,
    JSON.stringify({ rule_files: [monitoringFile('alerts.yml')], evaluation_interval: `${stepS}s`, tests }),
  );
  const { code, output, errorOutput } = await runProgram('promtool', ['test', 'rules', path]);
  t.is(code, 0, output + errorOutput);
}

for (const [what, scenario, alerts] of sampledVariants(SCENARIOS, 5)) {
  test.serial(`${what}: ${Object.keys(alerts).join(', ')}`, (t) => {
    const durationS = what.includes('two days') ? 2 * DAY_S : Math.max(...Object.values(alerts)) + 5 * MINUTE_S;
    return assertAlerts(t, { scenario, alerts, durationS });
  });
}

longTest('a rolling restart with nine minutes of downtime per node fires no alert', (t) => {
  const scenario: Scenario = (s) => {
    const restarting = Math.floor(s / (10 * MINUTE_S));
    if (restarting >= NODES.length) return { metrics: { [FAILURES]: 5 } };
    const sinceStopS = s % (10 * MINUTE_S);
    const metrics = {
      cartwheel_hints_pending: 1000,
      cartwheel_partitions_unsettled: 256,
      cartwheel_nodes_with_other_keyspaces: 1,
      // A few in-flight operations fail whenever a node stops.
      [FAILURES]: 1 + 2 * restarting,
    };
    // At its first scrape, a restarted node has not yet connected to its peers.
    if (sinceStopS === 9 * MINUTE_S) return { cutOff: [restarting], metrics };
    return { down: sinceStopS < 9 * MINUTE_S ? [restarting] : [], metrics };
  };
  return assertAlerts(t, { scenario, durationS: 2 * HOUR_S, alerts: {} });
});

test.serial('a link that works for all nodes but one fires no alert', (t) => {
  const scenario: Scenario = () => ({
    link: (node) => (node === 0 ? { state: 'refused', lagS: UNKNOWN, verifiedS: UNKNOWN } : LIVE),
  });
  return assertAlerts(t, { scenario, durationS: 3 * HOUR_S, alerts: {} });
});

test.serial('daily backups fire no alert, even if only one node knows of them', (t) => {
  const scenario: Scenario = (s) => {
    const lastS = s - (s % DAY_S) + 1;
    return { metrics: { [BACKUP_STARTED]: lastS, [BACKUP_COMPLETED]: lastS } };
  };
  return assertAlerts(t, { scenario, durationS: 2 * DAY_S, alerts: {} });
});

longTest('other Prometheus jobs, including redis_exporter, fire no alert', (t) => {
  const metrics = { redis_memory_used_rss_bytes: 99, redis_rejected_connections_total: 1 };
  const scenario: Scenario = (s) =>
    s < HOUR_S / 2 ? { metrics: { ...metrics, redis_acl_access_denied_auth_total: s } } : { down: NODES };
  return assertAlerts(t, { scenario, durationS: HOUR_S, alerts: {}, job: 'redis' });
});

test('every alert rule has a scenario and a row in the manual', (t) => {
  const namesIn = (name: string, pattern: RegExp) =>
    [...readFileSync(monitoringFile(name), 'utf8').matchAll(pattern)].map(([, found]) => found).sort();
  const rules = namesIn('alerts.yml', /- alert: Cartwheel(\w+)/g);
  t.deepEqual([...new Set(SCENARIOS.flatMap(([, , alerts]) => Object.keys(alerts)))].sort(), rules);
  t.deepEqual(namesIn('../../../server/docs/monitoring.md', /^\| `Cartwheel(\w+)`/gm), rules);
});

test('promtool accepts the sample configuration', async (t) => {
  const { code, errorOutput } = await runProgram('promtool', ['check', 'config', monitoringFile('prometheus.yml')]);
  t.is(code, 0, errorOutput);
});
