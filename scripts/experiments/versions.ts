/**
 * How many versions reads see (Dynamo, section 6.3): clients read carts, merge them, and write them with their context.
 */
import { Redis } from 'ioredis';
import { barChart, type Chart } from '../harness/chart.js';
import { pause } from '../harness/processes/wait.js';
import { SeededRandom } from '../harness/seeded-random.js';
import { textTable } from '../harness/text-table.js';
import { addItem, readCart } from './cart.js';
import { quorumText, startCluster } from './cluster.js';
import type { Plan } from './plan.js';
import type { Figures, Result } from './result.js';

const NODES = 3;
const QUORUM = { n: 3, r: 2, w: 2 };
const CLIENTS = 24;
/** In one of this many updates, the client pauses between its read and its write. */
const THINKS_ONE_IN = 10;
const THINK_MS = 50;
/** The paper's percentages of reads that saw one, two, three, and four or more versions. */
const PAPER = [99.94, 0.00057, 0.00047, 0.00009] as const;
const CLASSES = ['one', 'two', 'three', 'four or more'] as const;

interface Setting {
  readonly name: string;
  readonly carts: number;
  /** One in this many updates goes to another client's cart. If undefined, all clients share all carts. */
  readonly foreignOneIn: number | undefined;
}

const SETTINGS: readonly Setting[] = [
  { name: 'own carts', carts: 1_200, foreignOneIn: 500 },
  { name: 'shared carts', carts: 100, foreignOneIn: undefined },
];

interface Outcome {
  readonly name: string;
  /** Read counts, indexed by the number of versions returned. Index 4 means four or more. */
  readonly seen: number[];
  readonly written: Map<string, string[]>;
  failed: number;
  lost: number;
}

export async function versions({ seconds, rate }: Plan): Promise<Result> {
  const cluster = await startCluster(NODES, QUORUM);
  const clients = cluster.ports.map((port) => new Redis({ port, lazyConnect: true }));
  await Promise.all(clients.map((client) => client.connect()));
  const outcomes: Outcome[] = [];
  for (const setting of SETTINGS) outcomes.push(await shop(clients, setting, seconds, rate));
  for (const client of clients) client.disconnect();
  await cluster.stop();
  const violations = outcomes.flatMap(({ name, lost }) =>
    lost > 0 ? [`${name}: ${lost} items that were written are gone`] : [],
  );
  return { report: reportOf(outcomes), figures: figuresOf(outcomes), chart: chartOf(outcomes), violations };
}

/** Runs the shopping workload, then checks that every acknowledged item is still in its cart. */
async function shop(clients: readonly Redis[], setting: Setting, seconds: number, rate: number): Promise<Outcome> {
  const outcome: Outcome = { name: setting.name, seen: [0, 0, 0, 0, 0], written: new Map(), failed: 0, lost: 0 };
  // Each update is two requests: a read and a write.
  const intervalMs = (CLIENTS * 2 * 1000) / rate;
  const endMs = performance.now() + seconds * 1000;
  await Promise.all(
    Array.from({ length: CLIENTS }, async (_, client) => {
      const random = new SeededRandom(1 + client * 7919);
      for (let update = 0; performance.now() < endMs; update++) {
        const startMs = performance.now();
        await updateCart(
          clients,
          `${setting.name}:${cartOf(setting, client, random)}`,
          `${client}.${update}`,
          random,
          outcome,
        );
        await pause(Math.max(0, startMs + intervalMs - performance.now()));
      }
    }),
  );
  const [first] = clients;
  for (const [key, items] of outcome.written) {
    const held = first === undefined ? undefined : (await readCart(first, key)).items;
    outcome.lost += items.filter((item) => held?.has(item) !== true).length;
  }
  return outcome;
}

function cartOf({ carts, foreignOneIn }: Setting, client: number, random: SeededRandom): number {
  const any = random.below(carts);
  if (foreignOneIn === undefined || random.below(foreignOneIn) === 0) return any;
  return any - (any % CLIENTS) + client;
}

/** Adds an item to a cart. The read and the write each go through a random node. */
async function updateCart(
  clients: readonly Redis[],
  key: string,
  item: string,
  random: SeededRandom,
  outcome: Outcome,
): Promise<void> {
  try {
    const seen = await readCart(random.pick(clients), key);
    const count = Math.min(seen.versions, 4);
    outcome.seen[count] = (outcome.seen[count] ?? 0) + 1;
    if (random.below(THINKS_ONE_IN) === 0) await pause(random.below(THINK_MS));
    await addItem(random.pick(clients), key, seen, item);
    const written = outcome.written.get(key) ?? [];
    outcome.written.set(key, written);
    written.push(item);
  } catch {
    outcome.failed++;
  }
}

/** Returns the percentages of non-empty reads that saw one, two, three, and more versions. */
export function shares(seen: readonly number[]): number[] {
  const found = seen.slice(1);
  const all = found.reduce((sum, count) => sum + count, 0);
  return found.map((count) => (all === 0 ? 0 : (count * 100) / all));
}

function reportOf(outcomes: readonly Outcome[]): string {
  const rows = outcomes.map(({ name, seen, written, failed, lost }) => [
    name,
    ...shares(seen).map((share) => `${share.toPrecision(4)} %`),
    String([...written.values()].reduce((sum, items) => sum + items.length, 0)),
    String(failed),
    String(lost),
  ]);
  const paper = ['paper', ...PAPER.map((share) => `${share} %`), '', '', ''];
  return [
    `Versions seen by reads: ${NODES} nodes, ${quorumText(QUORUM)}, ${CLIENTS} clients. Each reads a cart through one node, merges its versions, adds an`,
    `item and writes it with the context through another; one update in ${THINKS_ONE_IN} pauses for up to ${THINK_MS} ms between the two.`,
    'Own carts: one update in 500 goes to the cart of another client. Shared carts: all clients fill the same 100.',
    '',
    textTable(['reads that saw', ...CLASSES, 'items', 'failed', 'lost'], [...rows, paper]),
    '',
    "Versions come from concurrent writers alone: nothing fails here. The paper's figures are of the shopping cart in 24 hours; it finds",
    'that more versions come from more concurrent writers, mostly robots, and not from failures. Nothing that was written is lost.',
  ].join('\n');
}

function figuresOf(outcomes: readonly Outcome[]): Figures {
  return {
    header: ['% of reads, by versions', ...CLASSES],
    rows: [...outcomes.map(({ name, seen }) => [name, ...shares(seen)] as const), ['paper', ...PAPER]],
  };
}

function chartOf(outcomes: readonly Outcome[]): Chart {
  const titles = {
    title: 'Versions seen by reads (Dynamo, section 6.3)',
    subtitle: `${NODES} nodes, ${quorumText(QUORUM)}, ${CLIENTS} concurrent writers; hollow: the paper's`,
    xLabel: 'versions',
    yLabel: '% of reads (logarithmic)',
  };
  const series = outcomes.map(({ name, seen }) => ({
    name,
    values: shares(seen).map((share) => (share === 0 ? undefined : share)),
  }));
  return barChart(titles, CLASSES, [...series, { name: 'paper', values: PAPER, isDashed: true }]);
}
