/** How far a copy is behind its source, and whether that figure rests on a recent answer from the source. */
import { readInfo } from '../../client/info-text.js';

const SAMPLES_MAX = 3600;
const MS_A_SECOND = 1000;
/** An older answer says nothing about the present. */
export const FRESH_MS = 5000;
/** A master pings its replicas every 10 seconds by default (`repl-ping-replica-period`). */
const MASTER_SILENCE_S_MAX = 15;

export interface LagParts {
  /** Resolves to the source's `INFO replication`. */
  readonly ask: () => Promise<string>;
  /** The replication id of the stream, and the offset up to which it is written. Undefined: there is no complete copy. */
  readonly applied: () => { readonly id: string; readonly offset: number } | undefined;
  /** Monotonic. */
  readonly nowMs: () => number;
}

export class Lag {
  readonly #parts: LagParts;
  /** The source's offset at the time of each request. */
  #samples: { readonly offset: number; readonly atMs: number }[] = [];
  #id: string | undefined;
  /** When the last request that got an answer was sent. */
  #answeredMs: number | undefined;
  /** When the request in flight was sent. */
  #askedMs: number | undefined;
  /** What was wrong with the last answer. */
  #fault: string | undefined;
  #confirmedMs = Number.NEGATIVE_INFINITY;

  constructor(parts: LagParts) {
    this.#parts = parts;
  }

  /** Why the copy may be missing writes that no offset shows. Undefined: the source has just answered, and is current itself. */
  get problem(): string | undefined {
    if (this.#fault !== undefined) return this.#fault;
    if (this.#answeredMs === undefined) return 'has not answered yet';
    const silentMs = this.#parts.nowMs() - this.#answeredMs;
    if (silentMs > FRESH_MS) return `has not answered for ${Math.floor(silentMs / MS_A_SECOND)} s`;
    return this.#id === this.#parts.applied()?.id ? undefined : 'has a new replication id';
  }

  /** How long the request in flight has waited. */
  get waitingMs(): number {
    return this.#askedMs === undefined ? 0 : this.#parts.nowMs() - this.#askedMs;
  }

  get bytes(): number {
    return Math.max(0, (this.#samples.at(-1)?.offset ?? 0) - this.#offset);
  }

  /** The age of the oldest write that is known to be missing. */
  get seconds(): number {
    const first = this.#samples.find(({ offset }) => offset > this.#offset);
    return first === undefined ? 0 : (this.#parts.nowMs() - first.atMs) / MS_A_SECOND;
  }

  /** Whether everything that the source had at `atMs` is written. */
  hasReached(atMs: number): boolean {
    if (this.problem !== undefined) return false;
    return this.#confirmedMs >= atMs || this.#samples.some((each) => each.atMs >= atMs && each.offset <= this.#offset);
  }

  /** Asks the source for its offset, unless a request is in flight. Never rejects. */
  async look(): Promise<void> {
    if (this.#askedMs !== undefined) return;
    const atMs = this.#parts.nowMs();
    this.#askedMs = atMs;
    try {
      this.#take(await this.#parts.ask(), atMs);
    } catch (error) {
      this.#fault = `does not report its offset: ${error instanceof Error ? error.message : String(error)}`;
    }
    this.#askedMs = undefined;
  }

  get #offset(): number {
    return this.#parts.applied()?.offset ?? 0;
  }

  #take(text: string, atMs: number): void {
    const info = readInfo(text);
    const offset = Number(info.get('master_repl_offset'));
    if (Number.isNaN(offset)) throw new Error(text);
    const id = info.get('master_replid');
    const reached = this.#samples.findLast((sample) => sample.offset <= this.#offset);
    if (reached !== undefined && this.problem === undefined) this.#confirmedMs = reached.atMs;
    const kept = id === this.#id ? this.#samples.filter((sample) => sample.offset > this.#offset) : [];
    this.#id = id;
    this.#answeredMs = atMs;
    this.#fault = undefined;
    if (info.get('role') === 'slave') {
      const silentS = Number(info.get('master_last_io_seconds_ago'));
      if (info.get('master_link_status') !== 'up') this.#fault = 'is a replica whose link to its master is down';
      else if (silentS > MASTER_SILENCE_S_MAX)
        this.#fault = `is a replica whose master has been silent for ${silentS} s`;
    }
    this.#samples = [...kept.slice(-SAMPLES_MAX), { offset, atMs }];
  }
}
