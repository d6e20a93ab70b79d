/**
 * Tests the metrics of real nodes and compares them with those that Debian's redis_exporter reports for the same node.
 */
import { spawn } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import test, { type ExecutionContext } from 'ava';
import { freePorts } from '../../../scripts/harness/processes/ports.js';
import { RedisServer } from '../../../scripts/harness/processes/redis-server.js';
import { infoField, sendCommand } from '../../../scripts/harness/processes/send-command.js';
import { waitUntil } from '../../../scripts/harness/processes/wait.js';
import type { Credentials } from '../../../server/client/connection-options.js';
import { NodeClient } from '../../../server/client/node-client.js';
import { CARTWHEEL_ROWS } from '../../../server/monitoring/metrics/cartwheel-metrics.js';
import { metricsText } from '../../../server/monitoring/metrics/metrics.js';
import { TestAuthority, tlsArgs } from '../certificates.js';
import { READY_MS, runProgram, TestCluster } from '../processes.js';
import { nameOf, readSamples, type Scraped } from './samples.js';

const cluster = await TestCluster.start({ args: ['--keyspace', 'cart: reconcile=siblings'] });
const { port } = cluster.node(0);
test.after.always(() => cluster.close());

async function scrapeText(credentials?: Credentials): Promise<string> {
  const client = await NodeClient.open({ host: '127.0.0.1', port, credentials, tls: undefined });
  try {
    return await metricsText(async (...words) => {
      const reply = await client.call(...words);
      if (reply instanceof Error) throw reply;
      return reply;
    });
  } finally {
    client.close();
  }
}

async function scrape(credentials?: Credentials): Promise<Scraped> {
  return readSamples(await scrapeText(credentials));
}

function until(series: string, holds: (value: number) => boolean): Promise<void> {
  return waitUntil(series, READY_MS, async () => {
    const value = (await scrape()).values.get(series);
    return (value !== undefined && holds(value)) || `it is ${value}`;
  });
}

/** Starts redis_exporter for the first node and returns a function that scrapes it. */
async function startExporter(t: ExecutionContext): Promise<() => Promise<Scraped>> {
  const address = `127.0.0.1:${await freePorts(1)}`;
  const args = ['-redis.addr', `127.0.0.1:${port}`, '-web.listen-address', address, '-include-system-metrics'];
  const child = spawn('prometheus-redis-exporter', [...args, '-redis-only-metrics'], { stdio: 'ignore' });
  t.teardown(() => child.kill('SIGKILL'));
  const scrapeExporter = async () => readSamples(await (await fetch(`http://${address}/metrics`)).text());
  await waitUntil(
    'redis_exporter',
    READY_MS,
    async () => (await scrapeExporter()).values.get('redis_up') === 1 || 'down',
  );
  return scrapeExporter;
}

/**
 * Series that Cartwheel omits: the exporter's own, those of empty databases, and one for an option that has no effect.
 */
const NOT_OURS = /^redis_(?:exporter_|target_scrape_|last_key_groups_|config_io_threads)|db="db(?!0")/;
/** Series whose values are not affected by scraping, and so can be compared. */
const STEADY =
  /cmd="(?:set|get|eval|lpush)"|^redis_(?:cluster_|db_keys|instance_|keyspace_|errors_|memory_max|slowlog|last_slow|latency_spike|config_|aof_)/;

