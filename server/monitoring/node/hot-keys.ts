/** Which keys take most of a node's time and traffic, while `HOTKEYS` asks for it. */
import type { Clock } from '../../../cluster/ports/clock.js';
import { slotOf } from '../../../cluster/ring/slots.js';
import type { Command } from '../../protocol/catalog/command-table.js';
import { keyPositions } from '../../protocol/catalog/described-command.js';
import type { AnswerTimes } from './answer-times.js';
import { HOT_KEYS_KEPT } from './limits.js';

const MS_PER_S = 1000;

export interface HotKeysChoice {
  readonly metrics: readonly ('us' | 'bytes')[];
  /** How many keys are told. */
  readonly count: number;
  /** One key in so many is counted. */
  readonly sample: number;
  /** 0: until it is stopped. */
  readonly durationS: number;
  /** Empty: all. */
  readonly slots: readonly number[];
}

/** Time until the answer, and the bytes of requests and answers. */
export interface Load {
  us: number;
  bytes: number;
}

/** One time of counting. */
export class HotKeys {
  readonly startedMs: number;
  /** Of all commands, of those on the chosen slots, and of those that were counted. */
  readonly all: Load = { us: 0, bytes: 0 };
  readonly chosen: Load = { us: 0, bytes: 0 };
  readonly sampled: Load = { us: 0, bytes: 0 };
  #keys = new Map<string, Load>();
  #endMs: number | undefined;
  #turn = 0;

  /** Begins to count what `times` hears of. */
  constructor(
    readonly choice: HotKeysChoice,
    private readonly clock: Clock,
    private readonly times: AnswerTimes,
  ) {
    this.startedMs = clock.nowMs();
    times.listener = (command, args, us, bytes) => this.#note(command, args, us, bytes);
  }

  get isOn(): boolean {
    const { durationS } = this.choice;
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

  /** The keys with most of it, one char a byte. */
  hottest(metric: keyof Load): (readonly [key: string, amount: number])[] {
    return this.#sorted(metric)
      .slice(0, this.choice.count)
      .map(([key, load]) => [key, Math.round(load[metric])]);
  }

  #end(atMs: number): void {
    this.#endMs = atMs;
    this.times.listener = undefined;
  }

  #note(command: Command, args: readonly Buffer[], us: number, replyBytes: number): void {
    if (!this.isOn) return;
    const bytes = args.reduce((sum, { length }) => sum + length, replyBytes);
    add(this.all, us, bytes);
    const { slots, sample } = this.choice;
    const keys = (keyPositions(command.row, args) ?? []).flatMap((at) => args[at] ?? []);
    const wanted = slots.length === 0 ? keys : keys.filter((key) => slots.includes(slotOf(key)));
    if (wanted.length === 0) return;
    add(this.chosen, us, bytes);
    const counted = wanted.filter(() => this.#turn++ % sample === 0);
    if (counted.length > 0) add(this.sampled, us, bytes);
    for (const key of counted) {
      const name = key.toString('latin1');
      const load = this.#keys.get(name) ?? { us: 0, bytes: 0 };
      add(load, us / keys.length, bytes / keys.length);
      this.#keys.set(name, load);
    }
    if (this.#keys.size > HOT_KEYS_KEPT) this.#forgetCold();
  }

  /** Hot ones come back soon. */
  #forgetCold(): void {
    const { metrics } = this.choice;
    const hot = metrics.flatMap((metric) => this.#sorted(metric).slice(0, HOT_KEYS_KEPT / 2 / metrics.length));
    this.#keys = new Map(hot);
  }

  #sorted(metric: keyof Load): [string, Load][] {
    return [...this.#keys].sort(([, a], [, b]) => b[metric] - a[metric]);
  }
}

function add(load: Load, us: number, bytes: number): void {
  load.us += us;
  load.bytes += bytes;
}
