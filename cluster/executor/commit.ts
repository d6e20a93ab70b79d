/**
 * HOT PATH. Commits a batch. `commit-rows.ts` encodes its rows, and `write-path.ts` chooses how they are written.
 *
 * ```
 *   encoding ──> preparing ──> sent ──> applied ──> ended
 * ```
 *
 * - `preparing`: loading rows, converting collections and confirming locks. Most batches skip it.
 * - `sent`: another node may have the rows, so the batch can be rerun only if every witness refuses them.
 * - `applied`: the collections are back in their caches, and the local locks are released.
 */

import assert from 'node:assert/strict';
import type { Failure } from '../failure.js';
import { type BatchContent, NO_EPOCH, unpackSteps } from '../quorum/batches/batch-message.js';
import type { BatchRoute } from '../quorum/batches/batch-route.js';
import { type BatchListener, type BatchRefusal, BatchWrite, type RecordId } from '../quorum/batches/batch-write.js';
import { LargeWrite } from '../quorum/batches/large-write.js';
import { relayRows } from '../quorum/batches/relayed-rows.js';
import { placementOf } from '../quorum/key-placement.js';
import { localOnlyDurability, storeLocally } from '../quorum/local-put.js';
import { mayHaveWritten } from '../quorum/outcome.js';
import { type WriteProgress, writeAll } from '../quorum/write-all.js';
import type { Peer } from '../wire/peer.js';
import type { Batch } from './batch.js';
import { CommitChecks } from './commit-checks.js';
import { CommitRows } from './commit-rows.js';
import { awaitsEarlyWrites } from './early-writes.js';
import type { Job } from './job.js';
import { LeaderSample } from './leader-sample.js';
import { LEADER_GONE } from './locked-key.js';
import type { Slot } from './slot.js';
import { inSteps, Pacer } from './steps.js';
import { keepsLocks, type WritePath, writePathOf } from './write-path.js';

const TOO_SLOW: Failure = { code: 'Overloaded', reason: 'the transaction took too long' };
const UNDECIDED: Failure = { code: 'OutcomeUnknown', reason: 'the replicas became unreachable during the commit' };
const NOT_STORED: Failure = { code: 'StoreFailed', reason: 'an earlier write to this key could not be stored' };

type Done = (failure: Failure | undefined) => void;

export class Commit implements BatchListener {
  #state: 'encoding' | 'preparing' | 'sent' | 'applied' | 'ended' = 'encoding';
  readonly #rows: CommitRows;
  readonly #checks: CommitChecks;
  /** Whether a witness may have accepted the record without responding. */
  #mayBeApplied = false;
  /** Whether remote leaders hold locks that the record itself does not release. */
  #owesUnlocks = false;
  #hasAwaitedWrites = false;
  /** See `keepsLocks`. `#isUnlockDue`: the local replica has its rows. */
  #keepsLocks = false;
  #isUnlockDue = false;

  /**
   * `ended` is called once; unless the failure says otherwise, nothing was written. `unlocked` is called if the next
   * batch on these keys can start before that.
   */
  constructor(
    private readonly batch: Batch,
    jobs: readonly Job[],
    private readonly ended: Done,
    private readonly unlocked: () => void = () => undefined,
  ) {
    this.#rows = new CommitRows(batch, jobs);
    this.#checks = new CommitChecks(batch, jobs);
  }

  start(): void {
    const batch = this.batch;
    const slow: Slot[] = [];
    batch.reportExpiries();
    // A tick's batch has few writes, and its clients expect the commit within the tick.
    if (batch.isLarge && !batch.isInTick) void batch.whileRenewing(this.#encodeInSteps());
    else if (this.#encode(batch.slots.values(), slow)) this.#proceed(slow);
  }

  /** Adds the slots that need `encodeSlowly` to `slow`. Returns false if the commit has been aborted. */
  #encode(slots: Iterable<Slot>, slow: Slot[]): boolean {
    const { batch } = this;
    for (const slot of slots) {
      const result = batch.guard.refusal(batch.slots.size) ?? batch.normalizeStrict(slot) ?? this.#rows.encode(slot);
      if (result === 'slow') slow.push(slot);
      else if (result !== undefined) {
        this.#abort(result);
        return false;
      }
    }
    return true;
  }

  async #encodeInSteps(): Promise<void> {
    const { deps, slots, strict } = this.batch;
    const slow: Slot[] = [];
    const sample = new LeaderSample(deps.quorum);
    for await (const step of inSteps(deps.quorum, slots.values())) {
      sample.add(step);
      if (!this.#encode(step, slow)) return;
      const failure = strict === undefined && !this.#rows.areFew ? this.#rows.pack(0) : undefined;
      if (failure !== undefined) return this.#abort(failure);
    }
    this.batch.sample = sample;
    this.#proceed(slow);
  }

  #proceed(slow: readonly Slot[]): void {
    const batch = this.batch;
    if (slow.length === 0 && batch.remote === undefined && batch.isFresh) this.#write();
    else void this.#prepare(slow, batch.remote !== undefined || slow.some((slot) => !this.#rows.onlyLoads(slot)));
  }

