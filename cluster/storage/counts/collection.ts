/**
 * The counts of one large collection. `flushes` is always the current flush count of its database.
 *
 * ```
 *   whole --a header hides rows, or a row is staged--> split
 * ```
 *
 * A *whole* collection has one tally. A *split* one has a second tally for its visible rows. Either total may be
 * unknown until a scan finds it.
 */
import { elementName, type RowCursor } from '../../ring/address.js';
import type { ActorId } from '../../versioning/actor.js';
import type { ObjectBytes } from '../../versioning/codec.js';
import { floorOf } from '../../versioning/deletion-floor.js';
import { covers, type Dot, isSameDot, type VersionVector } from '../../versioning/object.js';
import { awaitsHeader, EVERY_ACTOR, isHidden, isObsolete } from '../../versioning/staged-rows.js';
import type { ChangedRows } from './changed-rows.js';
import { hasSiblingAt } from './counted-dot.js';
import type { RunStats } from './runs.js';
import { type Counted, countIn, ElementTally, EMPTY } from './tally.js';

const NOTHING: VersionVector = new Map();

/** Lowest and highest element name. Undefined if the collection is empty or the bound is unknown. */
export interface Span {
  first: string | undefined;
  last: string | undefined;
}

/** The result of scanning a collection. */
export interface Found extends Readonly<Span> {
  readonly all: Counted | undefined;
  readonly visible: Counted;
}

export class Collection implements Span {
  #visible: ElementTally | undefined;
  /** The key's own row hides every element whose last write is covered by this vector. */
  hidden: VersionVector = NOTHING;
  /** Highest write counter seen in the elements, by actor. */
  readonly clock = new Map<ActorId, number>();
  /** Lower bound on the write counters of visible elements, by actor. */
  readonly oldest = new Map<ActorId, number>();
  /** Lower bound on the write counters of staged rows that await a header, by actor. Undefined if there are none. */
  staged: Map<ActorId, number> | undefined;
  /** Undefined if every row seen had one version of one element. */
  runs: RunStats | undefined;
  /** The rows with a version at `dot`, which awaits its header. `shared` of them also have a visible version. */
  ahead: { readonly dot: Dot; readonly tally: ElementTally; shared: number } | undefined;
  /** Bounds on the names of live elements. */
  first: string | undefined;
  last: string | undefined;
  /** Defined while the warm-up scans the partition. */
  warmUp: WarmUpCount | undefined;
  readonly reads = new Set<CollectionRead>();
  /** Trackers of changed rows: one for commands, and one for the preloader. */
  changed: ChangedRows | undefined;
  changedForPreload: ChangedRows | undefined;
  /** Count and size of the live rows written or scanned since startup, for estimating the average row size. */
  sampledRows = 0;
  sampledBytes = 0;
  /** The element sweep has no work here before this time. Any change resets it to 0. */
  cleanUntilMs = 0;

  /** `all` counts the live elements, including hidden ones. */
  constructor(readonly all: ElementTally) {}

  get state(): 'whole' | 'split' {
    return this.#visible === undefined ? 'whole' : 'split';
  }

  /** The elements that are not hidden. */
  get visible(): ElementTally {
    return this.#visible ?? this.all;
  }

  /** Starts a new tally of the visible rows. */
  split(visible: Counted | undefined, flushes: number): void {
    this.#visible = ElementTally.of(visible, flushes);
  }

  /** Returns whether `hidden` has changed. No recount is needed if it hides all elements, or no additional ones. */
  hide(hidden: VersionVector, flushes: number): boolean {
    const isSuperset = covers(hidden, this.hidden);
    if (isSuperset && covers(this.hidden, hidden)) return false;
    this.hidden = hidden;
    this.cleanUntilMs = 0;
    // Changes of hidden rows are not tracked, and a renewal can reveal those that a deadline hides.
    if (hidden.has(EVERY_ACTOR) || !isSuperset) this.changed = this.changedForPreload = undefined;
    this.#deriveVisible(isSuperset, flushes);
    return true;
  }

