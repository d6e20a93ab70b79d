/** The alert rules under promtool's rule tests: each story of a cluster of three sets off the alerts that it should, at their time, and no other. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { removeDir } from '../../../scripts/harness/processes/remove-dir.js';
import { runProgram, temporaryFolder } from '../processes.js';
import { monitoringFile } from './prometheus.js';

const MINUTE_S = 60;
const HOUR_S = 3600;
const DAY_S = 86_400;
const NODES = [0, 1, 2];
const EXPIRY = 'cartwheel_tls_certificate_expiry_timestamp_seconds';
const FAILURES = 'cartwheel_quorum_failures_total';

/** How things are at some time. */
interface Moment {
  readonly down?: readonly number[];
  /** They run, and reach no other node. */
  readonly cutOff?: readonly number[];
  readonly unscraped?: readonly number[];
  /** What node 0 says, where it is not as in `WELL`. */
  readonly says?: Readonly<Record<string, number>>;
}

/** `s`: seconds since the trouble began. */
type Story = (s: number) => Moment;

const WELL: Readonly<Record<string, number>> = {
  cartwheel_nodes: 3,
  cartwheel_disk_free_bytes: 11,
  cartwheel_disk_size_bytes: 100,
  cartwheel_disk_nearly_full: 0,
  cartwheel_store_failures_total: 0,
  cartwheel_waiting_writes_refused_total: 0,
  cartwheel_hints_pending: 0,
  cartwheel_hints_dropped_total: 0,
  cartwheel_partitions_unsettled: 0,
  cartwheel_clock_right: 1,
  cartwheel_nodes_with_other_keyspaces: 0,
  cartwheel_loop_delay_seconds: 0.09,
  redis_memory_used_rss_bytes: 84,
  redis_total_system_memory_bytes: 100,
  redis_rejected_connections_total: 0,
  redis_acl_access_denied_auth_total: 0,
  [FAILURES]: 0,
  [EXPIRY]: 30 * DAY_S,
};

const saying =
  (name: string, value: number): Story =>
  () => ({ says: { [name]: value } });
/** A counter that rises by one a second. */
const rising =
  (name: string): Story =>
  (s) => ({ says: { [name]: s + 1 } });

/** What happens, and after how many seconds each alert fires. */
const STORIES: readonly (readonly [string, Story, Readonly<Record<string, number>>])[] = [
  ['all nodes are down', () => ({ down: NODES }), { NoNodeAnswers: MINUTE_S }],
  ['two nodes are down', () => ({ down: [1, 2] }), { CannotWrite: 30, TwoNodesDown: MINUTE_S }],
  [
    'a node is down for two days, and the others keep what it misses',
    () => ({ down: [2], says: { cartwheel_hints_pending: 9, cartwheel_partitions_unsettled: 9 } }),
    { NodeDown: 10 * MINUTE_S },
  ],
  ['a node is cut off', () => ({ cutOff: [2] }), { CannotWrite: 30, NodeDown: 600, LinksDown: 600 }],
  ['a node that runs gives no metrics', () => ({ unscraped: [2] }), { NoMetrics: 10 * MINUTE_S }],
  ['quorums fail', rising(FAILURES), { QuorumFailures: 2 * MINUTE_S }],
  ['writes find no room', rising('cartwheel_waiting_writes_refused_total'), { WritesRefused: 2 * MINUTE_S }],
  ['a disk is full', saying('cartwheel_disk_nearly_full', 1), { DiskFull: 30 }],
  ['a disk fills', saying('cartwheel_disk_free_bytes', 9), { DiskLow: 10 * MINUTE_S }],
  ['a store fails once', saying('cartwheel_store_failures_total', 1), { StoreFailures: 0 }],
  ['a certificate has expired', saying(EXPIRY, 0), { CertificateExpired: 0 }],
  ['a certificate has 13 days left', saying(EXPIRY, 13 * DAY_S), { CertificateEndsSoon: 0 }],
  ['hints stay', saying('cartwheel_hints_pending', 1), { HintsStuck: HOUR_S }],
  ['hints are dropped', saying('cartwheel_hints_dropped_total', 1), { HintsDropped: 0 }],
  ['partitions do not settle', saying('cartwheel_partitions_unsettled', 1), { PartitionsUnsettled: DAY_S }],
  ['a clock is wrong', saying('cartwheel_clock_right', 0), { ClockWrong: 5 * MINUTE_S }],
  ['keyspaces differ', saying('cartwheel_nodes_with_other_keyspaces', 2), { KeyspacesDiffer: HOUR_S }],
  ['memory gets short', saying('redis_memory_used_rss_bytes', 86), { MemoryHigh: 10 * MINUTE_S }],
  ['a node lacks processor time', saying('cartwheel_loop_delay_seconds', 0.11), { LoopSlow: 5 * MINUTE_S }],
  ['a connection is rejected', saying('redis_rejected_connections_total', 1), { ConnectionsRejected: 0 }],
  ['logins fail', (s) => ({ says: { redis_acl_access_denied_auth_total: s + 100 } }), { LoginsFail: 5 * MINUTE_S }],
];

