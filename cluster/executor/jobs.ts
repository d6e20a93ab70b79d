/** HOT PATH. The three kinds of job. They differ in what they carry; all run on a `Tx`. */

import type { CommandRequest, Work } from '../collections/key-command.js';
import type { Failure } from '../failure.js';
import type { Address } from '../ring/address.js';
import type { NodeId } from '../ring/ring.js';
import type { Change } from '../updates/change.js';
import type { ChangeOutcome } from '../updates/held.js';
import type { ObjectBytes } from '../versioning/codec.js';
import { Job } from './job.js';
import type { Keys, ModifyDone, RunWithin } from './keys.js';
import type { WantedKey } from './locked-key.js';
import type { Slot } from './slot.js';
import type { Tx } from './tx.js';

/** An update of one key, such as `SET NX` or `INCR`. */
export class UpdateJob<T> extends Job {
  /** Set if an earlier leader may have applied it, with a counter above this one. */
  ranSince: number | undefined;
  #outcome: ChangeOutcome | undefined;
  #refusal: Failure | undefined;
  #object: ObjectBytes | undefined;

  constructor(
    readonly address: Address,
    private readonly change: Change,
    private readonly given: T,
    private readonly done: ModifyDone<T>,
  ) {
    super();
  }

  run(tx: Tx): void {
    const result = tx.update(this.address, this.change, this.ranSince);
    this.#outcome = 'code' in result ? undefined : result;
    this.#refusal = 'code' in result ? result : undefined;
    this.#object = tx.lastSlot?.object ?? undefined;
    tx.end();
  }

  /** Passes the result of the latest run to `done`. */
  report<S>(state: S, done: ModifyDone<S>, failure = this.#refusal): void {
    const outcome = this.#outcome;
    if (failure !== undefined || outcome === undefined) done(state, failure, false, undefined, undefined);
    else done(state, undefined, outcome.applied, outcome.previous, this.#object);
  }

  protected ended(failure: Failure | undefined): void {
    this.report(this.given, this.done, failure);
  }
}

/** `object` is what the key holds after the commit. */
export type CommandsDone = (
  failure: Failure | undefined,
  answers: readonly Buffer[],
  object: ObjectBytes | undefined,
) => void;

const NO_ANSWERS: readonly Buffer[] = [];

/** Commands on one key, in order. A long one pauses between its steps. */
export class CommandsJob extends Job {
  /** Is called at most once, if the answers will take long. */
  onSlow: (() => void) | undefined;
  /** Of the latest run. */
  answers: Buffer[] = [];
  #slot: Slot | undefined;

  constructor(
    readonly address: Address,
    private readonly requests: readonly CommandRequest[],
    private readonly done: CommandsDone,
  ) {
    super();
  }

  run(tx: Tx): void {
    if (this.answers.length > 0) this.answers = [];
    this.#goOn(tx);
  }

  override get commandCount(): number {
    return this.requests.length;
  }

  #goOn(tx: Tx): void {
    while (this.answers.length < this.requests.length && !tx.isStuck) {
      const answer = tx.execute(this.address, this.requests[this.answers.length]);
      if (Buffer.isBuffer(answer)) this.answers.push(answer);
      else if (answer !== undefined && !this.#finishes(tx, answer)) return;
    }
    this.#slot = tx.lastSlot;
    tx.end();
  }

  /** Runs one step of a command. False: it has paused. */
  #finishes(tx: Tx, work: Work<Buffer | undefined>): boolean {
    const { done, value } = work.next();
    if (done === true && value !== undefined) this.answers.push(value);
    if (done === true || !tx.runsAlone()) return true;
    tx.afterPause(() => this.#finishes(tx, work) && this.#goOn(tx));
    return false;
  }

  override takesLong(): void {
    const { onSlow } = this;
    super.takesLong();
    this.onSlow = undefined;
    onSlow?.();
  }

  protected ended(failure: Failure | undefined): void {
    if (failure === undefined) this.done(undefined, this.answers, this.#slot?.object ?? undefined);
    else this.done(failure, NO_ANSWERS, undefined);
  }
}

/** A program that the leader of its keys can run. */
export interface PortableProgram {
  encode(leader: NodeId): Buffer;
  /** Takes the reply and the effects of the committed run. False: they are malformed. */
  takesReply(reply: Buffer): boolean;
  wasUnsuited(): void;
}

/** A function on several keys: an `EXEC`, a script, or a command such as `RENAME`. */
export class ProgramJob extends Job {
  readonly address = undefined;
  /** Whether it declares strict keys. */
  isStrict = false;
  portable: PortableProgram | undefined;

  /** `unlocked` gives the keys on which it runs if it declares too many to lock. */
  constructor(
    keys: readonly WantedKey[],
    private readonly program: RunWithin,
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
