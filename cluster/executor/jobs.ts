/**
 * HOT PATH. The three job types: a single-key update, commands on one key, and a multi-key program. All run on a `Tx`.
 */

import type { CommandRequest, Work } from '../collections/key-command.js';
import type { Failure } from '../failure.js';
import type { Address } from '../ring/address.js';
import type { Update } from '../updates/update.js';
import type { UpdateOutcome } from '../updates/update-kind.js';
import type { ObjectBytes } from '../versioning/codec.js';
import { Job } from './job.js';
import type { ForwardableProgram, Keys, ModifyDone, TransactionBody } from './keys.js';
import type { WantedKey } from './locked-key.js';
import type { Slot } from './slot.js';
import type { Tx } from './tx.js';

/** The commit may have dropped the write of a flushed key. An origin that got its object would store it. */
function unlessFlushed(slot: Slot | undefined, object: ObjectBytes | null | undefined): ObjectBytes | undefined {
  return object === null || slot?.isFlushed === true ? undefined : object;
}

/** An update of one key, such as `SET NX` or `INCR`. */
export class UpdateJob<T> extends Job {
  /** Set on a retry: an earlier leader may already have applied the update, with a counter greater than this. */
  ranSince: number | undefined;
  #outcome: UpdateOutcome | undefined;
  #refusal: Failure | undefined;
  #object: ObjectBytes | undefined;
  #slot: Slot | undefined;

  constructor(
    readonly address: Address,
    readonly change: Update,
    private readonly callerState: T,
    private readonly done: ModifyDone<T>,
  ) {
    super();
  }

  run(tx: Tx): void {
    const result = tx.update(this.address, this.change, this.ranSince);
    this.#outcome = 'code' in result ? undefined : result;
    this.#refusal = 'code' in result ? result : undefined;
    this.#slot = tx.lastSlot;
    this.#object = tx.lastSlot?.object ?? undefined;
    tx.end();
  }

  /** Passes the result of the latest run to `done`. */
  report<S>(state: S, done: ModifyDone<S>, failure = this.#refusal): void {
    const outcome = this.#outcome;
    if (failure !== undefined || outcome === undefined) done(state, failure, false, undefined, undefined);
    else done(state, undefined, outcome.applied, outcome.previous, unlessFlushed(this.#slot, this.#object));
  }

  protected ended(failure: Failure | undefined): void {
    this.report(this.callerState, this.done, failure);
  }
}

/** `object` is what the key holds after the commit. */
export type CommandsDone = (
  failure: Failure | undefined,
  replies: readonly Buffer[],
  object: ObjectBytes | undefined,
) => void;

/** Never reaches a client, because a job that has skipped a command is rerun. */
const SKIPPED = Buffer.alloc(0);
const NO_REPLIES: readonly Buffer[] = [];

/** Runs commands on one key in order. A long-running command yields between its steps. */
export class CommandsJob extends Job {
  /** Called at most once, if the replies will be delayed. */
  onSlow: (() => void) | undefined;
  /** The replies from the latest run. */
  replies: Buffer[] = [];
  #slot: Slot | undefined;

  constructor(
    readonly address: Address,
    private readonly requests: readonly CommandRequest[],
    private readonly done: CommandsDone,
  ) {
    super();
  }

  run(tx: Tx): void {
    if (this.replies.length > 0) this.replies = [];
    this.#resume(tx);
  }

  override get commandCount(): number {
    return this.requests.length;
  }

  #resume(tx: Tx): void {
    while (this.replies.length < this.requests.length && !tx.isStuck) {
      const reply = tx.execute(this.address, this.requests[this.replies.length]);
      if (Buffer.isBuffer(reply)) this.replies.push(reply);
      else if (reply !== undefined && !this.#step(tx, reply)) return;
      if (tx.isStuck && this.replies.length + 1 < this.requests.length && tx.skipCommand()) this.replies.push(SKIPPED);
    }
    this.#slot = tx.lastSlot;
    tx.end();
  }

  /** Runs one step of a command. Returns false if the command has yielded and will resume later. */
  #step(tx: Tx, work: Work<Buffer | undefined>): boolean {
    const { done, value } = work.next();
    if (done === true && value !== undefined) this.replies.push(value);
    if (done === true || !tx.requireOwnBatch()) return true;
    tx.afterPause(() => this.#step(tx, work) && this.#resume(tx));
    return false;
  }

  override markSlow(): void {
    const { onSlow } = this;
    super.markSlow();
    this.onSlow = undefined;
    onSlow?.();
  }

  protected ended(failure: Failure | undefined): void {
    if (failure === undefined) this.done(undefined, this.replies, unlessFlushed(this.#slot, this.#slot?.object));
    else this.done(failure, NO_REPLIES, undefined);
  }
}

/** A function on several keys: an `EXEC`, a script, or a command such as `RENAME`. */
export class ProgramJob extends Job {
  readonly address = undefined;
  /** Whether the program declares strict keys. */
  isStrict = false;
  forwardable: ForwardableProgram | undefined;
  /** How many nodes have been asked to run it. */
  offers = 0;

  /** `unlocked` returns the non-transactional `Keys` to use for a separable program that its leader has not run. */
  constructor(
    keys: readonly WantedKey[],
    private readonly program: TransactionBody,
    private readonly unlocked: () => Keys,
    private readonly done: (failure: Failure | undefined) => void,
  ) {
    super();
    this.keys = keys;
  }

  run(tx: Tx): void {
    this.program(tx, () => tx.end());
  }

  runUnlocked(): Promise<void> {
    return new Promise((resolve) => this.program(this.unlocked(), resolve));
  }

  protected ended(failure: Failure | undefined): void {
    this.done(failure);
  }
}
