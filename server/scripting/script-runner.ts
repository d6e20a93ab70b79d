/**
 * Runs scripts to completion without stalling other clients.
 *
 * ```
 *   first time slice ──> done                most scripts
 *        │ pauses
 *   one slice per tick ──> done              can be killed once it is long-running
 *        │ cannot pause
 *   restart in a worker thread ──> done
 * ```
 */

import type { Keys } from '../../cluster/executor/keys.js';
import type { Timers } from '../../cluster/ports/timers.js';
import type { ReplyBuffer } from '../protocol/resp/reply-buffer.js';
import { LongScripts, NOTHING_WRITTEN, type ScriptCallback } from './long-script.js';
import type { PausedScript, ScriptEngine } from './script-engine.js';
import { nameOf, type Script, type ScriptHost } from './script-host.js';
import { FIRST_SLICE_US, TimeBudget } from './time-budget.js';

/**
 * A slice lasts half as long as other work has run since the previous one, clamped between this and `FIRST_SLICE_US`.
 */
const SLICE_US_MIN = 250;
/** Maximum paused scripts, since each occupies an interpreter. Further scripts cannot pause. */
const PAUSED_MAX = 4;
/**
 * How long a script may run speculatively, on guessed values for keys that are not loaded, to discover more keys. A
 * wrong guess could make it loop forever.
 */
const SPECULATION_US_MAX = 200_000;
/** It may also speculate this many times as long as it ran before, so that a script of many keys needs few reruns. */
const SPECULATION_GROWTH = 8;
/** Maximum scripts remembered as long-running. */
const KNOWN_LONG_MAX = 1_000;

/** A script and the inputs needed to run it. */
export interface ScriptJob {
  readonly script: Script;
  readonly keys: readonly Buffer[];
  readonly args: readonly Buffer[];
  /** The client's full request. */
  readonly command: readonly Buffer[];
  readonly within: Pick<Keys, 'missing' | 'abortRun' | 'requireOwnBatch' | 'savepoint' | 'fetchMissing' | 'graceMs'>;
  /**
   * Set if another node forwarded the script. It starts even if it is known to be long-running, because it never gets a
   * batch of its own here.
   */
  readonly isForwarded?: boolean;
  /** Set if the script has passed a command that cannot be rolled back. */
  readonly hasCommitted?: boolean;
  readonly reply: ReplyBuffer;
  readonly clock: { monotonicUs(): number };
  /** `lua-time-limit`. */
  readonly limitMs: number;
  /** Resets the script's reply, published messages and counters before an attempt. */
  readonly begin: () => void;
  readonly host: (budget: TimeBudget) => ScriptHost;
  /** Called once. The reply has been written, unless `within` indicates that the script must be rerun. */
  readonly end: () => void;
}

/** A script that is paused between time slices. */
interface SlicedRun {
  readonly job: ScriptJob;
  readonly host: ScriptHost;
  readonly paused: PausedScript;
  readonly budget: TimeBudget;
  readonly undo: (() => void) | undefined;
  /** `budget.usedUs` when the script first accessed a key that was not loaded. */
  speculatingSinceUs?: number;
  /** Set once the script is long-running. Removes it from the killable scripts, and returns its remaining ms. */
  release?: () => number;
  /** Set if the script was killed or timed out while it waited for keys. */
  error?: string;
}

export class ScriptRunner {
  readonly long = new LongScripts();
  /** The paused scripts, in round-robin order. */
  readonly #sliced = new Set<SlicedRun>();
  /** The paused scripts that wait for keys. */
  readonly #waiting = new Set<SlicedRun>();
  /** Scripts whose last run was long. They are not started in a batch where other commands would wait for them. */
  readonly #knownLong = new Set<string>();
  /** When the last slice ended. Undefined if no slice is scheduled. */
  #pausedUs: number | undefined;
  readonly #mayPause = (): boolean => this.#sliced.size + this.#waiting.size < PAUSED_MAX;

  constructor(
    private readonly engineOf: (script: Script) => ScriptEngine,
    private readonly timers: Timers,
    private readonly cpuUs: () => number,
  ) {}

  run(job: ScriptJob): void {
    const { script, within } = job;
    const wasLong = this.#knownLong.size > 0 && !job.isForwarded && this.#knownLong.has(nameOf(script));
    if (wasLong && !within.requireOwnBatch()) {
      job.end();
      return;
    }
    const undo = within.savepoint();
    const budget = new TimeBudget(job.clock, this.cpuUs, wasLong ? SLICE_US_MIN : FIRST_SLICE_US, this.#mayPause);
    job.begin();
    const host = job.host(budget);
    const end = this.engineOf(script).run(script, job.keys, job.args, host, job.reply);
    if (end === 'long') this.#runInWorker(job, budget, undo, job.limitMs);
    else if (typeof end === 'object') this.#onPaused({ job, host, paused: end, budget, undo });
    else this.#finish(job, budget, end);
  }

  #finish(job: ScriptJob, budget: TimeBudget, end: 'done' | 'again'): void {
    if (end === 'again') job.within.abortRun();
    const isShort = this.#knownLong.size > 0 && !budget.isLong && end === 'done' && job.within.missing?.length === 0;
    if (isShort) this.#knownLong.delete(nameOf(job.script));
    job.end();
  }

