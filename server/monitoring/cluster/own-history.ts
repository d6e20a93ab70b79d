/** What a node notes of itself at the end of each step, and what it tells of that. */

import type { ClusterNode } from '../../../cluster/node.js';
import { memoryAllowed } from '../../config/cache-bytes.js';
import type { Settings } from '../../config/settings.js';
import { evictionPolicy } from '../../net/admission/eviction.js';
import type { Command, CommandTable } from '../../protocol/catalog/command-table.js';
import type { DiskMeter } from '../node/disk-meter.js';
import type { LatencyBook } from '../node/latency-book.js';
import { usageNow } from '../node/memory-meter.js';
import { Distribution } from './durations.js';
import type { ToldHistory, ToldStep } from './merge-history.js';
import { type CommandStep, Steps, type Usage } from './steps.js';
import { fullInS, growthPerSecond } from './trend.js';

export interface HistoryParts {
  readonly node: ClusterNode;
  readonly settings: Settings;
  readonly commands: CommandTable;
  readonly latency: LatencyBook;
  readonly disk: DiskMeter;
}

/** Which steps are wanted, and whose load. */
export interface StepChoice {
  readonly sinceMs: number;
  readonly untilMs: number;
  readonly command?: string;
  readonly node?: string;
}

export class OwnHistory {
  readonly #parts: HistoryParts;
  readonly #steps = new Steps();
  readonly #callsBefore = new Map<Command, number>();

  constructor(parts: HistoryParts) {
    this.#parts = parts;
    parts.latency.rotateOnBorders(parts.node.clock, (endMs) => this.#endStep(endMs));
  }

  /** The counts of all commands begin at 0 again. */
  countsWereReset(): void {
    this.#callsBefore.clear();
  }

  tell({ sinceMs, untilMs, command, node }: StepChoice): ToldHistory {
    const diskFreeBytes = this.#parts.disk.space?.freeBytes ?? 0;
    const { config } = this.#parts.settings;
    const evicts = evictionPolicy(config) !== 'noeviction';
    // What `maxmemory` bounds. Without it, what the machine has to have.
    const measure = config.maxmemory === 0 ? 'residentBytes' : evicts ? 'dataBytes' : 'cachedBytes';
    const memoryMaxBytes = config.maxmemory || memoryAllowed();
    const { all } = this.#steps;
    const isChosen = node === undefined || node === this.#parts.node.membership.self.id;
    const steps = all
      .filter(({ endMs }) => endMs > sinceMs && endMs <= untilMs)
      .map(({ endMs, usage, all: ofAll, commands }): ToldStep => {
        const { calls = 0, durations = '' } = (command === undefined ? ofAll : commands.get(command)) ?? {};
        return [endMs, usage[measure], usage.diskUsedBytes, isChosen ? calls : null, isChosen ? durations : ''];
      });
    const memory = all.map(({ usage }) => usage[measure]);
    // The cache has a bound of its own, far below the machine's memory: what grows with it will stop.
    const willStop = config.maxmemory === 0 && growthPerSecond(all.map(({ usage }) => usage.cachedBytes)) !== null;
    const disk = all.flatMap(({ usage }) => usage.diskUsedBytes ?? []);
    return {
      firstMs: all[0]?.endMs ?? null,
      steps,
      calls: isChosen ? this.#steps.calls() : [],
      room: {
        memoryMaxBytes,
        isBounded: config.maxmemory !== 0,
        evicts,
        diskFreeBytes,
        memoryFullInS: willStop ? null : fullInS(memory, memoryMaxBytes - (memory.at(-1) ?? 0)),
        diskFullInS: fullInS(disk, diskFreeBytes),
      },
    };
  }

  #endStep(endMs: number): void {
    const { node, commands, disk } = this.#parts;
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
    );
  }

  #stepOf(command: Command): CommandStep | undefined {
    if (command.calls === 0) return undefined;
    const calls = command.calls - (this.#callsBefore.get(command) ?? 0);
    this.#callsBefore.set(command, command.calls);
    const { recording, fullName: name } = command;
    // A call counts when it begins, and its duration when it ends.
    if (calls === 0 && recording?.hasPresent !== true) return undefined;
    const durations = new Distribution();
    recording?.eachPresent((us, count) => durations.add(us, count));
    return { name, calls, durations: durations.packed(), waits: waits(command) };
  }
}

/** `WAIT` waits for replicas, and most of `DYNAMO` for the slowest node. `BLPOP` and its like are measured without their waiting. */
function waits({ fullName }: Command): boolean {
  return fullName === 'wait' || fullName === 'waitaof' || fullName.startsWith('dynamo|');
}
