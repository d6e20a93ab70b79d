/** What `/metrics` shows. It is made of the replies to a few commands, none of which asks another node. */
import { type InfoFields, readInfo } from '../../client/info-text.js';
import { CARTWHEEL_ROWS } from './cartwheel-rows.js';
import { Exposition, type Metric } from './exposition.js';
import { addHistograms, addPercentiles, addSlowLog, addSpikes } from './latency-metrics.js';
import { addRows } from './metric-row.js';
import { FOLLOWER_ROWS, REDIS_ROWS } from './redis-rows.js';

const US_PER_S = 1_000_000;
const UP: Metric = { name: 'redis_up', type: 'gauge', help: 'Always 1: a node that is down gives no metrics.' };
const START: Metric = { name: 'redis_start_time_seconds', type: 'gauge', help: 'When the node started, in UNIX time.' };

/**
 * The metrics of a node, in the text format of Prometheus. `ask` runs a command there and gives its RESP2 reply, or rejects.
 * Rejects as `ask` does for `INFO`. If another command is refused, its metrics are left out.
 */
export async function metricsText(ask: (...words: string[]) => Promise<unknown>): Promise<string> {
  const askIfAllowed = (...words: string[]) => ask(...words).catch(() => undefined);
  // Not `everything`: the sections `members` and `latency` take long in a large cluster.
  const infoText = await ask('INFO', 'default', 'commandstats', 'latencystats', 'quorum');
  const [cluster, histograms, spikes, slowLength, slowNewest] = await Promise.all([
    askIfAllowed('CLUSTER', 'INFO'),
    askIfAllowed('LATENCY', 'HISTOGRAM'),
    askIfAllowed('LATENCY', 'LATEST'),
    askIfAllowed('SLOWLOG', 'LEN'),
    askIfAllowed('SLOWLOG', 'GET', '1'),
  ]);
  // INFO leaves out a database without keys. A graph should show 0 for the first, not a gap.
  const info = readInfo(`db0:keys=0,expires=0\r\n${infoText}\r\n${cluster ?? ''}`);
  const out = new Exposition();
  out.add(UP, {}, 1);
  out.add(START, {}, startS(info));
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
  return out.text();
}

function startS(info: InfoFields): number {
  return Math.floor(Number(info.get('server_time_usec')) / US_PER_S) - Number(info.get('uptime_in_seconds'));
}
