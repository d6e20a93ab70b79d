/** Checks the metrics of real nodes with promtool, and compares them with those of Debian's redis_exporter. */
import { spawn } from 'node:child_process';
import test, { type ExecutionContext } from 'ava';
import { freePorts } from '../../../scripts/harness/processes/ports.js';
import { RedisServer } from '../../../scripts/harness/processes/redis-server.js';
import { sendCommand } from '../../../scripts/harness/processes/send-command.js';
import { waitUntil } from '../../../scripts/harness/processes/wait.js';
import { READY_MS, runProgram } from '../processes.js';
import { nameOf, readSamples, type Scraped } from './samples.js';
import { cluster, port, scrape, scrapeText, sendSampleTraffic, until } from './scraped-cluster.js';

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
  await sendSampleTraffic(t);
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

test.serial('promtool warns only about metric names inherited from redis_exporter', async (t) => {
  // The error code becomes a label value that needs escaping.
  await t.throwsAsync(sendCommand(port, 'EVAL', 'return {err = ARGV[1]}', '0', 'A"}\\n{#é:1\r\nredis_up:0 and more'));
  await until('cartwheel_disk_free_bytes', (bytes) => bytes > 0);
  const { code, output, errorOutput } = await runProgram('promtool', ['check', 'metrics'], await scrapeText());
  const remarks = `${output}${errorOutput}`.split('\n').filter((line) => line !== '');
  // Exit code 3 means lint warnings but no parse errors.
  t.is(code, 3, errorOutput);
  t.deepEqual(
    remarks.filter((line) => !/^redis_\w+ .*(?:"_total" suffix|abbreviated units)/.test(line)),
    [],
  );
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
