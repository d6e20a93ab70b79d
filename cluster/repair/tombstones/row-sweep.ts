/** Deletes the obsolete element rows of one key, page by page, as its leader. */

import type { Pause } from '../../background/pause.js';
import { hiddenBy } from '../../collections/element-rows.js';
import { mayHaveRows } from '../../collections/key-state.js';
import { GROWTH_ROWS_PER_STEP } from '../../collections/limits.js';
import { findMissedHeader } from '../../collections/missed-rows.js';
import { storeFailure } from '../../collections/row-source.js';
import { sweepCounters, withoutObsolete } from '../../collections/row-tombstones.js';
import type { Failure } from '../../failure.js';
import type { KeyspaceRow } from '../../placement/keyspaces/keyspaces.js';
import type { QuorumDependencies } from '../../quorum/dependencies.js';
import { GetOperation } from '../../quorum/get.js';
import { replicate } from '../../quorum/replicate.js';
import { finalRow, type RowPut } from '../../quorum/row-put.js';
import type { Address } from '../../ring/address.js';
import { normalizedValue } from '../../updates/strict-value.js';
import { clockIn, type ObjectBytes } from '../../versioning/codec.js';
import { hasKind, someHistory } from '../../versioning/encoded.js';
import { COLLECTION } from '../../versioning/kinds.js';
import { refersToRows } from '../../versioning/merging/history.js';
import type { VersionVector } from '../../versioning/object.js';
import { EVERY_ACTOR, withoutCutoff } from '../../versioning/staged-rows.js';
import type { ObsoleteFilter } from './obsolete-filter.js';
import { sparedFilter } from './pending-headers.js';
import type { SweepSteps } from './sweep-steps.js';

const NOTHING: VersionVector = new Map();

/** The rows that a step has examined and deleted, and the element at which the sweep resumes, unless it has ended. */
interface Step {
  readonly examined: number;
  readonly deleted: number;
  readonly next: string | undefined;
}

const ENDED: Step = { examined: 0, deleted: 0, next: undefined };

export class RowSweep {
  constructor(
    private readonly node: QuorumDependencies,
    private readonly steps: SweepSteps,
    private readonly filter: ObsoleteFilter,
    private readonly pause: Pause,
  ) {}

  /** Only scanning is throttled. Deleting rows is not, because it completes a client's command and frees memory. */
  async sweep(owner: Address): Promise<void> {
    // Opening the key restores the header of rows that have arrived after a deletion, or deletes it if it is empty.
    if (await this.#needsOpening(owner)) await this.steps.deleteIfEmpty(owner);
    for (let next: string | undefined = ''; next !== undefined;) {
      const from: string = next;
      const wanted = this.node.replica.elements.knownRows(owner) ?? GROWTH_ROWS_PER_STEP;
      const use = (rows: number) => this.#deletePages(owner, from, rows, this.node.hybridClock.next());
      const step: Step = (await this.steps.step(owner, wanted, use)) ?? ENDED;
      if (!this.node.replica.space.isTight && !(await this.steps.pace.pay('flushing', step.examined, step.deleted)))
        return;
      next = step.next;
    }
  }

  /** Whether a deletion awaits rows, or a concurrent TTL may have hidden all of them. */
  #needsOpening(owner: Address): Promise<boolean> {
    const { replica, world } = this.node;
    const isNeeded = (object: ObjectBytes): boolean =>
      mayHaveRows(object)
        ? hiddenBy(object, world.clock.nowMs())?.has(EVERY_ACTOR) === true &&
          !replica.elements.knownSummary(owner)?.count
        : someHistory(object, refersToRows);
    return new Promise((resolve) => {
      replica.readWithoutCaching(owner, {
        loaded: (_failure, object) => resolve(object !== undefined && isNeeded(object)),
      });
    });
  }

