/**
 * HOT PATH. One run of a job: its only way to reach data. Every call returns at once, and its writes stay in the batch until the commit.
 *
 * A key that is not locked is a *miss*. The job goes on with an assumption about it, so that one run finds all missing keys. Where nothing
 * can be assumed the run is *stuck*: the job should end, and runs again when the batch has what it has missed.
 */

import assert from 'node:assert/strict';
import type { DataType } from '../collections/data-type.js';
import { NotRead } from '../collections/data-type.js';
import type { CommandRequest, KeyCommand, Need, Work } from '../collections/key-command.js';
import { workNow } from '../collections/key-command.js';
import { KEEPS_CHANGING } from '../collections/large-collections.js';
import { CACHED_ROW_BYTES_MIN } from '../collections/limits.js';
import type { LiveValue } from '../collections/live-value.js';
import { ManyRows } from '../collections/many-rows.js';
import { OneRow } from '../collections/one-row.js';
import type { Failure } from '../failure.js';
import type { ReadDone } from '../quorum/get.js';
import { placementOf } from '../quorum/key-placement.js';
import { beforeWriting } from '../quorum/outcome.js';
import { Address } from '../ring/address.js';
import type { Change } from '../updates/change.js';
import { applyAgain, applyChange } from '../updates/change.js';
import type { ChangeOutcome } from '../updates/held.js';
import { seenOfRows } from '../updates/held.js';
import { incrementQuickly } from '../updates/increment.js';
import { type CollectionType, collectionTypeOf, encodeSeen } from '../versioning/collection.js';
import type { Written } from '../versioning/encoded.js';
import { keyExpiryMs } from '../versioning/key-expiry.js';
import { COLLECTION } from '../versioning/kinds.js';
import type { VersionVector } from '../versioning/object.js';
import type { KeysExpected } from '../wire/messages.js';
import type { Batch } from './batch.js';
import type { ClientPut, CommandDone, Keys, ModifyDone, OpenKey, PutsDone, RunWithin, WriteDone } from './keys.js';
import type { WantedKey } from './locked-key.js';
import type { Slot } from './slot.js';

/** No client sees this, because the job runs again. */
const STUCK: Failure = { code: 'Refused', reason: 'the transaction has not taken this key' };
const NO_COMMANDS: Failure = { code: 'Refused', reason: 'this node runs no commands on keys' };
const PREVIOUS_UNKNOWN: Failure = {
  code: 'OutcomeUnknown',
  reason: 'the coordinator became unreachable, and what it changed can not be told from what was there',
};
const NEEDS_CLOCK: Need = { kind: 'clock' };
const NEEDS_ALL: Need = { kind: 'all' };
const NO_KEYS: readonly Address[] = [];

export class Tx implements Keys {
  /** The keys that it has used without a lock, or of which it needs more elements. */
  missing = NO_KEYS;
  /** What it needs of many-row collections. */
  needs: Map<Slot, Need[]> | undefined;
  isStuck = false;
  usesUndeclared = false;
  /** Why the job cannot run in this batch. */
  failure: Failure | undefined;
  /** Whether the job takes long, and must run again in a batch of its own. */
  isToBeAlone = false;
  hasEnded = false;
  onEnd: (() => void) | undefined;
  /** The slot of the latest call. */
  lastSlot: Slot | undefined;
  readonly #batch: Batch;
  readonly #isSingleKey: boolean;
  readonly #isAlone: boolean;
  readonly #nowMs: number;
  #missed: Map<string, Address> | undefined;

  /** `isAlone`: no job on other keys waits for this one. */
  constructor(batch: Batch, job: { readonly address: Address | undefined }, isAlone: boolean) {
    this.#batch = batch;
    this.#isSingleKey = job.address !== undefined;
    this.#isAlone = isAlone;
    this.#nowMs = batch.around.quorum.world.clock.nowMs();
  }

  /** Whether the run stands without anything further. */
  get isClean(): boolean {
    return this.missing.length === 0 && !this.isStuck;
  }

  end(): void {
    this.hasEnded = true;
    this.onEnd?.();
  }

  givesUp(): void {
    this.isStuck = true;
  }

