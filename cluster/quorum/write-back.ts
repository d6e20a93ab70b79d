import type { Peer, PutHandler } from '../wire/peer.js';
import { PUT_STORED } from './put-status.js';

/**
 * Counts the responses to a read repair that the read waits for. `done` is called once, also if too few replicas store
 * the result: a read needs only R responses to succeed.
 */
export class WriteBack implements PutHandler {
  constructor(
    private outstanding: number,
    private missing: number,
    private done: (() => void) | undefined,
  ) {}

  putReplied(_peer: Peer, status: number): void {
    if (status === PUT_STORED) this.missing--;
    this.#count();
  }

  failed(): void {
    this.#count();
  }

  #count(): void {
    const { done } = this;
    if (--this.outstanding >= this.missing && this.missing > 0) return;
    this.done = undefined;
    done?.();
  }
}
