/** The texts of `LATENCY GRAPH` and `LATENCY DOCTOR`. */

import type { SpikeSeries } from '../../monitoring/node/latency-spikes.js';
import { sparkLine } from '../../monitoring/node/spark-line.js';

const COLUMNS = 80;
const MINUTE_S = 60;
const HOUR_S = 3600;
const DAY_S = 86_400;

/** Redis's reply when latency monitoring is disabled. */
const MONITOR_DISABLED =
  "I'm sorry, Dave, I can't do that. Latency monitoring is disabled in this Redis instance. You may use \"CONFIG SET latency-monitor-threshold <milliseconds>.\" in order to enable it. If we weren't in a deep space mission I'd suggest to take a look at https://redis.io/docs/latest/operate/oss_and_stack/management/optimization/latency-monitor.\n";
const NO_SPIKES =
  'Dave, no latency spike was observed during the lifetime of this Redis instance, not in the slightest bit. I honestly think you ought to sit down calmly, take a stress pill, and think things over.\n';

const ADVICE: ReadonlyMap<string, string> = new Map([
  [
    'command',
    'SLOWLOG GET shows the slow requests. Durations are measured from arrival to reply and include waiting time.',
  ],
  [
    'fast-command',
    'Reads and writes of one key wait for R and W replicas: INFO peers and INFO latency show which peer is slow.',
  ],
  ['store-write', 'A write batch was slow: check what else writes to the disk, and how full it is.'],
  ['store-fsync', 'An fsync was slow, which delays writes to keyspaces with durability fsync.'],
  ['event-loop', 'The event loop was delayed: other processes are competing for CPU, or the machine is swapping.'],
]);

/** Renders the graph of one event in Redis's format. */
export function latencyGraph({ event, spikes, maxMs }: SpikeSeries, nowS: number): string {
  const times = spikes.map(({ ms }) => ms);
  const header = `${event} - high ${Math.max(...times)} ms, low ${Math.min(...times)} ms (all time high ${maxMs} ms)`;
  const samples = spikes.map(({ atS, ms }) => ({ value: ms, label: ageLabel(nowS - atS) }));
  return `${header}\n${'-'.repeat(COLUMNS)}\n${sparkLine(samples, COLUMNS)}`;
}

function ageLabel(ageS: number): string {
  if (ageS < MINUTE_S) return `${ageS}s`;
  if (ageS < HOUR_S) return `${Math.trunc(ageS / MINUTE_S)}m`;
  if (ageS < DAY_S) return `${Math.trunc(ageS / HOUR_S)}h`;
  return `${Math.trunc(ageS / DAY_S)}d`;
}

/** Summarizes the recorded latency spikes and adds advice for each event. */
export function latencyDoctor(all: readonly SpikeSeries[], isWatching: boolean): string {
  if (all.length === 0) return isWatching ? NO_SPIKES : MONITOR_DISABLED;
  const findings = all.map((series, at) => `${at + 1}. ${finding(series)}\n`);
  const advice = all.flatMap(({ event }) => {
    const text = ADVICE.get(event);
    return text === undefined ? [] : [`- ${event}: ${text}\n`];
  });
  return `These events were slow:\n\n${findings.join('')}\nWhat may help:\n\n${advice.join('')}`;
}

function finding({ event, spikes, maxMs }: SpikeSeries): string {
  const sumMs = spikes.reduce((sum, { ms }) => sum + ms, 0);
  const averageMs = Math.trunc(sumMs / spikes.length);
  const deviation = spikes.reduce((sum, { ms }) => sum + Math.abs(averageMs - ms), 0);
  const periodS = ((spikes.at(-1)?.atS ?? 0) - (spikes[0]?.atS ?? 0)) / spikes.length;
  return `${event}: ${spikes.length} latency spikes (average ${averageMs}ms, mean deviation ${Math.trunc(deviation / spikes.length)}ms, period ${periodS.toFixed(2)} sec). Worst all time event ${maxMs}ms.`;
}
