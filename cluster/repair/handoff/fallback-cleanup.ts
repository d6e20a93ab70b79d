import { readLocal } from '../../background/replica-calls.js';
import type { Timer } from '../../ports/timers.js';
import type { Address } from '../../ring/address.js';
import type { WriteWaiter } from '../../storage/replica/replica.js';
import { type HandoffNode, ownsKey } from './handoff-node.js';
import { PENDING_REMOVALS_MAX, REMOVAL_ATTEMPTS_MAX, REMOVAL_RETRY_MS } from './limits.js';

interface Removal {
  readonly address: Address;
  readonly fingerprint: number;
  attempts: number;
}

/** Failures can be ignored: the replica keeps a failed deletion in its queue. */
const NO_WAITER: WriteWaiter = { stored: () => undefined };

/**
 * Removes objects that this node held for other nodes, once those have them. If an object is not yet stored or not in
 * memory, removal is retried for a few seconds and then left to the orphan sweep.
 */
export class FallbackCleanup {
  #waiting: Removal[] = [];
  #timer: Timer | undefined;
  #stopped = false;

  constructor(
    private readonly node: HandoffNode,
    private readonly isHinted: (address: Address) => boolean,
  ) {}

  /**
   * Call once the key's owners have the version `fingerprint`. Removes the local object unless it has changed, still
   * has a hint, or is owned by this node.
   */
  remove(address: Address, fingerprint: number): void {
    if (!this.#tryNow(address, fingerprint)) this.#tryLater({ address, fingerprint, attempts: 0 });
  }

  stop(): void {
    this.#stopped = true;
    this.#timer?.stop();
    this.#waiting = [];
  }

  /** Returns false if the removal must be retried. */
  #tryNow(address: Address, fingerprint: number): boolean {
    if (this.#stopped || ownsKey(this.node, address) || this.isHinted(address)) return true;
    return this.node.replica.drop(address, fingerprint, NO_WAITER);
  }

  #tryLater(removal: Removal): void {
    if (this.#stopped || removal.attempts >= REMOVAL_ATTEMPTS_MAX || this.#waiting.length >= PENDING_REMOVALS_MAX)
      return;
    removal.attempts++;
    this.#waiting.push(removal);
    this.#timer ??= this.node.world.timers.after(REMOVAL_RETRY_MS, () => {
      this.#timer = undefined;
      for (const waiting of this.#waiting.splice(0)) void this.#retry(waiting);
    });
  }

  async #retry(removal: Removal): Promise<void> {
    // An object must be loaded into memory before it can be dropped.
    await readLocal(this.node.replica, removal.address);
    if (!this.#tryNow(removal.address, removal.fingerprint)) this.#tryLater(removal);
  }
}
