/**
 * HOT PATH. Commits a batch: each changed row is encoded once, as a final object under its leader's actor, and then
 * written.
 *
 * ```
 *   this node leads all keys    one `BatchWrite` if they have the same replicas, otherwise ordinary puts
 *   other nodes lead some       `RemoteLocks.commit`
 *   strict keys                 `StrictTransaction.commit`: prepare, decide, apply
 * ```
 *
 * The write starts synchronously if all rows are in memory and no other node takes part. Converting a collection to
 * many rows, loading rows, or a very large change makes it asynchronous.
 */
import assert from 'node:assert/strict';
import { chunksOf } from '../bytes/chunks.js';
import { clockAfter } from '../collections/data-type.js';
import { hiddenBy } from '../collections/element-rows.js';
import type { Growing } from '../collections/growth.js';
import { Growth } from '../collections/growth.js';
import { keyStateOf, mayHaveRows } from '../collections/key-state.js';
import { KEEPS_CHANGING } from '../collections/large-collections.js';
import { HEADER_REFRESH_MS } from '../collections/limits.js';
import type { DirtyRow, ManyRows } from '../collections/many-rows.js';
import type { Failure } from '../failure.js';
import { sleep } from '../ports/timers.js';
import {
  type BatchListener,
  type BatchRefusal,
  BatchWrite,
  confirmAtReplica,
  hasWitness,
} from '../quorum/batches/batch-write.js';
import { isPrimary, placementOf, unreachableQuorum } from '../quorum/key-placement.js';
import { localOnlyDurability, storeLocally } from '../quorum/local-put.js';
import { beforeWriting, CombinedOutcome, mayHaveWritten } from '../quorum/outcome.js';
import type { FinalRow, WriteProgress } from '../quorum/write-all.js';
import { writeAll } from '../quorum/write-all.js';
import type { Durability } from '../storage/cache/waiters.js';
import { BULK_ROWS_MIN } from '../storage/replica/limits.js';
import { clockIn } from '../versioning/codec.js';
import { collectionClock, elementCount } from '../versioning/collection.js';
import { clockCounter, soleValue } from '../versioning/encoded.js';
import { COUNTERS_PER_MS } from '../versioning/hybrid-clock.js';
import { keyExpiryMs } from '../versioning/key-expiry.js';
import { COLLECTION, LARGE } from '../versioning/kinds.js';
import { FRAME_OVERHEAD_BYTES_MAX, frameBytesMax } from '../wire/limits.js';
import type { Batch } from './batch.js';
import { CommitChecks } from './commit-checks.js';
import type { Job } from './job.js';
import { PREFETCHED_ROWS } from './limits.js';
import { LEADER_GONE } from './locked-key.js';
import type { Slot } from './slot.js';

const TOO_SLOW: Failure = { code: 'Overloaded', reason: 'the transaction took too long' };

type Done = (failure: Failure | undefined) => void;

const UNDECIDED: Failure = { code: 'OutcomeUnknown', reason: 'the replicas became unreachable during the commit' };

export class Commit implements BatchListener {
  readonly #checks: CommitChecks;
  /** Whether a replica may have applied the batch without acknowledging it. */
  #mayBeApplied = false;
  /**
   * Whether the rows need not be written atomically: every job has one key, and no header depends on rows of the batch.
   */
  #isSeparable: boolean;
  readonly #commandCount: number;
  /** The final rows, each with the leader of its key. */
  readonly #rows: (FinalRow & Pick<Slot, 'leader'>)[] = [];
  /** The changed element rows of each many-row collection, which already treats them as written. */
  readonly #dirty = new Map<Slot, readonly DirtyRow[]>();
  /** Whether too many rows changed to track individually, so that the collections must be reloaded. */
  #isTooLarge = false;

