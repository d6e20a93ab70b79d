import type { Timer, Timers } from '../../../cluster/ports/timers.js';
import type { TrafficTotals } from '../../net/connection/traffic-totals.js';
import type { CommandTable } from '../../protocol/catalog/command-table.js';
import { EventLoopUsage } from './event-loop-usage.js';

/** Maximum distinct error codes tracked. Only custom errors from scripts can reach this limit. */
const ERROR_CODES_MAX = 128;
const ERROR_CODE_LENGTH_MAX = 30;
const SAMPLE_PERIOD_MS = 1000;
/** The errors of valid requests that the cluster could not serve. */
const AVAILABILITY_CODES: ReadonlySet<string> = new Set([
  'NOREPLICAS',
  'CLUSTERDOWN',
  'INDOUBT',
  'TRYAGAIN',
  'IOERR',
  'OOM',
]);

/** Numbers of error replies, by cause. */
export type ErrorCounts = readonly [availability: number, client: number];

/** Counts for `INFO stats` and `INFO errorstats`, besides those that commands and connections keep themselves. */
export class Statistics {
  commandsProcessed = 0;
  errorReplies = 0;
  keyspaceHits = 0;
  keyspaceMisses = 0;
  /** Commands in the last whole second. */
  opsPerSecond = 0;
  /** Client traffic in the last full second. */
  bytesInPerSecond = 0;
  bytesOutPerSecond = 0;
  readonly errorCounts = new Map<string, number>();
  readonly eventLoop = new EventLoopUsage();
  /** Called once per second. */
  onSample: () => void = () => undefined;
  readonly #sampling: Timer;
  #writesBeforeReset = 0;
  #availabilityErrors = 0;
  #clientErrors = 0;
  #sampledCommands = 0;
  #sampledBytesIn = 0;
  #sampledBytesOut = 0;

  constructor(timers: Timers, totals: TrafficTotals) {
    this.#sampling = timers.every(SAMPLE_PERIOD_MS, () => {
      this.opsPerSecond = (this.commandsProcessed - this.#sampledCommands) * (1000 / SAMPLE_PERIOD_MS);
      this.#sampledCommands = this.commandsProcessed;
      // `CONFIG RESETSTAT` may have reset the totals since the last sample.
      this.bytesInPerSecond = Math.max(0, totals.bytesIn - this.#sampledBytesIn);
      this.bytesOutPerSecond = Math.max(0, totals.bytesOut - this.#sampledBytesOut);
      this.#sampledBytesIn = totals.bytesIn;
      this.#sampledBytesOut = totals.bytesOut;
      this.eventLoop.sample();
      this.onSample();
    });
  }

  /** Counts a read lookup as a keyspace hit or miss. */
  countLookup(found: boolean): void {
    if (found) this.keyspaceHits++;
    else this.keyspaceMisses++;
  }

  /** Counts an error by the first word of its text. */
  countError(text: string): void {
    this.errorReplies++;
    const end = text.indexOf(' ');
    // Scripts can return arbitrary errors. As in Redis, the code is limited in length and sanitized for use in an
    // `INFO` field name.
    const code = end < 0 || end > ERROR_CODE_LENGTH_MAX ? 'ERR' : text.slice(0, end).replaceAll(/[#:\r\n]/g, '_');
    if (AVAILABILITY_CODES.has(code)) this.#availabilityErrors++;
    else this.#clientErrors++;
    const count = this.errorCounts.get(code);
    if (count === undefined && this.errorCounts.size >= ERROR_CODES_MAX) return;
    this.errorCounts.set(code, (count ?? 0) + 1);
  }

  /** Returns the errors since the last call. `reset` does not affect them. */
  takeErrors(): ErrorCounts {
    const counts = [this.#availabilityErrors, this.#clientErrors] as const;
    this.#availabilityErrors = 0;
    this.#clientErrors = 0;
    return counts;
  }

  /** Counts the write commands that have not failed, regardless of `reset`. Blocking ones mostly just time out. */
  writeCommands(commands: CommandTable): number {
    let count = this.#writesBeforeReset;
    for (const { row, calls, failedCalls } of commands.withSubcommands())
      if (calls !== failedCalls && row.flags.includes('write') && !row.flags.includes('blocking'))
        count += calls - failedCalls;
    return count;
  }

  /** Resets these counts and those of the commands (`CONFIG RESETSTAT`). */
  reset(commands: CommandTable): void {
    this.#writesBeforeReset = this.writeCommands(commands);
    this.commandsProcessed = 0;
    this.#sampledCommands = 0;
    this.errorReplies = 0;
    this.keyspaceHits = 0;
    this.keyspaceMisses = 0;
    this.errorCounts.clear();
    this.eventLoop.reset();
    for (const command of commands.withSubcommands()) command.resetCounts();
  }

  close(): void {
    this.#sampling.stop();
  }
}
