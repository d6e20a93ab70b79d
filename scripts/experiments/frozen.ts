/**
 * Measures the effect of stalled replicas. Clients use two of five nodes, and the other three are frozen at random
 * (SIGSTOP), one at a time. No client uses a frozen node, since it would have to wait whatever the cluster does.
 */

import { barChart, type Chart } from '../harness/chart.js';
import type { NodeProcess } from '../harness/processes/node-process.js';
import { infoField } from '../harness/processes/send-command.js';
import { pause } from '../harness/processes/wait.js';
import { SeededRandom } from '../harness/seeded-random.js';
import { textTable } from '../harness/text-table.js';
import { quorumText, startCluster } from './cluster.js';
import { Clients, LatencyStats, runLoad, type ScheduledRequest, SHOWN_HEADER, warmUp } from './open-loop.js';
import type { Plan } from './plan.js';
import { KEYS, keyAt, readOf, writeOf } from './requests.js';
import type { Figures, Result } from './result.js';

const NODES = 5;
const CLIENTS_AT = 2;
const QUORUM = { n: 3, r: 2, w: 2 };
const FROZEN_MS = 200;
/** Gap between two freezes: a minimum plus random jitter. */
const GAP_MS = { min: 300, jitter: 1_400 };
const CONNECTIONS = 8;
/** Phases of this length alternate with and without freezes, so that background noise affects both equally. */
const PHASE_S = 4;

interface Setting {
  readonly name: string;
  readonly reads: LatencyStats;
  readonly writes: LatencyStats;
  freezes: number;
}

export async function frozen({ seconds, rate }: Plan): Promise<Result> {
  const cluster = await startCluster(NODES, QUORUM);
  const clientPorts = cluster.ports.slice(0, CLIENTS_AT);
  const clients = await Clients.open(clientPorts, CONNECTIONS);
  const random = new SeededRandom(6);
  const next = (setting: Setting): ScheduledRequest => {
    const isRead = random.below(2) === 0;
    const key = keyAt(random.below(KEYS));
    return {
      request: isRead ? readOf(key) : writeOf(key),
      port: random.pick(clientPorts),
      stats: isRead ? setting.reads : setting.writes,
    };
  };
  const measure = async (setting: Setting, freezing: boolean, forSeconds: number): Promise<void> => {
    const stop = { requested: false };
    const freezer = freezing ? freeze(cluster.nodes.slice(CLIENTS_AT), setting, random, stop) : Promise.resolve();
    await runLoad(clients, rate, forSeconds, () => next(setting));
    stop.requested = true;
    await freezer;
  };
  const unmeasured = settingOf('warm-up');
  await warmUp(clients, seconds, () => next(unmeasured));
  const [baseline, freezes] = [settingOf('none'), settingOf(`${FROZEN_MS} ms at random`)];
  for (let measured = 0; measured < seconds; measured += PHASE_S) {
    const phaseSeconds = Math.min(PHASE_S, seconds - measured);
    await measure(baseline, false, phaseSeconds);
    await measure(freezes, true, phaseSeconds);
  }
  const hedged = await Promise.all(['hedged_reads', 'hedged_puts'].map((name) => sumOfInfo(clientPorts, name)));
  clients.close();
  await cluster.stop();
  const settings = [baseline, freezes];
  return {
    report: reportOf(settings, hedged, rate),
    figures: figuresOf(settings),
    chart: chartOf(settings),
    violations: [],
  };
}

function settingOf(name: string): Setting {
  return { name, reads: new LatencyStats(), writes: new LatencyStats(), freezes: 0 };
}

/** Repeatedly freezes a random node for `FROZEN_MS`. */
async function freeze(
  nodes: readonly NodeProcess[],
  setting: Setting,
  random: SeededRandom,
  stop: { readonly requested: boolean },
): Promise<void> {
  while (!stop.requested) {
    await pause(GAP_MS.min + random.below(GAP_MS.jitter));
    const node = random.pick(nodes);
    node.signal('SIGSTOP');
    await pause(FROZEN_MS);
    node.signal('SIGCONT');
    setting.freezes++;
  }
}

async function sumOfInfo(ports: readonly number[], name: string): Promise<number> {
  const values = await Promise.all(ports.map((port) => infoField(port, 'dynamo', name)));
  return values.reduce((sum, value) => sum + Number(value), 0);
}

function reportOf(settings: readonly Setting[], [reads, puts]: readonly number[], rate: number): string {
  const rows = settings.flatMap(({ name, reads, writes, freezes }) => [
    [name, 'reads', ...reads.cells, String(reads.slow), String(reads.errors), String(freezes)],
    [name, 'writes', ...writes.cells, String(writes.slow), String(writes.errors), String(freezes)],
  ]);
  return [
    `Stalled replicas: ${NODES} nodes, ${quorumText(QUORUM)}, ${rate} requests per second in an open loop through ${CLIENTS_AT} of`,
    `them; one of the others is frozen for ${FROZEN_MS} ms now and then. Latencies in ms.`,
    '',
    textTable(['frozen', '', ...SHOWN_HEADER, 'over 100', 'errors', 'freezes'], rows),
    '',
    `Hedged reads: ${reads}; hedged puts: ${puts}.`,
  ].join('\n');
}

function figuresOf(settings: readonly Setting[]): Figures {
  return {
    header: ['pauses', 'count', 'p99.9 read', 'p99.9 write'],
    rows: settings.map(({ name, freezes, reads, writes }) => [
      name,
      freezes,
      reads.percentileMs(99.9),
      writes.percentileMs(99.9),
    ]),
  };
}

function chartOf(settings: readonly Setting[]): Chart {
  const titles = {
    title: 'Client latency when replicas stall for 200 ms',
    subtitle: `${NODES} nodes, ${quorumText(QUORUM)}; the clients' own nodes are not frozen`,
    xLabel: '',
    yLabel: 'ms',
  };
  const groups = ['reads p50', 'reads p99', 'reads p99.9', 'writes p50', 'writes p99', 'writes p99.9'];
  const series = settings.map(({ name, reads, writes }) => ({
    name,
    values: [reads, writes].flatMap((stats) => [50, 99, 99.9].map((percent) => stats.percentileMs(percent))),
  }));
  return barChart(titles, groups, series);
}
