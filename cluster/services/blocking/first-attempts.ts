/**
 * The clients whose first attempt is in flight. They are normally in no wait queue, because most of them are served.
 * A leader holds requests back until its view is confirmed, and then resumes them in no particular order. Around a
 * change of leaders, these clients are therefore registered, so that later ones cannot overtake them.
 */
import type { Clock } from '../../ports/clock.js';
import type { Timer, Timers } from '../../ports/timers.js';
import { LEADER_WAIT_MS_MAX } from '../../routing/limits.js';
import { FIRST_ATTEMPT_CHECK_MS } from './limits.js';

export class FirstAttempts<Client extends { readonly id: number }> {
  readonly #clients = new Map<number, Client>();
  /** Until this monotonic time, a leader may be waiting for other nodes to confirm the last change. */
  #settledUs = Number.NEGATIVE_INFINITY;
  #timer: Timer | undefined;

  constructor(
    private readonly world: { readonly clock: Clock; readonly timers: Timers },
    private readonly register: (client: Client) => void,
  ) {}

  add(client: Client): void {
    this.#clients.set(client.id, client);
    this.#watch();
  }

  delete(id: number): void {
    this.#clients.delete(id);
  }

  leadersChanged(): void {
    this.#settledUs = this.world.clock.monotonicUs() + LEADER_WAIT_MS_MAX * 1000;
    this.#registerAll([...this.#clients.keys()]);
  }

  stop(): void {
    this.#timer?.stop();
    this.#timer = undefined;
    this.#clients.clear();
  }

  /** Spares prompt attempts: a busy queue is much slower if its workers keep joining the wait queue. */
  #watch(): void {
    const { clock, timers } = this.world;
    if (this.#timer !== undefined || this.#clients.size === 0 || clock.monotonicUs() >= this.#settledUs) return;
    const watched = [...this.#clients.keys()];
    this.#timer = timers.after(FIRST_ATTEMPT_CHECK_MS, () => {
      this.#timer = undefined;
      this.#registerAll(watched);
      this.#watch();
    });
  }

  #registerAll(ids: readonly number[]): void {
    for (const id of ids) {
      const client = this.#clients.get(id);
      this.#clients.delete(id);
      if (client !== undefined) this.register(client);
    }
  }
}
