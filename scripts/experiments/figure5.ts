/**
 * Reproduces figure 5 of the Dynamo paper: p99.9 latency over time of buffered versus direct writes, under bursty load.
 */

import { type Chart, lineChart } from '../harness/chart.js';
import { SeededRandom } from '../harness/seeded-random.js';
import { textTable } from '../harness/text-table.js';
import { quorumText, startCluster } from './cluster.js';
import { Clients, LatencyStats, msText, runLoad, type ScheduledRequest, SHOWN_HEADER, warmUp } from './open-loop.js';
import type { Plan } from './plan.js';
import { KEYS, keyAt, writeOf } from './requests.js';
import type { Figures, Result } from './result.js';

const NODES = 3;
const QUORUM = { n: 3, r: 2, w: 2 };
const CONNECTIONS = 8;
const WINDOW_S = 0.5;
/** Length of one load cycle. Its second half is a burst. */
const PERIOD_S = 2;
const BURST_FACTOR = 3;
const DURABILITIES = [
  { durability: 'buffer', name: 'object buffer' },
  { durability: 'log', name: 'log of the store' },
  { durability: 'fsync-one', name: 'one of N synced' },
] as const;

class Series {
  readonly windows: readonly LatencyStats[];

  constructor(
    readonly name: string,
    readonly durability: string,
    windows: number,
  ) {
    this.windows = Array.from({ length: windows }, () => new LatencyStats());
  }

  windowAt(seconds: number): LatencyStats {
    const window = this.windows[Math.min(Math.floor(seconds / WINDOW_S), this.windows.length - 1)];
    if (window === undefined) throw new Error('there is no window');
    return window;
  }

  get all(): LatencyStats {
    const all = new LatencyStats();
    for (const { latencies, errors } of this.windows) {
      all.latencies.add(latencies);
      all.errors += errors;
    }
    return all;
  }
}

/** Returns the requests per second at `seconds` into the run, given the mean `rate`. */
export function burstyRate(rate: number, seconds: number): number {
  const baseRate = (rate * 2) / (1 + BURST_FACTOR);
  return seconds % PERIOD_S < PERIOD_S / 2 ? baseRate : baseRate * BURST_FACTOR;
}

export async function figure5({ seconds, rate }: Plan): Promise<Result> {
  const keyspaces = DURABILITIES.flatMap(({ durability }) => ['--keyspace', `${durability}: durability=${durability}`]);
  const cluster = await startCluster(NODES, QUORUM, keyspaces);
  const clients = await Clients.open(cluster.ports, CONNECTIONS);
  const random = new SeededRandom(5);
  const lines = DURABILITIES.map((one) => new Series(one.name, one.durability, Math.ceil(seconds / WINDOW_S)));
  const write = ({ durability }: Series, stats: LatencyStats): ScheduledRequest => ({
    request: writeOf(keyAt(random.below(KEYS), `${durability}:`)),
    port: random.pick(cluster.ports),
    stats,
  });
  const unmeasured = new LatencyStats();
  for (const line of lines) await warmUp(clients, seconds / lines.length, () => write(line, unmeasured));
  // Interleave the durability modes, so that background noise on the machine affects all of them equally.
  for (let measured = 0; measured < seconds; measured += PERIOD_S) {
    for (const line of lines) {
      await runLoad(
        clients,
        (secondsIn) => burstyRate(rate, secondsIn),
        Math.min(PERIOD_S, seconds - measured),
        (secondsIn) => write(line, line.windowAt(measured + secondsIn)),
      );
    }
  }
  clients.close();
  await cluster.stop();
  return { report: reportOf(lines, rate), figures: figuresOf(lines), chart: chartOf(lines, rate), violations: [] };
}

function reportOf(lines: readonly Series[], rate: number): string {
  const rows = lines.map(({ name, all, windows }) => [
    name,
    ...all.cells,
    msText(worst(windows)),
    String(all.latencies.totalCount),
    String(all.errors),
  ]);
  return [
    `Figure 5: ${NODES} nodes, ${quorumText(QUORUM)}, writes only, open loop: ${rate} per second on average; every other second has`,
    `${BURST_FACTOR} times the load of the previous one. Latencies in ms; "peak" is the p99.9 of the worst ${WINDOW_S} s.`,
    '',
    textTable(['writes go to', ...SHOWN_HEADER, 'peak', 'writes', 'errors'], rows),
    '',
    `p99.9 with the buffer: ${ratioText(lines, 1)} of that with the log, ${ratioText(lines, 2)} of that with one synced copy.`,
    'Paper (figure 5): the text says that a buffer of 1,000 objects lowers the peak p99.9 of writes by a factor of 5; the plot shows 2',
    'to 3. Its baseline writes directly to disk, which corresponds to the last row here, where one of the N replicas is synced.',
  ].join('\n');
}

function ratioText(lines: readonly Series[], other: number): string {
  const [buffer] = lines;
  const against = lines[other];
  if (buffer === undefined || against === undefined) return '?';
  return (buffer.all.percentileMs(99.9) / against.all.percentileMs(99.9)).toFixed(2);
}

function worst(windows: readonly LatencyStats[]): number {
  return Math.max(...windows.map((window) => window.percentileMs(99.9)));
}

function figuresOf(lines: readonly Series[]): Figures {
  return {
    header: ['`durability`', 'mean', 'p99.9'],
    rows: lines.map(({ durability, all }) => [`\`${durability}\``, all.averageMs, all.percentileMs(99.9)]),
  };
}

function chartOf(lines: readonly Series[], rate: number): Chart {
  const titles = {
    title: 'p99.9 of writes: object buffer and direct writes (Dynamo, figure 5)',
    subtitle: `${NODES} nodes, ${quorumText(QUORUM)}; ${rate} writes a second on average, in bursts of a second`,
    xLabel: 'seconds',
    yLabel: 'ms (logarithmic)',
  };
  const series = lines.map(({ name, windows }) => ({
    name,
    points: windows.flatMap((window, i) =>
      window.latencies.totalCount === 0 ? [] : [{ x: (i + 1) * WINDOW_S, y: window.percentileMs(99.9) }],
    ),
  }));
  return lineChart(titles, series);
}
