/** Deletes the expired fields of large hashes, and the hashes that have no others. */

import { Passes } from '../../background/passes.js';
import type { Pause } from '../../background/pause.js';
import { addTo } from '../../bytes/add-to.js';
import { hiddenBy } from '../../collections/element-rows.js';
import { GROWTH_ROWS_PER_STEP } from '../../collections/limits.js';
import { seenPart } from '../../collections/pending-rows.js';
import { expiredField } from '../../collections/row-tombstones.js';
import type { QuorumDependencies } from '../../quorum/dependencies.js';
import { replicate } from '../../quorum/replicate.js';
import type { RowPut } from '../../quorum/row-put.js';
import type { Address } from '../../ring/address.js';
import { decodeObject } from '../../versioning/codec.js';
import type { VersionVector } from '../../versioning/object.js';
import { HashDeadlines } from './hash-deadlines.js';
import { DELETED_POLL_MS } from './limits.js';
import type { SweepPool } from './sweep-pace.js';
import { LOAD_ONLY, type SweepSteps } from './sweep-steps.js';

const NOTHING: VersionVector = new Map();

export class FieldSweep {
  readonly #deadlines = new HashDeadlines();
  readonly #fieldPasses: Passes;
  readonly #hashPasses: Passes;

  constructor(
    private readonly node: QuorumDependencies,
    private readonly steps: SweepSteps,
    private readonly pause: Pause,
  ) {
    this.#fieldPasses = new Passes(pause);
    this.#hashPasses = new Passes(pause);
    node.replica.expired.onExpiringField = (owner, ms) => this.#deadlines.note(owner, ms, node.world.clock.nowMs());
  }

  /** Resolves after one pass of both loops. */
  async expireNow(): Promise<void> {
    await this.#fieldPasses.request();
    await this.#hashPasses.request();
  }

  /**
   * Deletes expired elements through the leader. If each replica dropped them independently, replicas would disagree on
   * the collection's contents.
   */
  async sweepExpired(pool: SweepPool): Promise<void> {
    const { expired } = this.node.replica;
    while (await this.#fieldPasses.sleep(DELETED_POLL_MS)) {
      // The pool would skip a hash that an earlier pass is still sweeping.
      if (this.#fieldPasses.isAwaited) await pool.whenBelow(1);
      const byOwner = new Map<string, Address[]>();
      for (const element of expired.takeElements()) {
        const { owner } = element;
        addTo(byOwner, owner.name, element);
      }
      for (const [name, elements] of byOwner) await pool.add(name, () => this.#sweepFields(elements));
      if (this.#fieldPasses.isAwaited) await pool.whenBelow(1);
    }
  }

  /**
   * Deletes the hashes whose last field has expired. Deleting their rows first would take long, because it is
   * throttled.
   */
  async sweepDueHashes(): Promise<void> {
    const { replica, world } = this.node;
    while (await this.#hashPasses.sleep(DELETED_POLL_MS)) {
      for (const { owner, fields } of this.#deadlines.takeDue(world.clock.nowMs())) {
        if (this.pause.isStopped) return;
        // A hash is loaded only if all its fields may have a TTL. The writes that set them then pay for the load.
        const mayBeEmpty = fields >= (replica.elements.knownSummary(owner)?.count ?? Number.POSITIVE_INFINITY);
        if (mayBeEmpty && this.steps.isLeader(owner)) await this.steps.deleteIfEmpty(owner, LOAD_ONLY);
      }
    }
  }

  async #sweepFields(elements: readonly Address[]): Promise<void> {
    const [{ owner }] = elements;
    for (let at = 0; at < elements.length && this.steps.isLeader(owner); at += GROWTH_ROWS_PER_STEP) {
      const batch = elements.slice(at, at + GROWTH_ROWS_PER_STEP);
      const deleted = await this.steps.step(owner, batch.length, () => this.#deleteExpired(batch));
      if (this.pause.isStopped || !(await this.steps.pace.pay('expiry', batch.length, deleted ?? 0))) return;
    }
    const isEmptied = this.node.replica.elements.knownSummary(owner)?.count === 0;
    if (isEmptied && this.steps.isLeader(owner)) await this.steps.deleteIfEmpty(owner);
  }

  /** Returns the number of deleted rows. */
  async #deleteExpired(elements: readonly Address[]): Promise<number> {
    const { horizon, replica, world } = this.node;
    const [{ owner }] = elements;
    // The TTL of a field also ends its versions in a small sibling, so it must be kept for as long as that is.
    const isOnlyVersion = this.steps.locks.strict.covers(owner) || (await this.steps.locks.reader.consolidate(owner));
    const renewable = isOnlyVersion ? replica.expiry.renewable(elements[0]) : 0;
    const nowMs = world.clock.nowMs();
    const hidden = hiddenBy(replica.peek(owner) ?? null, nowMs) ?? NOTHING;
    const sparesPending = hidden !== NOTHING || horizon.mayConflict(owner);
    const rows = elements.flatMap((address): RowPut[] => {
      const stored = replica.peek(address) ?? null;
      const object = sparesPending ? seenPart(stored, hidden).row : stored;
      const written = object && expiredField(object, hidden, nowMs, renewable);
      // The context covers only the expired version, so concurrent writes survive.
      return object && written ? [{ address, context: decodeObject(object).clock, written: [written] }] : [];
    });
    if (rows.length === 0) return 0;
    const failure = await new Promise((resolve) => replicate(this.node, rows, {}, resolve));
    return failure === undefined ? rows.length : 0;
  }
}
