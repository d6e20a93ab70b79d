import { X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import test from 'ava';
import { freePorts } from '../../../scripts/harness/processes/ports.js';
import { infoField, sendCommand } from '../../../scripts/harness/processes/send-command.js';
import { CARTWHEEL_ROWS } from '../../../server/monitoring/metrics/cartwheel-metrics.js';
import { gatherStatus } from '../../../server/monitoring/status/gather.js';
import { TestAuthority, tlsArgs } from '../certificates.js';
import { runProgram } from '../processes.js';
import { nameOf } from './samples.js';
import { cluster, port, scrape, scrapeText, sendSampleTraffic, until } from './scraped-cluster.js';

test.serial('all commands have the same latency buckets, which add up to the call count', async (t) => {
  await sendSampleTraffic(t);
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
  const { output } = await runProgram('df', ['-P', '-k', cluster.dir]);
  t.is(values.get('cartwheel_disk_size_bytes'), 1024 * Number(output.split('\n')[1].split(/\s+/)[1]));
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

test.serial(
  'metrics describe the indexes, and one that does not fit is a fault until the limit is raised',
  async (t) => {
    t.notRegex(String(await sendCommand(port, 'INFO')), /# Search/);
    await sendCommand(port, 'FT.CREATE', 'prices', 'PREFIX', '1', 'item:', 'SCHEMA', 'price', 'NUMERIC');
    for (const price of ['1', '2', 'free']) await sendCommand(port, 'HSET', `item:${price}`, 'price', price);
    await sendCommand(port, 'FT.SEARCH', 'prices', '*');
    t.regex(String(await sendCommand(port, 'INFO')), /# Search/);
    await until('cartwheel_search_documents_failed', (count) => count === 1);
    await until('cartwheel_search_documents', (count) => count === 2);
    await until('cartwheel_search_shards_building', (count) => count === 0);
    const { values } = await scrape();
    const names = ['indexes', 'indexes_building', 'indexes_over_limit', 'queries_total', 'queries_failed_total'];
    t.deepEqual(
      names.map((name) => values.get(`cartwheel_search_${name}`)),
      [1, 0, 0, 1, 0],
    );
    t.true(Number(values.get('cartwheel_search_memory_bytes')) > 0);

    const troubles = async () => (await gatherStatus('127.0.0.1', port)).nodes.flatMap((node) => node.troubles);
    await sendCommand(port, 'CONFIG', 'SET', 'search-maxmemory', '1');
    await until('cartwheel_search_indexes_over_limit', (count) => count === 1);
    t.deepEqual(await troubles(), ['an index does not fit in search-maxmemory']);
    await sendCommand(port, 'CONFIG', 'SET', 'search-maxmemory', '0');
    await until('cartwheel_search_documents', (count) => count === 2);
    t.deepEqual(await troubles(), []);

    await sendCommand(port, 'CONFIG', 'RESETSTAT');
    t.is(await infoField(port, 'search', 'search_queries'), '0');
    await sendCommand(port, 'FT.DROPINDEX', 'prices');
  },
);

test.serial('metrics show a dead node as unreachable, and its hints as pending until it restarts', async (t) => {
  const dead = cluster.node(2);
  const id = await infoField(dead.port, 'dynamo', 'node_id');
  const reachable = `cartwheel_peer_reachable{peer="127.0.0.1:${dead.port}",peer_id="${id}"}`;
  await until(reachable, (value) => value === 1);
  await dead.kill();
  await until(reachable, (value) => value === 0);
  // A key's leader keeps its hint, so the scraped node must lead one of the keys.
  for (let key = 0; key < 64; key++) await sendCommand(port, 'SET', `missed:${key}`, 'value');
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
