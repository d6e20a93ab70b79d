import { CANCELLED, type WorkScheduler } from '../feed/work-scheduler.js';
import type { Work } from '../work.js';
import { ABANDONED } from './interruption.js';
import type { MemoryBudget } from './memory-budget.js';

/** Work that stops, and releases its memory, as a whole: one attempt of a search, or one step for another node. */
export class Task {
  #reason: Error | undefined;
  #onEnd: ((reason: Error) => void) | undefined;

  constructor(
    private readonly scheduler: WorkScheduler,
    private readonly memory: MemoryBudget,
    private readonly isCancelled: () => boolean = () => false,
  ) {}

  readonly hasEnded = (): boolean => {
    if (this.#reason === undefined && this.isCancelled()) this.end();
    return this.#reason !== undefined;
  };

  /** Throws the reason if the task has ended. */
  check(): void {
    if (this.hasEnded()) throw this.#reason;
  }

  end(reason: Error = ABANDONED): void {
    if (this.#reason !== undefined) return;
    this.#reason = reason;
    this.memory.release(this);
    this.#onEnd?.(reason);
  }

  /** Gives the outcome of `body`, but rejects as soon as the task ends. Call it once. */
  guard<T>(body: () => Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      this.check();
      this.#onEnd = reject;
      body().then(resolve, reject);
    });
  }

  /** Like `schedule`, but takes the first step at once. Most work on a page needs no more, and so costs no tick. */
  async run<T>(work: Work<T>): Promise<T> {
    this.check();
    const first = work.next();
    return first.done === true ? first.value : this.schedule(work);
  }

  /** Runs `work` in slices. */
  async schedule<T>(work: Work<T>): Promise<T> {
    const result = await this.scheduler.run(work, this.hasEnded);
    if (result === CANCELLED) throw this.#reason ?? ABANDONED;
    return result;
  }

  /** See `MemoryBudget.reserve`. */
  reserve(bytes: number): void {
    this.check();
    this.memory.reserve(this, bytes);
  }

  /** Returns a function that releases what is reserved from now on. */
  checkpoint(): () => void {
    const keptBytes = this.memory.heldBy(this);
    return () => this.memory.release(this, keptBytes);
  }
}
