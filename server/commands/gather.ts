import type { Failure } from '../../cluster/failure.js';
import { SharedOutcome } from '../../cluster/quorum/outcome.js';
import { BYTES_AT_ONCE, KEYS_A_BATCH, KEYS_AT_ONCE } from '../net/admission/limits.js';
import type { TurnGuest } from '../net/admission/turn-share.js';
import type { Call } from './command.js';
import { respondWith } from './errors.js';
import type { Reply } from './reply.js';

/**
 * Runs a command with several keys part by part, and collects the results. The last part to arrive completes the reply.
 * Few parts are asked for at once, many in batches, between which other clients have their turn.
 */
export class Gather<T> implements TurnGuest {
  readonly #results: (T | undefined)[] = [];
  readonly #count: number;
  readonly #call: Call;
  readonly #reply: (results: readonly (T | undefined)[]) => Reply;
  #parts: (from: number, end: number) => void = () => undefined;
  /** How many parts are asked for at a time, and the first that was not asked for. */
  #batch: number;
  #next: number;
  /** Parts that were asked for and have not arrived. */
  #missing: number;
  #failure: Failure | undefined;
  /** For a command that writes: if a part fails, others may have taken effect. */
  readonly #written: SharedOutcome | undefined;

  /** `reply` is called once all `count` parts have succeeded, and may throw a `CommandError`. If a part fails, its failure is the reply. */
  constructor(call: Call, count: number, reply: (results: readonly (T | undefined)[]) => Reply) {
    this.#call = call;
    this.#count = count;
    this.#batch = count;
    this.#next = count;
    this.#missing = count;
    this.#reply = reply;
    if (call.slot.command?.row.flags.includes('write') === true) this.#written = new SharedOutcome();
  }

  /**
   * Calls `part` with 0, 1, … for each part; `arrived` must follow each call. `bytesEach` is the expected size of a
   * part, and `keysEach` says how many keys it has. If there are many, or they are large together, other requests of the
   * client wait.
   */
  ask(part: (index: number) => void, bytesEach = 0, keysEach = 1): void {
    const each = (from: number, end: number): void => {
      for (let index = from; index < end; index++) part(index);
    };
    this.askTogether(each, bytesEach, keysEach);
  }

  /** As `ask`, for parts that are asked for together: those from one index to before another. */
  askTogether(parts: (from: number, end: number) => void, bytesEach = 0, keysEach = 1): void {
    const { requests, asksCluster } = this.#call.connection;
    const fitting = Math.ceil(BYTES_AT_ONCE / Math.max(1, bytesEach));
    // A transaction or a script has its keys already, and all has to be answered at once.
    if (!asksCluster || this.#count <= Math.max(1, Math.min(KEYS_AT_ONCE / keysEach, fitting))) {
      parts(0, this.#count);
      return;
    }
    this.#parts = parts;
    this.#batch = Math.max(1, Math.min(Math.floor(KEYS_A_BATCH / keysEach), fitting));
    this.#next = 0;
    if (requests.isAlone) this.goOnInTurn();
    else requests.runAlone(this.#call.slot, () => this.goOnInTurn());
  }

  /** Asks for the next batch. */
  goOnInTurn(): void {
    const { clock, share } = this.#call.connection.context;
    const from = this.#next;
    this.#next = Math.min(this.#count, from + this.#batch);
    this.#missing = this.#next - from;
    this.#parts(from, this.#next);
    share.note(clock.monotonicUs());
  }

  /** Part `index` has arrived: with a failure, or with `result`. */
  arrived(index: number, failure: Failure | undefined, result: T | undefined): void {
    this.#results[index] = result;
    this.#failure ??= failure;
    this.#written?.add(failure);
    if (--this.#missing > 0) return;
    const { connection, slot } = this.#call;
    const failed = this.#written === undefined ? this.#failure : this.#written.failure;
    if (failed !== undefined || this.#next >= this.#count)
      respondWith(this.#call, failed, () => this.#reply(this.#results));
    else if (connection.hasGone) slot.complete();
    else connection.context.share.deferLong(this);
  }
}