  runsAlone(): boolean {
    if (this.#isAlone) this.#batch.keepAlive();
    else this.isStuck = this.isToBeAlone = true;
    return this.#isAlone;
  }

  /** Calls `goOn` after other requests have run. */
  afterPause(goOn: () => void): void {
    this.#batch.around.quorum.world.timers.endOfTurn(goOn);
  }

  savepoint(): () => void {
    const { savepoint } = this.#batch;
    return () => this.#batch.rollback(savepoint);
  }

  get ahead(): KeysExpected {
    return this.#batch.around.quorum.replica.ahead;
  }

  storedDatabase(number: number): number {
    return this.#batch.around.databases.stored(number);
  }

  addressOf(db: number, key: Buffer): Address {
    return Address.ofUsual(db, key, this.#batch.around.quorum.routes.partitionCount);
  }

  get<T>(address: Address, state: T, done: ReadDone<T>): void {
    const slot = this.#slot(address);
    const object = slot === undefined ? STUCK : slot.current();
    if (object !== null && 'code' in object) done(state, object, undefined);
    else done(state, undefined, object ?? undefined);
  }

  getTogether(addresses: readonly Address[], done: ReadDone<number>): void {
    for (const [index, address] of addresses.entries()) this.get(address, index, done);
  }

  put<T>(address: Address, context: VersionVector | undefined, written: Written, state: T, done: WriteDone<T>): void {
    const slot = this.#slot(address, 'overwrites');
    const failure = slot === undefined ? STUCK : this.#batch.write(slot, context, [written]);
    done(state, failure, failure === undefined ? (slot?.object ?? undefined) : undefined);
  }

  putTogether(rows: readonly ClientPut[], done: PutsDone): void {
    let failed: Failure | undefined;
    for (const { address, context, written } of rows) {
      this.put(address, context, written, undefined, (_state, failure) => {
        failed ??= failure;
      });
    }
    done(failed);
  }

  modify<T>(address: Address, change: Change, state: T, done: ModifyDone<T>): void {
    const result = this.update(address, change, undefined);
    if ('code' in result) done(state, result, false, undefined, undefined);
    else done(state, undefined, result.applied, result.previous, this.lastSlot?.object ?? undefined);
  }

  /** Applies an update. `ranSince`: as in `UpdateJob`. */
  update(address: Address, change: Change, ranSince: number | undefined): ChangeOutcome | Failure {
    const slot = this.#slot(address, change);
    if (slot === undefined || (change.kind !== 'increment' && !this.#isCounted(slot))) return STUCK;
    const unsettled = this.#batch.settle(slot);
    if (unsettled !== undefined) return unsettled;
    const { object } = slot;
    let outcome: ChangeOutcome | undefined;
    if (ranSince !== undefined) outcome = applyAgain(object, change, slot.applying(), ranSince);
    else if (change.kind === 'increment')
      outcome = incrementQuickly(object, change, slot.key.actor, this.#nowMs, slot.key.absentEpoch);
    if (ranSince === undefined) outcome ??= applyChange(object, change, slot.applying());
    if (outcome === undefined) return PREVIOUS_UNKNOWN;
    const { refusal, written, context, datedBackUs } = outcome;
    if (refusal !== undefined) return { code: 'NotApplicable', reason: refusal };
    return (written && this.#batch.write(slot, context, written, datedBackUs)) ?? outcome;
  }

  elementsSeen(address: Address): VersionVector {
    const slot = this.#slot(address);
    return slot !== undefined && this.#isCounted(slot) ? slot.rowClock : new Map();
  }

  liveType(address: Address): CollectionType | undefined {
    const slot = this.#slot(address);
    const live = slot?.oneRow;
    return live === undefined || live.isMissing || slot?.held.newest?.expiryMs ? undefined : live.type.name;
  }

  isOpen(address: Address): boolean {
    const slot = this.#slot(address);
    if (slot === undefined || slot.object === null) return slot?.oneRow !== undefined;
    return slot.oneRow !== undefined || slot.isManyRows || slot.held.newest?.kind === COLLECTION;
  }

  openKey(address: Address, names?: readonly string[]): OpenKey | undefined {
    const slot = this.#slot(address);
    const need: Need = names === undefined ? NEEDS_ALL : { kind: 'names', names, isLookup: false };
    const live = slot && (slot.isManyRows ? this.#manyRows(slot, need) : this.#oneRow(slot, undefined));
    if (slot === undefined || live === undefined || live.isMissing) return undefined;
    if (live instanceof OneRow) slot.oneRow = live;
    else live.isUsedWhole ||= names === undefined;
    const add = (write: (target: OneRow) => void): void => {
      assert(live instanceof OneRow, 'elements are copied into a many-row collection');
      this.#batch.logWrite(slot, live, live.log.length);
      live.log.beginCommand();
      write(live);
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
    const answer = running === undefined || Buffer.isBuffer(running) ? running : workNow(running);
    done(answer === undefined ? STUCK : undefined, answer);
  }

  /** Runs a command. Undefined, also as the result of the work: the run is stuck. */
  execute(address: Address, request: CommandRequest): Buffer | Work<Buffer | undefined> | undefined {
    const { commands } = this.#batch.around.large.options;
    if (commands === undefined) return this.#fail(NO_COMMANDS);
    const command = Buffer.isBuffer(request) ? commands.decode(request) : request;
    const slot = this.#slot(address, command);
    if (slot === undefined) return undefined;
    const live = this.#open(slot, command);
    if (this.isStuck) return undefined;
    const length = live?.log.length ?? 0;
    live?.log.beginCommand();
    try {
      const answer = command.run(live, slot);
      return Buffer.isBuffer(answer)
        ? this.#ran(slot, live, length, answer)
        : this.#runInSteps(slot, live, length, answer);
    } catch (thrown) {
      return this.#metGap(slot, live, length, thrown);
    }
  }

  /** The keys are locked already, or will be missed. */
  transact(_wanted: readonly WantedKey[], run: RunWithin, done: (failure: Failure | undefined) => void): void {
    run(this, () => done(undefined));
  }

  *#runInSteps(slot: Slot, live: LiveValue | undefined, length: number, work: Work<Buffer>): Work<Buffer | undefined> {
    // The job may be abandoned at any pause.
    if (live !== undefined) this.#batch.logWrite(slot, live, length);
    try {
      return this.#ran(slot, live, length, yield* work);
    } catch (thrown) {
      return this.#metGap(slot, live, length, thrown);
    }
  }

  #metGap(slot: Slot, live: LiveValue | undefined, length: number, thrown: unknown): undefined {
    if (!(thrown instanceof NotRead)) throw thrown;
    live?.rollback(length);
    return this.#lacks(slot, { kind: 'gap', side: thrown.side }, true);
  }

  /** Keeps a collection decoded, and moves any other result into the slot's object. `length` is that of the log before the command. */
  #ran(slot: Slot, live: LiveValue | undefined, length: number, answer: Buffer): Buffer | undefined {
    if (live === undefined) return answer;
    const batch = this.#batch;
    const staysLive = live.type.name !== undefined && !live.isMissing;
    if (live.log.length > length) batch.logWrite(slot, live, length);
    let failure: Failure | undefined;
    if (live instanceof OneRow) {
      if (staysLive) slot.oneRow = live;
      else if (live.isChanged) failure = batch.replace(slot, live.encode(), live.lastDot.counter);
    } else if (!staysLive && live instanceof ManyRows) {
      if (batch.strict === undefined && batch.around.large.agreement.mayLackRows(slot.address)) return answer;
      // Also after a read, if all elements have expired or a concurrent deletion has hidden them.
      failure = batch.replace(slot, {
        tombstone: true,
        expiryMs: 0,
        value: encodeSeen(seenOfRows(live.head, slot.rowClock)),
      });
    }
    return failure === undefined ? answer : this.#fail(failure);
  }

  /** The live value for a command. Undefined: the key holds another type, or the run is stuck. */
  #open(slot: Slot, command: KeyCommand): LiveValue | undefined {
    const { type } = command;
    if (type?.replaces === true) {
      const failure = this.#batch.settle(slot);
      return failure === undefined ? OneRow.open(type, slot.held, slot) : this.#fail(failure);
    }
    if (!slot.isManyRows) return this.#oneRow(slot, type);
    const { manyRows, held } = slot;
    const stored = manyRows?.head.type ?? (held.newest && collectionTypeOf(held.newest.value));
    if (type !== undefined && type.name !== stored) return undefined;
    const rows = this.#manyRows(slot, command);
    if (rows !== undefined && command.visitsAll) rows.isUsedWhole = true;
    return rows;
  }

  /** `type` undefined: whichever collection the key holds. */
  #oneRow(slot: Slot, type: DataType | undefined): OneRow | undefined {
    const { address, object, oneRow } = slot;
    if (oneRow !== undefined) {
      oneRow.copyDeferred();
      return type === undefined || type === oneRow.type ? oneRow : undefined;
    }
    const { large, oneRows, isCache } = this.#batch.around;
    const { held } = slot;
    const { newest } = held;
    if (object === null) {
      // A cache reaps tombstones early. Rows of an evicted collection may still be there, and must stay hidden.
      const seen = type?.name !== undefined && isCache() ? new Map(slot.rowClock) : held.seen;
      return type && OneRow.open(type, seen === held.seen ? held : { ...held, seen }, slot);
    }
    if (newest?.kind !== COLLECTION) return type && OneRow.open(type, held, slot);
    const stored = large.options.commands?.types.get(collectionTypeOf(newest.value));
    if (stored === undefined || (type !== undefined && type !== stored)) return undefined;
    // Programs use the same few keys again and again.
    const isCached = !this.#isSingleKey || newest.value.length >= CACHED_ROW_BYTES_MIN;
    return (
      (isCached ? oneRows.checkOut(address, object, held, slot) : undefined) ??
      OneRow.open(stored, held, slot, isCached)
    );
  }

  #manyRows(slot: Slot, wanted: KeyCommand | Need): ManyRows | undefined {
    slot.manyRows ??= this.#batch.around.large.checkOut(slot);
    const rows = slot.manyRows;
    if (rows?.isComplete === true) return rows;
    const need = 'kind' in wanted ? wanted : wanted.need();
    if (need.kind === 'clock') return undefined;
    const coverage = rows?.covers(need) ?? 'no';
    if (coverage !== 'yes') this.#lacks(slot, need, coverage === 'no');
    return coverage === 'no' ? undefined : rows;
  }

  /** Whether the clock of the element rows is complete, which a deletion needs. If not, the run is stuck. */
  #isCounted(slot: Slot): boolean {
    if (!slot.isManyRows || this.#batch.around.large.isCounted(slot)) return true;
    this.#lacks(slot, NEEDS_CLOCK, true);
    return false;
  }

  /** `use` decides whether the key may be used without a quorum read. Undefined: the run is stuck. */
  #slot(address: Address, use?: Change | KeyCommand | 'overwrites'): Slot | undefined {
    const batch = this.#batch;
    let slot = this.lastSlot;
    if (slot?.address !== address) slot = batch.slots.get(address.name);
    if (slot === undefined) {
      slot = batch.lockNow(address);
      // Only the batch of a tick locks declared keys this late.
      if (slot !== undefined) slot.isUndeclared = !batch.isInTick;
    }
    if (slot === undefined) {
      this.#miss(address);
      slot = batch.assume(address);
      if (slot === undefined) return this.#fail(undefined);
    }
    if (slot.isFlushed) return this.#fail(KEEPS_CHANGING);
    if (!slot.isRead && use !== 'overwrites') {
      this.#miss(address);
      return this.#fail(KEEPS_CHANGING);
    }
    const { readFailure } = slot.key;
    if (readFailure !== undefined && !this.#merges(address, readFailure, use))
      return this.#fail(beforeWriting(readFailure));
    this.usesUndeclared ||= slot.isUndeclared;
    slot.nowMs = this.#nowMs;
    this.lastSlot = slot;
    return slot;
  }

  /** Whether a single command only adds something, which merges with whatever the unreachable replicas hold. */
  #merges(address: Address, { code }: Failure, use: Change | KeyCommand | 'overwrites' | undefined): boolean {
    if (code !== 'ReadQuorumNotMet' || !this.#isSingleKey || typeof use !== 'object') return false;
    if ('merges' in use) return use.merges;
    // Others may have deleted the number, so only a primary that is caught up adds to it.
    const { quorum } = this.#batch.around;
    const { isPrimary, ownPlace, targets } = placementOf(quorum, address);
    const { w } = quorum.keyspaces.ofRow(address);
    return use.kind === 'increment' && isPrimary && quorum.leads.readersOf([targets[ownPlace]], w) === 0;
  }

  #miss(address: Address): void {
    if (this.#missed === undefined) this.missing = [];
    this.#missed ??= new Map();
    if (this.#missed.has(address.name)) return;
    this.#missed.set(address.name, address);
    (this.missing as Address[]).push(address);
  }

  #lacks(slot: Slot, need: Need, isStuck: boolean): undefined {
    this.#miss(slot.address);
    this.needs ??= new Map();
    const needs = this.needs.get(slot);
    if (needs === undefined) this.needs.set(slot, [need]);
    // What a stuck run does next follows from a failure, and says nothing about what the job needs.
    else if (!this.isStuck || need.kind === 'names') needs.push(need);
    this.isStuck ||= isStuck;
    return undefined;
  }

  #fail(failure: Failure | undefined): undefined {
    this.failure ??= failure;
    this.isStuck = true;
    return undefined;
  }
}
