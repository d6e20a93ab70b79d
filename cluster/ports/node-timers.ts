/**
 * HOT PATH. Node's event loop. A turn runs in three stages: read all sockets that are ready, work on what arrived,
 * send the results. Each stage repeats the same code on similar data, so both stay in the caches. Handling each
 * socket's bytes right after reading costs a tenth more CPU time for each request. Journal writes, replies and frames
 * to peers come last, in up to three rounds, so that a write is acknowledged in the tick in which it arrived.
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

  /** Work that is added meanwhile waits for the next run. */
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

/** A commit is followed by the journal write, its completion and the replies. */
const LAST_ROUNDS_MAX = 3;

const readsDone = new Stage();
const turnDone = new Stage();
const last = new Stage();
let isComing = false;
let isEnding = false;

function expect(): void {
  if (isComing) return;
  isComing = true;
  // In the check phase all readable sockets have been read.
  setImmediate(run);
}

function run(): void {
  readsDone.run();
  isComing = false;
  isEnding = true;
  turnDone.run();
  for (let round = 0; round < LAST_ROUNDS_MAX && !last.isEmpty; round++) last.run();
  isEnding = false;
  if (!last.isEmpty) expect();
}

/** Runs `work` after all sockets that are ready in this turn have been read. To be called during these reads. */
export function afterReads(work: Work): void {
  readsDone.add(work);
  expect();
}

/**
 * Runs `work` at the end of this turn, or of the next one if this one is ending. `isLast`: behind all other work,
 * still in this turn if that is ending. Allocates nothing once its lists have grown.
 */
export function atEndOfTurn(work: Work, isLast = false): void {
  (isLast ? last : turnDone).add(work);
  if (!isLast || !isEnding) expect();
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

  endOfTurn(callback: () => void, isLast?: boolean): void {
    atEndOfTurn(callback, isLast);
  }
}
