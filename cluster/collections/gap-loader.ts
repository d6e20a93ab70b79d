/** Loads both ends of a list or stream, and then the parts in between that commands reach (`holes.ts`). */

import { chunksOf } from '../bytes/chunks.js';
import type { Failure } from '../failure.js';
import type { Extent } from '../storage/counts/collection-counts.js';
import { extraElementsIn, nameBeyond, rowBefore } from '../storage/counts/runs.js';
import type { ElementRange } from '../storage/replica/elements.js';
import { STREAM_ENTRY } from '../types/stream.js';
import type { ObjectBytes } from '../versioning/codec.js';
import { AFTER_ALL, type Gap, type GapNeed, type Search } from './data-type.js';
import { type Hole, Holes } from './holes.js';
import { END_BYTES, GAP_LOAD_FACTOR, READS_PER_STEP, SCATTERED_LOADS_PER_LEVEL, SEARCH_ROWS_MIN } from './limits.js';
import type { RowReader } from './row-reader.js';
import { pagesIn } from './row-source.js';

const ALL = Number.POSITIVE_INFINITY;
const AFTER_ENTRIES = String.fromCharCode(STREAM_ENTRY.charCodeAt(0) + 1);

/** If a load fails, the collection must be discarded. */
export class GapLoader {
  readonly #holes: Holes;
  readonly #isStream: boolean;
  /** Rows with siblings. They are loaded first, wherever they are, because the replica cannot count their elements. */
  readonly #irregular: ReadonlySet<string>;
  /** Average rows per element. */
  readonly #rowShare: number;
  /** The needs that were served in the current batch. */
  #served = 0;

  constructor(
    private readonly reader: RowReader,
    { elements, rows, reach, irregular }: Extent,
  ) {
    this.#isStream = reader.target.header.type === 'stream';
    this.#holes = this.#isStream
      ? new Holes(STREAM_ENTRY, AFTER_ENTRIES, elements, reach)
      : new Holes('', AFTER_ALL, elements, reach);
    this.#irregular = new Set(irregular);
    this.#rowShare = rows / Math.max(1, elements);
  }

  get gap(): Gap | undefined {
    return this.#holes.gap;
  }

  /** Returns a predicate that matches the rows that are unloaded at the time of this call. */
  unloadedPredicate(): (row: string) => boolean {
    const isInHole = this.#holes.predicate();
    return (row) => isInHole(row) && !this.#irregular.has(row);
  }