  refused(refusal: BatchRefusal, mayBeApplied: boolean): void {
    const { deps, slots, unverified } = this.batch;
    this.#owesUnlocks = this.#keepsLocks = false;
    this.#mayBeApplied = mayBeApplied;
    if (mayBeApplied) unverified.length = 0;
    // A witness that restarts keeps its rows, but no longer completes the record. With R = 1, no job would read them.
    const readsOne = ({ address }: Slot): boolean => deps.quorum.keyspaces.ofRow(address).r === 1;
    if (mayBeApplied && [...slots.values()].some(readsOne)) deps.quorum.replica.health.noteCommitInDoubt();
    this.#abort(this.#checks.failureOf(refusal));
  }

  store(merge: () => boolean): void {
    this.#rows.mute(true);
    if (merge()) this.#stored();
    else this.#rows.mute(false);
  }

  progressed(progress: WriteProgress): void {
    const { batch } = this;
    const { rows, steps } = this.#rows;
    const isLarge = steps.length > 0;
    this.#apply(progress === 'local' && isLarge ? 'stored' : 'unsure');
    if (progress === 'local') this.#unlock();
    else if (isLarge) void batch.locks.abandon();
    else {
      const own = rows.filter(({ leader }) => leader.peer === undefined);
      batch.locks.unlockAfter(own, this.#mayBeApplied ? 'elsewhere' : progress);
    }
  }

  readonly done: Done = (failure) => {
    assert(this.#state === 'applied', 'a commit ends while it holds collections');
    this.#state = 'ended';
    if (this.#keepsLocks && this.#rows.steps.length === 0)
      this.batch.remote?.announceQuorum(this.batch.remoteLeaders ?? []);
    if (this.#isUnlockDue) this.#unlock();
    const isUndecided = this.#mayBeApplied && failure !== undefined;
    // End this leadership epoch. Each witness then completes or permanently rejects the record before any node leads
    // its keys again.
    if (isUndecided) this.batch.deps.quorum.leaders.stepDown();
    this.ended(this.#checks.end(isUndecided && !mayHaveWritten(failure) ? UNDECIDED : failure));
  };

  settled(stored: readonly Peer[]): void {
    if (!this.#owesUnlocks) return;
    const { deps, leaders, remote } = this.batch;
    const { rows, steps } = this.#rows;
    const holding = [...leaders.values()].filter(({ peer }) => peer !== undefined && !stored.includes(peer));
    remote?.finish(
      holding,
      (leader) => steps.length > 0 || rows.some((row) => row.leader.id === leader.id),
      (peer) =>
        relayRows(
          deps.batches,
          peer,
          steps.length > 0 ? unpackSteps(steps, deps.quorum.routes.partitionCount) : [rows],
        ),
    );
  }

  /** With `mustVerify`, the batch writes something that cannot carry version checks. */
  async #prepare(slow: readonly Slot[], mustVerify: boolean): Promise<void> {
    const batch = this.batch;
    this.#state = 'preparing';
    batch.outlastTick();
    const stale = mustVerify ? await this.#checks.verify() : undefined;
    if (stale !== undefined) return this.#abort(stale);
    const { strict } = batch;
    const pacer = new Pacer(batch.deps.quorum);
    for (const slot of slow) {
      batch.keepAlive();
      if (batch.isLarge) await pacer.pauseIfDue();
      const failure = await this.#rows.encodeSlowly(slot);
      if (failure !== undefined) return this.#abort(failure);
    }
    if (strict !== undefined) return this.#commitStrict();
    // A read-only batch must confirm its locks too, because its reads could otherwise be stale.
    return (await batch.holdsLocks()) && batch.hasSameLeaders ? this.#write() : this.#abort(LEADER_GONE);
  }

  #write(): void {
    const failure = this.#rows.sizeRefusal() ?? this.#rows.spaceRefusal();
    if (failure !== undefined) this.#abort(failure);
    else if (this.#rows.isEmpty) this.#endReads();
    else if (!this.#storeAlone()) this.#follow(writePathOf(this.batch, this.#rows, this.#checks));
  }

  #follow(path: WritePath): void {
    const { deps } = this.batch;
    if ('route' in path && this.#awaitsEarlyWrites()) return;
    switch (path.kind) {
      case 'record':
        this.#sendRecord(path.route, path.content);
        break;
      case 'large record':
        this.#sendLargeRecord(path.route, path.content);
        break;
      case 'no witness':
        assert(!this.#rows.isAtomic || this.#rows.replicaSets().length === 1, 'an atomic commit is not recoverable');
        deps.quorum.paths['batch, W = 1']++;
        this.#put();
        break;
      case 'verify':
        void this.#prepare([], true);
        break;
      case 'no quorum':
        deps.quorum.counters.write_quorum_failures++;
        this.#abort(path.failure);
    }
  }

  /** Ends a batch that writes nothing, once a replica has confirmed what it read. */
  #endReads(): void {
    const batch = this.batch;
    this.#checks.verifyByLeases();
    if (this.#readsRejectedWrites) this.#abort(NOT_STORED);
    else if (batch.unverified.length > 0) {
      batch.outlastTick();
      batch.locks.workingSinceUs = undefined;
      void this.#checks.verify().then((stale) => this.#abort(stale));
    } else if (!awaitsEarlyWrites(batch.deps.quorum, batch.slots.values(), this.done)) this.#abort(undefined);
    else {
      batch.abort();
      this.#state = 'applied';
      this.unlocked();
    }
  }

  /** A retry would otherwise find nothing to do, and acknowledge a write that is only in memory. */
  get #readsRejectedWrites(): boolean {
    const { keyspaces, replica } = this.batch.deps.quorum;
    if (!replica.health.isStoreFailing) return false;
    return [...this.batch.slots.values()].some(
      ({ address }) => keyspaces.ofRow(address).durability !== 'buffer' && replica.health.hasRejectedWrites(address),
    );
  }

  /** Returns whether the commit has been postponed until the writes that it may have read are durable. */
  #awaitsEarlyWrites(): boolean {
    const { deps, slots } = this.batch;
    if (this.#hasAwaitedWrites) return false;
    this.#hasAwaitedWrites = true;
    const resume: Done = (failure) => (failure === undefined ? void this.#prepare([], false) : this.#abort(NOT_STORED));
    if (!awaitsEarlyWrites(deps.quorum, slots.values(), resume)) return false;
    this.#state = 'preparing';
    this.batch.outlastTick();
    return true;
  }

  #sendRecord(route: BatchRoute, content: BatchContent): void {
    const { deps, remote } = this.batch;
    const { paths } = deps.quorum;
    if (remote !== undefined) paths['record, remote locks']++;
    else if (route.sets.length > 1) paths['record, several replica sets']++;
    else paths.record++;
    const record = this.#beginRecord();
    this.batch.locks.workingSinceUs = undefined;
    this.#keepsLocks = keepsLocks(this.batch, this.#rows, route);
    const sent = this.#keepsLocks ? { ...content, keepsLocks: true } : content;
    new BatchWrite(deps.batches, record, route, sent, this).start();
  }

  #sendLargeRecord(route: BatchRoute, { receipts, storage }: BatchContent): void {
    const batch = this.batch;
    const failure = this.#rows.pack(0);
    if (failure !== undefined) {
      this.#abort(failure);
      return;
    }
    const content = { steps: this.#rows.steps, receipts, storage, names: [...batch.slots.keys()] };
    this.#keepsLocks = batch.slots.size > 1 && (batch.remote !== undefined || route.sets.length > 1);
    const write = new LargeWrite(batch.deps.batches, this.#beginRecord(), route, content, {
      refused: (refusal, mayBeApplied) => this.refused(refusal, mayBeApplied),
      failed: (reason) => {
        this.#owesUnlocks = false;
        this.#abort(reason);
      },
      holdsLocks: () => batch.hasSameLeaders,
      storeStep: (write) => {
        this.#rows.mute(true);
        write();
        this.#rows.mute(false);
      },
      progressed: (progress) => this.progressed(progress),
      done: this.done,
      settled: (stored) => this.settled(stored),
    });
    void batch.whileRenewing(write.outcome);
  }

  #beginRecord(): RecordId {
    const { deps, remote, slots } = this.batch;
    const { quorum } = deps;
    const { hybridClock, leaders } = quorum;
    this.#beginSending();
    this.#owesUnlocks = remote !== undefined;
    // A node that is ineligible has no epoch to lose, but may still hold locks at others or lead as a fallback.
    const leadsAsPrimary = ({ address, leader }: Slot): boolean =>
      leader.peer === undefined && placementOf(quorum, address).isPrimary;
    const isFenced = leaders.isInEpoch(leaders.epoch) || [...slots.values()].some(leadsAsPrimary);
    return {
      id: remote?.id ?? hybridClock.next(),
      epoch: isFenced ? leaders.epoch : NO_EPOCH,
      hasRemoteLocks: remote !== undefined,
    };
  }

  #beginSending(): void {
    assert(this.#state === 'encoding' || this.#state === 'preparing', 'a batch is committed twice');
    assert(!this.batch.locks.isEnded, 'a commit has lost its locks');
    this.#state = 'sent';
    this.batch.outlastTick();
  }

  /** Stores the rows if this node is their only replica. Returns false if it is not. */
  #storeAlone(): boolean {
    const { deps, remote, slots } = this.batch;
    const { rows, areFew, isAtomic, storage } = this.#rows;
    const durability = areFew && remote === undefined ? localOnlyDurability(deps.quorum, slots.values()) : undefined;
    if (durability === undefined) return false;
    this.#checks.recordReceipts();
    this.#rows.mute(true);
    const asked = storage === 'separable' && isAtomic ? 'whole' : storage;
    if (storeLocally(deps.quorum, rows, asked, durability, () => this.#stored(), this.done)) return true;
    this.#rows.mute(false);
    return false;
  }

  /** Writes the rows as ordinary puts, starting with the local replica. */
  #put(): void {
    const { quorum } = this.batch.deps;
    this.#checks.recordReceipts();
    this.#beginSending();
    const isQuiet = this.#rows.mute(false);
    let isWithinCall = true;
    writeAll(quorum, this.#rows.rows, this.#rows.isAtomic ? 'led' : 'key', this.done, (progress) => {
      if (progress !== 'local' || !isWithinCall || !isQuiet) return this.progressed(progress);
      this.#apply('quiet');
      this.batch.unlock();
      this.unlocked();
    });
    isWithinCall = false;
  }

  #stored(): void {
    this.#apply(this.#rows.mute(false) ? 'quiet' : 'unsure');
    this.#unlock();
  }

  #unlock(): void {
    this.#isUnlockDue = this.#keepsLocks && this.#state !== 'ended';
    if (this.#isUnlockDue) return;
    this.batch.unlock();
    this.unlocked();
  }

  #apply(local: Parameters<CommitRows['checkIn']>[0]): void {
    assert(this.#state !== 'applied' && this.#state !== 'ended', 'a batch returns its collections twice');
    this.#state = 'applied';
    this.#rows.checkIn(local);
  }

  async #commitStrict(): Promise<void> {
    const { leaders, locks, strict } = this.batch;
    assert(strict !== undefined);
    const oversized = this.#rows.sizeRefusal();
    if (oversized !== undefined) return this.#abort(oversized);
    this.#apply('unsure');
    if (locks.names.length === 0) locks.unlock();
    this.done(await strict.commit([...leaders.values()], this.#rows.rows));
  }

  #abort(failure: Failure | undefined): void {
    const batch = this.batch;
    const { isDrained, rows } = this.#rows;
    if (isDrained || this.#mayBeApplied) {
      // The undo logs are already drained, so rollback is impossible. The next batch must reread these rows.
      for (const slot of batch.slots.values()) {
        slot.oneRow = undefined;
        slot.object = slot.key.object;
      }
      this.#rows.checkIn('unsure');
    }
    if (!this.#mayBeApplied) batch.abort(isDrained);
    else {
      void batch.locks.abandon(rows.flatMap(({ address, leader }) => (leader.peer === undefined ? address : [])));
      batch.remote?.disown([...batch.leaders.values()]);
    }
    this.#state = 'applied';
    if (failure?.code === 'LeaderGone' && batch.isTooSlow) this.done(TOO_SLOW);
    else this.done(failure?.code === 'Unavailable' ? LEADER_GONE : failure);
  }
}
