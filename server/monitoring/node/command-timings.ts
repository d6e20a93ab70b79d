/** HOT PATH: runs for every completed command. */

import type { Settings } from '../../config/settings.js';
import type { Command } from '../../protocol/catalog/command-table.js';
import { redactArguments } from '../../protocol/catalog/described-command.js';
import type { Recording } from './latency-recording.js';
import { COMMAND_PREFIX, type LatencyRegistry } from './latency-registry.js';
import type { LatencySpikes } from './latency-spikes.js';
import { SLOW_ARGUMENTS_MAX } from './limits.js';
import { SlotStats } from './slot-stats.js';
import type { SlowLog } from './slow-log.js';

const US_PER_MS = 1000;

/** Records how long commands took. Passes slow ones to the slow log and to the latency monitor. */
export class CommandTimings {
  /** Called for each completed command, with the size of its reply. */
  listener: ((command: Command, args: readonly Buffer[], us: number, replyBytes: number) => void) | undefined =
    undefined;
  /** Undefined while per-slot statistics are disabled. */
  slotStats: SlotStats | undefined = undefined;
  #isTracking = true;
  /** Whether the slow log has room for any entry. */
  #keepsEntries = true;
  /** The lower of the slow log and latency monitor thresholds. */
  #slowThresholdUs = Number.POSITIVE_INFINITY;
  #logThresholdUs = Number.POSITIVE_INFINITY;
  /** The slow threshold, or 0 if per-slot statistics are enabled, so that one comparison covers both. */
  #detailThresholdUs = Number.POSITIVE_INFINITY;

  constructor(
    settings: Settings,
    private readonly latency: LatencyRegistry,
    private readonly log: SlowLog,
    private readonly spikes: LatencySpikes,
  ) {
    const read = (): void => {
      const { latencyTracking, slowlogLogSlowerThan, latencyMonitorThreshold } = settings.config;
      this.#isTracking = latencyTracking;
      this.#keepsEntries = settings.config.slowlogMaxLen > 0;
      this.#logThresholdUs = slowlogLogSlowerThan < 0 ? Number.POSITIVE_INFINITY : slowlogLogSlowerThan;
      const spikeThresholdUs =
        latencyMonitorThreshold === 0 ? Number.POSITIVE_INFINITY : latencyMonitorThreshold * US_PER_MS;
      this.#slowThresholdUs = Math.min(this.#logThresholdUs, spikeThresholdUs);
      const countsSlots = /yes|cpu|net/i.test(settings.config.foreign['cluster-slot-stats-enabled'] ?? '');
      this.slotStats = countsSlots ? (this.slotStats ?? new SlotStats()) : undefined;
      this.#detailThresholdUs = countsSlots ? 0 : this.#slowThresholdUs;
    };
    settings.onChange(read);
    read();
  }

  /** Records a command whose reply was completed `us` microseconds after the request arrived. */
  observe(
    command: Command,
    args: readonly Buffer[],
    us: number,
    client: { readonly address: string; readonly name: string },
    replyBytes: number,
    skipsSlowLog = false,
  ): void {
    command.totalUs += us;
    if (this.#isTracking) (command.recording ?? this.#createRecording(command)).record(us);
    if (this.listener !== undefined) this.listener(command, args, us, replyBytes);
    if (us < this.#detailThresholdUs) return;
    this.slotStats?.record(command, args, us, replyBytes);
    if (us >= this.#slowThresholdUs && !skipsSlowLog) this.#recordSlow(command, args, us, client);
  }

  #createRecording(command: Command): Recording {
    const recording = this.latency.recorder(COMMAND_PREFIX + command.fullName);
    command.recording = recording;
    return recording;
  }

  #recordSlow(
    command: Command,
    args: readonly Buffer[],
    us: number,
    { address, name }: { readonly address: string; readonly name: string },
  ): void {
    // Cluster reports have `skip_slowlog` because they wait for all nodes, and an open console would flood the log.
    // `EXEC` has the flag in Redis, but is logged here if the time went to locks or replicas instead of its commands.
    if (command.row.flags.includes('skip_slowlog') && command.fullName !== 'exec') return;
    this.spikes.record(command.row.flags.includes('fast') ? 'fast-command' : 'command', us);
    if (us < this.#logThresholdUs) return;
    if (this.#keepsEntries) command.countSlow(us);
    // Only the arguments that the slow log keeps are read.
    const kept = args.length > SLOW_ARGUMENTS_MAX ? args.slice(0, SLOW_ARGUMENTS_MAX) : args;
    this.log.add(us, redactArguments(command.row, kept), address, name, args.length);
  }
}
