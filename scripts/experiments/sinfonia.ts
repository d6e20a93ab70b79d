/**
 * What Sinfonia (Aguilera et al., SOSP 2007) says of its minitransactions, with the transactions of this project: spread the load
 * across transactions, but focus it within one. This machine can't run thirty nodes at full speed, so they are simulated. What their
 * work takes is measured first, on five real ones.
 */
import { textTable } from '../bench/throughput/text-table.js';
import { barsSvgOf } from '../harness/drawing/bars.js';
import type { Ground } from './cluster.js';
import { measureTimes } from './measured-times.js';
import type { Plan } from './plan.js';
import type { Result } from './result.js';
import type { ServiceTimes } from './service-times.js';
import { type SimulatedOutcome, simulateLoad } from './simulated-load.js';

const NODES = 30;
const CLIENTS = 300;
const KEYS = 16;
const LEADS = [1, 2, 4, 8, 16] as const;
/** Simulated transactions for each second that real ones are measured. */
const MEASURED_A_SECOND = 75;
const MARKS = 5;

/** What came of transactions on keys of so many leads. */
interface Row {
  readonly leads: number;
  /** Each transaction draws its leads. */
  readonly drawn: SimulatedOutcome;
  /** All transactions have the same. */
  readonly same: SimulatedOutcome;
}

export async function sinfonia(ground: Ground, { seconds }: Plan): Promise<Result> {
  const times = await measureTimes(ground, seconds);
  const load = { seed: 1, nodes: NODES, clients: CLIENTS, measured: MEASURED_A_SECOND * seconds, times, keys: KEYS };
  const rows: Row[] = [];
  for (const leads of LEADS) {
    const drawn = await simulateLoad({ ...load, leads, areSameLeads: false });
    rows.push({ leads, drawn, same: await simulateLoad({ ...load, leads, areSameLeads: true }) });
  }
  const failed = rows.reduce((sum, { drawn, same }) => sum + drawn.failed + same.failed, 0);
  const faults = failed === 0 ? [] : [`${failed} transactions failed, though nothing happened to the nodes`];
  return { report: reportOf(times, rows), svg: chartOf(rows), faults };
}

function reportOf(times: ServiceTimes, rows: readonly Row[]): string {
  const cells = ({ rate, busiest, average }: SimulatedOutcome): string[] => [
    rate.toFixed(0),
    `${percent(busiest)} / ${percent(average)}`,
  ];
  return [
    `Sinfonia: ${NODES} simulated nodes, (3,2,2), ${CLIENTS} clients. Each transaction writes ${KEYS} keys, which have so many leads. "Busy": the`,
    'node that works most, and all on average, in % of the time. A node does one thing at a time.',
    '',
    textTable(
      ['leads', 'transactions/s, any leads', 'busy', 'always the same leads', 'busy'],
      rows.map(({ leads, drawn, same }) => [String(leads), ...cells(drawn), ...cells(same)]),
    ),
    '',
    ...lessons(rows),
    '',
    'What a transaction takes of the main threads of real nodes, in µs, measured just before on five nodes of this machine:',
    '',
    timesTable(times),
  ].join('\n');
}

function lessons(rows: readonly Row[]): string[] {
  const [one, last] = [rows[0], rows.at(-1)];
  if (one === undefined || last === undefined) return [];
  const focus = (one.drawn.rate / last.drawn.rate).toFixed(1);
  const spread = (one.drawn.rate / one.same.rate).toFixed(1);
  return [
    `Within a transaction: with all keys at one lead, the cluster takes ${focus} times as many as with keys of ${last.leads} leads.`,
    `Across transactions: if each goes to any lead, it takes ${spread} times as many as if all go to the same one.`,
  ];
}

function timesTable({ asked, lead, replica }: ServiceTimes): string {
  return textTable(
    ['node', 'each transaction', 'each key', 'each lead'],
    [
      ['of the client', us(asked.transaction), us(asked.key), us(asked.lead)],
      ['lead: takes and commits', us(lead.part), us(lead.key), ''],
      ['lead: lets go, if one of several', us(lead.letGo), '', ''],
      ['another replica, for each lead', us(replica.part), us(replica.key), ''],
    ],
  );
}

function chartOf(rows: readonly Row[]): string {
  const most = Math.max(...rows.flatMap(({ drawn, same }) => [drawn.rate, same.rate]), 1);
  const step = roundStep(most / MARKS);
  const marks = Array.from({ length: Math.ceil(most / step) + 1 }, (_, at) => ({
    value: at * step,
    words: String(at * step),
  }));
  return barsSvgOf({
    title: 'Spread the load across transactions, focus it within one',
    subtitle: `${NODES} simulated nodes; each transaction writes ${KEYS} keys`,
    across: 'leads of the keys of a transaction',
    y: { title: 'transactions a second', scale: 'linear', low: 0, high: marks.at(-1)?.value ?? step, marks },
    groups: rows.map(({ leads }) => String(leads)),
    series: [
      { name: 'any leads', values: rows.map(({ drawn }) => drawn.rate) },
      { name: 'always the same leads', values: rows.map(({ same }) => same.rate) },
    ],
  });
}

/** 1, 2 or 5 times a power of ten, and at least `least`. */
function roundStep(least: number): number {
  const power = 10 ** Math.floor(Math.log10(least));
  return power * ([1, 2, 5].find((factor) => factor * power >= least) ?? 10);
}

function percent(share: number): string {
  return (share * 100).toFixed(0);
}

function us(time: number): string {
  return time.toFixed(1);
}
