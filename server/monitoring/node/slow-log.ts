import { textOf } from '../../../cluster/bytes/short-bytes.js';
import type { Clock } from '../../../cluster/ports/clock.js';
import { SLOW_ARGUMENT_BYTES_MAX, SLOW_ARGUMENTS_MAX, SLOW_LEFT_MIN } from './limits.js';

/** One slow request. */
export interface SlowEntry {
  /** Ids rise, and are never used again. */
  readonly id: number;
  /** When it was answered, in ms since 1970. */
  readonly atMs: number;
  readonly us: number;
  /** One char a byte. */
  readonly args: readonly string[];
  readonly address: string;
  readonly clientName: string;
}

/**
 * The log behind `SLOWLOG`. As in Redis, it is cut to its length when it grows. An overloaded node records all
 * requests, because their waiting counts.
 */
export class SlowLog {
  /** Oldest first. Entries before `#first` are removed. */
  #entries: SlowEntry[] = [];
  /** The newest requests, whose arguments are not copied yet. Under load, most are displaced within their tick. */
  #pending: (() => SlowEntry)[] = [];
  #first = 0;
  #nextId = 0;
  #pendingMs = 0;

  constructor(
    private readonly clock: Clock,
    private readonly lengthMax: () => number,
  ) {}

  get length(): number {
    this.#store();
    return this.#entries.length - this.#first;
  }

  /** Up to `count` entries, the newest first. */
  newest(count: number): readonly SlowEntry[] {
    this.#store();
    return this.#entries.slice(Math.max(this.#first, this.#entries.length - count)).reverse();
  }

  /**
   * Records a request that took `us`. Keeps copies of the arguments, cut as in Redis. `args` may have only the first
   * SLOW_ARGUMENTS_MAX of the `argumentCount` arguments.
   */
  add(us: number, args: readonly Buffer[], address: string, clientName: string, argumentCount = args.length): void {
    const id = this.#nextId++;
    const entry = (): SlowEntry => ({
      id,
      atMs: this.#pendingMs,
      us: Math.trunc(us),
      args: cut(args, argumentCount),
      address,
      clientName,
    });
    if (this.#pending.push(entry) > 1) return;
    this.#pendingMs = Math.trunc(this.clock.nowMs());
    queueMicrotask(() => this.#store());
  }

  #store(): void {
    if (this.#pending.length === 0) return;
    for (const entry of this.#pending.splice(0).slice(-this.lengthMax())) this.#entries.push(entry());
    this.#first = Math.max(this.#first, this.#entries.length - this.lengthMax());
    // Frees many at once: moving the others for each removed entry would cost more than the requests.
    if (this.#first > SLOW_LEFT_MIN && this.#first * 2 > this.#entries.length) {
      this.#entries.splice(0, this.#first);
      this.#first = 0;
    }
  }

  reset(): void {
    this.#pending = [];
    this.#entries = [];
    this.#first = 0;
  }
}

/** Cuts the arguments as Redis does. `count`: how many the request had. */
function cut(args: readonly Buffer[], count: number): string[] {
  const kept = count <= SLOW_ARGUMENTS_MAX ? count : SLOW_ARGUMENTS_MAX - 1;
  const texts: string[] = [];
  for (const argument of args) {
    if (texts.length === kept) break;
    texts.push(cutArgument(argument));
  }
  if (kept < count) texts.push(`... (${count - kept} more arguments)`);
  return texts;
}

/** A copy. A slice would keep the whole buffer in memory. */
function cutArgument(argument: Buffer): string {
  const more = argument.length - SLOW_ARGUMENT_BYTES_MAX;
  if (more <= 0) return textOf(argument);
  return `${argument.toString('latin1', 0, SLOW_ARGUMENT_BYTES_MAX)}... (${more} more bytes)`;
}
