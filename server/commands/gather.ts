import type { Failure } from '../../cluster/failure.js';
import { CombinedOutcome } from '../../cluster/quorum/outcome.js';
import type { Schedulable } from '../net/connection/client-scheduler.js';
import { BATCH_BYTES_MAX, KEYS_PER_BATCH, UNBATCHED_KEYS_MAX } from '../net/connection/limits.js';
import type { Call } from './command.js';
import { respondWith } from './errors.js';
import type { Reply } from './reply.js';

/**
 * Scatter-gather for multi-key commands: sends one request per part and replies when the last result arrives. Large
 * commands are sent in batches, yielding to other clients in between.
 */
export class Gather<T> implements Schedulable {
  readonly #results: (T | undefined)[] = [];
  readonly #count: number;
  readonly #call: Call;
  readonly #reply: (results: readonly (T | undefined)[]) => Reply;
  #parts: (from: number, end: number) => void = () => undefined;
  /** Parts per batch, and the index of the first part not yet sent. */
  #batchSize: number;
  #next: number;
  /** Number of parts in flight. */
  #pending: number;
  #failure: Failure | undefined;
  /** Combined outcome of a write command, since some parts may take effect even if another fails. */
  readonly #written: CombinedOutcome | undefined;

  /**
   * `reply` is called once all `count` parts have succeeded, and may throw a `CommandError`. If a part fails, its
   * failure is the reply.
   */
  constructor(call: Call, count: number, reply: (results: readonly (T | undefined)[]) => Reply) {
    this.#call = call;
    this.#count = count;
    this.#batchSize = count;
    this.#next = count;
    this.#pending = count;
    this.#reply = reply;
    if (call.slot.command?.row.flags.includes('write') === true) this.#written = new CombinedOutcome();
  }

  /**
   * Calls `part` with each index from 0. Every call must lead to a call of `arrived`. `bytesEach` and `keysEach` are a
   * part's expected size and key count. If the command needs batching, the client's other requests wait for it.
   */
  send(part: (index: number) => void, bytesEach = 0, keysEach = 1): void {
    const each = (from: number, end: number): void => {
      for (let index = from; index < end; index++) part(index);
    };
    this.sendRanges(each, bytesEach, keysEach);
  }

  /** Like `send`, but `parts` is called with a range of indexes [from, end). */
  sendRanges(parts: (from: number, end: number) => void, bytesEach = 0, keysEach = 1): void {
    const fitting = Math.ceil(BATCH_BYTES_MAX / Math.max(1, bytesEach));
    const { job } = this.#call;
    if (
      !job.mayPause(this.#count * keysEach) ||
      this.#count <= Math.max(1, Math.min(UNBATCHED_KEYS_MAX / keysEach, fitting))
    ) {
      parts(0, this.#count);
      return;
    }
    const { replies, requests } = this.#call.connection;
    // A command that was delayed has few keys, and can no longer hold back the requests after it.
    if (!job.isNested && replies.last !== this.#call.slot) {
      parts(0, this.#count);
      return;
    }
    this.#parts = parts;
    this.#batchSize = Math.max(1, Math.min(Math.floor(KEYS_PER_BATCH / keysEach), fitting));
    this.#next = 0;
    // A nested command has no reply in the connection's queue, and its job already keeps later requests off its keys.
    if (job.isNested || job.holdsLocks) this.resumeScheduled();
    else requests.runExclusive(this.#call.slot, () => this.resumeScheduled());
  }

  /** Sends the next batch. */
  resumeScheduled(): void {
    const { clock, scheduler } = this.#call.connection.context;
    const from = this.#next;
    this.#next = Math.min(this.#count, from + this.#batchSize);
    this.#pending = this.#next - from;
    this.#parts(from, this.#next);
    scheduler.recordReply(clock.monotonicUs());
  }

  /** Records the failure or result of part `index`. */
  arrived(index: number, failure: Failure | undefined, result: T | undefined): void {
    this.#results[index] = result;
    this.#failure ??= failure;
    this.#written?.add(failure);
    if (--this.#pending > 0) return;
    const { server, connection, job, slot } = this.#call;
    const failed = this.#written === undefined ? this.#failure : this.#written.failure;
    // A run that lacks data continues, so that one rerun has everything.
    if ((failed !== undefined && !job.keys.isStuck) || this.#next >= this.#count)
      respondWith(this.#call, failed, () => this.#reply(this.#results));
    else if (job.holdsLocks) {
      // A transaction runs to its end even without its client. If it shares its batch, it is rerun.
      if (job.keys.requireOwnBatch()) server.timers.endOfTick(() => this.resumeScheduled());
      else slot.complete();
    } else if (this.#written === undefined ? connection.discardsReplies : connection.isDisconnected) slot.complete();
    else connection.context.scheduler.deferLong(this);
  }
}