test.serial('every redis_exporter metric is exported with the same type, labels and value', async (t) => {
  await sendCommand(port, 'CONFIG', 'SET', 'slowlog-log-slower-than', '0', 'latency-monitor-threshold', '1');
  for (let key = 0; key < 30; key++) await sendCommand(port, 'SET', `key:${key}`, 'value', 'EX', '3600');
  await sendCommand(port, 'GET', 'key:1');
  await sendCommand(port, 'GET', 'missing');
  await sendCommand(port, 'EVAL', 'for i = 1, 1000000 do end', '0');
  await t.throwsAsync(sendCommand(port, 'LPUSH', 'key:1', 'element'));
  await sendCommand(port, 'CONFIG', 'SET', 'slowlog-log-slower-than', '-1', 'latency-monitor-threshold', '0');
  const theirs = await (await startExporter(t))();
  const ours = await scrape();
  const wanted = [...theirs.values].filter(([series]) => !NOT_OURS.test(series));
  t.true(wanted.length > 200 && wanted.some(([series]) => series.startsWith('redis_latency_spike_last')));
  for (const [series, value] of wanted) {
    t.true(ours.values.has(series), series);
    t.is(ours.types.get(nameOf(series)), theirs.types.get(nameOf(series)), series);
    if (STEADY.test(series)) t.is(ours.values.get(series), value, series);
  }
  const start = 'redis_start_time_seconds';
  t.true(Math.abs(Number(ours.values.get(start)) - Number(theirs.values.get(start))) < READY_MS / 1000);
});

test.serial('all commands have the same latency buckets, which add up to the call count', async (t) => {
  const { values } = await scrape();
  const bucketsOf = (cmd: string) =>
    [...values].filter(([series]) => series.startsWith(`redis_commands_latencies_usec_bucket{cmd="${cmd}"`));
  const counts = bucketsOf('set').map(([, count]) => count);
  t.is(counts.length, bucketsOf('eval').length);
  t.deepEqual(
    counts,
    counts.toSorted((a, b) => a - b),
  );
  t.deepEqual([counts[0], counts.at(-2), counts.at(-1)], [0, 30, 30]);
  t.is(values.get('redis_commands_latencies_usec_count{cmd="set"}'), 30);
});

test.serial('every Cartwheel metric maps to an existing INFO field', async (t) => {
  await until('cartwheel_disk_free_bytes', (bytes) => bytes > 0);
  const { values } = await scrape();
  const names = [...values.keys()].map(nameOf);
  const rows = CARTWHEEL_ROWS.flatMap((row): readonly { name: string; field?: string }[] =>
    'values' in row ? row.values : [row],
  ).filter(({ field }) => !field?.startsWith('tls_link_'));
  for (const { name } of rows.filter((row) => !row.name.includes('certificate'))) {
    const count = (all: readonly string[]) => all.filter((other) => other === name).length;
    t.true(count(names) >= count(rows.map((row) => row.name)), name);
  }
  const { output } = await runProgram('df', ['-B1', '--output=size', cluster.dir]);
  t.is(values.get('cartwheel_disk_size_bytes'), Number(output.split('\n')[1]));
});

