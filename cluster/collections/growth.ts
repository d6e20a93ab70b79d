/**
 * Converts a collection from one row to many. The element rows are written first, and the header commits with the rest
 * of its batch. Until then readers see the old value, even if a node fails.
 *
 * - Previously committed elements keep their dots (`conversion.ts`). If possible, their rows commit atomically with the
 *   header. Rows left by a crash could otherwise resurrect elements that are removed before the next conversion.
 * - Elements added by the current batch are *staged* (`cluster/versioning/staged-rows.ts`): they stay invisible until
 *   their header commits.
 */

import { chunksOf } from '../bytes/chunks.js';
import type { Failure } from '../failure.js';
import { endOfTick, sleep } from '../ports/timers.js';
import type { QuorumDependencies } from '../quorum/dependencies.js';
import { beforeWriting } from '../quorum/outcome.js';
import type { Policy, RowPut, RowsToWrite } from '../quorum/row-put.js';
import { finalRow } from '../quorum/row-put.js';
import type { FinalRow } from '../quorum/write-all.js';
import { type Address, elementName } from '../ring/address.js';
import { BULK_COLLECTION_MIN } from '../storage/replica/limits.js';
import { actorBytes } from '../versioning/actor.js';
import type { Written } from '../versioning/codec.js';
import type { Collection, CollectionType, Element } from '../versioning/collection.js';
import { encodeReplacing, hasHistory } from '../versioning/encoded.js';
import type { LargeHeader } from '../versioning/large-collection.js';
import type { BaseElement } from '../versioning/merging/base.js';
import { type Entry, isMarker } from '../versioning/merging/entries.js';
import type { HiddenRows } from '../versioning/merging/revision.js';
import type { Dot, VersionVector } from '../versioning/object.js';
import { hasSeen, joinClocks } from '../versioning/object.js';
import { stagingActor } from '../versioning/staged-rows.js';
import {
  droppedBefore,
  forgottenBefore,
  hiddenExcept,
  isSwept,
  rowOfElement,
  supersededRows,
  unseenElements,
} from './conversion.js';
import { writtenOf } from './element-rows.js';
import { ElementRuns, groupIntoRuns, writtenRun } from './element-runs.js';
import {
  GROWN_ELEMENTS_MAX,
  GROWTH_CONCURRENCY,
  GROWTH_RETRY_MS,
  GROWTH_ROWS_PER_STEP,
  GROWTH_TRIES_MAX,
  LOAD_BATCH_SIZE,
  RUN_ELEMENTS_PER_STEP,
} from './limits.js';
import { findMissedHeader } from './missed-rows.js';
import { sortByRowName } from './row-order.js';
import type { RowSource } from './row-source.js';
import { forEachVisibleRow } from './row-source.js';
import { sweepCounters, withoutObsolete } from './row-tombstones.js';

const WRITE_TIMEOUT: Failure = {
  code: 'Overloaded',
  reason: 'the elements of a collection could not be written in time',
};

/** A collection that is too large for one row. */
export interface Growing {
  readonly address: Address;
  readonly type: CollectionType;
  /** The collection's vector clock, including the current batch's writes. */
  readonly clock: VersionVector;
  /**
   * The collection's clock before the batch. Empty if the batch created it, or if no row may be visible before the
   * commit.
   */
  readonly committed: VersionVector;
  /** The vector clock of the object in the key's own row. */
  readonly keyClock: VersionVector;
  /** When the collection was created, or 0 in format 10. */
  readonly born: number;
  readonly isStrict: boolean;
  /** The `hidden` clock of the current header, if this collection replaces a many-row one. */
  readonly hiddenBefore: VersionVector;
  /** Iterates over the elements. Called twice if `committed` is not empty. */
  elements(): Iterable<Element>;
  /** Elements that the batch added without decoding them into the value (`OneRow.defer`). */
  readonly deferred: Iterable<Element>;
  /** Whether a row can hold an element as an entry. The element then keeps its dot even if the row was swept. */
  readonly hasEntries: boolean;
  /** The elements that are more than one assignment, including absent ones. Their rows commit with the header. */
  readonly withEntries: readonly BaseElement[];
  /** The old entries that the header's base keeps, by element name (`overwritten-elements.ts`). */
  readonly overwritten: ReadonlyMap<string, readonly Entry[]>;
  /** What the deletion of an earlier large collection hides. While it awaits rows, `keyClock` must hide no others. */
  readonly removed: HiddenRows | undefined;
  /** Maximum rows that a replica can store atomically with the header. */
  readonly rowsWithHeaderMax: number;
}

