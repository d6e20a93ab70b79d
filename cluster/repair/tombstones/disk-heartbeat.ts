import type { BackgroundTask } from '../../background/task.js';
import type { Timer, Timers } from '../../ports/timers.js';
import type { Identity } from '../../storage/disk/identity.js';
import { HEARTBEAT_PERIOD_MAX_MS, HEARTBEAT_PERIOD_MIN_MS, HEARTBEATS_PER_GRACE, partOfGrace } from './limits.js';

/** Periodically stores a heartbeat, even when idle, so that the next start can tell how long the node was down. */
export class DiskHeartbeat implements BackgroundTask {
  readonly #timers: Timers;
  readonly #identity: Identity;
  readonly #periodMs: number;
  #timer: Timer | undefined;

  constructor(timers: Timers, identity: Identity, graceMs: number) {
    this.#timers = timers;
    this.#identity = identity;
    this.#periodMs = partOfGrace(graceMs, HEARTBEATS_PER_GRACE, HEARTBEAT_PERIOD_MIN_MS, HEARTBEAT_PERIOD_MAX_MS);
  }

  start(): void {
    this.#timer = this.#timers.every(this.#periodMs, () => this.#identity.markAlive());
  }

  stop(): Promise<void> {
    this.#timer?.stop();
    return Promise.resolve();
  }
}
