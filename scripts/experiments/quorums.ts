/** Compares settings of N, R and W (Dynamo, sections 4.5 and 6) by read latency, write latency and stale reads. */
import { Redis } from 'ioredis';
import { barChart, type Chart } from '../harness/chart.js';
import { pause } from '../harness/processes/wait.js';
import { SeededRandom } from '../harness/seeded-random.js';
import { textTable } from '../harness/text-table.js';
import { type Quorum, quorumText, startCluster } from './cluster.js';
import { Clients, LatencyStats, msText, runLoad, type ScheduledRequest, warmUp } from './open-loop.js';
import type { Plan } from './plan.js';
import { KEYS, keyAt, readOf, writeOf } from './requests.js';
import type { Figures, Result } from './result.js';

const NODES = 5;
const CONNECTIONS = 8;
/** Interval between probes that check whether an acknowledged write is visible through another node. */
const PROBE_PERIOD_MS = 5;
const QUORUMS = [
  { n: 3, r: 2, w: 2, use: 'usual' },
  { n: 3, r: 1, w: 3, use: 'read engine' },
  { n: 3, r: 1, w: 1, use: 'fastest' },
  { n: 5, r: 3, w: 3, use: 'more copies' },
] as const;

class Outcome {
  readonly reads = new LatencyStats();
  readonly writes = new LatencyStats();
  /** Requests sent while one of the five nodes is down, to count their errors. */
  readonly withNodeDown = new LatencyStats();
  probes = 0;
  stale = 0;

  constructor(readonly quorum: (typeof QUORUMS)[number]) {}
}

export async function quorums({ seconds, rate }: Plan): Promise<Result> {
  const outcomes = QUORUMS.map((quorum) => new Outcome(quorum));
  const keyspaces = QUORUMS.flatMap(({ n, r, w }) => ['--keyspace', `${prefixOf({ n, r, w })} n=${n} r=${r} w=${w}`]);
  const cluster = await startCluster(NODES, { n: 3, r: 2, w: 2 }, keyspaces);
  const survivors = cluster.ports.slice(0, -1);
  const clients = await Clients.open(survivors, CONNECTIONS);
  const random = new SeededRandom(3);
  let sequence = 0;
  // Use the keyspaces round-robin, so that background noise affects all of them equally.
  const next = (statsOf: (outcome: Outcome, isRead: boolean) => LatencyStats): ScheduledRequest => {
    const outcome = outcomes[sequence++ % outcomes.length] ?? new Outcome(QUORUMS[0]);
    const key = keyAt(random.below(KEYS), prefixOf(outcome.quorum));
    const isRead = random.below(2) === 0;
    return {
      request: isRead ? readOf(key) : writeOf(key),
      port: random.pick(survivors),
      stats: statsOf(outcome, isRead),
    };
  };
  const unmeasured = new LatencyStats();
  await warmUp(clients, seconds, () => next(() => unmeasured));
  const stop = { requested: false };
  const probing = probeStaleReads(survivors, outcomes, stop);
  await runLoad(clients, rate, seconds * 2, () => next(({ reads, writes }, isRead) => (isRead ? reads : writes)));
  stop.requested = true;
  await probing;
  await cluster.nodes.at(-1)?.kill();
  await runLoad(clients, rate, seconds / 2, () => next(({ withNodeDown }) => withNodeDown));
  clients.close();
  await cluster.stop();
  const violations = outcomes
    .filter(({ quorum, stale }) => stale > 0 && quorum.r + quorum.w > quorum.n)
    .map(({ quorum, stale }) => `${quorumText(quorum)}: ${stale} reads missed a write that was acknowledged`);
  return { report: reportOf(outcomes, rate), figures: figuresOf(outcomes), chart: chartOf(outcomes), violations };
}

/** Returns the prefix of the keyspace with the given N, R and W. */
function prefixOf({ n, r, w }: Quorum): string {
  return `n${n}r${r}w${w}:`;
}

/** Counts stale reads: writes through one node, and reads through the next as soon as the write is acknowledged. */
async function probeStaleReads(
  ports: readonly number[],
  outcomes: readonly Outcome[],
  stop: { readonly requested: boolean },
): Promise<void> {
  const clients = ports.map((port) => new Redis({ port, lazyConnect: true }));
  await Promise.all(clients.map((client) => client.connect()));
  for (let probe = 0; !stop.requested; probe++) {
    const [writer, reader] = [clients[probe % clients.length], clients[(probe + 1) % clients.length]];
    for (const outcome of outcomes) {
      const key = `${prefixOf(outcome.quorum)}looked:${probe % 100}`;
      await writer?.set(key, String(probe));
      outcome.probes++;
      if ((await reader?.get(key)) !== String(probe)) outcome.stale++;
    }
    await pause(PROBE_PERIOD_MS);
  }
  for (const client of clients) client.disconnect();
}

function measured({ reads, writes }: Outcome): number[] {
  return [reads, writes].flatMap((stats) => [stats.averageMs, stats.percentileMs(99), stats.percentileMs(99.9)]);
}

function reportOf(outcomes: readonly Outcome[], rate: number): string {
  const rows = outcomes.map((outcome) => [
    `${quorumText(outcome.quorum)} ${outcome.quorum.use}`,
    ...measured(outcome).map(msText),
    `${outcome.stale} of ${outcome.probes}`,
    `${outcome.withNodeDown.errors} of ${outcome.withNodeDown.latencies.totalCount}`,
  ]);
  return [
    `N, R and W: ${NODES} nodes, a keyspace for each row; ${rate} requests a second in all in an open loop, half reads, through four of`,
    'them. Latencies in ms. "Missed": reads through another node that did not see a write although it had been acknowledged.',
    '"Errors": with the fifth node killed.',
    '',
    textTable(['(N,R,W)', 'read', 'p99', 'p99.9', 'write', 'p99', 'p99.9', 'missed', 'errors'], rows),
    '',
    'With R = 1 a primary reads locally, and with W = N it waits for the slowest replica. Where R + W > N no read may miss an',
    'acknowledged write, else the command fails. The paper names (3,2,2) as the usual choice, and R = 1 with W = N for services',
    'that read much and write little ("read engine", section 6); it has no figures for the others.',
  ].join('\n');
}

function figuresOf(outcomes: readonly Outcome[]): Figures {
  return {
    header: ['(N,R,W)', 'mean read', 'mean write', 'p99.9 read', 'p99.9 write', 'probes', 'stale', 'errors'],
    rows: outcomes.map(({ quorum, reads, writes, probes, stale, withNodeDown }) => [
      quorumText(quorum),
      ...[reads, writes].map((stats) => stats.averageMs),
      ...[reads, writes].map((stats) => stats.percentileMs(99.9)),
      probes,
      stale,
      withNodeDown.errors,
    ]),
  };
}

function chartOf(outcomes: readonly Outcome[]): Chart {
  const titles = {
    title: 'What N, R and W cost',
    subtitle: `${NODES} nodes of one machine, half reads, half writes`,
    xLabel: '',
    yLabel: 'ms (logarithmic)',
  };
  const groups = ['read average', 'read p99', 'read p99.9', 'write average', 'write p99', 'write p99.9'];
  const series = outcomes.map((outcome) => ({
    name: `${quorumText(outcome.quorum)} ${outcome.quorum.use}`,
    values: measured(outcome),
  }));
  return barChart(titles, groups, series);
}
