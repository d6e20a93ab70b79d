/**
 * HOT PATH. Timers on Node's event loop. Each tick has three stages: read all ready sockets, process the input, and
 * send the results. A stage runs the same code on similar data, which keeps the CPU caches warm; processing each socket
 * right after its read costs more CPU per request. Journal writes, replies and peer frames go last, in up to three
 * rounds, so that a write is acknowledged in the tick in which it arrived.
 */
import type { Timer, Timers } from './timers.js';

type Work = () => void;

class Stage {
  #waiting: Work[] = [];
  #spare: Work[] = [];

  add(work: Work): void {
    this.#waiting.push(work);
  }

  get isEmpty(): boolean {
    return this.#waiting.length === 0;
  }

  /** Runs the queued callbacks. Callbacks added during the run wait for the next run. */
  run(): void {
    const due = this.#waiting;
    if (due.length === 0) return;
    this.#waiting = this.#spare;
    this.#spare = due;
    for (let i = 0; i < due.length; i++) due[i]();
    // Setting the length would free the array's storage.
    while (due.length > 0) due.pop();
  }
}

/** Three rounds follow a commit: the journal write, its completion, and the replies. */
const LAST_ROUNDS_MAX = 3;

const readsDone = new Stage();
const tickDone = new Stage();
const last = new Stage();
let isScheduled = false;
let isEnding = false;

function schedule(): void {
  if (isScheduled) return;
  isScheduled = true;
  // By the event loop's check phase, all readable sockets have been read.
  setImmediate(run);
}

function run(): void {
  readsDone.run();
  isScheduled = false;
  isEnding = true;
  tickDone.run();
  for (let round = 0; round < LAST_ROUNDS_MAX && !last.isEmpty; round++) last.run();
  isEnding = false;
  if (!last.isEmpty) schedule();
}

/** Runs `work` after all ready sockets have been read in this tick. Must be called from a socket read handler. */
export function afterReads(work: Work): void {
  readsDone.add(work);
  schedule();
}

/**
 * Runs `work` at the end of this tick, or of the next tick if this one is already ending. With `isLast`, it runs after
 * all other work, and in this tick even if that is ending. Does not allocate in steady state.
 */
export function atEndOfTick(work: Work, isLast = false): void {
  (isLast ? last : tickDone).add(work);
  if (!isLast || !isEnding) schedule();
}

export class NodeTimers implements Timers {
  after(delayMs: number, callback: () => void): Timer {
    const timeout = setTimeout(callback, delayMs);
    return { stop: () => clearTimeout(timeout) };
  }

  every(periodMs: number, callback: () => void): Timer {
    const interval = setInterval(callback, periodMs);
    return { stop: () => clearInterval(interval) };
  }

  endOfTick(callback: () => void, isLast?: boolean): void {
    atEndOfTick(callback, isLast);
  }
}
