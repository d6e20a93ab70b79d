/**
 * Tests Sinfonia's rule for minitransactions (Aguilera et al., SOSP 2007) on Cartwheel's transactions: spread load
 * across transactions, but focus it within one. One machine can't run thirty nodes at full speed, so they are
 * simulated, using CPU costs measured first on five real nodes.
 */

import { barChart, type Chart } from '../harness/chart.js';
import { progress } from '../harness/script.js';
import { textTable } from '../harness/text-table.js';
import { measureTimes } from './measured-times.js';
import type { Plan } from './plan.js';
import type { Figures, Result } from './result.js';
import type { ServiceTimes } from './service-times.js';
import { type SimulatedOutcome, simulateLoad } from './simulated-load.js';

const NODES = 30;
const CLIENTS = 300;
const KEYS = 16;
const LEADER_COUNTS = [1, 2, 4, 8, 16] as const;
/** Number of transactions to simulate per second of `--seconds`. */
const MEASURED_PER_SECOND = 75;

/** Results for one number of leaders per transaction. */
interface Row {
  readonly leaders: number;
  /** Result when each transaction picks its leaders at random. */
  readonly random: SimulatedOutcome;
  /** Result when all transactions use the same leaders. */
  readonly same: SimulatedOutcome;
}

export async function sinfonia({ seconds }: Plan): Promise<Result> {
  const times = await measureTimes(seconds);
  const load = { seed: 1, nodes: NODES, clients: CLIENTS, measured: MEASURED_PER_SECOND * seconds, times, keys: KEYS };
  const rows: Row[] = [];
  for (const leaders of LEADER_COUNTS) {
    const simulate = (areSameLeaders: boolean): Promise<SimulatedOutcome> => {
      progress(`${areSameLeaders ? 'fixed' : 'random'} leaders, ${leaders} per transaction`);
      return simulateLoad({ ...load, leaders, areSameLeaders });
    };
    rows.push({ leaders, random: await simulate(false), same: await simulate(true) });
  }
  const failed = rows.reduce((sum, { random, same }) => sum + random.failed + same.failed, 0);
  const violations = failed === 0 ? [] : [`${failed} transactions failed although no faults were injected`];
  return { report: reportOf(times, rows), figures: figuresOf(rows), chart: chartOf(rows), violations };
}

function reportOf(times: ServiceTimes, rows: readonly Row[]): string {
  const cells = ({ rate, busiest, average }: SimulatedOutcome): string[] => [
    rate.toFixed(0),
    `${percent(busiest)} / ${percent(average)}`,
  ];
  return [
    `Sinfonia: ${NODES} simulated nodes, (3,2,2), ${CLIENTS} clients. Each transaction writes ${KEYS} keys, spread over a varying number of leaders. "Busy":`,
    'CPU utilization in % of the busiest node / of the average node. Each node has one CPU.',
    '',
    textTable(
      ['leads', 'transactions/s, random leaders', 'busy', 'fixed leaders', 'busy'],
      rows.map(({ leaders, random, same }) => [String(leaders), ...cells(random), ...cells(same)]),
    ),
    '',
    ...conclusions(rows),
    '',
    'Main-thread CPU time per transaction in µs, measured beforehand on five real local nodes:',
    '',
    timesTable(times),
  ].join('\n');
}

function conclusions(rows: readonly Row[]): string[] {
  const [one, last] = [rows[0], rows.at(-1)];
  if (one === undefined || last === undefined) return [];
  const focus = (one.random.rate / last.random.rate).toFixed(1);
  const spread = (one.random.rate / one.same.rate).toFixed(1);
  return [
    `Within a transaction: with all keys on one leader, throughput is ${focus} times that with ${last.leaders} leaders.`,
    `Across transactions: with random leaders, throughput is ${spread} times that with one fixed leader.`,
  ];
}

function timesTable({ origin, leader, replica }: ServiceTimes): string {
  return textTable(
    ['node', 'per transaction', 'per key', 'per leader'],
    [
      ['origin node', us(origin.transaction), us(origin.key), us(origin.leader)],
      ['leader: lock and commit', us(leader.part), us(leader.key), ''],
      ['leader: unlock, if multi-leader', us(leader.unlock), '', ''],
      ['other replica, per leader', us(replica.part), us(replica.key), ''],
    ],
  );
}

function figuresOf(rows: readonly Row[]): Figures {
  return {
    header: ['leaders per transaction', ...rows.map(({ leaders }) => `${leaders}`)],
    rows: [
      ['transactions per second, with random leaders', ...rows.map(({ random }) => random.rate)],
      ['the same, always with the same leaders', ...rows.map(({ same }) => same.rate)],
    ],
  };
}

function chartOf(rows: readonly Row[]): Chart {
  const titles = {
    title: 'Spread the load across transactions, focus it within one',
    subtitle: `${NODES} simulated nodes; each transaction writes ${KEYS} keys`,
    xLabel: 'leaders per transaction',
    yLabel: 'transactions per second',
  };
  const series = [
    { name: 'random leaders', values: rows.map(({ random }) => random.rate) },
    { name: 'fixed leaders', values: rows.map(({ same }) => same.rate) },
  ];
  const groups = rows.map(({ leaders }) => String(leaders));
  return barChart(titles, groups, series, 'linear');
}

function percent(share: number): string {
  return (share * 100).toFixed(0);
}

function us(time: number): string {
  return time.toFixed(1);
}