  /** HOT PATH. The loads of each batch start small. */
  beginBatch(): void {
    if (this.#served > 0) this.#holes.resetLevels();
    this.#served = 0;
  }

  async loadEnds(): Promise<Failure | undefined> {
    const holes = this.#holes;
    this.#served++;
    for (const name of this.#irregular) {
      const rows = await this.reader.target.source.read({ from: name, to: `${name}\0`, limit: 1, visibleOnly: true });
      if ('code' in rows) return rows;
      for (const { object } of rows) holes.count -= elementsCounted(object);
      this.reader.add(rows);
    }
    // A stream always needs its metadata, groups and pending entries.
    for (const range of this.#isStream ? [{ to: STREAM_ENTRY }, { from: AFTER_ENTRIES }] : []) {
      const read = await this.reader.read({ ...range, limit: ALL, visibleOnly: true }, this.#irregular);
      if ('code' in read) return read;
      holes.count -= read.count;
    }
    return (await this.#extend(holes.all[0], false)) ?? (await this.#extend(holes.all[0], true)) ?? this.#checkCount();
  }

  async load(need: GapNeed): Promise<Failure | undefined> {
    this.#served++;
    if (need.kind === 'search') return this.#search(need.name, need.begin());
    if (need.kind === 'gap') return (await this.#loadFrom(need)) ?? this.#checkCount();
    return (await this.#loadEntries(need.names)) ?? this.#checkCount();
  }

  loadAll(): Promise<Failure | undefined> {
    return this.#fill([...this.#holes.all]);
  }

  /** A count of zero does not prove that the holes are empty, so the rest is read. */
  async #checkCount(): Promise<Failure | undefined> {
    return this.#holes.count <= 0 ? this.loadAll() : undefined;
  }

  async #loadEntries(names: readonly string[]): Promise<Failure | undefined> {
    const holes = this.#holes;
    const isMissing = (name: string): boolean => holes.all.some(({ from, end }) => from <= name && name < end);
    if (names.length === 1) return isMissing(names[0]) ? this.#jumpTo(names[0], false) : undefined;
    for (const step of chunksOf(names.toSorted(), READS_PER_STEP)) {
      const ranges = joined(step.filter(isMissing).map((name) => [rowBefore(name, holes.reach), `${name}\0`]));
      const isolated = ranges.flatMap(([from, to]) => holes.isolate(from, to));
      const failures = await Promise.all(isolated.map((hole) => this.#fill([hole])));
      for (const failure of failures) if (failure !== undefined) return failure;
    }
    return undefined;
  }

  #loadFrom({ name, isReverse, skip }: Extract<GapNeed, { kind: 'gap' }>): Promise<Failure | undefined> {
    const { all } = this.#holes;
    const hole = isReverse ? all.findLast(({ end }) => end === name) : all.find(({ from }) => from === name);
    if (hole === undefined) return this.#jumpTo(name, isReverse);
    const isFar = skip > GAP_LOAD_FACTOR * this.reader.target.source.elementsPerEnd;
    return isFar ? this.#skip(hole, isReverse, skip) : this.#extend(hole, isReverse);
  }

  /** Loads the rows that may hold `name`, and a few beyond it. The ranks of their elements stay unknown. */
  async #jumpTo(name: string, isReverse: boolean): Promise<Failure | undefined> {
    const holes = this.#holes;
    const [from, to] = [rowBefore(name, holes.reach), `${name}\0`];
    const failure = await this.#fill(holes.isolate(from, to));
    return failure ?? this.#extendBeyond(from, to, isReverse);
  }

  #extendBeyond(from: string, to: string, isReverse: boolean): Promise<Failure | undefined> {
    return this.#extend(
      this.#holes.all.find((hole) => (isReverse ? hole.to === from : hole.from === to)),
      isReverse,
    );
  }

  /** Counts about `count` elements from one edge of the hole without keeping them, and loads those that follow. */
  async #skip(hole: Hole, isReverse: boolean, count: number): Promise<Failure | undefined> {
    const holes = this.#holes;
    let skipped = 0;
    for await (const rows of pagesIn(this.reader.target.source, rangeOf(hole, isReverse))) {
      if ('code' in rows) return rows;
      for (const { name, object } of rows) {
        const inRow = this.#irregular.has(name) ? 0 : elementsCounted(object);
        if (skipped + inRow <= count) skipped += inRow;
        else if (skipped === 0) return this.#extend(hole, isReverse);
        else {
          const edge = isReverse ? holes.countThrough(hole) : hole.before;
          const before = edge === undefined ? undefined : edge + (isReverse ? -skipped : skipped);
          holes.split(hole, isReverse ? `${name}\0` : name, before);
          // An element has a rank only once all rows that can reach it are loaded.
          const [from, to] = [rowBefore(name, holes.reach), nameBeyond(name, holes.reach)];
          return (await this.#fill(holes.isolate(from, to))) ?? this.#extendBeyond(from, to, isReverse);
        }
      }
    }
    return this.#extend(hole, isReverse);
  }

  /** Loads rows at one edge of a hole. Each further load there in the same batch is larger. */
  async #extend(hole: Hole | undefined, isReverse: boolean): Promise<Failure | undefined> {
    if (hole === undefined) return undefined;
    // A job that keeps missing in new places would otherwise run out of reruns.
    const level = hole.levels[Number(isReverse)]++ + Math.floor(this.#served / SCATTERED_LOADS_PER_LEVEL);
    const factor = GAP_LOAD_FACTOR ** level;
    const { source } = this.reader.target;
    const count = Math.max(1, source.elementsPerEnd) * factor;
    const atHand = level === 0 ? source.rowsAtHand?.(isReverse) : undefined;
    const limit = count >= this.#holes.count ? ALL : (atHand ?? Math.max(1, Math.ceil(count * this.#rowShare)));
    return this.#read(hole, { ...rangeOf(hole, isReverse), limit, bytesMax: END_BYTES * factor });
  }

  async #fill(holes: readonly Hole[]): Promise<Failure | undefined> {
    for (const hole of holes) {
      const failure = await this.#read(hole, { ...rangeOf(hole, false), limit: ALL });
      if (failure !== undefined) return failure;
    }
    return undefined;
  }

  async #read(hole: Hole, range: ElementRange): Promise<Failure | undefined> {
    const read = await this.reader.read(range, this.#irregular);
    if ('code' in read) return read;
    this.#holes.shrink(hole, range.isReverse === true, read.count, read.last);
    return undefined;
  }

  async #search(to: string, search: Search | undefined): Promise<Failure | undefined> {
    if (search === undefined) return undefined;
    const { source } = this.reader.target;
    const range = { from: STREAM_ENTRY, to, isReverse: true, visibleOnly: true };
    // An irregular row may reach further than the others.
    const lowestIrregular = [...this.#irregular].filter((name) => name.startsWith(STREAM_ENTRY)).sort()[0] ?? AFTER_ALL;
    for await (const rows of pagesIn(source, range, SEARCH_ROWS_MIN)) {
      if ('code' in rows) return rows;
      for (const { name, object } of rows)
        for (const element of this.reader.elementsIn(name, object).toReversed())
          if (element.name < to) search.visit(element);
      const last = rows.at(-1)?.name ?? '';
      if (last <= lowestIrregular && search.isDone(nameBeyond(last, this.#holes.reach))) break;
    }
    search.end();
    return undefined;
  }
}

/** Joins the overlapping ones of ranges that are sorted by their end. */
function joined(ranges: readonly (readonly [from: string, to: string])[]): [from: string, to: string][] {
  const all: [string, string][] = [];
  for (let [from, to] of ranges) {
    for (let last = all.at(-1); last !== undefined && last[1] >= from; last = all.at(-1)) {
      if (last[0] < from) from = last[0];
      all.pop();
    }
    all.push([from, to]);
  }
  return all;
}

function rangeOf({ from, to }: Hole, isReverse: boolean): Omit<ElementRange, 'limit'> {
  return { from, ...(to !== AFTER_ALL && { to }), isReverse, visibleOnly: true };
}

/** As the replica counts them. */
function elementsCounted(row: ObjectBytes): number {
  return 1 + extraElementsIn(row);
}
