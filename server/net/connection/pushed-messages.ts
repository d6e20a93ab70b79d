import type { Clock } from '../../../cluster/ports/clock.js';
import type { MessageLimits } from './limits.js';

const US_PER_S = 1_000_000;

/** Buffers one client's push messages, and enforces its pub/sub output limits. */
export class PushedMessages {
  /** Messages that arrived while a reply was partly written. */
  #waiting: Buffer[] = [];
  #bytes = 0;
  /** When the pending output last rose above the soft limit. Undefined while it is below. */
  #overSoftLimitSinceUs: number | undefined;

  get bytes(): number {
    return this.#bytes;
  }

  add(message: Buffer): void {
    this.#waiting.push(message);
    this.#bytes += message.length;
  }

  /** Removes and returns all buffered messages, in order. */
  takeAll(): readonly Buffer[] {
    const taken = this.#waiting;
    this.#waiting = [];
    this.#bytes = 0;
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