  /**
   * `ended` is called once; unless the failure says otherwise,
   * nothing was written. `unlocked` is called if the next batch on these keys can start before that.
   */
  constructor(
    private readonly batch: Batch,
    jobs: readonly Job[],
    private readonly ended: Done,
    private readonly unlocked: () => void = () => undefined,
  ) {
    this.#isSeparable = jobs.every(({ address }) => address !== undefined);
    this.#commandCount = jobs.reduce((sum, { commandCount }) => sum + commandCount, 0);
    this.#checks = new CommitChecks(batch, jobs);
  }

  start(): void {
    const batch = this.batch;
    const { quorum } = batch.deps;
    const slow: Slot[] = [];
    for (const slot of batch.slots.values()) {
      const result = batch.normalizeStrict(slot) ?? this.#encode(slot);
      if (result === 'slow') slow.push(slot);
      else if (result !== undefined) {
        this.#abort(result);
        return;
      }
    }
    // A leader without disk space keeps its locks while the other replicas store the rows.
    const isDiskFull =
      quorum.replica.isDiskShort && [...batch.slots.values()].some(({ address }) => placementOf(quorum, address).n > 1);
    if (isDiskFull) batch.beginRemote();
    if (slow.length === 0 && batch.remote === undefined && batch.isFresh) {
      this.#write();
      return;
    }
    batch.outlastTick();
    void this.#finish(slow);
  }

