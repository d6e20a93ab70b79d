/**
 * Moves a collection from one row to many. The rows are written first, and the header commits with the rest of its batch. Until then
 * readers see the old value, whichever node fails.
 *
 * - Elements that were committed before keep their dots (`conversion.ts`). Their rows commit with the header if possible: left behind
 *   by a crash, they could bring back elements that are removed before the next growth.
 * - Elements of the running batch are written *ahead* (`cluster/versioning/rows-ahead.ts`). Only their own header makes them visible.
 */

import { inParts } from '../bytes/in-parts.js';
import type { Failure } from '../failure.js';
import { endOfTick, sleep } from '../ports/timers.js';
import type { QuorumDependencies } from '../quorum/dependencies.js';
import { beforeWriting } from '../quorum/outcome.js';
import type { Policy, RowPut, RowsToWrite } from '../quorum/row-put.js';
import { madeRow } from '../quorum/row-put.js';
import type { FinalRow } from '../quorum/write-all.js';
import { type Address, elementName } from '../ring/address.js';
import { LOT_COLLECTION_MIN } from '../storage/replica/limits.js';
import { actorBytes } from '../versioning/actor.js';
import type { Collection, CollectionType, Element } from '../versioning/collection.js';
import type { Written } from '../versioning/encoded.js';
import { encodeReplacing } from '../versioning/encoded.js';
import type { LargeHead } from '../versioning/large-collection.js';
import type { Dot, VersionVector } from '../versioning/object.js';
import { hasSeen, joinClocks } from '../versioning/object.js';
import { aheadOf } from '../versioning/rows-ahead.js';
import { hiddenBeside, isSwept, rowOfElement, supersededRows, unseenElements } from './conversion.js';
import { writtenOf } from './element-rows.js';
import { ElementRuns, together, writtenRun } from './element-runs.js';
import {
  GROWN_ELEMENTS_MAX,
  NEW_AGAIN_MS,
  NEW_IN_RUNS_AT_ONCE,
  NEW_STEPS_UNDER_WAY_MAX,
  NEW_TRIES_MAX,
  OPENED_AT_ONCE,
  ROWS_AT_ONCE,
} from './limits.js';
import { inOrderOfRows } from './row-order.js';
import type { RowSource } from './row-source.js';
import { sweepCounters, without } from './rows-over.js';

const NOT_IN_TIME: Failure = {
  code: 'Overloaded',
  reason: 'the elements of a collection could not be written in time',
};

/** A collection that is too large for one row. */
export interface Growing {
  readonly address: Address;
  readonly type: CollectionType;
  /** The collection's clock, with the writes of the batch. */
  readonly clock: VersionVector;
  /** Its clock before the batch. Empty if the batch has created it, or if rows must not show before the commit. */
  readonly committed: VersionVector;
  /** The clock of the key's object. */
  readonly keyClock: VersionVector;
  /** What the present header hides, if the collection replaces a many-row one. */
  readonly hiddenBefore: VersionVector;
  /** The elements. It is called once more if `committed` is not empty. */
  elements(): Iterable<Element>;
  /** Further elements of the batch. */
  readonly deferred: Iterable<Element>;
  /** How many rows each replica can store in one step with the header. */
  readonly rowsWithHeaderMax: number;
}

export interface Grown {
  readonly head: LargeHead;
  /** Rows to commit with the header. They may delete what only the running batch has removed. */
  readonly rows: readonly FinalRow[];
  /** The names of the rows, if they are few. */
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

