import type { Clock } from '../ports/clock.js';
import type { Log, LogFields } from '../ports/log.js';
import { LOG_LINES_MAX, LOG_WINDOW_MS } from './limits.js';

/** The audit event (`what`) for a link refused because of a configuration mismatch or failed authentication. */
export const LINK_REFUSED = 'link refused';

/**
 * Rate-limits warnings that unauthenticated clients can trigger. Each window logs one line per subject, up to a limit,
 * and counts the rest, so repeated attempts do not drown out other warnings.
 */
export class RateLimitedLog {
  #windowStartUs = Number.NEGATIVE_INFINITY;
  readonly #subjects = new Set<string>();
  #suppressed = 0;

  constructor(
    private readonly clock: Clock,
    private readonly log: Log,
    private readonly windowMs = LOG_WINDOW_MS,
  ) {}

  /** `subject` is the deduplication key, typically the source and the reason. */
  warn(subject: string, fields: LogFields, message: string): void {
    const nowUs = this.clock.monotonicUs();
    if (nowUs - this.#windowStartUs >= this.windowMs * 1000) {
      this.#windowStartUs = nowUs;
      this.#subjects.clear();
    }
    if (this.#subjects.size >= LOG_LINES_MAX || this.#subjects.has(subject)) {
      this.#suppressed += 1;
      return;
    }
    this.#subjects.add(subject);
    this.log.warn(this.#suppressed === 0 ? fields : { ...fields, suppressedBefore: this.#suppressed }, message);
    this.#suppressed = 0;
  }
}
