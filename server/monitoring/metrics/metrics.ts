/** Builds the `/metrics` response from the replies to a few commands, none of which contacts another node. */
import { readInfo } from '../../client/info-text.js';
import { CARTWHEEL_ROWS, SITE_ROWS } from './cartwheel-metrics.js';
import { Exposition, type Metric } from './exposition.js';
import { addHistograms, addPercentiles, addSlowLog, addSpikes } from './latency-metrics.js';
import { addRows } from './metric-row.js';
import { FOLLOWER_ROWS, REDIS_ROWS } from './redis-metrics.js';

const MS_PER_S = 1000;
const UP: Metric = { name: 'redis_up', type: 'gauge', help: 'Always 1: a node that is down serves no metrics.' };
const START: Metric = { name: 'redis_start_time_seconds', type: 'gauge', help: 'When the node started, in UNIX time.' };

/**
 * Returns a node's metrics in the Prometheus text format. `run` executes a command on the node and resolves to its
 * RESP2 reply. Rejects if `INFO` fails. If another command fails, its metrics are omitted.
 */
export async function metricsText(run: (...args: string[]) => Promise<unknown>, startedMs: number): Promise<string> {
  const runIfAllowed = (...args: string[]) => run(...args).catch(() => undefined);
  // Avoids `INFO everything`, whose `members` and `latency` sections are slow in a large cluster.
  const infoText = await run('INFO', 'default', 'commandstats', 'latencystats', 'quorum', 'health', 'search');
  const [cluster, histograms, spikes, slowLength, slowNewest] = await Promise.all([
    runIfAllowed('CLUSTER', 'INFO'),
    runIfAllowed('LATENCY', 'HISTOGRAM'),
    runIfAllowed('LATENCY', 'LATEST'),
    runIfAllowed('SLOWLOG', 'LEN'),
    runIfAllowed('SLOWLOG', 'GET', '1'),
  ]);
  // INFO omits empty databases. Supply a default for db0, so that graphs show 0 instead of a gap.
  const info = readInfo(`db0:keys=0,expires=0\r\n${infoText}\r\n${cluster ?? ''}`);
  const out = new Exposition();
  out.add(UP, {}, 1);
  out.add(START, {}, Math.floor(startedMs / MS_PER_S));
  addRows(out, REDIS_ROWS, info);
  addRows(out, FOLLOWER_ROWS, info, {
    master_host: info.get('master_host') ?? '',
    master_port: info.get('master_port') ?? '',
  });
  addPercentiles(out, info);
  addHistograms(out, histograms, info);
  addSpikes(out, spikes);
  addSlowLog(out, slowLength, slowNewest);
  addRows(out, CARTWHEEL_ROWS, info);
  addRows(out, SITE_ROWS, info);
  return out.text();
}
