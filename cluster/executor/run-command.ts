/** HOT PATH. Runs one command on the decoded value of a locked key, and keeps its changes in the batch. */

import { NotLoaded } from '../collections/data-type.js';
import type { KeyCommand, Need, Work } from '../collections/key-command.js';
import { runToCompletion } from '../collections/key-command.js';
import type { LiveValue } from '../collections/live-value.js';
import { ManyRows } from '../collections/many-rows.js';
import { OneRow } from '../collections/one-row.js';
import type { Failure } from '../failure.js';
import { rowOf } from '../types/table.js';
import { tombstoneOf } from '../updates/update-kind.js';
import { typeRowOf } from '../versioning/collection.js';
import { COLLECTION } from '../versioning/kinds.js';
import { vacantHeader } from '../versioning/merging/header-write.js';
import { isKnownEmpty, mayDelete, mayDeleteAfterRead } from './empty-collections.js';
import { PAGE_COST_BYTES } from './limits.js';
import { mayRemove, NEEDS_CLOCK, type OpeningRun, openExpiringRows, openValue } from './open-value.js';
import type { Slot } from './slot.js';

/** The part of a `Tx` that running a command uses. */
export interface CommandRun extends OpeningRun {
  readonly isStuck: boolean;
  /** Returns a function that undoes the later writes. */
  savepoint(): () => void;
  mayWrite(slot: Slot): boolean;
  mayLeaveUnchanged(slot: Slot): boolean;
  /** Makes the run stuck on rows that a command has found missing. */
  recordGap(slot: Slot, need: Need): undefined;
}

export interface ClientKeyCommand extends KeyCommand {
  /** Whether it is a write command, even if this call changes nothing. */
  readonly isWrite?: boolean;
}

/** A reply, now or after some steps. It is undefined if the run is stuck. */
type Running = Buffer | Work<Buffer | undefined> | undefined;

export function runCommand(run: CommandRun, slot: Slot, command: KeyCommand): Running {
  const live = openValue(run, slot, command);
  const rows = live ?? (run.isStuck || command.type === undefined ? undefined : openExpiringRows(run, slot));
  if (run.isStuck) return undefined;
  const isEmpty = rows instanceof ManyRows && rows.isMissing && command.type !== undefined;
  return isEmpty && isKnownEmpty(run.batch, slot)
    ? runOnEmpty(run, slot, rows, command)
    : runOnValue(run, slot, live, command);
}

function runOnValue(run: CommandRun, slot: Slot, live: LiveValue | undefined, command: KeyCommand): Running {
  const length = live?.log.length ?? 0;
  live?.log.beginCommand();
  try {
    const reply = command.run(live, slot);
    return Buffer.isBuffer(reply)
      ? finishCommand(run, slot, command, live, length, reply)
      : runInSteps(run, slot, command, live, length, reply);
  } catch (thrown) {
    return handleGap(run, slot, live, length, thrown);
  }
}

/** A write to an empty many-row collection creates a new key, so the old one is removed first. */
function runOnEmpty(run: CommandRun, slot: Slot, rows: ManyRows, command: KeyCommand): Buffer | undefined {
  const isKeptByReads = !mayDeleteAfterRead(run.batch, slot);
  const undo = run.savepoint();
  if (!removeEmpty(run, slot)) return undefined;
  const [object, length] = [slot.object, rows.log.length];
  const running = runOnValue(run, slot, openValue(run, slot, command), command);
  const reply = running === undefined || Buffer.isBuffer(running) ? running : runToCompletion(running);
  const hasWritten = slot.object !== object || rows.log.length > length || slot.oneRow?.isChanged === true;
  if (isKeptByReads && !hasWritten) undo();
  return reply;
}