test.serial('user-supplied text is escaped in label values', async (t) => {
  for (const error of ['A"}\\n{#é:1\r\nredis_up:0 and more', `${'L'.repeat(31)} is too long for a code`]) {
    await t.throwsAsync(sendCommand(port, 'EVAL', 'return {err = ARGV[1]}', '0', error));
  }
  const { values } = await scrape();
  const errors = [...values.keys()].filter((series) => series.startsWith('redis_errors_total'));
  t.true(
    errors.some((series) => /^redis_errors_total\{err="A\\"\}\\\\n\{_.+_1"\}$/.test(series)),
    errors.join(),
  );
  t.false(errors.some((series) => series.includes('LLL')));
});

test.serial('promtool warns only about metric names inherited from redis_exporter', async (t) => {
  const { code, output, errorOutput } = await runProgram('promtool', ['check', 'metrics'], await scrapeText());
  const remarks = `${output}${errorOutput}`.split('\n').filter((line) => line !== '');
  // Exit code 3 means lint warnings but no parse errors.
  t.is(code, 3, errorOutput);
  t.deepEqual(
    remarks.filter((line) => !/^redis_\w+ .*(?:"_total" suffix|abbreviated units)/.test(line)),
    [],
  );
});

test.serial('the INFO permission is enough for all Cartwheel metrics, and a user without it gets NOPERM', async (t) => {
  await sendCommand(port, 'ACL', 'SETUSER', 'watcher', 'on', '>secret', '+info');
  await sendCommand(port, 'ACL', 'SETUSER', 'stranger', 'on', '>secret');
  const all = [...(await scrape()).types.keys()];
  const { types } = await scrape({ user: 'watcher', password: 'secret' });
  const lacking = all.filter((name) => !types.has(name));
  t.true(lacking.includes('redis_slowlog_length'));
  t.deepEqual(
    lacking.filter((name) => !/^redis_(?:cluster_|slowlog_|last_slow_|latency_spike_|commands_latencies_)/.test(name)),
    [],
  );
  await t.throwsAsync(scrape({ user: 'stranger', password: 'secret' }), { message: /^NOPERM/ });
});

test.serial('a cluster without links exports no site metrics', async (t) => {
  t.is(await infoField(port, 'sites', 'site_links'), '0');
  t.notRegex(await scrapeText(), /cartwheel_site|link="sites"/);
});

test.serial('a read of siblings is counted', async (t) => {
  await sendCommand(port, 'SET', 'cart:1', 'milk');
  await sendCommand(port, 'SET', 'cart:1', 'eggs');
  await sendCommand(port, 'GET', 'cart:1');
  t.is((await scrape()).values.get('cartwheel_reads_total{versions="2"}'), 1);
});

test.serial('metrics show a dead node as unreachable, and its hints as pending until it restarts', async (t) => {
  const dead = cluster.node(2);
  const id = await infoField(dead.port, 'dynamo', 'node_id');
  const reachable = `cartwheel_peer_reachable{peer="127.0.0.1:${dead.port}",peer_id="${id}"}`;
  await until(reachable, (value) => value === 1);
  await dead.kill();
  await until(reachable, (value) => value === 0);
  await sendCommand(port, 'SET', 'missed', 'value');
  await until('cartwheel_hints_pending', (hints) => hints > 0);
  const { values } = await scrape();
  t.deepEqual([values.get('cartwheel_nodes_reachable'), values.get('cartwheel_slots_without_quorum')], [2, 0]);
  await cluster.revive(2);
  await until('cartwheel_hints_pending', (hints) => hints === 0);
  await until('cartwheel_hints_delivered_total', (hints) => hints > 0);
});

test.serial('a node exports the expiry time of its certificate', async (t) => {
  const authority = await TestAuthority.make();
  t.teardown(() => authority.close());
  const files = await authority.issue('node', { days: 10 });
  await cluster.restart(0, [...tlsArgs(Number(await freePorts(1)), authority, files), '--tls-link', 'yes']);
  const endS = Date.parse(new X509Certificate(readFileSync(files.cert)).validTo) / 1000;
  const { values } = await scrape();
  for (const link of ['clients', 'sites'])
    t.is(values.get(`cartwheel_tls_certificate_expiry_timestamp_seconds{link="${link}"}`), endS);
  t.is(values.get('cartwheel_tls_handshakes_failed_total{link="sites"}'), 0);
});

test.serial('a cluster that follows a Redis has the metrics of a replica', async (t) => {
  const redis = RedisServer.launch(Number(await freePorts(1)), cluster.dir, ['--repl-diskless-sync-delay', '0']);
  t.teardown(() => redis.kill());
  await redis.ready(READY_MS);
  await sendCommand(port, 'REPLICAOF', '127.0.0.1', `${redis.port}`, 'MERGE');
  await until(`redis_master_link_up{master_host="127.0.0.1",master_port="${redis.port}"}`, (value) => value === 1);
  const linkSeries = ({ values }: Scraped) =>
    [...values.keys()].filter((series) => series.includes('master_host')).sort();
  t.deepEqual(linkSeries(await scrape()), linkSeries(await (await startExporter(t))()));
  await sendCommand(port, 'REPLICAOF', 'NO', 'ONE');
});