  /** Sweeps enough pages for `rows` rows, but stops after one that had nothing to delete. */
  async #deletePages(owner: Address, from: string, rows: number, lockedAt: number): Promise<Step> {
    const page = (await this.#deletePage(owner, from, lockedAt)) ?? ENDED;
    if (rows <= GROWTH_ROWS_PER_STEP || page.deleted === 0 || page.next === undefined || this.pause.isStopped)
      return page;
    const rest = await this.#deletePages(owner, page.next, rows - GROWTH_ROWS_PER_STEP, lockedAt);
    return { examined: page.examined + rest.examined, deleted: page.deleted + rest.deleted, next: rest.next };
  }

  /**
   * Deletes the obsolete rows of one page, starting at element `from`. Returns undefined if there is nothing to
   * sweep, or if the sweep was aborted.
   */
  async #deletePage(owner: Address, from: string, lockedAt: number): Promise<Step | undefined> {
    const node = this.node;
    const keyspace = node.keyspaces.ofRow(owner);
    const isStrict = this.steps.locks.strict.covers(owner);
    let header = isStrict ? this.#decidedRow(owner) : await this.#read(owner, keyspace);
    // A replica may have the elements but have missed the header. Unless the row is conclusive, read all N replicas.
    if (header !== undefined && !isStrict && !isConclusive(header))
      header = await this.#read(owner, { ...keyspace, r: keyspace.n, sloppy: false });
    // The header could not be determined.
    if (header === undefined) return this.filter.forget(owner);
    const hidden = withoutCutoff(hiddenBy(header, node.world.clock.nowMs()) ?? NOTHING);
    const isObsolete = this.filter.of(owner, header, hidden, from === '');
    if (isObsolete === undefined) return undefined;
    if (!isStrict && (await this.#mayAwaitHandoff(owner, header))) return this.filter.forget(owner);
    // Read only one page: commands are waiting for the lock, and an earlier sweep may have left a million tombstones
    // here.
    const page = await node.replica.elements.page(owner, from, GROWTH_ROWS_PER_STEP).catch(storeFailure);
    if ('code' in page) return this.filter.forget(owner);
    const isSpared = sparedFilter(node, owner, header, hidden, lockedAt);
    const mint = sweepCounters(node.hybridClock);
    const rows: RowPut[] = [];
    for (const { name, object } of page.elements) {
      const left = withoutObsolete((dot) => isObsolete(dot, name) && !isSpared(dot), object, mint);
      if (left !== undefined) rows.push(finalRow(owner.element(name), left));
    }
    const failure = await new Promise((resolve) => replicate(node, rows, { merges: true }, resolve));
    if (failure !== undefined) return this.filter.forget(owner);
    return { examined: page.elements.length, deleted: rows.length, next: page.next };
  }

  /**
   * Returns the header row of a strict key, or undefined if it is not in memory, or has expired but is not yet deleted.
   */
  #decidedRow(owner: Address): ObjectBytes | null | undefined {
    const header = this.node.replica.peek(owner);
    if (!header) return header;
    return normalizedValue(header, this.node.world.clock.nowMs()) === undefined ? Buffer.from(header) : undefined;
  }

  /**
   * Under a full clock, the rows of unknown actors count as obsolete. Their header may still be on a fallback, though.
   */
  async #mayAwaitHandoff(owner: Address, header: ObjectBytes | null): Promise<boolean> {
    if (header === null || isConclusive(header)) return false;
    const keyClock = clockIn(header);
    return (
      keyClock.size >= this.node.clockEntriesMax &&
      (await findMissedHeader(this.node, owner, keyClock)).missed !== 'none'
    );
  }

  /** Reads the key's header row. Returns undefined if the quorum read fails. */
  #read(owner: Address, keyspace: KeyspaceRow): Promise<ObjectBytes | null | undefined> {
    return new Promise((resolve) => {
      const done = (_state: undefined, failure: Failure | undefined, object: ObjectBytes | undefined): void =>
        resolve(failure === undefined ? (object ? Buffer.from(object) : null) : undefined);
      new GetOperation(this.node, owner, undefined, done, keyspace).start();
    });
  }
}

/**
 * Whether the key's row is reliable evidence of a many-row collection's state. A replica with no row, or with a one-row
 * collection, may simply have missed the header.
 */
function isConclusive(header: ObjectBytes | null): boolean {
  return header !== null && !hasKind(header, COLLECTION);
}
