/**
 * HOT PATH. One run of a job, and the job's only access to data. All calls are synchronous, and writes stay in the
 * batch until the commit.
 *
 * Accessing an unlocked key is a *miss*. The job continues with an assumed value, so that one run finds all missing
 * keys. If no value can be assumed, the run is *stuck*: the job should stop, and is rerun once the batch has the
 * missing data.
 */

import assert from 'node:assert/strict';
import type { CommandRequest, KeyCommand, Need, Work } from '../collections/key-command.js';
import { runToCompletion } from '../collections/key-command.js';
import { OneRow } from '../collections/one-row.js';
import { KEEPS_CHANGING } from '../collections/row-source.js';
import type { Failure } from '../failure.js';
import { COST_MS, expectWork, isLongWork } from '../ports/long-work.js';
import type { ReadDone } from '../quorum/get.js';
import { isPairEnough, placementOf, unreachableQuorum } from '../quorum/key-placement.js';
import { beforeWriting, isDiskFull } from '../quorum/outcome.js';
import type { Address } from '../ring/address.js';
import { tryFastIncrement } from '../updates/increment.js';
import { isBlind } from '../updates/set.js';
import type { Update } from '../updates/update.js';
import { applyRetry, applyUpdate } from '../updates/update.js';
import type { UpdateOutcome } from '../updates/update-kind.js';
import { unchanged } from '../updates/update-kind.js';
import { startTtl, type Written } from '../versioning/codec.js';
import type { CollectionType } from '../versioning/collection.js';
import { keyExpiryMs } from '../versioning/key-expiry.js';
import { COLLECTION } from '../versioning/kinds.js';
import type { VersionVector } from '../versioning/object.js';
import type { KeyPrefetcher } from '../wire/messages.js';
import type { Batch } from './batch.js';
import { isOnlyHeader, mayBeEmpty } from './empty-collections.js';
import type {
  ClientPut,
  CommandDone,
  Keys,
  ModifyDone,
  OpenKey,
  PutsDone,
  TransactionBody,
  WriteDone,
  WrittenKey,
} from './keys.js';
import { GRACE_MS_PER_KEY, GUESSED_RANKS_MAX, OUTDATED_RUNS_MAX } from './limits.js';
import { lockKeys } from './lock-steps.js';
import { toRead, type WantedKey } from './locked-key.js';
import { hasAllRows, mayRemove, NEEDS_ANY, openManyRows, openOneRow } from './open-value.js';
import { type CommandRun, runCommand } from './run-command.js';
import type { Slot } from './slot.js';

/** No client sees this, because the job runs again. */
const STUCK: Failure = { code: 'Refused', reason: 'the transaction has not locked this key' };
const NO_COMMANDS: Failure = { code: 'Refused', reason: 'this node runs no commands on keys' };
const PREVIOUS_UNKNOWN: Failure = {
  code: 'OutcomeUnknown',
  reason: 'the coordinator became unreachable, and its update can not be distinguished from the previous value',
};
const NEEDS_ALL: Need = { kind: 'all' };
const NO_KEYS: readonly Address[] = [];

interface TxJob {
  readonly address: Address | undefined;
  readonly outdatedRuns: number;
  readonly state: 'waiting' | 'run' | 'ended';
  hasWritten: boolean;
}

export class Tx implements Keys, CommandRun {
  /** The keys that this run used without a lock, or for which it needs more elements. */
  missing = NO_KEYS;
  /** The parts of many-row collections that must be loaded for a rerun. */
  needs: Map<Slot, Need[]> | undefined;
  isStuck = false;
  /** Why the job cannot run in this batch. */
  failure: Failure | undefined;
  /** Whether the job is long-running and must be rerun in its own batch. */
  needsOwnBatch = false;
  /** What the job must await before that rerun. */
  fetch: (() => Promise<unknown>) | undefined;
  /** Whether `failure` comes from the batch's `SizeGuard`. */
  isTooLarge = false;
  /** How often the run may still call `fetchMissing`, and the keys that it has locked in that way. */
  waitsLeft = 0;
  awaited: Address[] | undefined;
  /** Why `fetchMissing` failed. After a failed load, the batch must be aborted. */
  isLockedOut = false;
  loadFailure: Failure | undefined;
  #waitedMs = 0;
  hasEnded = false;
  onEnd: (() => void) | undefined;
  /** The slot of the most recently accessed key. */
  lastSlot: Slot | undefined;
  /** The slots that a program has accessed, or that of a single-key command on a many-row collection. */
  readonly used: Slot[] = [];
  readonly runsOf: object;
  readonly batch: Batch;
  readonly isSingleKey: boolean;
  readonly #isAlone: boolean;
  readonly #nowMs: number;
  /** How many of the batch's first keys cannot make the run outdated. Their reads wait for it anyway. */
  readonly #exemptCount: number;
  readonly #storedDatabases: readonly number[];
  /** The state of the databases in which none of the used keys was flushed. */
  #databasesStamp: number;
  #missed: Map<string, Address> | undefined;
  /**
   * Identifies the blocks of a score index on which the run is stuck, and those of the commands that it has skipped.
   */
  #lackedBlocks: string | undefined;
  #skipped: Set<string> | undefined;

