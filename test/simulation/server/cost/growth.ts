/** Decides whether a cost has grown more than it may. */
import type { Cost } from './meter.js';

export const SCALE = 100;

type Unit = keyof Cost;

/** The factor by which each count may grow. */
export type Bounds = Readonly<Record<Unit, number>>;

export const CONSTANT: Bounds = { roundTrips: 1, frames: 1, bytes: 1, rowsRead: 1, scriptRuns: 1, steps: 1 };
/** A search reads all of the state, in pages, but sends none of it. */
export const SEARCHED: Bounds = { ...CONSTANT, roundTrips: 3, rowsRead: SCALE, steps: SCALE };
/** More work may take a few more batches, and a route through more nodes. */
export const LINEAR: Bounds = { ...SEARCHED, roundTrips: 2, frames: SCALE, bytes: SCALE };
export const PIPELINED: Bounds = { ...LINEAR, scriptRuns: SCALE };

/** Allows for logarithms, and for another method above some size. */
const SLACK = 2.5;
/** Each count is taken to be at least this, because a small run may need none. Steps are those of one line. */
const FLOORS: Bounds = { roundTrips: 3, frames: 4, bytes: 600, rowsRead: 8, scriptRuns: 3, steps: 40 };

/** Describes each count that exceeds its bound. Of the lines of code, it names the one with the most steps. */
export function excessOf(small: Cost, large: Cost, bounds: Bounds): string[] {
  const exceeds = (unit: Unit, from: number, to: number): boolean =>
    to > SLACK * bounds[unit] * Math.max(from, FLOORS[unit]);
  const { steps, ...totals } = large;
  const units = Object.keys(totals) as (keyof typeof totals)[];
  const lines = [...steps].filter(([line, count]) => exceeds('steps', small.steps.get(line) ?? 0, count));
  const worst = lines.sort((one, other) => other[1] - one[1]).slice(0, 1);
  return [
    ...units.flatMap((unit) =>
      exceeds(unit, small[unit], large[unit]) ? `${unit} ${small[unit]} -> ${large[unit]}` : [],
    ),
    ...worst.map(([line, count]) => `steps ${small.steps.get(line) ?? 0} -> ${count} at ${line}`),
  ];
}

/** The lower of each count. It leaves out background work that happened to run during one of two measurements. */
export function leastOf(one: Cost, other: Cost): Cost {
  const least = (unit: Exclude<Unit, 'steps'>): number => Math.min(one[unit], other[unit]);
  return {
    roundTrips: least('roundTrips'),
    frames: least('frames'),
    bytes: least('bytes'),
    rowsRead: least('rowsRead'),
    scriptRuns: least('scriptRuns'),
    steps: new Map([...one.steps].map(([line, count]) => [line, Math.min(count, other.steps.get(line) ?? 0)])),
  };
}
