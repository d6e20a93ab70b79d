/**
 * Brings scripts to their end while other clients go on.
 *
 * ```
 *   first slice ──> done                     most scripts
 *        │ pauses
 *   a slice in each turn ──> done            it can be killed once it is long
 *        │ can't pause
 *   anew, in a thread of its own ──> done
 * ```
 */
import type { Keys } from '../../cluster/executor/keys.js';
import type { ReplyBuffer } from '../protocol/resp/reply-buffer.js';
import { LongScripts } from './long-script.js';
import { FIRST_SLICE_US, Pace } from './pace.js';
import type { PausedScript, ScriptEngine } from './script-engine.js';
import { nameOf, type Script, type ScriptHost } from './script-host.js';

/** A slice is half as long as others have had since the last one, within this and `FIRST_SLICE_US`. */
const SLICE_US_MIN = 250;
/** Each script that pauses keeps an interpreter. Further ones can't pause. */
const PAUSED_MAX = 4;
/** For so long a script goes on with guesses for keys that it lacks, and tells of further ones. On a guess it may go on for ever. */
const GUESSING_US_MAX = 200_000;
/** Of so many scripts it is remembered that they were long. */
const KNOWN_LONG_MAX = 1_000;

/** A script with all that it needs to run. */
export interface ScriptJob {
  readonly script: Script;
  readonly keys: readonly Buffer[];
  readonly args: readonly Buffer[];
  /** The request that asks for it. */
  readonly command: readonly Buffer[];
  readonly within: Pick<Keys, 'missing' | 'givesUp' | 'runsAlone' | 'savepoint'>;
  /** Another node has forwarded it. It starts even if it was long before, because it never gets a batch of its own here. */
  readonly isForwarded?: boolean;
  readonly reply: ReplyBuffer;
  readonly clock: { monotonicUs(): number };
  /** `lua-time-limit`. */
  readonly limitMs: number;
  /** Forgets what the script has answered, published and counted. */
  readonly begin: () => void;
  readonly host: (pace: Pace) => ScriptHost;
  /** Is called once. The script has answered, unless `within` tells that it has to run again. */
  readonly end: () => void;
}

/** A script between two slices. */
interface Sliced {
  readonly job: ScriptJob;
  readonly paused: PausedScript;
  readonly pace: Pace;
  readonly undo: (() => void) | undefined;
  /** `pace.usedUs` when it first lacked a key. */
  guessesSinceUs?: number;
  /** Once it is long: ends its place among those that can be killed, and returns how many ms it has left. */
  release?: () => number;
}

export class ScriptRunner {
  readonly long = new LongScripts();
  /** The one whose turn is next comes first. */
  readonly #sliced = new Set<Sliced>();
  /** Scripts that were long when they ran last. They do not even begin where others would wait for them. */
  readonly #knownLong = new Set<string>();
  /** When the last slice has ended. Undefined: no next one is due. */
  #pausedUs: number | undefined;
  readonly #hasRoom = (): boolean => this.#sliced.size < PAUSED_MAX;

  constructor(private readonly engine: ScriptEngine) {}

  run(job: ScriptJob): void {
    const { script, within } = job;
    const wasLong = this.#knownLong.size > 0 && !job.isForwarded && this.#knownLong.has(nameOf(script));
    if (wasLong && !within.runsAlone()) {
      job.end();
      return;
    }
    const undo = within.savepoint();
    const pace = new Pace(job.clock, wasLong ? SLICE_US_MIN : FIRST_SLICE_US, this.#hasRoom);
    job.begin();
    const end = this.engine.run(script, job.keys, job.args, job.host(pace), job.reply);
    if (end === 'long') this.#inThread(job, pace, undo, job.limitMs);
    else if (typeof end === 'object') this.#paused({ job, paused: end, pace, undo });
    else this.#ended(job, pace, end);
  }

  #ended(job: ScriptJob, pace: Pace, end: 'done' | 'again'): void {
    const isShort = this.#knownLong.size > 0 && !pace.isLong && end === 'done' && job.within.missing?.length === 0;
    if (isShort) this.#knownLong.delete(nameOf(job.script));
    job.end();
  }

  #paused(sliced: Sliced): void {
    const { job, paused, pace, undo } = sliced;
    pace.endSlice();
    if (pace.holdsUp) {
      paused.drop();
      this.#inThread(job, pace, undo, sliced.release?.() ?? job.limitMs);
      return;
    }
    if (job.within.missing?.length !== 0) sliced.guessesSinceUs ??= pace.usedUs;
    const hasGuessedEnough = pace.usedUs - (sliced.guessesSinceUs ?? pace.usedUs) > GUESSING_US_MAX;
    if (hasGuessedEnough) job.within.givesUp();
    if (hasGuessedEnough || (pace.isLong && !this.#goesOnAlone(job))) {
      this.#drop(sliced, undefined);
      return;
    }
    if (pace.isLong) {
      sliced.release ??= this.long.watch(job.script, job.command, job.limitMs, (error) => this.#drop(sliced, error));
    }
    this.#sliced.add(sliced);
    this.#plan();
  }

  /** For a long script. Also tells the leads of its keys that it still works. */
  #goesOnAlone({ script, within }: ScriptJob): boolean {
    const known = this.#knownLong.add(nameOf(script));
    const [oldest] = known;
    if (known.size > KNOWN_LONG_MAX && oldest !== undefined) known.delete(oldest);
    return within.runsAlone();
  }

  /** Ends a script between two slices: it has done nothing. Without an error it runs again. */
  #drop(sliced: Sliced, error: string | undefined): void {
    const { job } = sliced;
    this.#sliced.delete(sliced);
    sliced.release?.();
    sliced.paused.drop();
    sliced.undo?.();
    job.begin();
    if (error !== undefined) job.reply.error(error);
    job.end();
  }

  #plan(): void {
    const [next] = this.#sliced;
    if (next === undefined || this.#pausedUs !== undefined) return;
    this.#pausedUs = next.job.clock.monotonicUs();
    setImmediate(() => {
      const othersUs = next.job.clock.monotonicUs() - (this.#pausedUs ?? 0);
      this.#pausedUs = undefined;
      if (this.#sliced.delete(next)) this.#slice(next, Math.min(Math.max(othersUs / 2, SLICE_US_MIN), FIRST_SLICE_US));
      this.#plan();
    });
  }

  #slice(sliced: Sliced, sliceUs: number): void {
    const { job, pace, undo } = sliced;
    pace.beginSlice(sliceUs);
    const end = sliced.paused.goOn();
    if (end === 'paused') {
      this.#paused(sliced);
      return;
    }
    const leftMs = sliced.release?.() ?? job.limitMs;
    if (end === 'long') this.#inThread(job, pace, undo, leftMs);
    else this.#ended(job, pace, end);
  }

  #inThread(job: ScriptJob, pace: Pace, undo: Sliced['undo'], limitMs: number): void {
    const { script, keys, args, within, reply } = job;
    undo?.();
    job.begin();
    // It may go on for ever on what is only a guess.
    const isGuessing = within.missing?.length !== 0;
    if (isGuessing) within.givesUp();
    if (isGuessing || !this.#goesOnAlone(job)) {
      job.end();
      return;
    }
    this.long.run({ script, keys, args, resp: reply.resp }, job.command, job.host(pace), limitMs, (ended, bytes) => {
      if (ended === 'stopped') {
        undo?.();
        job.begin();
      }
      reply.raw(bytes);
      job.end();
    });
  }
}
