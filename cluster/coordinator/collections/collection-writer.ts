import type { Failure } from '../../failure.js';
import { inParts } from '../../in-parts.js';
import { SharedOutcome } from '../../quorum/outcome.js';
import { replicate, replicateLoaded } from '../../quorum/replicate.js';
import type { RowPut } from '../../quorum/row-put.js';
import { whenKnown } from '../../replica/when-known.js';
import type { Address } from '../../ring/address.js';
import { encodeSeen } from '../../version/collection.js';
import type { Written } from '../../version/encoded.js';
import { LARGE } from '../../version/kinds.js';
import { decodeHead } from '../../version/large-collection.js';
import { joinClocks, type VersionVector } from '../../version/object.js';
import type { Coordination } from '../coordination.js';
import { isSame } from './agreement.js';
import { rowsOf, rowsOfRuns } from './element-rows.js';
import { HEAD_AGAIN_MS, ROWS_WRITTEN_AT_ONCE } from './limits.js';

import type { Changes, HeadHeld, OpenCollection, OpenCollections } from './open-collections.js';

const NO_CHANGES: Changes = new Map();

export class CollectionWriter {
  readonly #node: Coordination;
  readonly #open: OpenCollections;
  readonly #close: (address: Address) => void;

  /** `close`: for a collection that is not what its rows are any more. */
  constructor(node: Coordination, open: OpenCollections, close: (address: Address) => void) {
    this.#node = node;
    this.#open = open;
    this.#close = close;
  }

  /** All writes of the collection's elements that this node knows, by actor. */
  seen(address: Address, hidden: VersionVector): VersionVector {
    return joinClocks(hidden, this.#node.replica.elements.clock(address));
  }

  /**
   * Writes what commands have changed. Resolves once the own replica has it, so that the next turn may begin. `done` hears of the others.
   * False: another node's writes came in between. Then nothing is written, and the commands have to run on what is there now. It has happened
   * when this returns, unless rows have to be loaded first. `joins`: new elements may share rows.
   */
  write(
    address: Address,
    open: OpenCollection,
    { newest, nowMs, clock }: HeadHeld,
    changes: Changes,
    done: (failure: Failure | undefined) => void,
    joins: boolean,
  ): boolean | Promise<boolean> {
    const isLong = changes.size > ROWS_WRITTEN_AT_ONCE;
    // It comes first: many rows are written in steps, and somebody may put something else in its place meanwhile.
    const first: RowPut[] = [];
    let left = changes;
    if (newest !== undefined) {
      const head = { address, context: clock };
      const { value, expiryMs } = newest;
      if (open.key.isMissing) {
        const seen = encodeSeen(this.seen(address, decodeHead(value).hidden));
        first.push({ ...head, written: [{ tombstone: true, expiryMs: 0, value: seen }] });
        // It hides all rows. The sweep deletes them.
        if (isLong) left = NO_CHANGES;
        if (isLong) this.#node.remains.add(address);
      } else if (nowMs - open.headAtMs > HEAD_AGAIN_MS) {
        first.push({ ...head, written: [{ tombstone: false, kind: LARGE, expiryMs, value }] });
        open.headAtMs = nowMs;
      }
    }
    open.expiries.add(left.values());
    const ended = (failure: Failure | undefined): void => {
      // Nobody knows which rows have it.
      if (failure !== undefined) this.#close(address);
      done(failure);
    };
    return left.size > ROWS_WRITTEN_AT_ONCE
      ? this.#writeMany(address, open, first, left, ended, joins)
      : this.#write(address, open, [...first, ...this.rowsOf(address, open, left, joins)], ended);
  }

  /** Other requests have their turn between. */
  async #writeMany(
    address: Address,
    open: OpenCollection,
    first: readonly RowPut[],
    changes: Changes,
    ended: (failure: Failure | undefined) => void,
    joins: boolean,
  ): Promise<boolean> {
    const outcome = new SharedOutcome();
    let missing = Math.ceil(changes.size / ROWS_WRITTEN_AT_ONCE);
    const stepEnded = (failure: Failure | undefined): void => {
      outcome.add(failure);
      if (--missing === 0) ended(outcome.failure);
    };
    let before = first;
    for (const some of inParts(changes, ROWS_WRITTEN_AT_ONCE)) {
      const step = [...before, ...this.rowsOf(address, open, new Map(some), joins)];
      const isWritten = await this.#write(address, open, step, stepEnded);
      if (!isWritten && before === first) return false;
      before = [];
      // Somebody else has written since. What has begun goes on beside that.
      if (!isWritten) replicate(this.#node, step, {}, stepEnded);
      await new Promise<void>((resolve) => void this.#node.world.timers.after(0, resolve));
    }
    return true;
  }

  /** As `write`. */
  #write(
    address: Address,
    open: OpenCollection,
    rows: readonly RowPut[],
    ended: (failure: Failure | undefined) => void,
  ): boolean | Promise<boolean> {
    return this.#writeKnown(address, open, rows, ended) ?? this.#writeLoaded(address, open, rows, ended);
  }

  /** Undefined: some rows have to be loaded. */
  #writeKnown(
    address: Address,
    open: OpenCollection,
    rows: readonly RowPut[],
    ended: (failure: Failure | undefined) => void,
  ): boolean | undefined {
    const { elements } = this.#node.replica;
    const now = elements.knownSummary(address);
    if (now === undefined || !isSame(now, open.summary)) {
      this.#close(address);
      return false;
    }
    if (!replicateLoaded(this.#node, rows, {}, ended)) return undefined;
    const summary = elements.knownSummary(address);
    if (summary === undefined || open.key.isMissing) this.#close(address);
    if (summary === undefined || this.#open.get(address) !== open) return true;
    open.summary = summary;
    open.changed.clear();
    this.#open.count(open);
    // From now on only the elements that commands name are read.
    if (open.count > this.#node.openElementsMax) this.#open.remove(address);
    return true;
  }

  async #writeLoaded(
    address: Address,
    open: OpenCollection,
    rows: readonly RowPut[],
    ended: (failure: Failure | undefined) => void,
  ): Promise<boolean> {
    for (;;) {
      const failure = await knownRows(
        this.#node,
        rows.map((row) => row.address),
      );
      if (failure !== undefined) {
        ended(failure);
        return true;
      }
      // Otherwise a row has left memory again.
      const isWritten = this.#writeKnown(address, open, rows, ended);
      if (isWritten !== undefined) return isWritten;
    }
  }

  /** The rows that changes of elements change. They count as written from then on. `joins`: as for `write`. */
  rowsOf(address: Address, { runs }: OpenCollection, changes: Changes, joins = true): RowPut[] {
    return runs === undefined ? rowsOf(address, changes) : rowsOfRuns(address, runs, changes, joins);
  }

  /** Writes something else in place of the whole collection. Its rows are hidden if it becomes large again. */
  replace(address: Address, { newest, clock }: HeadHeld, written: Written): Promise<Failure | undefined> {
    this.#close(address);
    const hidden = newest === undefined ? new Map() : decodeHead(newest.value).hidden;
    const value = written.tombstone ? encodeSeen(this.seen(address, hidden)) : written.value;
    return this.#put([{ address, context: clock, written: [{ ...written, value }] }]);
  }

  #put(rows: readonly RowPut[]): Promise<Failure | undefined> {
    return new Promise((resolve) => replicate(this.#node, rows, {}, resolve));
  }
}

/** Resolves when these rows are in memory. */
export function knownRows({ replica }: Coordination, rows: readonly Address[]): Promise<Failure | undefined> {
  return new Promise((resolve) => whenKnown(replica, rows, resolve));
}
