/** HOT PATH. `CMS.INCRBY` and `CMS.QUERY`, which access only the total and the cells of their items. */
import { parseInt64 } from '../../../commands/arguments/words.js';
import type { CommandRow } from '../../../commands/command.js';
import { wrongArity } from '../../../commands/command-error.js';
import { onKey } from '../../../commands/on-key.js';
import type { KeyFunction } from '../../../datatypes/key-type.js';
import { PAGES } from '../../../datatypes/needed-elements.js';
import { inSteps } from '../../../datatypes/work.js';
import { COUNT_MAX, type Layout } from '../elements.js';
import { CELLS_PER_COMMAND_MAX, HASHED_BYTES_MAX } from '../limits.js';
import { SKETCH, type Sketch } from '../sketch.js';
import { described, NO_SKETCH } from './described.js';

type Run = KeyFunction<Sketch>['run'];

/** Every `step`th argument after the key is an item. */
function tooMuchWork({ depth }: Layout, args: readonly Buffer[], step: number): string | undefined {
  if (((args.length - 2) / step) * depth > CELLS_PER_COMMAND_MAX)
    return `CMS: a command may have at most ${Math.floor(CELLS_PER_COMMAND_MAX / depth)} items at a depth of ${depth}`;
  let bytes = 0;
  for (let at = 2; at < args.length; at += step) bytes += args[at].length;
  if (bytes * depth <= HASHED_BYTES_MAX) return undefined;
  return `CMS: the items of a command may have at most ${Math.floor(HASHED_BYTES_MAX / depth)} bytes at a depth of ${depth}`;
}

/** Passes the lowest of each item's cells to `reply`. */
function estimateEach(
  { depth }: Layout,
  items: number,
  countOf: (item: number, row: number) => number,
  reply: (estimate: number) => void,
): ReturnType<Run> {
  let lowest = 0;
  const visit = (cell: number): void => {
    const row = cell % depth;
    const count = countOf((cell - row) / depth, row);
    if (row === 0 || count < lowest) lowest = count;
    if (row === depth - 1) reply(lowest);
  };
  return inSteps(items * depth, visit, () => undefined);
}

const incrby: Run = (sketch, { args, out }) => {
  const layout = sketch.layout();
  if (layout === undefined) return NO_SKETCH;
  const items = args.length / 2 - 1;
  const refusal = tooMuchWork(layout, args, 2);
  if (refusal !== undefined) return refusal;
  const increments: number[] = [];
  let sum = 0n;
  for (let at = 3; at < args.length; at += 2) {
    const by = parseInt64(args[at]);
    if (by === undefined) return 'CMS: Cannot parse number';
    if (by < 0n) return 'CMS: Number cannot be negative';
    increments.push(Math.min(Number(by), COUNT_MAX));
    sum += by;
  }
  sketch.addToTotal(layout, sum);
  out.array(items);
  return estimateEach(
    layout,
    items,
    (item, row) => sketch.addToCell(layout, args[2 + 2 * item], row, increments[item]),
    (estimate) => (estimate === COUNT_MAX ? out.error('CMS: INCRBY overflow') : out.integer(estimate)),
  );
};

const query: Run = (sketch, { args, out }) => {
  const layout = sketch.layout();
  if (layout === undefined) return NO_SKETCH;
  const items = args.length - 2;
  const refusal = tooMuchWork(layout, args, 1);
  if (refusal !== undefined) return refusal;
  out.array(items);
  return estimateEach(
    layout,
    items,
    (item, row) => sketch.addToCell(layout, args[2 + item], row, 0),
    (estimate) => out.integer(estimate),
  );
};

const PER_ITEM = { speed: 'fast', complexity: 'O(D) per item, where D is the depth' } as const;

export const countingCommands: readonly CommandRow[] = [
  onKey(SKETCH, {
    ...described({
      ...PER_ITEM,
      name: 'cms.incrby',
      arity: -4,
      access: 'write',
      syntax: 'key:key items:block*(item:string increment:integer)',
      summary: 'Increase the counts of items in a count-min sketch',
    }),
    check: (args) => (args.length % 2 === 0 ? undefined : wrongArity('cms.incrby')),
    needs: PAGES,
    run: incrby,
  }),
  onKey(SKETCH, {
    ...described({
      ...PER_ITEM,
      name: 'cms.query',
      arity: -3,
      access: 'read',
      syntax: 'key:key item:string*',
      summary: 'Estimate the counts of items in a count-min sketch',
    }),
    needs: PAGES,
    run: query,
  }),
];
