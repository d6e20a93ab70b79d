/**
 * The rows of a list or stream that are not loaded, as ranges of row names. Pure.
 *
 * ```
 *   rows       │ loaded │ hole          │ loaded           │ hole │ loaded │
 *   elements   │ loaded │ gap               │ loaded       │ gap      │    │    an unloaded run may reach past its hole
 * ```
 */

import { binarySearch } from '../bytes/binary-search.js';
import { nameBeyond } from '../storage/counts/runs.js';
import { AFTER_ALL, type Gap, type GapRange } from './data-type.js';

/** The size of the next load at a hole's edge is `GAP_LOAD_FACTOR` to the power of its level. */
const FIRST_LEVEL = 1;
const LEVEL_AFTER_JUMP = -1;

export interface Hole {
  from: string;
  to: string;
  /** Above every element of these rows. */
  end: string;
  /** See `GapRange.before`. */
  before: number | undefined;
  levels: [front: number, back: number];
}

export class Holes {
  readonly all: Hole[];

  /** `count` is the number of unloaded elements. For `reach`, see `cluster/storage/counts/runs.ts`. */
  constructor(
    from: string,
    to: string,
    public count: number,
    readonly reach: number,
  ) {
    this.all = [{ from, to, end: this.#beyond(to), before: 0, levels: [0, 0] }];
  }

  get gap(): Gap | undefined {
    const ranges: GapRange[] = [];
    for (const { from, end, before } of this.all) {
      const last = ranges.at(-1);
      if (last !== undefined && last.to >= from) ranges[ranges.length - 1] = { ...last, to: end };
      else ranges.push({ from, to: end, before });
    }
    return ranges.length === 0 ? undefined : { count: this.count, ranges };
  }

  /** Returns a predicate for the rows that are in a hole at the time of this call. */
  predicate(): (row: string) => boolean {
    const all = this.all.map(({ from, to }) => ({ from, to }));
    return (row) => (all[binarySearch(all.length, (at) => all[at].to <= row)]?.from ?? AFTER_ALL) <= row;
  }

  /** Returns the holes within [from, to), after dividing those that extend beyond it. */
  isolate(from: string, to: string): Hole[] {
    for (const name of [from, to]) {
      const hole = this.all.find((each) => each.from < name && name < each.to);
      if (hole !== undefined) this.split(hole, name, undefined);
    }
    return this.all.filter((hole) => hole.from >= from && hole.to <= to);
  }

  /** `hole` keeps the rows before `name`. Returns a hole with the others. */
  split(hole: Hole, name: string, before: number | undefined): Hole {
    const rest: Hole = { from: name, to: hole.to, end: hole.end, before, levels: [LEVEL_AFTER_JUMP, hole.levels[1]] };
    this.all.splice(this.all.indexOf(hole) + 1, 0, rest);
    Object.assign(hole, { to: name, end: this.#beyond(name), levels: [hole.levels[0], LEVEL_AFTER_JUMP] });
    return rest;
  }

  /** The unloaded elements up to the end of the hole, if that is known. */
  countThrough(hole: Hole): number | undefined {
    const next = this.all.at(this.all.indexOf(hole) + 1);
    return next === undefined ? this.count : next.before;
  }

  /**
   * Records that `count` elements were loaded at one edge of the hole, up to the row `last`. Without `last`, it is
   * filled.
   */
  shrink(hole: Hole, isReverse: boolean, count: number, last: string | undefined): void {
    const at = this.all.indexOf(hole);
    this.count -= count;
    for (const later of this.all.slice(at + 1)) if (later.before !== undefined) later.before -= count;
    if (last !== undefined && isReverse) [hole.to, hole.end] = [last, this.#beyond(last)];
    else if (last !== undefined) hole.from = `${last}\0`;
    if (last !== undefined && hole.from < hole.to) return;
    this.all.splice(at, 1);
    if (at < this.all.length) this.all[at].before ??= hole.before;
  }

  resetLevels(): void {
    for (const hole of this.all) hole.levels = [FIRST_LEVEL, FIRST_LEVEL];
  }

  #beyond(row: string): string {
    return row === AFTER_ALL ? row : nameBeyond(row, this.reach);
  }
}
