/** Records this node's load and resource usage at the end of each step, and reports the resulting time series. */

import type { ClusterNode } from '../../../cluster/node.js';
import { memoryAllowed } from '../../config/cache-bytes.js';
import type { Settings } from '../../config/settings.js';
import { evictionPolicy } from '../../net/admission/eviction.js';
import type { Command, CommandTable } from '../../protocol/catalog/command-table.js';
import type { DiskMeter } from '../node/disk-meter.js';
import type { LatencyRegistry } from '../node/latency-registry.js';
import { usageNow } from '../node/memory-meter.js';
import type { Statistics } from '../node/statistics.js';
import { Distribution } from './latency-distribution.js';
import type { ReportedHistory, ReportedStep } from './merge-history.js';
import { type CommandStep, TimeSeries, type Usage } from './time-series.js';
import { fullInS, growthPerSecond } from './trend.js';

export interface HistoryParts {
  readonly node: ClusterNode;
  readonly settings: Settings;
  readonly commands: CommandTable;
  readonly latency: LatencyRegistry;
  readonly disk: DiskMeter;
  readonly statistics: Statistics;
}

/** Selects a time range, and optionally the command and node whose load is reported. */
export interface StepFilter {
  readonly sinceMs: number;
  readonly untilMs: number;
  readonly command?: string;
  readonly node?: string;
}

export class LocalHistory {
  readonly #parts: HistoryParts;
  readonly #steps = new TimeSeries();
  readonly #callsBefore = new Map<Command, number>();

  constructor(parts: HistoryParts) {
    this.#parts = parts;
    parts.latency.alignRotation(parts.node.clock, (endMs) => this.#endStep(endMs));
  }

  /** Call after the per-command call counters have been reset. */
  onCountersReset(): void {
    this.#callsBefore.clear();
  }

  report({ sinceMs, untilMs, command, node }: StepFilter): ReportedHistory {
    const diskFreeBytes = this.#parts.disk.space?.freeBytes ?? 0;
    const { config } = this.#parts.settings;
    const evicts = evictionPolicy(config) !== 'noeviction';
    const spills = !evicts && config.storage !== 'memory';
    // Report the quantity that `maxmemory` limits, or resident memory if it is unset.
    const measure = config.maxmemory === 0 ? 'residentBytes' : spills ? 'cachedBytes' : 'dataBytes';
    const memoryMaxBytes = config.maxmemory || memoryAllowed();
    const { all } = this.#steps;
    const isSelected = node === undefined || node === this.#parts.node.membership.self.id;
    const steps = all
      .filter(({ endMs }) => endMs > sinceMs && endMs <= untilMs)
      .map(({ endMs, usage, all: ofAll, commands, errors }): ReportedStep => {
        const { calls = 0, durations = '' } = (command === undefined ? ofAll : commands.get(command)) ?? {};
        const resources = [endMs, usage[measure], usage.diskUsedBytes] as const;
        return isSelected ? [...resources, calls, durations, errors] : [...resources, null, ''];
      });
    const memory = all.map(({ usage }) => usage[measure]);
    // The cache has its own limit, far below the machine's memory, so growth caused by the cache will level off.
    const willPlateau =
      spills && config.maxmemory === 0 && growthPerSecond(all.map(({ usage }) => usage.cachedBytes)) !== null;
    const disk = all.flatMap(({ usage }) => usage.diskUsedBytes ?? []);
    return {
      firstMs: all[0]?.endMs ?? null,
      steps,
      calls: isSelected ? this.#steps.calls() : [],
      room: {
        memoryMaxBytes,
        isBounded: config.maxmemory !== 0 && (evicts || spills),
        evicts,
        diskFreeBytes,
        memoryFullInS: willPlateau ? null : fullInS(memory, memoryMaxBytes - (memory.at(-1) ?? 0)),
        diskFullInS: fullInS(disk, diskFreeBytes),
      },
    };
  }

  #endStep(endMs: number): void {
    const { node, commands, disk, statistics } = this.#parts;
    const usage: Usage = {
      residentBytes: usageNow().rss,
      cachedBytes: node.replica.stats().bytes,
      dataBytes: node.replica.space.bytes,
      diskUsedBytes: disk.space === undefined ? null : disk.space.allBytes - disk.space.freeBytes,
    };
    this.#steps.add(
      endMs,
      usage,
      [...commands.withSubcommands()].flatMap((command) => this.#stepOf(command) ?? []),
      statistics.takeErrors(),
    );
  }

  #stepOf(command: Command): CommandStep | undefined {
    if (command.calls === 0) return undefined;
    const calls = command.calls - (this.#callsBefore.get(command) ?? 0);
    this.#callsBefore.set(command, command.calls);
    const { recording, fullName: name } = command;
    // A call is counted when it starts and timed when it ends, so a step can have durations but no calls.
    if (calls === 0 && recording?.hasCurrent !== true) return undefined;
    const durations = new Distribution();
    recording?.forEachCurrent((us, count) => durations.add(us, count));
    return { name, calls, durations: durations.packed(), waits: waits(command) };
  }
}

/**
 * Whether the command's latency is mostly waiting: `WAIT` waits for replicas, and most `DYNAMO` subcommands for the
 * slowest node. Timings of blocking commands such as `BLPOP` already exclude the wait.
 */
function waits({ fullName }: Command): boolean {
  return fullName === 'wait' || fullName === 'waitaof' || fullName.startsWith('dynamo|');
}
