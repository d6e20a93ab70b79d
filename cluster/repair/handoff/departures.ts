import { readHeld } from '../../background/replica-calls.js';
import type { Timer } from '../../ports/timers.js';
import type { Address } from '../../ring/address.js';
import type { WriteWaiter } from '../../storage/replica/replica.js';
import { type HandoffNode, ownsKey } from './handoff-node.js';
import { LEAVE_ATTEMPTS_MAX, LEAVE_PERIOD_MS, LEAVING_MAX } from './limits.js';

interface Leaving {
  readonly address: Address;
  readonly fingerprint: number;
  attempts: number;
}

/** If the store can't delete the row, the replica keeps it in its queue. */
const NOBODY: WriteWaiter = { stored: () => undefined };

/**
 * Removes copies that this node held for others, once their owners have them. If a copy can't be removed yet, because
 * it is not stored or not in memory, it is tried again for some seconds. After that the orphan sweep removes it.
 */
export class Departures {
  #waiting: Leaving[] = [];
  #timer: Timer | undefined;
  #stopped = false;

  constructor(
    private readonly node: HandoffNode,
    private readonly isHinted: (address: Address) => boolean,
  ) {}

  /**
   * The owners of the key have the version with this fingerprint. Removes the copy if it is still that version, if
   * nobody else needs it from here, and if this node is no owner.
   */
  leave(address: Address, fingerprint: number): void {
    if (!this.#tryNow(address, fingerprint)) this.#tryLater({ address, fingerprint, attempts: 0 });
  }

  stop(): void {
    this.#stopped = true;
    this.#timer?.stop();
    this.#waiting = [];
  }

  /** Returns whether this copy is done. */
  #tryNow(address: Address, fingerprint: number): boolean {
    if (this.#stopped || ownsKey(this.node, address) || this.isHinted(address)) return true;
    return this.node.replica.drop(address, fingerprint, NOBODY);
  }

  #tryLater(leaving: Leaving): void {
    if (this.#stopped || leaving.attempts >= LEAVE_ATTEMPTS_MAX || this.#waiting.length >= LEAVING_MAX) return;
    leaving.attempts++;
    this.#waiting.push(leaving);
    this.#timer ??= this.node.world.timers.after(LEAVE_PERIOD_MS, () => {
      this.#timer = undefined;
      for (const waiting of this.#waiting.splice(0)) void this.#tryAgain(waiting);
    });
  }

  async #tryAgain(leaving: Leaving): Promise<void> {
    // A copy can only be removed from memory.
    await readHeld(this.node.replica, leaving.address);
    if (!this.#tryNow(leaving.address, leaving.fingerprint)) this.#tryLater(leaving);
  }
}