  /** Writes the rows, and resolves to the header. After a failure nothing of the batch is visible. `dot` is a new dot of the key. */
  async grow(growing: Growing, dot: Dot): Promise<Grown | Failure> {
    const { address, type, clock, committed } = growing;
    const stored = await this.target.seen();
    if ('code' in stored) return beforeWriting(stored);
    const superseded = supersededRows(growing.keyClock, clock, stored);
    const kept = await this.#keptElements(growing, superseded);
    if ('code' in kept) return beforeWriting(kept);
    const ahead = { actor: aheadOf(dot.actor, growing.hiddenBefore), counter: dot.counter };
    const hidden = new Map(hiddenBeside(superseded, kept)).set(ahead.actor, ahead.counter - 1);
    const keptNames = new Set(kept.map(({ name }) => name));
    // An interrupted growth may have left rows of elements that were removed since. The header cannot hide those.
    const hasLeftovers = kept.some(({ dot: { actor } }) => (stored.get(actor) ?? 0) > (hidden.get(actor) ?? 0));
    const deletions = hasLeftovers ? await this.#deletions(address, superseded, keptNames) : [];
    if ('code' in deletions) return deletions;

    const added = addedElements(growing, committed.size === 0 ? undefined : keptNames);
    // Lists and streams are in that order already.
    const ordered = ElementRuns.of(type) === undefined ? await inOrderOfRows(added, () => this.#pause()) : added;
    const withHeader = kept.length + deletions.length <= growing.rowsWithHeaderMax ? kept.splice(0) : [];
    const converted = withHeader.map((each) => ({
      address: address.element(each.name),
      object: rowOfElement(each, clock),
    }));
    let rowNames: string[] | undefined = withHeader.map(({ name }) => name);
    const steps = function* (): Generator<RowPut[], void> {
      for (const some of inParts(kept, ROWS_AT_ONCE)) yield convertedRows(address, some, clock);
      yield* rowsAhead(address, type, ordered, ahead);
    };
    const unwritten = await this.#putAll(steps(), (rows) => {
      if (rowNames === undefined || rowNames.length + rows.length > GROWN_ELEMENTS_MAX) rowNames = undefined;
      else for (const row of rows) rowNames.push(elementName(row.address));
    });
    return unwritten ?? { head: { type, hidden, grownFrom: clock }, rows: [...converted, ...deletions], rowNames };
  }

  /** Joins a one-row sibling with the stored rows. Resolves to the header that replaces both siblings. */
  async absorb(address: Address, head: LargeHead, sibling: Collection): Promise<LargeHead | Failure> {
    const { clock, elements } = sibling;
    const deletions = await this.#deletions(address, clock, new Set(elements.map(({ name }) => name)));
    if ('code' in deletions) return deletions;
    const rows = deletions.map((row) => madeRow(row.address, row.object));
    const failure = await this.#putAll(
      inParts([...rows, ...convertedRows(address, unseenElements(head, sibling), clock)], ROWS_AT_ONCE),
    );
    return failure ?? { ...head, grownFrom: joinClocks(head.grownFrom, clock) };
  }

  /** The elements that keep their dots. */
  async #keptElements(growing: Growing, superseded: VersionVector): Promise<Element[] | Failure> {
    const { address, committed } = growing;
    if (committed.size === 0) return [];
    const old: Element[] = [];
    for (const some of inParts(growing.elements(), OPENED_AT_ONCE)) {
      for (const element of some) if (hasSeen(committed, element.dot)) old.push(element);
      if (some.length === OPENED_AT_ONCE) await this.#pause();
    }
    const rows = old.map(({ name }) => address.element(name));
    const failure = await this.source.load(rows);
    const keepsDot = (element: Element, at: number): boolean => {
      const stored = this.source.peek(rows[at]);
      return !stored || !isSwept(stored, element, superseded);
    };
    return failure ?? old.filter(keepsDot);
  }

  /** The deletions of the rows that `clock` has seen, except those with the `kept` names. */
  async #deletions(address: Address, clock: VersionVector, kept: ReadonlySet<string>): Promise<FinalRow[] | Failure> {
    const mint = sweepCounters(this.quorum.hybridClock);
    const deletions: FinalRow[] = [];
    for (let from: string | undefined = ''; from !== undefined; this.keepAlive()) {
      const rows: Awaited<ReturnType<RowSource['read']>> = await this.source.read({
        from,
        most: OPENED_AT_ONCE,
        isShown: true,
      });
      if ('code' in rows) return beforeWriting(rows);
      for (const { name, object } of rows) {
        const left = kept.has(name) ? undefined : without((dot) => hasSeen(clock, dot), object, mint);
        if (left !== undefined) deletions.push({ address: address.element(name), object: left });
      }
      from = rows.length < OPENED_AT_ONCE ? undefined : `${rows[rows.length - 1].name}\0`;
    }
    return deletions;
  }

  /**
   * Keeps several steps in flight. The first rows go through the journals, as the header will. Later ones are bulk writes
   * (`replica/lots.ts`), which bypass them and are synced at the end: a power loss must not leave the header without its rows.
   */
  async #putAll(steps: Iterable<RowPut[]>, onStep?: (rows: readonly RowPut[]) => void): Promise<Failure | undefined> {
    let failed: Failure | undefined;
    let count = 0;
    let lastBulk: RowPut[] | undefined;
    const inFlight = new Set<Promise<void>>();
    for (const rows of steps) {
      if (failed !== undefined) break;
      onStep?.(rows);
      if (count >= LOT_COLLECTION_MIN) lastBulk = rows;
      count += rows.length;
      const step = this.#put(rows, lastBulk === undefined ? undefined : 'log').then((failure) => {
        failed ??= failure;
        inFlight.delete(step);
      });
      inFlight.add(step);
      await this.#pause();
      if (inFlight.size >= NEW_STEPS_UNDER_WAY_MAX) await Promise.race(inFlight);
    }
    await Promise.all(inFlight);
    return failed ?? (lastBulk && this.#put(lastBulk, 'fsync'));
  }

  /** Retries, because the rows are final. A failure says that nothing was written, since no reader can see a difference. */
  async #put(rows: readonly RowPut[], loose: Policy['loose']): Promise<Failure | undefined> {
    let failure = await this.target.put(rows, loose);
    for (let tries = 1; failure !== undefined && tries < NEW_TRIES_MAX; tries++) {
      await sleep(this.quorum.world.timers, NEW_AGAIN_MS);
      failure = await this.target.put(rows, loose);
    }
    if (failure?.code === 'WriteQuorumNotMet') return { ...failure, attempted: false };
    return failure?.code === 'OutcomeUnknown' ? NOT_IN_TIME : failure && beforeWriting(failure);
  }

  #pause(): Promise<void> {
    this.keepAlive();
    return endOfTick(this.quorum.world.timers);
  }
}

