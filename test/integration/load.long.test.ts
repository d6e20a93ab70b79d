import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { HistogramLogReader } from 'hdr-histogram-js';
import { generate } from '../../scripts/bench/load/generate.js';
import type { Traffic } from '../../scripts/bench/load/traffic.js';
import { decode } from '../../scripts/harness/load/latencies.js';
import { removeDir } from '../../scripts/harness/processes/remove-dir.js';
import { temporaryDir } from './processes.js';
import { cluster } from './shared-cluster.js';

/** Requests per second, low enough for a slow, busy machine. */
const RATE = 50;
const SECONDS = 3;

test('the open-loop load generator keeps its rate and accounts for every request when a node dies', async (t) => {
  const dir = temporaryDir();
  t.teardown(async () => {
    removeDir(dir);
  });
  const logPath = join(dir, 'latencies.hlog');
  const traffic: Traffic = {
    addresses: cluster.nodes.map(({ port }) => ({ host: '127.0.0.1', port })),
    connections: 9,
    mix: { keys: 100, valueBytes: 10, getShare: 0.5 },
    rate: RATE,
    arrivals: 'even',
    warmUpSeconds: 0.2,
    seconds: SECONDS,
    fill: true,
    logPath,
  };
  const tally = await generate(traffic, () => cluster.nodes[2]?.signal('SIGKILL'));
  const { totalCount } = decode(tally.latencies);
  const due = totalCount + tally.refused + tally.lost;
  t.true(Math.abs(due - RATE * SECONDS) <= 1, `${due} were due`);
  t.true(totalCount > due / 2, `${totalCount} of ${due} were answered`);
  const reader = new HistogramLogReader(readFileSync(logPath, 'utf8'));
  let logged = 0;
  for (let one = reader.nextIntervalHistogram(); one !== null; one = reader.nextIntervalHistogram()) {
    logged += one.totalCount;
  }
  t.is(logged, totalCount);
});
