import type { ClusterNode } from '../../cluster/node.js';
import type { Clock } from '../../cluster/ports/clock.js';

const MS_PER_S = 1000;
const US_PER_S = 1_000_000;

/** Implements `SAVE` and `BGSAVE`, which make all writes acknowledged by this node durable against power loss. */
export class Saves {
  /** Unix time in seconds of the last successful save, or of the node's start if there was none. */
  lastS: number;
  consecutiveFailures = 0;
  /** Duration of the last save, or -1 if there was none. */
  lastDurationS = -1;
  /** Number of successful saves. */
  count = 0;
  #startedUs: number | undefined;

  constructor(
    private readonly node: ClusterNode,
    private readonly clock: Clock,
  ) {
    this.lastS = Math.trunc(clock.nowMs() / MS_PER_S);
  }

  get isRunning(): boolean {
    return this.#startedUs !== undefined;
  }

  /** Returns how long the current save has been running, or -1 if none is. */
  currentDurationS(): number {
    return this.#startedUs === undefined ? -1 : Math.trunc((this.clock.monotonicUs() - this.#startedUs) / US_PER_S);
  }

  /** Starts a save. Only one may run at a time. Rejects with `StoreError`. */
  async save(): Promise<void> {
    const startedUs = this.clock.monotonicUs();
    this.#startedUs = startedUs;
    try {
      await this.node.persist();
      this.consecutiveFailures = 0;
      this.lastS = Math.trunc(this.clock.nowMs() / MS_PER_S);
      this.count++;
    } catch (error) {
      this.consecutiveFailures++;
      throw error;
    } finally {
      this.lastDurationS = Math.trunc((this.clock.monotonicUs() - startedUs) / US_PER_S);
      this.#startedUs = undefined;
    }
  }
}
