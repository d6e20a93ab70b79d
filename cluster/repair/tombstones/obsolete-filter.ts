/** Decides which element writes a key's row makes obsolete, and remembers the headers that were already swept. */

import { forgottenBefore, supersededRows } from '../../collections/conversion.js';
import { valueOwningRows } from '../../collections/element-rows.js';
import { newestClientWrite } from '../../collections/row-tombstones.js';
import type { QuorumDependencies } from '../../quorum/dependencies.js';
import type { Address } from '../../ring/address.js';
import { clockIn, type ObjectBytes } from '../../versioning/codec.js';
import { decodeCollection, decodeSeen } from '../../versioning/collection.js';
import { isDeleted } from '../../versioning/deletion-floor.js';
import { COLLECTION, LARGE } from '../../versioning/kinds.js';
import { decodeHeader } from '../../versioning/large-collection.js';
import { historyOf } from '../../versioning/merging/history.js';
import type { Sibling } from '../../versioning/object.js';
import { type Dot, isLive, type VersionVector } from '../../versioning/object.js';
import { awaitsHeader } from '../../versioning/staged-rows.js';
import { SWEEP_PERIOD_MS } from './limits.js';
import { isHeaderOverdue } from './pending-headers.js';
import { SettledKeys } from './settled-keys.js';

interface SweptHeader {
  readonly owner: Address;
  readonly header: Buffer;
  /** The result of `#newestOverdue` when the sweep began. */
  readonly overdue: number;
}

export class ObsoleteFilter {
  /** The header with which each large collection was last swept. An unchanged header needs no new sweep. */
  readonly #sweptHeaders = new Map<string, SweptHeader>();
  readonly #settled: SettledKeys;

  constructor(private readonly node: QuorumDependencies) {
    this.#settled = new SettledKeys(node);
  }

  /**
   * Returns a predicate for the element writes that the header makes obsolete, or undefined if there is nothing to
   * sweep.
   */
  of(
    owner: Address,
    header: ObjectBytes | null,
    hidden: VersionVector,
    isFirst: boolean,
  ): ((dot: Dot, name: string) => boolean) | undefined {
    const { horizon, hybridClock, replica, world } = this.node;
    const nowMs = world.clock.nowMs();
    const isLate = (dot: Dot): boolean => awaitsHeader(hidden, dot) && isHeaderOverdue(this.node, owner, dot);
    const newest = owningValue(this.node, owner, header, nowMs);
    const hidesByClock = newest?.tombstone ? newest.value.length > 0 : newest?.kind === LARGE && isLive(newest, nowMs);
    if (!hidesByClock && !this.#settled.isSettled(owner, header, !isFirst)) return undefined;
    if (newest === undefined) {
      // Rows created by splitting a one-row collection keep their old dots, so only the newest row shows how long the
      // header has been missing.
      const newestRow = newestClientWrite(replica.elements.clock(owner));
      return () => hybridClock.ageMs(newestRow) > SWEEP_PERIOD_MS;
    }
    const { kind, tombstone, value, dot, expiryMs } = newest;
    if (tombstone && value.length > 0) {
      const seen = decodeSeen(value);
      return (written) => isDeleted(seen, written) || isLate(written);
    }
    if (!isLive(newest, nowMs)) {
      // Counters may differ widely from wall-clock time, so get their age from the hybrid clock.
      const expiredForMs = expiryMs === 0 ? Number.POSITIVE_INFINITY : nowMs - expiryMs;
      return (written) =>
        written.counter < dot.counter || hybridClock.wallAgeMs(written.counter) > expiredForMs || isLate(written);
    }
    if (kind === LARGE) {
      const { elements } = replica;
      const overdue = this.#newestOverdue(owner, value);
      // An unchanged header does not hide rows that were written after the last sweep.
      const isTidy = this.wasSwept(owner, value) && !(overdue > 0 && elements.hasHidden(owner));
      if (isFirst && isTidy) return undefined;
      // Record the header only in the first step: one that arrives mid-sweep may hide rows that were already scanned.
      if (isFirst) this.#sweptHeaders.set(owner.name, { owner, header: Buffer.from(value), overdue });
      return (written) => isDeleted(hidden, written) || isLate(written);
    }
    if (header === null || kind !== COLLECTION) return (written) => written.counter < dot.counter || isLate(written);
    // If another node has split this collection into rows, they keep their old dots and may arrive before their header.
    // Age therefore proves nothing here.
    const { clock, elements } = decodeCollection(value);
    const keyClock = clockIn(header);
    const before = forgottenBefore(this.node, owner, keyClock, historyOf(newest)?.born ?? 0);
    const superseded = supersededRows(keyClock, clock, replica.elements.clock(owner), before, horizon.of(owner));
    const names = new Set(elements.map(({ name }) => name));
    return (written, name) => (isDeleted(superseded, written) && !names.has(name)) || isLate(written);
  }

  wasSwept(owner: Address, header: Buffer): boolean {
    const swept = this.#sweptHeaders.get(owner.name);
    // The counts do not show an abandoned version in a row that also has a visible one.
    return swept?.header.equals(header) === true && this.#newestOverdue(owner, header) <= swept.overdue;
  }

  hasSweptHeader(owner: Address): boolean {
    return this.#sweptHeaders.has(owner.name);
  }

  /** Makes the key's next sweep rescan all its rows. Returns undefined, the result of an aborted step. */
  forget(owner: Address): undefined {
    this.#sweptHeaders.delete(owner.name);
    return undefined;
  }

  /** Forgets all keys except those that `isKept` accepts. */
  retain(isKept: (owner: Address) => boolean): void {
    for (const [name, { owner }] of this.#sweptHeaders) if (!isKept(owner)) this.#sweptHeaders.delete(name);
    this.#settled.retain(isKept);
  }

  /** The highest counter of the staged rows whose own header is overdue, or 0. */
  #newestOverdue(owner: Address, header: Buffer): number {
    const { hidden } = decodeHeader(header);
    const dots = Array.from(this.node.replica.elements.clock(owner), ([actor, counter]) => ({ actor, counter }));
    const overdue = dots.filter((dot) => awaitsHeader(hidden, dot) && isHeaderOverdue(this.node, owner, dot));
    return Math.max(0, ...overdue.map(({ counter }) => counter));
  }
}

/** `valueOwningRows` under the rules of the key's keyspace. */
export function owningValue(
  { keyspaces }: Pick<QuorumDependencies, 'keyspaces'>,
  owner: Address,
  header: ObjectBytes | null,
  nowMs: number,
): Sibling | undefined {
  return valueOwningRows(header, nowMs, keyspaces.ofRow(owner).reconcile !== 'newest');
}
