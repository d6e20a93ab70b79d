/** HOT PATH: each answered command passes here. */

import type { Settings } from '../../config/settings.js';
import type { Command } from '../../protocol/catalog/command-table.js';
import { shownArguments } from '../../protocol/catalog/described-command.js';
import { COMMAND_PREFIX, type LatencyBook } from './latency-book.js';
import type { LatencySpikes } from './latency-spikes.js';
import { SLOW_ARGUMENTS_MAX } from './limits.js';
import type { Recording } from './recording.js';
import { SlotLoads } from './slot-loads.js';
import type { SlowLog } from './slow-log.js';

const US_PER_MS = 1000;

/** Records how long commands took. Passes slow ones to the slow log and to the latency monitor. */
export class AnswerTimes {
  /** Hears of each command, with the bytes of its reply. */
  listener: ((command: Command, args: readonly Buffer[], us: number, replyBytes: number) => void) | undefined =
    undefined;
  /** Undefined: they are not counted. */
  slotLoads: SlotLoads | undefined = undefined;
  #isTracking = true;
  /** Only commands that took at least this long are slow for anybody. */
  #slowFromUs = Number.POSITIVE_INFINITY;
  #logFromUs = Number.POSITIVE_INFINITY;
  /** From there on a command is slow, or counted for its slot: one comparison serves both. */
  #closerFromUs = Number.POSITIVE_INFINITY;

  constructor(
    settings: Settings,
    private readonly latency: LatencyBook,
    private readonly log: SlowLog,
    private readonly spikes: LatencySpikes,
  ) {
    const read = (): void => {
      const { latencyTracking, slowlogLogSlowerThan, latencyMonitorThreshold } = settings.config;
      this.#isTracking = latencyTracking;
      this.#logFromUs = slowlogLogSlowerThan < 0 ? Number.POSITIVE_INFINITY : slowlogLogSlowerThan;
      const spikesFromUs =
        latencyMonitorThreshold === 0 ? Number.POSITIVE_INFINITY : latencyMonitorThreshold * US_PER_MS;
      this.#slowFromUs = Math.min(this.#logFromUs, spikesFromUs);
      const countsSlots = /yes|cpu|net/i.test(settings.config.foreign['cluster-slot-stats-enabled'] ?? '');
      this.slotLoads = countsSlots ? (this.slotLoads ?? new SlotLoads()) : undefined;
      this.#closerFromUs = countsSlots ? 0 : this.#slowFromUs;
    };
    settings.onChange(read);
    read();
  }

  /** The reply to a command is complete, `us` after its request arrived. */
  note(
    command: Command,
    args: readonly Buffer[],
    us: number,
    client: { readonly address: string; readonly name: string },
    replyBytes: number,
  ): void {
    command.totalUs += us;
    if (this.#isTracking) (command.recording ?? this.#record(command)).record(us);
    if (this.listener !== undefined) this.listener(command, args, us, replyBytes);
    if (us < this.#closerFromUs) return;
    this.slotLoads?.note(command, args, us, replyBytes);
    if (us >= this.#slowFromUs) this.#noteSlow(command, args, us, client);
  }

  #record(command: Command): Recording {
    const recording = this.latency.recorder(COMMAND_PREFIX + command.fullName);
    command.recording = recording;
    return recording;
  }

  #noteSlow(
    command: Command,
    args: readonly Buffer[],
    us: number,
    { address, name }: { readonly address: string; readonly name: string },
  ): void {
    // Reports wait for all nodes, and an open console would fill the log with them. `EXEC` has the flag in Redis, and is slow by itself here.
    if (command.row.flags.includes('skip_slowlog') && command.fullName !== 'exec') return;
    this.spikes.note(command.row.flags.includes('fast') ? 'fast-command' : 'command', us);
    if (us < this.#logFromUs) return;
    // Only the arguments that the slow log keeps are read.
    const kept = args.length > SLOW_ARGUMENTS_MAX ? args.slice(0, SLOW_ARGUMENTS_MAX) : args;
    this.log.add(us, shownArguments(command.row, kept), address, name, args.length);
  }
}
