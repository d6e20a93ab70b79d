/**
 * Reproduces table 2 of the Dynamo paper: a ring-aware client that contacts a primary directly, versus a client that
 * contacts any node.
 */
import slotOfKey from 'cluster-key-slot';
import { barChart, type Chart } from '../harness/chart.js';
import { sendCommand } from '../harness/processes/send-command.js';
import { SeededRandom } from '../harness/seeded-random.js';
import { textTable } from '../harness/text-table.js';
import { quorumText, startCluster } from './cluster.js';
import { Clients, LatencyStats, msText, runLoad, warmUp } from './open-loop.js';
import type { Plan } from './plan.js';
import { KEYS, keyAt, readOf, writeOf } from './requests.js';
import type { Figures, Result } from './result.js';

/** Greater than N, so that a randomly chosen node is often not a replica of the key. */
const NODES = 5;
const QUORUM = { n: 3, r: 2, w: 2 };
const CONNECTIONS = 8;
/** The two routing modes alternate at this interval, so that background noise affects both equally. */
const PHASE_S = 0.5;

interface Routing {
  readonly name: string;
  readonly reads: LatencyStats;
  readonly writes: LatencyStats;
  /** The paper's latencies in ms: read p99.9, write p99.9, read average, write average. */
  readonly paper: readonly [number, number, number, number];
}

export async function table2({ seconds, rate }: Plan): Promise<Result> {
  const cluster = await startCluster(NODES, QUORUM);
  const masters = await mastersOf(cluster.ports[0] ?? 0);
  const clients = await Clients.open(cluster.ports, CONNECTIONS);
  const random = new SeededRandom(2);
  const server: Routing = {
    name: 'server-driven',
    reads: new LatencyStats(),
    writes: new LatencyStats(),
    paper: [68.9, 68.5, 3.9, 4.02],
  };
  const client: Routing = {
    name: 'client-driven',
    reads: new LatencyStats(),
    writes: new LatencyStats(),
    paper: [30.4, 30.4, 1.55, 1.9],
  };
  const next = (routing: Routing) => {
    const key = keyAt(random.below(KEYS));
    const isRead = random.below(2) === 0;
    const request = isRead ? readOf(key) : writeOf(key);
    const any = random.pick(cluster.ports);
    const port = routing === client ? (masters[slotOfKey(key)] ?? any) : any;
    return { request, port, stats: isRead ? routing.reads : routing.writes };
  };
  const unmeasured: Routing = { ...server, reads: new LatencyStats(), writes: new LatencyStats() };
  await warmUp(clients, seconds, () => next(unmeasured));
  await runLoad(clients, rate, seconds * 2, (secondsIn) =>
    next(Math.floor(secondsIn / PHASE_S) % 2 === 0 ? server : client),
  );
  clients.close();
  await cluster.stop();
  const routings = [server, client];
  return { report: reportOf(routings, rate), figures: figuresOf(routings), chart: chartOf(routings), violations: [] };
}

/** Returns the port of each slot's master according to `CLUSTER SLOTS`. */
async function mastersOf(port: number): Promise<number[]> {
  const masters: number[] = [];
  for (const range of (await sendCommand(port, 'CLUSTER', 'SLOTS')) as [number, number, [string, number]][]) {
    const [first, last, [, master]] = range;
    for (let slot = first; slot <= last; slot++) masters[slot] = master;
  }
  return masters;
}

function reportOf(routings: readonly Routing[], rate: number): string {
  const rows = routings.flatMap(({ name, reads, writes, paper }) => [
    [name, ...measured(reads, writes).map(msText), String(reads.errors + writes.errors)],
    ['  paper', ...paper.map(String), ''],
  ]);
  const share = Math.round((1 - QUORUM.n / NODES) * 100);
  return [
    `Table 2: ${NODES} nodes, ${quorumText(QUORUM)}, ${rate} requests per second in an open loop, half reads. Server-driven: a random node gets the request,`,
    `and forwards the ${share} % of requests whose key it does not replicate. Client-driven: the client has fetched CLUSTER SLOTS,`,
    'and sends each request to the first primary of its key. Latencies in ms.',
    '',
    textTable(['', 'p99.9 reads', 'p99.9 writes', 'average reads', 'average writes', 'errors'], rows),
    '',
    "The paper's server-driven clients also pass through a load balancer, and its nodes span several data centres, so saving a hop",
    'is worth more there than on one machine.',
  ].join('\n');
}

function measured(reads: LatencyStats, writes: LatencyStats): number[] {
  return [reads.percentileMs(99.9), writes.percentileMs(99.9), reads.averageMs, writes.averageMs];
}

function figuresOf(routings: readonly Routing[]): Figures {
  return {
    header: ['coordination', 'p99.9 read', 'p99.9 write', 'mean read', 'mean write'],
    rows: routings.flatMap(({ name, reads, writes, paper }): Figures['rows'] => [
      [name, ...measured(reads, writes)],
      [`${name}, paper`, ...paper],
    ]),
  };
}

function chartOf(routings: readonly Routing[]): Chart {
  const titles = {
    title: 'Client-driven and server-driven coordination (Dynamo, table 2)',
    subtitle: `${NODES} nodes, ${quorumText(QUORUM)}; hollow: the paper's`,
    xLabel: '',
    yLabel: 'ms (logarithmic)',
  };
  const series = routings.flatMap(({ name, reads, writes, paper }) => [
    { name, values: measured(reads, writes) },
    { name: `${name}, paper`, values: paper, isDashed: true },
  ]);
  return barChart(titles, ['p99.9 reads', 'p99.9 writes', 'average reads', 'average writes'], series);
}
