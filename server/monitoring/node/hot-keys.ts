/** Tracks which keys account for most of a node's time and traffic, for the `HOTKEYS` command. */
import type { Clock } from '../../../cluster/ports/clock.js';
import { slotOf } from '../../../cluster/ring/slots.js';
import type { Command } from '../../protocol/catalog/command-table.js';
import { keyPositions } from '../../protocol/catalog/described-command.js';
import type { CommandTimings } from './command-timings.js';
import { HotKeyTracker } from './hot-key-tracker.js';
import { HOT_KEYS_MAX } from './limits.js';

const MS_PER_S = 1000;

export interface HotKeysOptions {
  readonly metrics: readonly ('us' | 'bytes')[];
  /** Number of keys to report. */
  readonly count: number;
  /** Sampling ratio: one in `sample` key accesses is counted. */
  readonly sample: number;
  /** 0 means until stopped. */
  readonly durationS: number;
  /** The slots to track. Empty means all. */
  readonly slots: readonly number[];
}

/** Total latency, and total bytes of requests and replies. */
export interface Load {
  us: number;
  bytes: number;
}

/** One tracking session. */
export class HotKeys {
  readonly startedMs: number;
  /** Totals for all commands, for commands on the selected slots, and for sampled commands. */
  readonly all: Load = { us: 0, bytes: 0 };
  readonly selected: Load = { us: 0, bytes: 0 };
  readonly sampled: Load = { us: 0, bytes: 0 };
  readonly #keys = new HotKeyTracker<keyof Load>();
  #endMs: number | undefined;
  #keysSeen = 0;

  /** Starts tracking the commands that `timings` observes. */
  constructor(
    readonly options: HotKeysOptions,
    private readonly clock: Clock,
    private readonly timings: CommandTimings,
  ) {
    this.startedMs = clock.nowMs();
    timings.listener = (command, args, us, bytes) => this.#record(command, args, us, bytes);
  }

  get isOn(): boolean {
    const { durationS } = this.options;
    const endMs = this.startedMs + durationS * MS_PER_S;
    if (this.#endMs === undefined && durationS > 0 && this.clock.nowMs() >= endMs) this.#end(endMs);
    return this.#endMs === undefined;
  }

  get durationMs(): number {
    return (this.isOn ? this.clock.nowMs() : (this.#endMs ?? 0)) - this.startedMs;
  }

  stop(): void {
    this.#end(this.clock.nowMs());
  }

  /** Returns the top keys by `metric`, as latin1 strings. */
  hottest(metric: keyof Load): (readonly [key: string, amount: number])[] {
    return this.#keys
      .ranking(metric)
      .slice(0, this.options.count)
      .map(([key, load]) => [key, Math.round(load[metric])]);
  }

  #end(atMs: number): void {
    this.#endMs = atMs;
    this.timings.listener = undefined;
  }

  #record(command: Command, args: readonly Buffer[], us: number, replyBytes: number): void {
    if (!this.isOn) return;
    const bytes = args.reduce((sum, { length }) => sum + length, replyBytes);
    add(this.all, us, bytes);
    const { slots, sample } = this.options;
    const keys = (keyPositions(command.row, args) ?? []).flatMap((at) => args[at] ?? []);
    const wanted = slots.length === 0 ? keys : keys.filter((key) => slots.includes(slotOf(key)));
    if (wanted.length === 0) return;
    add(this.selected, us, bytes);
    const counted = wanted.filter(() => this.#keysSeen++ % sample === 0);
    if (counted.length > 0) add(this.sampled, us, bytes);
    for (const key of counted) {
      this.#keys.add(key.toString('latin1'), { us: us / keys.length, bytes: bytes / keys.length });
    }
    this.#keys.trim(HOT_KEYS_MAX, this.options.metrics);
  }
}

function add(load: Load, us: number, bytes: number): void {
  load.us += us;
  load.bytes += bytes;
}
