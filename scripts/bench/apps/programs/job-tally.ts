/** Checks that each job runs once, and that jobs of high priority run first. */

/** No worker takes `unattended` jobs. */
export type Priority = 'high' | 'low' | 'unattended';

export const NO_FAULTS = { repeated: 0, outOfPriority: 0 };

export class JobTally {
  readonly #pending = { high: new Set<number>(), low: new Set<number>() };
  #nextId = 0;
  #repeated = 0;
  #early = 0;

  /** `slots` is the number of jobs that workers can have taken without having reported them. */
  constructor(private readonly slots: number) {}

  get isComplete(): boolean {
    return this.#pending.high.size + this.#pending.low.size === 0;
  }

  /** Returns the ids of `count` new jobs. */
  create(priority: Priority, count: number): number[] {
    const ids = Array.from({ length: count }, () => this.#nextId++);
    if (priority !== 'unattended') for (const id of ids) this.#pending[priority].add(id);
    return ids;
  }

  record(id: number): void {
    const { high, low } = this.#pending;
    if (high.delete(id)) return;
    if (!low.delete(id)) this.#repeated++;
    else if (high.size > this.slots) this.#early++;
  }

  /**
   * Returns the faults since the last call. Workers may have taken `takenBefore` low jobs before the high ones arrived.
   */
  takeFaults(takenBefore = 0): typeof NO_FAULTS {
    const faults = { repeated: this.#repeated, outOfPriority: Math.max(0, this.#early - takenBefore) };
    this.#repeated = 0;
    this.#early = 0;
    return faults;
  }
}