  #deriveVisible(isSuperset: boolean, flushes: number): void {
    const { all, visible, hidden, clock, oldest, ahead } = this;
    const known = visible.counted(flushes);
    const hidesNoOther = [...oldest].every(([actor, counter]) => !isObsolete(hidden, { actor, counter }));
    const awaited = this.#takeAwaited();
    if (isSuperset && known !== undefined && hidesNoOther && awaited.length === 0) {
      if (this.state === 'whole') this.split(known, flushes);
      return;
    }
    const staysHidden = ahead?.shared === 0 && isSuperset && awaited.length === 0 && awaitsHeader(hidden, ahead.dot);
    if (!staysHidden) this.ahead = undefined;
    this.split(undefined, flushes);
    // When a collection grows, the rows written ahead become visible in addition to the elements that kept their dots.
    const isGrowth =
      ahead?.shared === 0 && awaited.length === 1 && isSameDot(awaited[0], ahead.dot) && !isHidden(hidden, ahead.dot);
    const added = isGrowth && isSuperset && hidesNoOther ? ahead.tally.counted(flushes) : undefined;
    if (known !== undefined && added !== undefined && ahead !== undefined) {
      const both = { count: known.count + added.count, sum: known.sum ^ added.sum, extra: known.extra + added.extra };
      this.split(both, flushes);
      oldest.set(ahead.dot.actor, ahead.dot.counter);
      return;
    }
    oldest.clear();
    this.runs?.oldest.clear();
    if (all.count(flushes) === undefined) return;
    if (covers(hidden, clock)) this.split(EMPTY, flushes);
    else if (ahead !== undefined && !isHidden(hidden, ahead.dot) && covers(withDot(hidden, ahead.dot), clock)) {
      this.#visible = ahead.tally;
      oldest.set(ahead.dot.actor, ahead.dot.counter);
    }
  }

  /** Call when `hidden` has changed. Returns each actor's oldest staged dot that no longer awaits a header. */
  #takeAwaited(): Dot[] {
    const { clock, hidden, staged } = this;
    if (staged === undefined) return [];
    const oldest = Array.from(staged, ([actor, counter]) => ({ actor, counter }));
    const awaited = oldest.filter((dot) => !awaitsHeader(hidden, dot));
    for (const { actor } of awaited) {
      const lowest = Math.max((hidden.get(actor) ?? 0) + 2, floorOf(hidden) + 1);
      if ((clock.get(actor) ?? 0) >= lowest) staged.set(actor, lowest);
      else staged.delete(actor);
    }
    if (staged.size === 0) this.staged = undefined;
    return awaited;
  }

  /** HOT PATH. Whether `dot` is that of the first row written ahead of a header. */
  beginsAhead(dot: Dot): boolean {
    return awaitsHeader(this.hidden, dot) && (this.clock.get(dot.actor) ?? 0) < dot.counter;
  }

  /** Unless the partition `isCounted`, unscanned rows with this dot may exist. */
  beginAhead(dot: Dot, isCounted: boolean, flushes: number): void {
    this.ahead = { dot, tally: ElementTally.of(isCounted ? EMPTY : undefined, flushes), shared: 0 };
    if (this.state === 'whole') this.split(this.all.counted(flushes), flushes);
  }

  /** HOT PATH. See `CollectionCounts.wrote`. */
  wrote(dot: Dot, isLive: boolean, bytes: number): void {
    if (isLive && bytes > 0) {
      this.sampledRows++;
      this.sampledBytes += bytes;
    }
    const { clock, hidden, oldest } = this;
    const { actor, counter } = dot;
    if ((clock.get(actor) ?? 0) < counter) clock.set(actor, counter);
    if (!isLive) return;
    if (awaitsHeader(hidden, dot)) {
      this.staged ??= new Map();
      this.staged.set(actor, Math.min(counter, this.staged.get(actor) ?? counter));
    } else if (counter < (oldest.get(actor) ?? Number.POSITIVE_INFINITY) && !isObsolete(hidden, dot)) {
      oldest.set(actor, counter);
    }
  }

  /** HOT PATH. See `CollectionCounts.add`. */
  add(
    element: RowCursor,
    change: 1 | -1,
    term: number,
    dot: Dot,
    extra: number,
    flushes: number,
    row?: ObjectBytes,
  ): void {
    const { ahead, all, hidden } = this;
    this.cleanUntilMs = 0;
    if (change === 1) {
      const name = elementName(element);
      if (all.count(flushes) === 0) this.first = this.last = name;
      if (this.first !== undefined && name < this.first) this.first = name;
      if (this.last !== undefined && name > this.last) this.last = name;
      if (this.reads.size > 0) for (const read of this.reads) widen(read, name);
    }
    all.add(change, term, extra);
    const isVisible = !isHidden(hidden, dot);
    if (ahead !== undefined && (isSameDot(dot, ahead.dot) || (row !== undefined && hasSiblingAt(row, ahead.dot)))) {
      ahead.tally.add(change, term, extra);
      if (isVisible) ahead.shared += change;
    }
    if (isVisible) {
      this.#visible?.add(change, term, extra);
      this.reportChange(element);
    }
  }

  reportChange(element: RowCursor): void {
    if (this.changed?.tryAdd(element) === false) this.changed = undefined;
    if (this.changedForPreload?.tryAdd(element) === false) this.changedForPreload = undefined;
  }

  /** The number of permanently hidden rows, or undefined until the visible ones are counted. */
  hiddenRows(flushes: number): number | undefined {
    const all = this.all.count(flushes);
    const visible = this.visible.count(flushes);
    if (all !== undefined && visible === undefined) return undefined;
    const shared = this.ahead?.shared ?? 0;
    const onlyStaged = (this.ahead?.tally.count(flushes) ?? shared) - shared;
    return (all ?? 0) - (visible ?? 0) - onlyStaged;
  }

  /** Estimates the size of `rows` rows of this collection. */
  bytesOf(rows: number): number {
    return this.sampledRows === 0 ? 0 : (rows * this.sampledBytes) / this.sampledRows;
  }
}