/** The samples of one scrape of each node, by their series. */
function samplesOf({ down = [], cutOff = [], unscraped = [], says }: Moment, job: string): Map<string, number> {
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
    set('cartwheel_slots_without_quorum', reached.length === 0 ? 16_384 : 0);
    for (const [name, value] of Object.entries({ ...WELL, ...(node === 0 && says) })) {
      set(name, value, name === 'cartwheel_hints_dropped_total' ? ',reason="full"' : '');
    }
  }
  return samples;
}

interface Telling {
  readonly story: Story;
  readonly lastsS: number;
  /** After how many seconds each alert fires first. */
  readonly alerts: Readonly<Record<string, number>>;
  readonly job?: string;
}

/** All is well for a few scrapes, and then the story begins. */
async function tell(t: ExecutionContext, { story, lastsS, alerts, job = 'cartwheel-shop' }: Telling): Promise<void> {
  const stepS = lastsS > 2 * HOUR_S ? 5 * MINUTE_S : 15;
  const beginS = 4 * stepS;
  const scrapes = Array.from({ length: (beginS + lastsS) / stepS + 1 }, (_, at) => at * stepS - beginS).map((s) =>
    samplesOf(s < 0 ? {} : story(s), job),
  );
  const series = [...(scrapes[0]?.keys() ?? [])].map((name) => ({
    series: name,
    values: scrapes.map((samples) => samples.get(name) ?? 'stale').join(' '),
  }));
  const times = [...Object.values(alerts).flatMap((s) => [s - stepS, s]), lastsS];
  const checks = times.map((s) => ({
    expr: 'group by (alertname) (count_over_time(ALERTS{alertstate="firing"}[1w]))',
    eval_time: `${beginS + s}s`,
    exp_samples: Object.entries(alerts)
      .filter(([, afterS]) => afterS <= s)
      .map(([name]) => ({ labels: `{alertname="Cartwheel${name}"}`, value: 1 })),
  }));
  const folder = temporaryFolder();
  t.teardown(() => removeDir(folder));
  const path = join(folder, 'story.yml');
  const tests = [{ interval: `${stepS}s`, input_series: series, promql_expr_test: checks }];
  // JSON is YAML.
  writeFileSync(
    path,
    JSON.stringify({ rule_files: [monitoringFile('alerts.yml')], evaluation_interval: `${stepS}s`, tests }),
  );
  const { code, output, errorOutput } = await runProgram('promtool', ['test', 'rules', path]);
  t.is(code, 0, output + errorOutput);
}

for (const [what, story, alerts] of STORIES) {
  test.serial(`${what}: ${Object.keys(alerts).join(', ')}`, (t) => {
    const lastsS = what.includes('two days') ? 2 * DAY_S : Math.max(...Object.values(alerts)) + 5 * MINUTE_S;
    return tell(t, { story, alerts, lastsS });
  });
}

test.serial('a rolling restart sets off nothing, though each node is away for nine minutes', (t) => {
  const story: Story = (s) => {
    const turn = Math.floor(s / (10 * MINUTE_S));
    if (turn >= NODES.length) return { says: { [FAILURES]: 5 } };
    const inTurnS = s % (10 * MINUTE_S);
    const says = {
      cartwheel_hints_pending: 1000,
      cartwheel_partitions_unsettled: 256,
      cartwheel_nodes_with_other_keyspaces: 1,
      // Some operations were under way when a node went.
      [FAILURES]: 1 + 2 * turn,
    };
    // At its first scrape a node has not yet met the others.
    if (inTurnS === 9 * MINUTE_S) return { cutOff: [turn], says };
    return { down: inTurnS < 9 * MINUTE_S ? [turn] : [], says };
  };
  return tell(t, { story, lastsS: 2 * HOUR_S, alerts: {} });
});

test.serial('the jobs of other programs set off nothing, also those of redis_exporter', (t) => {
  const says = { redis_memory_used_rss_bytes: 99, redis_rejected_connections_total: 1 };
  const story: Story = (s) =>
    s < HOUR_S / 2 ? { says: { ...says, redis_acl_access_denied_auth_total: s } } : { down: NODES };
  return tell(t, { story, lastsS: HOUR_S, alerts: {}, job: 'redis' });
});

test('each rule has a story, and a row in the manual', (t) => {
  const namesIn = (name: string, pattern: RegExp) =>
    [...readFileSync(monitoringFile(name), 'utf8').matchAll(pattern)].map(([, found]) => found).sort();
  const rules = namesIn('alerts.yml', /- alert: Cartwheel(\w+)/g);
  t.deepEqual([...new Set(STORIES.flatMap(([, , alerts]) => Object.keys(alerts)))].sort(), rules);
  t.deepEqual(namesIn('../../../server/docs/monitoring.md', /^\| `Cartwheel(\w+)`/gm), rules);
});

test('promtool takes the sample configuration', async (t) => {
  const { code, errorOutput } = await runProgram('promtool', ['check', 'config', monitoringFile('prometheus.yml')]);
  t.is(code, 0, errorOutput);
});