/** Deletes an empty many-row collection or, if its header must stay, its TTL. Returns false if the run is stuck. */
function removeEmpty(run: CommandRun, slot: Slot): boolean {
  const { batch } = run;
  const isDeleted = mayDelete(batch, slot);
  if (!isDeleted && batch.deps.large.sync.awaitsFirstDial(slot.address)) {
    run.recordNeed(slot, NEEDS_CLOCK, true);
    return false;
  }
  if (isDeleted && !mayRemove(run, slot)) return false;
  const { stored, values } = slot.held;
  const revision = slot.revision(slot.nextDot());
  slot.removesExpired ||= !isDeleted && rowOf(slot.header.type).hasElementTtls;
  const failure = isDeleted
    ? batch.replace(slot, tombstoneOf({ siblings: stored, values }, slot.updateContext()))
    : batch.replace(slot, vacantHeader(slot.header.type, stored, revision), revision.dot.counter);
  if (failure !== undefined) run.abortRun(failure);
  return failure === undefined;
}

function* runInSteps(
  run: CommandRun,
  slot: Slot,
  command: KeyCommand,
  live: LiveValue | undefined,
  length: number,
  work: Work<Buffer>,
): Work<Buffer | undefined> {
  // Add the undo entry first, because the job may be abandoned at any yield.
  if (live !== undefined) run.batch.logWrite(slot, live, length);
  try {
    return finishCommand(run, slot, command, live, length, yield* work);
  } catch (thrown) {
    return handleGap(run, slot, live, length, thrown);
  }
}

function handleGap(
  run: CommandRun,
  slot: Slot,
  live: LiveValue | undefined,
  length: number,
  thrown: unknown,
): undefined {
  if (!(thrown instanceof NotLoaded)) throw thrown;
  live?.rollback(length);
  return run.recordGap(slot, thrown.need);
}

/**
 * Keeps a collection decoded, and encodes any other result into the slot's object. `length` is the log's length
 * before the command.
 */
function finishCommand(
  run: CommandRun,
  slot: Slot,
  command: ClientKeyCommand,
  live: LiveValue | undefined,
  length: number,
  reply: Buffer,
): Buffer | undefined {
  if (live === undefined) return reply;
  const { batch } = run;
  if (live instanceof ManyRows && live.loader.blocks !== undefined)
    for (const blocks of live.loader.blocks.missed.splice(0))
      run.recordNeed(slot, { kind: 'order', names: [], blocks }, false);
  if (live instanceof ManyRows && live.loader.missed !== undefined) {
    run.recordNeed(slot, { kind: 'pages', names: [...live.loader.missed] }, false);
    batch.guard.pageBytes += live.loader.missed.size * PAGE_COST_BYTES.missed;
    live.loader.missed = undefined;
  }
  const staysLive = live.type.name !== undefined && !live.isMissing;
  if (live.log.length > length) {
    const pages = command.selectsPages === true ? live.log.length - length : 0;
    batch.logWrite(slot, live, length, live.log.bytesSince(length), pages * PAGE_COST_BYTES.written);
    if (!run.mayWrite(slot)) return undefined;
  } else if (command.isWrite === true && !run.mayLeaveUnchanged(slot)) return undefined;
  let failure: Failure | undefined;
  if (live instanceof OneRow) {
    const { types } = batch.deps.quorum;
    const { name } = live.type;
    if (staysLive && name !== undefined) {
      if (length === 0 && live.held.newest === undefined) failure = types.refusal(name);
      if (failure === undefined) slot.oneRow = live;
    } else if (live.isChanged) {
      const written = live.encode();
      if (written.kind === COLLECTION) failure = types.refusal(typeRowOf(written.value).name);
      failure ??= batch.replace(slot, written, live.lastDot.counter);
    }
  } else if (!staysLive && live instanceof ManyRows) {
    // This can also follow a read, if all elements have expired or a concurrent deletion has hidden them.
    const isRemoved = live.log.length > length || mayDeleteAfterRead(batch, slot);
    if (isRemoved && !removeEmpty(run, slot)) return undefined;
  }
  return failure === undefined ? reply : run.abortRun(failure);
}