export interface Grown {
  readonly header: LargeHeader;
  /** The previously committed elements that have kept their dots, except those `withEntries`. */
  readonly kept: readonly Element[];
  /** Those of `kept` whose rows were swept, or may hold markers. The caller must merge them into those rows. */
  readonly overRows: readonly { readonly element: Element; readonly wasSwept: boolean }[];
  /** Rows to commit with the header. They may include tombstones for elements that the uncommitted batch removed. */
  readonly rows: readonly FinalRow[];
  /** The row names, or undefined if there are more than `GROWN_ELEMENTS_MAX`. */
  readonly rowNames: readonly string[] | undefined;
}

export class Growth {
  /** `keepAlive` is called at every step. */
  constructor(
    private readonly quorum: QuorumDependencies,
    private readonly source: RowSource,
    private readonly target: RowsToWrite,
    private readonly keepAlive: () => void = () => undefined,
  ) {}

  /**
   * Writes the element rows, and resolves to the new header. On failure, none of the batch's writes are visible. `dot`
   * must be a fresh dot for the key.
   */
  async grow(growing: Growing, dot: Dot): Promise<Grown | Failure> {
    const { address, type, clock } = growing;
    const stored = await this.target.seen();
    if ('code' in stored) return beforeWriting(stored);
    const { removed } = growing;
    const { before, keyClock } = await this.#forgotten(growing, stored);
    const horizon = this.quorum.horizon.of(address);
    const own = removed?.isAwaiting ? clock : supersededRows(keyClock, clock, stored, before, horizon);
    const superseded = removed === undefined ? own : joinClocks(own, removed.clock);
    const special = new Set(growing.withEntries.map(({ name }) => name));
    const kept = await this.#keptElements(growing, special, superseded);
    if ('code' in kept) return beforeWriting(kept);
    const overRows = kept.flatMap((element) => {
      const row = this.source.peek(address.element(element.name));
      const wasSwept = Boolean(row && isSwept(row, element, superseded));
      return row && (wasSwept || hasHistory(row)) ? [{ element, wasSwept }] : [];
    });
    const merged = new Set(overRows.map(({ element }) => element));
    const plain = kept.filter((element) => !merged.has(element));
    const entries = [...growing.withEntries.map((each) => each.entries), ...growing.overwritten.values()].flat();
    const keptDots = [...kept, ...entries.filter((entry) => !isMarker(entry))];
    const staged = { actor: stagingActor(dot.actor, growing.hiddenBefore), counter: dot.counter };
    const hidden = new Map(hiddenExcept(superseded, keptDots)).set(staged.actor, staged.counter - 1);
    const keptNames = new Set([...kept.map(({ name }) => name), ...special]);
    // An interrupted conversion may have left rows for elements that have since been removed. The header cannot hide
    // them, so they must be deleted.
    const hasLeftovers = keptDots.some(({ dot: { actor } }) => (stored.get(actor) ?? 0) > (hidden.get(actor) ?? 0));
    const deletions = hasLeftovers ? await this.#deletions(address, superseded, keptNames) : [];
    if ('code' in deletions) return deletions;

    const added = addedElements(growing, keptNames.size === 0 ? undefined : keptNames);
    // Lists and streams are already sorted by name.
    const ordered = ElementRuns.of(type) === undefined ? await sortByRowName(added, () => this.#pause()) : added;
    const [withHeader, ahead] =
      plain.length + deletions.length <= growing.rowsWithHeaderMax ? [plain, []] : [[], plain];
    const converted = withHeader.map((each) => ({
      address: address.element(each.name),
      object: rowOfElement(each, clock),
    }));
    let rowNames: string[] | undefined = [...[...withHeader, ...merged].map(({ name }) => name), ...special];
    const steps = function* (): Generator<RowPut[], void> {
      for (const chunk of chunksOf(ahead, GROWTH_ROWS_PER_STEP)) yield convertedRows(address, chunk, clock);
      yield* stagedRows(address, type, ordered, staged);
    };
    const unwritten = await this.#putAll(steps(), (rows) => {
      if (rowNames === undefined || rowNames.length + rows.length > GROWN_ELEMENTS_MAX) rowNames = undefined;
      else for (const row of rows) rowNames.push(elementName(row.address));
    });
    const header = { type, hidden, grownFrom: clock };
    return unwritten ?? { header, kept, overRows, rows: [...converted, ...deletions], rowNames };
  }

  /** Joins a one-row sibling of format 10 with the stored rows. Resolves to the header that replaces both siblings. */
  async absorb(address: Address, header: LargeHeader, sibling: Collection): Promise<LargeHeader | Failure> {
    const { clock, elements } = sibling;
    const deletions = await this.#deletions(address, clock, new Set(elements.map(({ name }) => name)));
    if ('code' in deletions) return deletions;
    const failure =
      (await this.putRows(deletions)) ??
      (await this.#putAll(
        chunksOf(convertedRows(address, unseenElements(header, sibling), clock), GROWTH_ROWS_PER_STEP),
      ));
    return failure ?? { ...header, grownFrom: joinClocks(header.grownFrom, clock) };
  }

  putRows(rows: readonly FinalRow[]): Promise<Failure | undefined> {
    return this.#putAll(
      chunksOf(
        rows.map(({ address, object }) => finalRow(address, object)),
        GROWTH_ROWS_PER_STEP,
      ),
    );
  }

  /**
   * The rows of an unknown actor are live if they belong to a header that the leader has missed, as it may with R + W
   * <= N.
   */
  async #forgotten(growing: Growing, stored: VersionVector): Promise<{ before: number; keyClock: VersionVector }> {
    const { quorum } = this;
    const { address, born, clock, isStrict, keyClock } = growing;
    // A strict key has no concurrent writes, so no header can be on its way.
    if (isStrict) return { before: keyClock.size < quorum.clockEntriesMax ? 0 : born, keyClock };
    const before = forgottenBefore(quorum, address, keyClock, born);
    const hidesMore = [...stored].some(([actor, counter]) => counter < before && !hasSeen(clock, { actor, counter }));
    if (!hidesMore) return { before, keyClock };
    const search = await findMissedHeader(quorum, address, keyClock);
    if (search.missed !== 'unknown') return { before: search.missed === 'found' ? 0 : before, keyClock };
    // A later bound, such as the oldest former actor, could hide acknowledged rows whose header is unreachable.
    return { before: Math.min(before, droppedBefore(keyClock)), keyClock: search.clock };
  }

  /** Returns the previously committed elements that can keep their original dots in the conversion. */
  async #keptElements(
    growing: Growing,
    special: ReadonlySet<string>,
    superseded: VersionVector,
  ): Promise<Element[] | Failure> {
    const { address, committed } = growing;
    if (committed.size === 0) return [];
    const old: Element[] = [];
    for (const chunk of chunksOf(growing.elements(), LOAD_BATCH_SIZE)) {
      for (const element of chunk) if (hasSeen(committed, element.dot) && !special.has(element.name)) old.push(element);
      if (chunk.length === LOAD_BATCH_SIZE) await this.#pause();
    }
    const rows = old.map(({ name }) => address.element(name));
    const failure = await this.source.load(rows);
    const keepsDot = (element: Element, at: number): boolean => {
      const stored = this.source.peek(rows[at]);
      return !stored || growing.hasEntries || !isSwept(stored, element, superseded);
    };
    return failure ?? old.filter(keepsDot);
  }

  /** Builds tombstones for the rows that `clock` covers, except those named in `kept`. */
  async #deletions(address: Address, clock: VersionVector, kept: ReadonlySet<string>): Promise<FinalRow[] | Failure> {
    const mint = sweepCounters(this.quorum.hybridClock);
    const deletions: FinalRow[] = [];
    const failure = await forEachVisibleRow(this.source, (name, object) => {
      const left = kept.has(name) ? undefined : withoutObsolete((dot) => hasSeen(clock, dot), object, mint);
      if (left !== undefined) deletions.push({ address: address.element(name), object: left });
      this.keepAlive();
      return undefined;
    });
    return failure === undefined ? deletions : beforeWriting(failure);
  }

  /**
   * Keeps several steps in flight. The first rows go through the journals, as the header will. Later ones are bulk
   * writes (`cluster/storage/replica/bulk-writes.ts`), which bypass them and are synced at the end: a power loss must
   * not leave the header without its rows.
   */
  async #putAll(steps: Iterable<RowPut[]>, onStep?: (rows: readonly RowPut[]) => void): Promise<Failure | undefined> {
    let failed: Failure | undefined;
    let count = 0;
    let lastBulk: RowPut[] | undefined;
    const inFlight = new Set<Promise<void>>();
    for (const rows of steps) {
      if (failed !== undefined) break;
      onStep?.(rows);
      if (count >= BULK_COLLECTION_MIN) lastBulk = rows;
      count += rows.length;
      const step = this.#put(rows, lastBulk === undefined ? undefined : 'log').then((failure) => {
        failed ??= failure;
        inFlight.delete(step);
      });
      inFlight.add(step);
      await this.#pause();
      if (inFlight.size >= GROWTH_CONCURRENCY) await Promise.race(inFlight);
    }
    await Promise.all(inFlight);
    return failed ?? (lastBulk && this.#put(lastBulk, 'fsync'));
  }

  /**
   * Retries are safe because the rows already have their final versions. A failure is reported as "nothing was
   * written", since readers cannot see a difference.
   */
  async #put(rows: readonly RowPut[], bulkDurability: Policy['bulkDurability']): Promise<Failure | undefined> {
    let failure = await this.#putInTurn(rows, bulkDurability);
    for (let tries = 1; failure !== undefined && tries < GROWTH_TRIES_MAX; tries++) {
      await sleep(this.quorum.world.timers, GROWTH_RETRY_MS);
      failure = await this.#putInTurn(rows, bulkDurability);
    }
    if (failure?.code === 'WriteQuorumNotMet') return { ...failure, attempted: false };
    return failure?.code === 'OutcomeUnknown' ? WRITE_TIMEOUT : failure && beforeWriting(failure);
  }

  async #putInTurn(rows: readonly RowPut[], bulkDurability: Policy['bulkDurability']): Promise<Failure | undefined> {
    const { world, writes } = this.quorum;
    const renewal = world.timers.every(GROWTH_RETRY_MS, this.keepAlive);
    try {
      return await writes.largeRows.run(rows.length, () => this.target.put(rows, bulkDurability));
    } finally {
      renewal.stop();
    }
  }

  #pause(): Promise<void> {
    this.keepAlive();
    return endOfTick(this.quorum.world.timers);
  }
}

