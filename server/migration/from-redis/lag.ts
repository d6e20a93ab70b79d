/** Measures replication lag, and tracks whether the measurement is recent enough to trust. */
import { readInfo } from '../../client/info-text.js';

const SAMPLES_MAX = 3600;
const MS_PER_SECOND = 1000;
/** Samples older than this are stale. */
export const FRESH_MS = 5000;
/** A master pings its replicas every 10 seconds by default (`repl-ping-replica-period`). */
const MASTER_SILENCE_S_MAX = 15;

export interface LagDeps {
  /** Resolves to the source's `INFO replication`. */
  readonly fetchInfo: () => Promise<string>;
  /** Returns the replication ID and the applied offset, or undefined until the initial copy is complete. */
  readonly applied: () => { readonly id: string; readonly offset: number } | undefined;
  /** A monotonic clock. */
  readonly nowMs: () => number;
}

export class Lag {
  readonly #parts: LagDeps;
  /** The source's offset at the time of each request. */
  #samples: { readonly offset: number; readonly atMs: number }[] = [];
  #id: string | undefined;
  /** When the last successful request was sent. */
  #sampledMs: number | undefined;
  /** When the request in flight was sent. */
  #requestedMs: number | undefined;
  /** The problem that the last poll found, if any. */
  #error: string | undefined;
  #confirmedMs = Number.NEGATIVE_INFINITY;

  constructor(parts: LagDeps) {
    this.#parts = parts;
  }

  /**
   * Why the copy may be missing writes even if the offsets match. Undefined if the source responded recently and is
   * itself up to date.
   */
  get problem(): string | undefined {
    if (this.#error !== undefined) return this.#error;
    if (this.#sampledMs === undefined) return 'has not answered yet';
    const silentMs = this.#parts.nowMs() - this.#sampledMs;
    if (silentMs > FRESH_MS) return `has not answered for ${Math.floor(silentMs / MS_PER_SECOND)} s`;
    return this.#id === this.#parts.applied()?.id ? undefined : 'has a new replication id';
  }

  /** How long the request in flight has waited. */
  get waitingMs(): number {
    return this.#requestedMs === undefined ? 0 : this.#parts.nowMs() - this.#requestedMs;
  }

  get bytes(): number {
    return Math.max(0, (this.#samples.at(-1)?.offset ?? 0) - this.#offset);
  }

  /** The age of the oldest write that is known to be missing. */
  get seconds(): number {
    const first = this.#samples.find(({ offset }) => offset > this.#offset);
    return first === undefined ? 0 : (this.#parts.nowMs() - first.atMs) / MS_PER_SECOND;
  }

  /** Whether all writes that the source had at `atMs` have been applied. */
  hasReached(atMs: number): boolean {
    if (this.problem !== undefined) return false;
    return this.#confirmedMs >= atMs || this.#samples.some((each) => each.atMs >= atMs && each.offset <= this.#offset);
  }

  /** Asks the source for its offset, unless a request is in flight. Never rejects. */
  async poll(): Promise<void> {
    if (this.#requestedMs !== undefined) return;
    const atMs = this.#parts.nowMs();
    this.#requestedMs = atMs;
    try {
      this.#record(await this.#parts.fetchInfo(), atMs);
    } catch (error) {
      this.#error = `does not report its offset: ${error instanceof Error ? error.message : String(error)}`;
    }
    this.#requestedMs = undefined;
  }

  get #offset(): number {
    return this.#parts.applied()?.offset ?? 0;
  }

  #record(text: string, atMs: number): void {
    const info = readInfo(text);
    const offset = Number(info.get('master_repl_offset'));
    if (Number.isNaN(offset)) throw new Error(text);
    const id = info.get('master_replid');
    const reached = this.#samples.findLast((sample) => sample.offset <= this.#offset);
    if (reached !== undefined && this.problem === undefined) this.#confirmedMs = reached.atMs;
    const kept = id === this.#id ? this.#samples.filter((sample) => sample.offset > this.#offset) : [];
    this.#id = id;
    this.#sampledMs = atMs;
    this.#error = undefined;
    if (info.get('role') === 'slave') {
      const silentS = Number(info.get('master_last_io_seconds_ago'));
      if (info.get('master_link_status') !== 'up') this.#error = 'is a replica whose link to its master is down';
      else if (silentS > MASTER_SILENCE_S_MAX)
        this.#error = `is a replica whose master has been silent for ${silentS} s`;
    }
    this.#samples = [...kept.slice(-SAMPLES_MAX), { offset, atMs }];
  }
}