  async #finish(slow: readonly Slot[]): Promise<void> {
    const batch = this.batch;
    // Verify first, because conversions to many rows and commits at other leaders carry no version checks. Merely
    // loading rows writes nothing.
    if (batch.unverified.length > 0 && (batch.remote !== undefined || slow.some((slot) => !this.#dirty.has(slot)))) {
      const stale = await this.#checks.verify();
      if (stale !== undefined) return this.#abort(stale);
    }
    for (const slot of slow) {
      const { manyRows } = slot;
      const isStepwise = slot.isManyRows && manyRows !== undefined && manyRows.log.length > 0;
      if (isStepwise && batch.slots.size === 1 && this.#isSeparable && batch.remote === undefined) {
        return this.#writeInSteps(slot, manyRows);
      }
      const failure = await (slot.isManyRows && manyRows !== undefined
        ? this.#encodeSlowly(slot, manyRows)
        : this.#grow(slot));
      if (failure !== undefined) return this.#abort(failure);
    }
    if (batch.remote !== undefined && this.#rows.length > 0 && this.#checks.arePending) {
      const unannounced = await this.#checks.announce();
      if (unannounced !== undefined) return this.#abort(unannounced);
    }
    // A read-only batch must confirm its locks too, because its reads could otherwise be stale.
    if (batch.strict === undefined && !(await batch.holdsLocks())) return this.#abort(LEADER_GONE);
    const { remote, strict } = batch;
    if (remote === undefined) return this.#write();
    const refusal = this.#refusal(strict === undefined);
    if (refusal !== undefined || (this.#rows.length === 0 && strict === undefined)) return this.#abort(refusal);
    this.#checkIn(false);
    const leaders = [...batch.leaders.values()];
    if (batch.locks.names.length === 0 && strict !== undefined) batch.locks.unlock();
    if (strict !== undefined) return this.done(await strict.commit(leaders, this.#rows));
    const parts = leaders.map((leader) => ({
      leader,
      rows: this.#rows.filter((row) => row.leader.id === leader.id),
    }));
    this.done(await remote.commit(parts));
  }

  /** Writes a batch whose keys are all led by this node. */
  #write(): void {
    const batch = this.batch;
    const { batches, quorum } = batch.deps;
    const first = this.#rows.at(0) ?? batch.unverified.at(0);
    const isReplicated = first !== undefined && batches.isEnabled() && hasWitness(quorum, first.address);
    const storage = this.#isBulk ? 'bulk' : this.#isSeparable ? 'separable' : 'whole';
    const content = isReplicated ? this.#checks.contentWith(this.#rows, storage) : undefined;
    const route = content && batches.routeOf(content);
    if (content !== undefined && route?.peers.every((peer) => this.#checks.isWitness(peer)) === true) {
      batch.outlastTick();
      batch.locks.workingSinceUs = undefined;
      if (this.#rows.length > 0) new BatchWrite(batches, route, content, this).start();
      else
        void confirmAtReplica(batches, route, content).then((refusal) => this.#abort(this.#checks.failureOf(refusal)));
    } else if (first !== undefined && this.#checks.arePending) void this.#putAfterChecks();
    else this.#put();
  }

  refused(refusal: BatchRefusal, mayBeApplied: boolean): void {
    this.#mayBeApplied = mayBeApplied;
    // The batch can no longer be rolled back, and no primary is left to verify it.
    if (mayBeApplied) this.batch.unverified.length = 0;
    if (refusal === 'declined' && this.batch.unverified.length === 0) void this.#putAfterChecks();
    else this.#abort(this.#checks.failureOf(refusal));
  }

  store(merge: () => boolean): void {
    this.#mute(true);
    if (merge()) this.#stored();
    else this.#mute(false);
  }

  progressed(progress: WriteProgress, isQuiet = false): void {
    this.#checkIn(progress === 'local' && isQuiet);
    this.batch.locks.unlockAfter(this.#rows, progress === 'nowhere' && this.#mayBeApplied ? 'elsewhere' : progress);
    if (progress === 'local') this.unlocked();
  }

  readonly done: Done = (failure) => {
    const isUndecided = this.#mayBeApplied && failure !== undefined;
    // End this leadership epoch. Each replica then completes or permanently rejects the batch before any node leads its
    // keys again.
    if (isUndecided) this.batch.deps.quorum.leaders.stepDown();
    this.ended(this.#checks.end(isUndecided && !mayHaveWritten(failure) ? UNDECIDED : failure));
  };

  /** Whether to use a bulk write, so that one command's many rows do not push other keys out of memory. */
  get #isBulk(): boolean {
    return this.#isSeparable && this.#rows.length >= this.#commandCount * BULK_ROWS_MIN;
  }

  async #putAfterChecks(): Promise<void> {
    this.batch.outlastTick();
    const failure =
      (await this.#checks.verify()) ?? (this.#rows.length > 0 ? await this.#checks.announce() : undefined);
    if (failure === undefined && (await this.batch.holdsLocks())) this.#put();
    else this.#abort(failure ?? LEADER_GONE);
  }

  /** Writes the rows as ordinary puts, starting with the local replica. */
  #put(): void {
    const { deps } = this.batch;
    const rows = this.#rows;
    const alone = this.#isBulk ? undefined : localOnlyDurability(deps.quorum, this.batch.slots.values());
    const refusal = this.#refusal(!this.#isSeparable && alone === undefined);
    if (refusal !== undefined || rows.length === 0) {
      this.#abort(refusal);
      return;
    }
    if (alone !== undefined && this.#storeUnreplicated(alone)) return;
    const quiet = [...this.#dirty.keys()].every(({ manyRows }) => manyRows?.changed.size === 0);
    this.batch.outlastTick();
    let isWithinCall = true;
    writeAll(deps.quorum, rows, this.#isSeparable ? 'key' : 'led', this.done, (progress) =>
      this.progressed(progress, isWithinCall && quiet),
    );
    isWithinCall = false;
  }

  #stored(): void {
    this.#checkIn(this.#mute(false));
    this.batch.unlock();
    this.unlocked();
  }

  /** Stores the rows when this node is their only replica. Returns false if nothing was written. */
  #storeUnreplicated(durability: Durability): boolean {
    const stored = (): void => this.#stored();
    this.#mute(true);
    if (storeLocally(this.batch.deps.quorum, this.#rows, !this.#isSeparable, durability, stored, this.done))
      return true;
    this.#mute(false);
    return false;
  }

  /** Keeps the batch's own rows from being reported as changes. Returns whether there are no other changes. */
  #mute(isMuted: boolean): boolean {
    let isQuiet = true;
    for (const { manyRows } of this.#dirty.keys()) {
      if (manyRows !== undefined) manyRows.changed.isMuted = isMuted;
      isQuiet &&= manyRows?.changed.size === 0;
    }
    return isQuiet;
  }

  /**
   * Writes the changes of one very large command in chunks. Once the first chunk is written, the command can no longer
   * be aborted.
   */
  async #writeInSteps(slot: Slot, rows: ManyRows): Promise<void> {
    const batch = this.batch;
    const { quorum } = batch.deps;
    const unannounced = await this.#checks.announce();
    if (unannounced !== undefined || !(await batch.holdsLocks())) return this.#abort(unannounced ?? LEADER_GONE);
    const outcome = new CombinedOutcome();
    const writes: Promise<void>[] = [];
    let failure = this.#encodeHeader(slot);
    let [isIntact, isStored] = [true, true];
    for (const chunk of chunksOf(rows.log.drain(), this.batch.deps.quorum.thresholds.writeRowsPerStep)) {
      const dirty = rows.dirtyRows(new Map(chunk));
      failure ??= await this.#encodeLoaded(slot, rows, dirty, writes.length === 0);
      if (failure !== undefined) break;
      const step = this.#rows.splice(0);
      isIntact &&= rows.changed.size === 0;
      const progress = new Promise<WriteProgress>((progressed) => {
        const written = new Promise<Failure | undefined>((resolve) =>
          writeAll(quorum, step, 'key', resolve, progressed),
        );
        writes.push(written.then((failed) => outcome.add(failed)));
      });
      if ((await progress) !== 'local') isStored = false;
      rows.changed.clear();
      await sleep(quorum.world.timers, 0);
    }
    if (failure !== undefined) outcome.add(failure);
    batch.checkIn(() => isIntact && isStored && failure === undefined);
    if (isStored) batch.unlock();
    else await batch.locks.abandon();
    await Promise.all(writes);
    this.done(outcome.failure);
  }

  /** Encodes a slot's rows and adds them to the commit. Returns 'slow' if that needs I/O or would take long. */
  #encode(slot: Slot): Failure | 'slow' | undefined {
    const { key, manyRows } = slot;
    // The jobs that used this key ran before the database was flushed, so their writes are discarded too.
    if (slot.isFlushed) {
      slot.oneRow = undefined;
      return undefined;
    }
    const { commands, oneRowElementsMax } = this.batch.deps.large.options;
    if (slot.commitsSlowly(oneRowElementsMax)) return 'slow';
    if (manyRows !== undefined && manyRows.log.length > 0 && slot.isManyRows) {
      const dirty = manyRows.dirtyRows(manyRows.log.drain());
      this.#dirty.set(slot, dirty);
      const result = this.#encodeRows(slot, manyRows, dirty, true);
      return result ?? this.#encodeHeader(slot);
    }

    const object = slot.current();
    if (object === key.object || object === null) return undefined;
    if ('code' in object) return object;
    const value = commands && soleValue(object, COLLECTION);
    if (
      value &&
      (value.length > this.batch.deps.quorum.thresholds.smallBytesMax || elementCount(value) > oneRowElementsMax)
    )
      return 'slow';
    slot.object = object;
    this.#rows.push({ address: slot.address, object, leader: slot.leader });
    return undefined;
  }

  /**
   * With `checks`, fails if another node has written one of the rows since the job read it. Returns 'slow', without
   * adding any row, if a row must be loaded first.
   */
  #encodeRows(slot: Slot, rows: ManyRows, dirty: readonly DirtyRow[], checks: boolean): Failure | 'slow' | undefined {
    const { changed, source } = rows;
    if (checks && changed.size > 0 && dirty.some(({ name }) => changed.has(name))) return KEEPS_CHANGING;
    const before = this.#rows.length;
    const { counter: fresh } = slot.nextDot();
    for (let at = 0; at < dirty.length; at++) {
      if (at % PREFETCHED_ROWS === 0 && dirty.length - at >= PREFETCHED_ROWS / 8)
        this.#prefetch(dirty.slice(at, at + PREFETCHED_ROWS));
      const { address, written, counter } = dirty[at];
      const stored = source.peek(address);
      const object = stored === undefined ? undefined : slot.successor(stored, undefined, [written], counter ?? fresh);
      if (object === undefined || 'code' in object) {
        this.#rows.length = before;
        return object ?? 'slow';
      }
      this.#rows.push({ address, object, leader: slot.leader });
    }
    return undefined;
  }

  #prefetch(dirty: readonly DirtyRow[]): void {
    const { prefetcher } = this.batch.deps.quorum.replica;
    for (const { address } of dirty) prefetcher.expectRow(address);
    prefetcher.fetch();
  }

  async #encodeLoaded(
    slot: Slot,
    rows: ManyRows,
    dirty: readonly DirtyRow[],
    checks: boolean,
  ): Promise<Failure | undefined> {
    for (;;) {
      const result = this.#encodeRows(slot, rows, dirty, checks);
      if (result !== 'slow') return result;
      const failure = await rows.source.load(dirty.map(({ address }) => address));
      if (failure !== undefined) return beforeWriting(failure);
    }
  }

  async #encodeSlowly(slot: Slot, rows: ManyRows): Promise<Failure | undefined> {
    const drained = this.#dirty.get(slot);
    if (drained !== undefined) return (await this.#encodeLoaded(slot, rows, drained, true)) ?? this.#encodeHeader(slot);
    this.#isTooLarge = true;
    for (const chunk of chunksOf(rows.log.drain(), this.batch.deps.quorum.thresholds.writeRowsPerStep)) {
      const failure = await this.#encodeLoaded(slot, rows, rows.dirtyRows(new Map(chunk)), true);
      if (failure !== undefined) return failure;
      this.batch.keepAlive();
      await sleep(this.batch.deps.quorum.world.timers, 0);
    }
    return this.#encodeHeader(slot);
  }

  /**
   * An actor rewrites the header once a second while it writes rows. A concurrent deletion that has not seen these rows then becomes a
   * sibling of the header, instead of replacing it.
   */
  #encodeHeader(slot: Slot): Failure | undefined {
    const { object, held } = slot;
    assert(object !== null && held.newest !== undefined, 'rows are written without a header');
    const sinceCounter = slot.nextDot().counter - clockCounter(object, slot.key.actor);
    // With links, every commit rewrites the header, because any deletion at another site may be concurrent.
    if (slot.siteId !== undefined || sinceCounter > HEADER_REFRESH_MS * COUNTERS_PER_MS) {
      const { expiryMs, value } = held.newest;
      const failure = this.batch.replace(slot, { tombstone: false, kind: LARGE, expiryMs, value });
      if (failure !== undefined) return failure;
    }
    if (slot.object === slot.key.object || slot.object === null) return undefined;
    // Replicas take the rows as a bulk write only if the header comes before them.
    this.#rows.unshift({ address: slot.address, object: slot.object, leader: slot.leader });
    return undefined;
  }

  /** Writes the rows of a collection that has outgrown one row, and adds its header. */
  async #grow(slot: Slot): Promise<Failure | undefined> {
    const batch = this.batch;
    const { large, quorum, reader } = batch.deps;
    const { address, key, object } = slot;
    const unreachable = batch.strict === undefined ? unreachableQuorum(quorum, address) : undefined;
    if (unreachable !== undefined || !(await batch.holdsLocks())) return unreachable ?? LEADER_GONE;
    const live = slot.oneRow ?? large.decode(slot.held, slot);
    const { held, type } = live;
    assert(type.name !== undefined, 'only collections can be converted to many rows');
    const before = keyStateOf(quorum, address, key.object, slot.nowMs).newest;
    // Strict keys get new dots: their replicas store only committed values, and have no concurrent writes to merge.
    const keepsDots = batch.strict === undefined && before?.kind === COLLECTION;
    const source = slot.leaderRows ?? large.localRows(address);
    const growth = new Growth(quorum, source, batch.strict?.stagedRows(address) ?? source, () => batch.keepAlive());
    const isAtomic = batch.remote === undefined && isPrimary(quorum, address) && hasWitness(quorum, address);
    const growing: Growing = {
      address,
      type: type.name,
      clock: clockAfter(held, slot.nextDot()),
      committed: keepsDots ? collectionClock(before.value) : new Map(),
      keyClock: object === null ? new Map() : clockIn(object),
      hiddenBefore: hiddenBy(key.object, slot.nowMs) ?? new Map(),
      elements: () => live.each(),
      deferred: live.deferred ?? [],
      rowsWithHeaderMax: isAtomic ? quorum.thresholds.groupRowsMax - this.#rows.length - 1 : 0,
    };
    const grown = await growth.grow(growing, slot.nextDot());
    if ('code' in grown || slot.isFlushed) return 'code' in grown ? grown : undefined;
    const expiryMs = held.newest === undefined ? 0 : keyExpiryMs(held.newest);
    const failure = batch.replace(slot, {
      tombstone: false,
      kind: LARGE,
      expiryMs,
      value: reader.encodeHeader(grown.header),
    });
    if (failure !== undefined || slot.object === null) return failure;
    if (grown.rowNames !== undefined && source.isLocal) large.recordGrown(address, grown.rowNames);
    if (slot.remoteLeader === undefined) large.sync.markSynced(address);
    if (isAtomic && grown.rows.length > 0) this.#isSeparable = false;
    for (const row of grown.rows) this.#rows.push({ ...row, leader: slot.leader });
    this.#rows.push({ address, object: slot.object, leader: slot.leader });
    return undefined;
  }

  /**
   * Returns the reason why the batch must not start writing, if any. `checksQuorum` requires a reachable quorum for
   * every row, to avoid a partial commit.
   */
  #refusal(checksQuorum: boolean): Failure | undefined {
    const { quorum, valueBytesMax } = this.batch.deps;
    const bytesMax = frameBytesMax(valueBytesMax) - FRAME_OVERHEAD_BYTES_MAX;
    for (const { address, object } of this.#rows) {
      if (address.key.length + object.length > bytesMax) {
        const reason = `it would write ${object.length} bytes in place of another value, and ${bytesMax} are possible: delete that first`;
        return { code: 'Refused', reason };
      }
      const unreachable = checksQuorum ? unreachableQuorum(quorum, address) : undefined;
      if (unreachable !== undefined) return unreachable;
    }
    return undefined;
  }

  /** `isStored`: the local replica has just stored the rows, with no other write in between. */
  #checkIn(isStored: boolean): void {
    const { large } = this.batch.deps;
    for (const { address, key, object } of this.batch.slots.values()) {
      if (key.object === null || key.object === object || !mayHaveRows(key.object)) continue;
      if (object !== null && !mayHaveRows(object)) large.pendingSweeps.set(address.name, address);
    }
    this.batch.checkIn((slot, rows) => {
      const dirty = this.#dirty.get(slot);
      // Mark rows that were not stored as changed, so that the next batch rereads them.
      if (!isStored) for (const { name } of dirty ?? []) rows.changed.add(name);
      else if (dirty !== undefined && rows.changed.size > 0) rows.changed.clear();
      return !this.#isTooLarge;
    });
  }

  #abort(failure: Failure | undefined): void {
    const isDrained = this.#isTooLarge || this.#dirty.size > 0;
    if (isDrained || this.#mayBeApplied) {
      // The undo logs are already drained, so rollback is impossible. The next batch must reread these rows.
      for (const slot of this.batch.slots.values()) {
        slot.oneRow = undefined;
        slot.object = slot.key.object;
      }
      this.#checkIn(false);
    }
    if (this.#mayBeApplied) this.batch.locks.unlockAfter(this.#rows, 'elsewhere');
    else this.batch.abort(isDrained);
    if (failure === LEADER_GONE && this.batch.isTooSlow) this.done(TOO_SLOW);
    else this.done(failure?.code === 'Unavailable' ? LEADER_GONE : failure);
  }
}