  /** `isAlone` is true if no job on other keys is waiting for this job. */
  constructor(
    batch: Batch,
    private readonly job: TxJob,
    isAlone: boolean,
  ) {
    this.runsOf = job;
    this.batch = batch;
    this.isSingleKey = job.address !== undefined;
    this.#isAlone = isAlone;
    this.#nowMs = batch.clock.nowMs();
    this.#exemptCount = job.outdatedRuns < OUTDATED_RUNS_MAX ? 0 : batch.slots.size;
    this.#storedDatabases = batch.deps.databases.storedNumbers;
    this.#databasesStamp = batch.deps.databases.stamp;
  }

  /** Whether the run is valid without further locks or loads. */
  get isClean(): boolean {
    return this.missing.length === 0 && !this.isStuck;
  }

  /** Whether the run saw a key or field that had expired by the time its last key was locked. It must then be repeated. */
  get isOutdated(): boolean {
    const { clock, slots } = this.batch;
    if (this.#exemptCount === 0) return clock.hasExpiredSince(this.#nowMs, this.used);
    const late = new Set([...slots.keys()].slice(this.#exemptCount));
    return clock.hasExpiredSince(
      this.#nowMs,
      this.used.filter(({ address }) => late.has(address.name)),
    );
  }

  end(): void {
    if (this.fetch !== undefined) this.rerunAfter(this.fetch);
    this.hasEnded = true;
    this.onEnd?.();
  }

  abortRun(failure?: Failure): undefined {
    this.failure ??= failure;
    this.isStuck = true;
    return undefined;
  }

  requireOwnBatch(): boolean {
    if (this.#isAlone) this.batch.keepAlive();
    else this.isStuck = this.needsOwnBatch = true;
    return this.#isAlone;
  }

  rerunAfter(fetch: () => Promise<unknown>, finishesRun = false): void {
    if (this.isStuck) return;
    this.fetch = fetch;
    if (!finishesRun) this.isStuck = this.needsOwnBatch = true;
  }

  /**
   * Lets a stuck run continue if its command only lacks blocks of a score index, so that one rerun serves the later
   * commands too. The run stays invalid. A repeated need ends it, because its blocks would be read again and again.
   */
  skipCommand(): boolean {
    const blocks = this.#lackedBlocks;
    if (blocks === undefined || this.#skipped?.has(blocks) === true) return false;
    this.#skipped = (this.#skipped ?? new Set<string>()).add(blocks);
    this.isStuck = false;
    return true;
  }

  get mayWait(): boolean {
    return this.waitsLeft > 0 && this.isClean;
  }

  get graceMs(): number {
    return (this.batch.slots.size + this.missing.length) * GRACE_MS_PER_KEY + this.#waitedMs;
  }

  async fetchMissing(): Promise<boolean> {
    const { batch } = this;
    const { paths, world } = batch.deps.quorum;
    this.isStuck = true;
    if (this.failure !== undefined || this.needsOwnBatch) return false;
    paths['script waited for a key']++;
    const startedUs = world.clock.monotonicUs();
    const unlocked = this.missing.filter(({ name }) => !batch.slots.has(name));
    batch.clearAssumptions();
    this.isLockedOut = (await lockKeys(batch, unlocked.map(toRead), 'try')) !== undefined;
    if (this.isLockedOut) return false;
    this.loadFailure = this.needs && (await batch.load(this.needs));
    if (this.loadFailure !== undefined) return false;
    this.awaited ??= [];
    for (const address of unlocked) this.awaited.push(address);
    this.waitsLeft--;
    this.#waitedMs += (world.clock.monotonicUs() - startedUs) / 1000;
    [this.missing, this.isStuck] = [NO_KEYS, false];
    this.needs = this.#missed = this.lastSlot = undefined;
    return true;
  }

  /** Calls `resume` after other requests have run. */
  afterPause(resume: () => void): void {
    this.batch.deps.quorum.world.timers.endOfTick(resume);
  }

  savepoint(): () => void {
    const { savepoint } = this.batch;
    return () => this.batch.rollback(savepoint);
  }

  get prefetcher(): KeyPrefetcher {
    return this.batch.deps.quorum.replica.prefetcher;
  }

  nowMs(): number {
    return this.#nowMs;
  }

  storedDatabase(number: number): number {
    return this.#storedDatabases[number] ?? number;
  }

  addressOf(db: number, key: Buffer): Address {
    return this.batch.deps.quorum.routes.partitioner.intern(db, key);
  }

  get<T>(address: Address, state: T, done: ReadDone<T>): void {
    const slot = this.#slot(address);
    const object = slot === undefined ? STUCK : slot.current();
    if (object !== null && 'code' in object) done(state, object, undefined);
    else done(state, undefined, object ?? undefined);
  }

  getMany(addresses: readonly Address[], done: ReadDone<number>): void {
    for (const [index, address] of addresses.entries()) this.get(address, index, done);
  }

  put<T>(address: Address, context: VersionVector | undefined, written: Written, state: T, done: WriteDone<T>): void {
    const slot = this.#slot(address, 'overwrites');
    const values = [startTtl(written, this.#nowMs)];
    const failure = slot === undefined || !this.mayWrite(slot) ? STUCK : this.batch.write(slot, context, values);
    done(state, failure, failure === undefined ? (slot?.object ?? undefined) : undefined);
  }

  putMany(rows: readonly ClientPut[], done: PutsDone): void {
    let failed: Failure | undefined;
    for (const { address, context, written } of rows) {
      this.put(address, context, written, undefined, (_state, failure) => {
        failed ??= failure;
      });
    }
    done(failed);
  }

  modify<T>(address: Address, change: Update, state: T, done: ModifyDone<T>): void {
    const result = this.update(address, change, undefined);
    if ('code' in result) done(state, result, false, undefined, undefined);
    else done(state, undefined, result.applied, result.previous, this.lastSlot?.object ?? undefined);
  }

  /** Applies an update. See `UpdateJob.ranSince` for `ranSince`. */
  update(address: Address, change: Update, ranSince: number | undefined): UpdateOutcome | Failure {
    const slot = this.#slot(address, change);
    if (slot === undefined || (change.kind !== 'increment' && !hasAllRows(this, slot))) return STUCK;
    if (change.kind === 'expire' && mayBeEmpty(this.batch, slot) && !openManyRows(this, slot, NEEDS_ANY)) return STUCK;
    const failure = this.batch.materialize(slot);
    if (failure !== undefined) return failure;
    let outcome = this.#apply(slot, change, ranSince);
    if (outcome?.written?.[0].tombstone === true && slot.isManyRows && slot.removal === undefined) {
      if (!mayRemove(this, slot)) return STUCK;
      if (slot.removal !== undefined) outcome = this.#apply(slot, change, ranSince);
    }
    if (outcome === undefined) return PREVIOUS_UNKNOWN;
    const { refusal, written, context, backdateUs } = outcome;
    if (refusal !== undefined) return { code: 'NotApplicable', reason: refusal };
    if (!(written === undefined ? this.mayLeaveUnchanged(slot) : this.mayWrite(slot))) return STUCK;
    return (written && this.batch.write(slot, context, written, backdateUs)) ?? outcome;
  }

  leaveUnchanged(address: Address): void {
    const slot = this.#slot(address);
    if (slot !== undefined) this.mayLeaveUnchanged(slot);
  }

  elementsClock(address: Address): VersionVector {
    const slot = this.#slot(address);
    return slot !== undefined && hasAllRows(this, slot) ? slot.rowClock : new Map();
  }

  liveType(address: Address): CollectionType | undefined {
    const slot = this.#slot(address);
    const live = slot?.oneRow;
    return live === undefined || live.isMissing || slot?.held.newest?.expiryMs ? undefined : live.type.name;
  }

  writtenKeys(): readonly WrittenKey[] {
    return [...this.batch.writtenSlots()].map(({ address, key }) => ({ address, before: key.object ?? undefined }));
  }

  isOpen(address: Address): boolean {
    const slot = this.#slot(address);
    if (slot === undefined || slot.object === null) return slot?.oneRow !== undefined;
    return slot.oneRow !== undefined || slot.isManyRows || slot.held.newest?.kind === COLLECTION;
  }

  openKey(address: Address, names?: readonly string[]): OpenKey | undefined {
    const slot = this.#slot(address);
    const need: Need = names === undefined ? NEEDS_ALL : { kind: 'names', names, isLookup: false };
    const live = slot && (slot.isManyRows ? openManyRows(this, slot, need) : openOneRow(this, slot, undefined));
    if (slot === undefined || live === undefined || live.isMissing) return undefined;
    if (live instanceof OneRow) slot.oneRow = live;
    else if (names === undefined) live.noteTraversal();
    const add = (write: (target: OneRow) => void): void => {
      assert(live instanceof OneRow, 'elements are copied into a many-row collection');
      this.batch.logWrite(slot, live, live.log.length);
      live.log.beginCommand();
      if (this.mayWrite(slot)) write(live);
    };
    return {
      live,
      expiryMs: slot.held.newest === undefined ? 0 : keyExpiryMs(slot.held.newest),
      copy: (elements) => add(({ type, value }) => type.copy?.(value, elements)),
      copyLater: (elements) => add((target) => target.defer(elements)),
    };
  }

  command(address: Address, request: CommandRequest, done: CommandDone): void {
    const running = this.execute(address, request);
    const reply = running === undefined || Buffer.isBuffer(running) ? running : runToCompletion(running);
    done(reply === undefined ? STUCK : undefined, reply);
  }

  /** Runs a command. The result, whether immediate or from the returned `Work`, is undefined if the run is stuck. */
  execute(address: Address, request: CommandRequest): Buffer | Work<Buffer | undefined> | undefined {
    const { commands } = this.batch.deps.large.options;
    if (commands === undefined) return this.abortRun(NO_COMMANDS);
    const command = Buffer.isBuffer(request) ? commands.decode(request) : request;
    const workMs = command.argumentCount * COST_MS.argument;
    if (isLongWork(workMs)) this.#expectWork(workMs);
    const slot = this.#slot(address, command);
    if (slot === undefined) return undefined;
    if (this.isSingleKey && slot.isManyRows) this.used[0] = slot;
    return runCommand(this, slot, command);
  }

  /** The commit of a command with many arguments has long steps too. */
  #expectWork(ms: number): void {
    const { job } = this;
    expectWork(ms, () => job.state === 'ended');
  }

  /** A nested transaction runs inline. Its keys are either locked already or recorded as misses. */
  transact(_wanted: readonly WantedKey[], run: TransactionBody, done: (failure: Failure | undefined) => void): void {
    run(this, () => done(undefined));
  }

  #apply(slot: Slot, change: Update, ranSince: number | undefined): UpdateOutcome | undefined {
    // A TTL for a collection without elements would later hide the concurrent writes of others.
    const object = change.kind === 'expire' && isOnlyHeader(this.batch, slot) ? null : slot.object;
    if (ranSince !== undefined) return applyRetry(object, change, slot.updateContext(), ranSince);
    if (object === null && change.kind === 'delete') return unchanged(undefined);
    const { hybridClock } = this.batch.deps.quorum;
    const isFast = change.kind === 'increment' && object !== null;
    const fast = isFast ? tryFastIncrement(object, change, slot.actorId, this.#nowMs, hybridClock.nowUs()) : undefined;
    return fast ?? applyUpdate(object, change, slot.updateContext());
  }

  /**
   * Returns the key's slot, or undefined if the run is stuck. `use` decides whether the key may be used without a
   * quorum read.
   */
  #slot(address: Address, use?: Update | KeyCommand | 'overwrites'): Slot | undefined {
    const { batch } = this;
    if (this.isTooLarge) return undefined;
    let slot = this.lastSlot;
    if (slot?.address !== address) slot = batch.slots.get(address.name);
    if (slot === undefined) {
      slot = batch.lockNow(address);
      if (slot !== undefined) batch.clock.noteLock();
    }
    if (slot === undefined) {
      this.#miss(address);
      slot = batch.assume(address);
      if (slot === undefined) return this.abortRun();
    }
    const refusal = batch.guard.refusal(batch.slots.size + this.missing.length);
    this.isTooLarge = refusal !== undefined;
    if (this.isTooLarge) return this.abortRun(refusal);
    if (slot.isFlushed) return this.abortRun(KEEPS_CHANGING);
    if (!slot.isRead && use !== 'overwrites') {
      this.#miss(address);
      return this.abortRun(KEEPS_CHANGING);
    }
    const { readFailure } = slot.key;
    if (readFailure !== undefined && !this.#merges(address, readFailure, use))
      return this.abortRun(beforeWriting(readFailure));
    const usedMs = slot.nowMs;
    slot.nowMs = this.#nowMs;
    if (!this.isSingleKey && slot.listedBy !== this) {
      if (this.#hasUsedFlushedKey()) return this.abortRun(KEEPS_CHANGING);
      slot.listedBy = this;
      this.used.push(slot);
    }
    if (slot.mayShowExpired) {
      const failure = batch.materialize(slot);
      if (failure !== undefined) return this.abortRun(failure);
      slot.oneRow = undefined;
    }
    if (usedMs < this.#nowMs && slot.hasExpiredWrite(usedMs, batch.deps.verdicts.areWanted)) {
      slot.nowMs = usedMs;
      return this.abortRun(KEEPS_CHANGING);
    }
    this.lastSlot = slot;
    return slot;
  }

  /** The commit would keep the writes to a key that is locked after a flush, whichever values they are based on. */
  #hasUsedFlushedKey(): boolean {
    const { stamp } = this.batch.deps.databases;
    if (stamp === this.#databasesStamp) return false;
    this.#databasesStamp = stamp;
    return this.used.some(({ isFlushed }) => isFlushed);
  }

  /** Fails the whole job if the key's home is another site. */
  mayWrite(slot: Slot): boolean {
    const refusal = this.batch.deps.quorum.site.writeRefusal(slot.address);
    if (refusal !== undefined) this.abortRun(refusal);
    else slot.isWritten = this.job.hasWritten = true;
    return refusal === undefined;
  }

  /**
   * For a write command that finds nothing to change. Fails the whole job without a write quorum, because the command
   * may repeat one that too few replicas have stored, and its reply would acknowledge that.
   */
  mayLeaveUnchanged(slot: Slot): boolean {
    const { quorum, strict } = this.batch.deps;
    if (strict.covers(slot.address)) return true;
    const refusal = unreachableQuorum(quorum, slot.address);
    if (refusal !== undefined) this.abortRun(refusal);
    // A read shows only that two replicas have the value.
    else if (!isPairEnough(quorum, slot.address)) slot.isResent = true;
    return refusal === undefined;
  }

  /**
   * Whether a single-key command may proceed without a read quorum, because it is additive and will merge with whatever
   * the unreachable replicas hold. A deletion may also proceed if a full disk has kept the key's versions from being
   * merged.
   */
  #merges(address: Address, failure: Failure, use: Update | KeyCommand | 'overwrites' | undefined): boolean {
    if (!this.isSingleKey || typeof use !== 'object') return false;
    if (failure.code !== 'ReadQuorumNotMet') return isDiskFull(failure) && 'kind' in use && use.kind === 'delete';
    if ('merges' in use) return use.merges;
    if (use.kind === 'set') return isBlind(use);
    // The key may have been deleted on other replicas, so only a caught-up primary may increment it.
    const { quorum } = this.batch.deps;
    const placement = placementOf(quorum, address);
    if (use.kind !== 'increment' || !placement.isPrimary || quorum.quorumChanges.affect(address)) return false;
    const { w } = quorum.keyspaces.ofRow(address);
    return !quorum.leaders.mayMissWrites(placement, w, [placement.targets[placement.ownPosition]]);
  }

  #miss(address: Address): void {
    if (this.#missed === undefined) this.missing = [];
    this.#missed ??= new Map();
    if (this.#missed.has(address.name)) return;
    this.#missed.set(address.name, address);
    (this.missing as Address[]).push(address);
  }

  recordGap(slot: Slot, need: Need): undefined {
    const blocks = need.kind === 'order' ? need.blocks : undefined;
    // A wide range may result from an earlier guess, and could make the batch load the whole set.
    if (this.needs !== undefined && blocks?.by === 'rank' && blocks.last - blocks.first > GUESSED_RANKS_MAX)
      return this.abortRun();
    this.#lackedBlocks = blocks && JSON.stringify(blocks);
    return this.recordNeed(slot, need, true);
  }

  recordNeed(slot: Slot, need: Need, isStuck: boolean): undefined {
    this.#miss(slot.address);
    this.needs ??= new Map();
    const needs = this.needs.get(slot);
    if (needs === undefined) this.needs.set(slot, [need]);
    // Once a run is stuck, its later accesses result from the failure and do not show what the job really needs.
    else if (!this.isStuck || need.kind === 'names') needs.push(need);
    this.isStuck ||= isStuck;
    return undefined;
  }
}