  #onPaused(sliced: SlicedRun): void {
    const { job, paused, budget, undo } = sliced;
    budget.endSlice();
    if (budget.stallsMainThread) {
      paused.drop();
      this.#runInWorker(job, budget, undo, sliced.release?.() ?? job.limitMs);
      return;
    }
    const { isWaiting = false } = sliced.host;
    if (!isWaiting && job.within.missing?.length !== 0) sliced.speculatingSinceUs ??= budget.usedUs;
    const sinceUs = sliced.speculatingSinceUs ?? budget.usedUs;
    const hasSpeculatedTooLong = budget.usedUs - sinceUs > Math.max(SPECULATION_US_MAX, sinceUs * SPECULATION_GROWTH);
    if (hasSpeculatedTooLong) job.within.abortRun();
    if (hasSpeculatedTooLong || (budget.isLong && !this.#continueAsLong(job))) {
      this.#drop(sliced, undefined);
      return;
    }
    if (budget.isLong) {
      sliced.release ??= this.long.watch(
        job.script,
        job.command,
        job.limitMs,
        (error) => this.#drop(sliced, error),
        () => job.within.graceMs ?? 0,
      );
    }
    if (isWaiting) void this.#awaitKeys(sliced);
    else this.#enqueue(sliced);
  }

  #enqueue(sliced: SlicedRun): void {
    this.#sliced.add(sliced);
    this.#scheduleSlice();
  }

  async #awaitKeys(sliced: SlicedRun): Promise<void> {
    const { within } = sliced.job;
    this.#waiting.add(sliced);
    const hasKeys = within.requireOwnBatch() && (await within.fetchMissing?.()) === true;
    this.#waiting.delete(sliced);
    if (hasKeys && sliced.error === undefined) this.#enqueue(sliced);
    else this.#drop(sliced, sliced.error);
  }

  /**
   * Records the script as long-running, and returns whether it runs alone and may continue. Also signals to its keys'
   * leaders that it is still active.
   */
  #continueAsLong({ script, within }: ScriptJob): boolean {
    const known = this.#knownLong.add(nameOf(script));
    const [oldest] = known;
    if (known.size > KNOWN_LONG_MAX && oldest !== undefined) known.delete(oldest);
    return within.requireOwnBatch();
  }

  /** Aborts a paused script and rolls back its effects. Without an `error`, it will be rerun. */
  #drop(sliced: SlicedRun, error: string | undefined): void {
    const { job } = sliced;
    if (error !== undefined) sliced.error = error;
    if (this.#waiting.has(sliced)) return;
    this.#sliced.delete(sliced);
    sliced.release?.();
    sliced.paused.drop();
    sliced.undo?.();
    job.begin();
    if (error !== undefined) job.reply.error(abortText(job, error));
    job.end();
  }

  #scheduleSlice(): void {
    const [next] = this.#sliced;
    if (next === undefined || this.#pausedUs !== undefined) return;
    this.#pausedUs = next.job.clock.monotonicUs();
    this.timers.endOfTick(() => {
      const othersUs = next.job.clock.monotonicUs() - (this.#pausedUs ?? 0);
      this.#pausedUs = undefined;
      if (this.#sliced.delete(next))
        this.#runSlice(next, Math.min(Math.max(othersUs / 2, SLICE_US_MIN), FIRST_SLICE_US));
      this.#scheduleSlice();
    });
  }

  #runSlice(sliced: SlicedRun, sliceUs: number): void {
    const { job, budget, undo } = sliced;
    budget.beginSlice(sliceUs);
    const end = sliced.paused.resume();
    if (end === 'paused') {
      this.#onPaused(sliced);
      return;
    }
    const leftMs = sliced.release?.() ?? job.limitMs;
    if (end === 'long') this.#runInWorker(job, budget, undo, leftMs);
    else this.#finish(job, budget, end);
  }

  #runInWorker(job: ScriptJob, budget: TimeBudget, undo: SlicedRun['undo'], limitMs: number): void {
    const { script, keys, args, within, reply } = job;
    undo?.();
    job.begin();
    // Don't move a speculative run to a worker: it could loop forever on a guessed value.
    const isSpeculating = within.missing?.length !== 0;
    if (isSpeculating) within.abortRun();
    if (isSpeculating || !this.#continueAsLong(job)) {
      job.end();
      return;
    }
    const onEnd: ScriptCallback = (ended, bytes) => {
      if (ended === 'stopped') {
        undo?.();
        job.begin();
      }
      reply.raw(ended === 'stopped' ? Buffer.from(abortText(job, bytes.toString('latin1')), 'latin1') : bytes);
      job.end();
    };
    const graceMs = (): number => within.graceMs ?? 0;
    this.long.run({ script, keys, args, resp: reply.resp }, job.command, job.host(budget), limitMs, onEnd, graceMs);
  }
}

function abortText({ hasCommitted }: ScriptJob, text: string): string {
  const written = 'Its writes up to its last FLUSHDB, or similar command, have taken effect';
  return hasCommitted === true ? text.replace(NOTHING_WRITTEN, written) : text;
}
