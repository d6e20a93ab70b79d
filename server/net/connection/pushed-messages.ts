import type { Clock } from '../../../cluster/ports/clock.js';
import type { MessageLimits } from './limits.js';

const US_PER_S = 1_000_000;
const NONE: readonly Buffer[] = [];

/** Buffers one client's push messages, and enforces its pub/sub output limits. */
export class PushedMessages {
  /** Messages that follow the next reply. */
  #waiting: Buffer[] = [];
  /** Messages that follow a later reply, and the list of the last such reply. */
  #held: Map<object, Buffer[]> | undefined;
  #lastHeld: Buffer[] | undefined;
  #bytes = 0;
  /** When the pending output last rose above the soft limit. Undefined while it is below. */
  #overSoftLimitSinceUs: number | undefined;

  get bytes(): number {
    return this.#bytes;
  }

  /** Whether new messages must wait for a reply that was passed to `holdBehind`. */
  get isHolding(): boolean {
    return this.#lastHeld !== undefined;
  }

  holdBehind(reply: object): void {
    this.#lastHeld = [];
    this.#held = (this.#held ?? new Map<object, Buffer[]>()).set(reply, this.#lastHeld);
  }

  add(message: Buffer): void {
    (this.#lastHeld ?? this.#waiting).push(message);
    this.#bytes += message.length;
  }

  /** Removes and returns the messages that follow the reply. Call it for every reply, in order. */
  takeAfter(reply: object): readonly Buffer[] {
    const held = this.#held?.get(reply);
    if (held === undefined && this.#waiting.length === 0) return NONE;
    this.#held?.delete(reply);
    if (held === this.#lastHeld) this.#held = this.#lastHeld = undefined;
    const taken = this.#waiting.concat(held ?? NONE);
    this.#waiting = [];
    for (const { length } of taken) this.#bytes -= length;
    return taken;
  }

  /** Whether the pending output exceeds the hard limit, or has exceeded the soft limit for too long. */
  exceedsLimits(queuedBytes: number, { hardBytes, softBytes, softS }: MessageLimits, clock: Clock): boolean {
    if (hardBytes > 0 && queuedBytes > hardBytes) return true;
    if (softBytes === 0 || queuedBytes <= softBytes) {
      this.#overSoftLimitSinceUs = undefined;
      return false;
    }
    const nowUs = clock.monotonicUs();
    this.#overSoftLimitSinceUs ??= nowUs;
    return nowUs - this.#overSoftLimitSinceUs > softS * US_PER_S;
  }
}
