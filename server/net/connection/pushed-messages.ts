import type { Clock } from '../../../cluster/ports/clock.js';
import type { MessageLimits } from './limits.js';

const US_PER_S = 1_000_000;

/** Messages for one client that answer none of its requests: those that wait, and whether the client reads them. */
export class PushedMessages {
  /** Messages that came amid a reply. */
  #waiting: Buffer[] = [];
  #bytes = 0;
  /** Since when more than the soft limit has waited without a break. */
  #muchSinceUs: number | undefined;

  get bytes(): number {
    return this.#bytes;
  }

  keep(message: Buffer): void {
    this.#waiting.push(message);
    this.#bytes += message.length;
  }

  /** All that were kept, in their order. They are forgotten here. */
  takeAll(): readonly Buffer[] {
    const taken = this.#waiting;
    this.#waiting = [];
    this.#bytes = 0;
    return taken;
  }

  /** Whether the client reads too slowly, if so many bytes wait for it now. */
  isTooMuch(queuedBytes: number, { hardBytes, softBytes, softS }: MessageLimits, clock: Clock): boolean {
    if (hardBytes > 0 && queuedBytes > hardBytes) return true;
    if (softBytes === 0 || queuedBytes <= softBytes) {
      this.#muchSinceUs = undefined;
      return false;
    }
    const nowUs = clock.monotonicUs();
    this.#muchSinceUs ??= nowUs;
    return nowUs - this.#muchSinceUs > softS * US_PER_S;
  }
}
