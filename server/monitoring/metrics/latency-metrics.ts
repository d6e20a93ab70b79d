/**
 * The metrics that redis_exporter derives from `INFO latencystats`, `LATENCY` and `SLOWLOG`. Inputs are RESP2 replies,
 * or undefined if the command was rejected.
 */
import { type InfoFields, numberOf, readPairs } from '../../client/info-text.js';
import type { Exposition, Metric } from './exposition.js';
import { fromMs, fromUs } from './metric-row.js';

const PERCENTILES_FIELD = 'latency_percentiles_usec_';
/**
 * Fixed bucket bounds: powers of two from 8 µs to 17 s. `LATENCY HISTOGRAM` omits empty buckets, but aggregating across
 * nodes and commands requires identical bounds.
 */
const BOUNDS_US = Array.from({ length: 22 }, (_, at) => 8 * 2 ** at);

const metric = (type: Metric['type'], name: string, help: string): Metric => ({ type, name: `redis_${name}`, help });

const PERCENTILES = metric('summary', 'latency_percentiles_usec', 'Latency percentiles per command since startup.');
const HISTOGRAM = metric('histogram', 'commands_latencies_usec', 'Time from the arrival of a command to its reply.');
const SPIKE_AT = metric('gauge', 'latency_spike_last', 'Time of the latest latency spike, in UNIX time.');
const SPIKE_DURATION = metric('gauge', 'latency_spike_duration_seconds', 'Duration of the latest latency spike.');
const SLOW_LENGTH = metric('gauge', 'slowlog_length', 'Entries of the slow log.');
const SLOW_ID = metric('gauge', 'slowlog_last_id', 'The id of the last entry of the slow log.');
const SLOW_DURATION = metric('gauge', 'last_slow_execution_duration_seconds', 'How long the last slow request took.');

export function addPercentiles(out: Exposition, info: InfoFields): void {
  for (const [name, text] of info) {
    if (!name.startsWith(PERCENTILES_FIELD)) continue;
    const cmd = name.slice(PERCENTILES_FIELD.length);
    for (const [percentile, us] of readPairs(text)) {
      // The quantile label ranges from 0 to 100, as in redis_exporter.
      out.add(PERCENTILES, { cmd, quantile: percentile.slice(1) }, numberOf(us));
    }
    out.add(PERCENTILES, { cmd }, commandCount(info, cmd, 'usec'), '_sum');
    out.add(PERCENTILES, { cmd }, commandCount(info, cmd, 'calls'), '_count');
  }
}

/** Converts a `LATENCY HISTOGRAM` reply. */
export function addHistograms(out: Exposition, reply: unknown, info: InfoFields): void {
  for (const [name, details] of pairsOf(reply)) {
    const cmd = String(name);
    const [, calls, , buckets] = listOf(details);
    const counts = pairsOf(buckets);
    for (const boundUs of BOUNDS_US) {
      const [, count = 0] = counts.findLast(([upToUs]) => Number(upToUs) <= boundUs) ?? [];
      out.add(HISTOGRAM, { cmd, le: String(boundUs) }, Number(count), '_bucket');
    }
    out.add(HISTOGRAM, { cmd, le: '+Inf' }, Number(calls), '_bucket');
    out.add(HISTOGRAM, { cmd }, commandCount(info, cmd, 'usec') ?? 0, '_sum');
    out.add(HISTOGRAM, { cmd }, Number(calls), '_count');
  }
}

/** Converts a `LATENCY LATEST` reply. */
export function addSpikes(out: Exposition, reply: unknown): void {
  for (const [event, atS, durationMs] of listOf(reply).map(listOf)) {
    const labels = { event_name: String(event) };
    out.add(SPIKE_AT, labels, Number(atS));
    out.add(SPIKE_DURATION, labels, fromMs(String(durationMs)));
  }
}

/** Converts the replies to `SLOWLOG LEN` and `SLOWLOG GET 1`. */
export function addSlowLog(out: Exposition, length: unknown, newest: unknown): void {
  out.add(SLOW_LENGTH, {}, Number(length));
  if (newest === undefined) return;
  const [id = 0, , durationUs = 0] = listOf(listOf(newest)[0]);
  out.add(SLOW_ID, {}, Number(id));
  out.add(SLOW_DURATION, {}, fromUs(String(durationUs)));
}

function commandCount(info: InfoFields, cmd: string, name: 'usec' | 'calls'): number | undefined {
  return numberOf(readPairs(info.get(`cmdstat_${cmd}`) ?? '').get(name));
}

function listOf(reply: unknown): readonly unknown[] {
  return Array.isArray(reply) ? reply : [];
}

/** Splits a flat RESP2 map into key-value pairs. */
function pairsOf(reply: unknown): (readonly unknown[])[] {
  const list = listOf(reply);
  const pairs: unknown[][] = [];
  for (let at = 0; at < list.length; at += 2) pairs.push([list[at], list[at + 1]]);
  return pairs;
}