/** The warm-up's totals for a collection, in a snapshot taken when this object was created. */
export class WarmUpCount {
  readonly #found = { count: 0, sum: 0, extra: 0 };
  readonly #report: (counted: Counted, flushes: number) => void;

  constructor(
    private readonly collection: Collection,
    private readonly flushes: number,
  ) {
    this.#report = collection.all.snapshot();
  }

  add(term: number, extra: number): void {
    countIn(this.#found, term, extra);
  }

  end(): void {
    // Use the flush count from the start of the scan, so that a flush since then invalidates the result.
    const { collection, flushes } = this;
    const { all } = collection;
    const sumBefore = all.summary(flushes)?.sum;
    this.#report(this.#found, flushes);
    // A different checksum means that the store lost rows after they were counted.
    const isWrong = sumBefore !== undefined && sumBefore !== all.summary(flushes)?.sum;
    if (isWrong && collection.state === 'split') collection.split(undefined, flushes);
    collection.warmUp = undefined;
  }
}

/** A scan of a collection in progress, on a snapshot taken when this object was created. */
export class CollectionRead implements Span {
  /** The collection's `hidden` vector at the time of the snapshot. */
  readonly hidden: VersionVector;
  readonly #reportAll: (counted: Counted, flushes: number) => void;
  readonly #reportVisible: (counted: Counted, flushes: number) => void;
  /** Bounds on the names of elements added since the snapshot. */
  first: string | undefined;
  last: string | undefined;

  constructor(
    readonly collection: Collection,
    readonly flushes: number,
  ) {
    this.hidden = collection.hidden;
    this.#reportAll = collection.all.snapshot();
    this.#reportVisible = collection.state === 'whole' ? () => undefined : collection.visible.snapshot();
    collection.reads.add(this);
  }

  end(found: Found, flushes: number): void {
    const { collection } = this;
    collection.reads.delete(this);
    if (found.all !== undefined && flushes === this.flushes) {
      this.#reportAll(found.all, flushes);
      this.#reportVisible(found.visible, flushes);
    }
    if (found.first !== undefined) collection.first = least(found.first, this.first);
    if (found.last !== undefined) collection.last = greatest(found.last, this.last);
  }
}

function withDot(clock: VersionVector, { actor, counter }: Dot): VersionVector {
  return new Map(clock).set(actor, counter);
}

function widen(span: Span, name: string): void {
  span.first = least(name, span.first);
  span.last = greatest(name, span.last);
}

function least(name: string, other: string | undefined): string {
  return other === undefined || name < other ? name : other;
}

function greatest(name: string, other: string | undefined): string {
  return other === undefined || name > other ? name : other;
}