function convertedRows(owner: Address, elements: readonly Element[], clock: VersionVector): RowPut[] {
  return elements.map((element) => madeRow(owner.element(element.name), rowOfElement(element, clock)));
}

function* addedElements(growing: Growing, kept: ReadonlySet<string> | undefined): Generator<Element, void> {
  for (const element of growing.elements()) if (kept?.has(element.name) !== true) yield element;
  // The increments of a copied element belong to its source.
  for (const { name, value, dot, expiryMs } of growing.deferred) yield { name, value, dot, expiryMs };
}

/** The rows of new elements, in steps. Each becomes a sibling of whatever its address holds. */
function* rowsAhead(
  owner: Address,
  type: CollectionType,
  elements: Iterable<Element>,
  dot: Dot,
): Generator<RowPut[], void> {
  const actor = actorBytes(dot.actor);
  const clock = new Map([[dot.actor, dot.counter]]);
  const ahead = ({ name }: Element, written: Written): RowPut =>
    madeRow(owner.element(name), encodeReplacing(undefined, actor, dot.counter, written));
  const alone = (element: Element): RowPut => ahead(element, writtenOf(element));
  const shared = (run: Element[]): RowPut => {
    const dotted = run.map(({ name, value, expiryMs }) => ({ name, value, dot, expiryMs }));
    return run.length === 1 ? alone(run[0]) : ahead(run[0], writtenRun(type, dotted, clock));
  };
  const sharesRows = ElementRuns.of(type) !== undefined;
  for (const some of inParts(elements, sharesRows ? NEW_IN_RUNS_AT_ONCE : ROWS_AT_ONCE)) {
    yield sharesRows ? together(type, some).map(shared) : some.map(alone);
  }
}
