import { textOf } from '../../../cluster/bytes/short-bytes.js';
import type { Clock } from '../../../cluster/ports/clock.js';
import { SLOW_ARGUMENT_BYTES_MAX, SLOW_ARGUMENTS_MAX, SLOW_COMPACT_MIN } from './limits.js';

/** One slow request. */
export interface SlowEntry {
  /** Ids increase and are never reused. */
  readonly id: number;
  /** Time of the reply, as Unix time in ms. */
  readonly atMs: number;
  readonly us: number;
  /** Latin1 strings, one character per byte. */
  readonly args: readonly string[];
  readonly address: string;
  readonly clientName: string;
}

/**
 * The log behind `SLOWLOG`. As in Redis, it is trimmed when an entry is added. Durations include queueing time, so an
 * overloaded node logs every request.
 */
export class SlowLog {
  /** Oldest first. Entries before index `#first` count as deleted. */
  #entries: SlowEntry[] = [];
  /**
   * The newest entries, whose arguments have not been copied yet. Under load, most are evicted from the log within the
   * same tick.
   */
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

  /** The number of entries ever added. */
  get addedCount(): number {
    return this.#nextId;
  }

  /** Up to `count` entries, the newest first. */
  newest(count: number): readonly SlowEntry[] {
    this.#store();
    return this.#entries.slice(Math.max(this.#first, this.#entries.length - count)).reverse();
  }

  /**
   * Records a request that took `us`. Copies the arguments, truncated as in Redis. `args` may hold only the first
   * SLOW_ARGUMENTS_MAX of the `argumentCount` arguments.
   */
  add(us: number, args: readonly Buffer[], address: string, clientName: string, argumentCount = args.length): void {
    const id = this.#nextId++;
    const entry = (): SlowEntry => ({
      id,
      atMs: this.#pendingMs,
      us: Math.trunc(us),
      args: truncateArguments(args, argumentCount),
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
    // Compact in batches: shifting the array for each removed entry would cost more than the requests themselves.
    if (this.#first > SLOW_COMPACT_MIN && this.#first * 2 > this.#entries.length) {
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

/** Truncates the arguments as Redis does. `count` is the original number of arguments. */
function truncateArguments(args: readonly Buffer[], count: number): string[] {
  const kept = count <= SLOW_ARGUMENTS_MAX ? count : SLOW_ARGUMENTS_MAX - 1;
  const texts: string[] = [];
  for (const argument of args) {
    if (texts.length === kept) break;
    texts.push(truncateArgument(argument));
  }
  if (kept < count) texts.push(`... (${count - kept} more arguments)`);
  return texts;
}

/** Returns a copy, because a slice would keep the whole request buffer in memory. */
function truncateArgument(argument: Buffer): string {
  const more = argument.length - SLOW_ARGUMENT_BYTES_MAX;
  if (more <= 0) return textOf(argument);
  return `${argument.toString('latin1', 0, SLOW_ARGUMENT_BYTES_MAX)}... (${more} more bytes)`;
}