function convertedRows(owner: Address, elements: readonly Element[], clock: VersionVector): RowPut[] {
  return elements.map((element) => finalRow(owner.element(element.name), rowOfElement(element, clock)));
}

function* addedElements(growing: Growing, kept: ReadonlySet<string> | undefined): Generator<Element, void> {
  for (const element of growing.elements()) if (kept?.has(element.name) !== true) yield element;
  // Drop `sums`: the increment history of a copied element belongs to the source key.
  for (const { name, value, dot, expiryMs } of growing.deferred) yield { name, value, dot, expiryMs };
}

/** Yields the rows of new elements in chunks. Each becomes a sibling of any row already stored at its address. */
function* stagedRows(
  owner: Address,
  type: CollectionType,
  elements: Iterable<Element>,
  dot: Dot,
): Generator<RowPut[], void> {
  const actor = actorBytes(dot.actor);
  const clock = new Map([[dot.actor, dot.counter]]);
  const staged = ({ name }: Element, written: Written): RowPut =>
    finalRow(owner.element(name), encodeReplacing(undefined, actor, dot.counter, written));
  const single = (element: Element): RowPut => staged(element, writtenOf(element));
  const shared = (run: Element[]): RowPut => {
    const dotted = run.map(({ name, value, expiryMs }) => ({ name, value, dot, expiryMs }));
    return run.length === 1 ? single(run[0]) : staged(run[0], writtenRun(type, dotted, clock));
  };
  const sharesRows = ElementRuns.of(type) !== undefined;
  for (const chunk of chunksOf(elements, sharesRows ? RUN_ELEMENTS_PER_STEP : GROWTH_ROWS_PER_STEP)) {
    yield sharesRows ? groupIntoRuns(type, chunk).map(shared) : chunk.map(single);
  }
}
