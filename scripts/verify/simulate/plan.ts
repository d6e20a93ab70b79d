/** Command-line options of `npm run simulate`. */
import { parseArgs } from 'node:util';
import { FAULT_KINDS, type FaultKind } from '../../../test/simulation/random/faults.js';
import type { SimulationOptions } from '../../../test/simulation/random/simulation.js';
import { ORDER_EVENTS, ORDER_WORKLOADS } from '../../../test/simulation/server/order/run.js';

const MS_PER_MINUTE = 60_000;
const MINUTES_DEFAULT = '1';
const LARGE_CLUSTER_MINUTES = '10';
/** With many seeds, each run is kept short, because faults interact within the first seconds or not at all. */
const MULTI_SEED_MINUTES = '0.1';
const NODES_MAX = 100;
/** Larger clusters use the `LARGE` options: light load, no slowdowns, and occasional joins, leaves and crashes. */
const SMALL_CLUSTER_NODES_MAX = 20;
const LARGE_TIME_SCALE = 20;
const SIMULATIONS = [
  'collections',
  'growth',
  'leads',
  'once',
  'order',
  'search',
  'server',
  'sketches',
  'strict',
  'transactions',
] as const;
const DURABILITIES = ['buffer', 'log', 'fsync-one', 'fsync'] as const;

const LARGE: Partial<SimulationOptions> = {
  pace: LARGE_TIME_SCALE,
  gentle: true,
  isLarge: true,
  durability: 'log',
  faults: ['join', 'leave', 'kill'],
  readsRepair: false,
  exchangePeriodMs: 10_000,
  workload: { keys: 200, readPercent: 70 },
};

export interface Plan {
  readonly first: number;
  readonly count: number;
  readonly trace: boolean;
  readonly options: Omit<SimulationOptions, 'seed' | 'print'>;
}

/** Throws `RangeError`, or the `TypeError` of `parseArgs`, if the arguments are invalid. */
export function readPlan(): Plan {
  const { values } = parseArgs({
    options: {
      seed: { type: 'string', default: '1' },
      seeds: { type: 'string', default: '1' },
      minutes: { type: 'string' },
      nodes: { type: 'string' },
      durability: { type: 'string' },
      faults: { type: 'string' },
      only: { type: 'string' },
      workload: { type: 'string' },
      during: { type: 'string' },
      trace: { type: 'boolean', default: false },
    },
  });
  const durability = choiceIn('durability', values.durability, DURABILITIES);
  const only = choiceIn('only', values.only, SIMULATIONS);
  if (only !== 'order' && (values.workload ?? values.during) !== undefined)
    throw new RangeError('--workload and --during need --only order');
  const count = numberIn('seeds', values.seeds, 1, 1e9);
  const nodes = values.nodes === undefined ? undefined : numberIn('nodes', values.nodes, 1, NODES_MAX);
  const isLarge = nodes !== undefined && nodes > SMALL_CLUSTER_NODES_MAX;
  const minutes =
    values.minutes ?? (isLarge ? LARGE_CLUSTER_MINUTES : count > 1 ? MULTI_SEED_MINUTES : MINUTES_DEFAULT);
  const durationMs = Math.round(Number(minutes) * MS_PER_MINUTE) || numberIn('minutes', minutes, 1, 1e5);
  return {
    first: numberIn('seed', values.seed, 0, 2 ** 32 - 1),
    count,
    trace: values.trace,
    options: {
      durationMs: isLarge ? durationMs / LARGE_TIME_SCALE : durationMs,
      ...(nodes !== undefined && { nodes }),
      ...(isLarge && LARGE),
      ...(durability !== undefined && { durability }),
      ...(only !== undefined && { only }),
      orderWorkload: choiceIn('workload', values.workload, [...ORDER_WORKLOADS.keys()]),
      orderEvent: choiceIn('during', values.during, ORDER_EVENTS),
      ...(values.faults !== undefined && { faults: faultsIn(values.faults) }),
    },
  };
}

function choiceIn<T extends string>(name: string, text: string | undefined, choices: readonly T[]): T | undefined {
  const choice = choices.find((known) => known === text);
  if (choice !== text) throw new RangeError(`--${name} must be one of ${choices.join(', ')}`);
  return choice;
}

function faultsIn(text: string): FaultKind[] {
  return text.split(',').map((name) => {
    const kind = FAULT_KINDS.find((known) => known === name);
    if (kind === undefined) throw new RangeError(`--faults takes some of ${FAULT_KINDS.join(',')}, and not '${name}'`);
    return kind;
  });
}

function numberIn(name: string, text: string, low: number, high: number): number {
  const number = Number(text);
  if (text !== '' && Number.isInteger(number) && number >= low && number <= high) return number;
  throw new RangeError(`--${name} must be a whole number from ${low} to ${high}, got '${text}'`);
}
