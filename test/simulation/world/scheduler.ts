/**
 * Simulated time: a queue of events ordered by timestamp. Events of the same instant run in the order in which they
 * were scheduled, followed by end-of-tick callbacks.
 *
 * The code under test may use promises. Each event runs in its own `setImmediate` callback, and Node.js drains all
 * microtasks between two callbacks. So the promises that an event resolves settle before the next event, in an order
 * fixed by the language. Only the order of callbacks matters, so real time cannot affect a run.
 */

import { EventQueue } from './event-queue.js';

/** The owner of events. Events of a dead process are dropped, and those of a frozen process are deferred. */
export interface Process {
  readonly alive: boolean;
  /** No event of this process runs before this time (µs). */
  readonly frozenUntilUs: number;
}

export interface ScheduledEvent {
  /** Cancels the event. */
  stop(): void;
}

class QueuedEvent implements ScheduledEvent {
  /** The event's current queue key. Queue entries for this event under any other key are stale. */
  key = 0;

  constructor(
    readonly process: Process | undefined,
    /** Undefined once the event is cancelled. */
    public callback: (() => void) | undefined,
  ) {}

  stop(): void {
    this.callback = undefined;
  }
}

/** The deferred events of one frozen process, in order, and the time at which it resumes. */
interface Deferred {
  untilUs: number;
  readonly events: QueuedEvent[];
}

/** Batches grow, because most runs are polls with few events. */
const IMMEDIATES_PER_BATCH = { min: 4, max: 512 };
/** More events than this in one instant are treated as an infinite loop. */
const EVENTS_PER_INSTANT_MAX = 200_000;

export class Scheduler {
  readonly #queue = new EventQueue<QueuedEvent>();
  readonly #deferred = new Map<Process, Deferred>();
  /** Events scheduled for the end of this instant, in order. Those before index `#ended` have run. */
  #endings: QueuedEvent[] = [];
  #ended = 0;
  #nowUs = 0;
  #inInstant = 0;
  #executed = 0;

  get nowUs(): number {
    return this.#nowUs;
  }

  /** How many events have run. */
  get executed(): number {
    return this.#executed;
  }

  after(delayUs: number, process: Process | undefined, callback: () => void): ScheduledEvent {
    const event = new QueuedEvent(process, callback);
    this.#push(keyOf(this.#nowUs + Math.max(0, Math.round(delayUs))), event);
    return event;
  }

  /** Schedules `callback` to run after all other events of the current instant. */
  atEndOfInstant(process: Process | undefined, callback: () => void): ScheduledEvent {
    const event = new QueuedEvent(process, callback);
    this.#endings.push(event);
    return event;
  }

  /** Makes the deferred events of a process due now, because it was unfrozen early. */
  thaw(process: Process): void {
    for (const event of this.#deferred.get(process)?.events ?? []) {
      const isEnding = event.key % 2 === 1;
      if (event.key > keyOf(this.#nowUs)) this.#push(isEnding ? endKey(this.#nowUs) : keyOf(this.#nowUs), event);
    }
    this.#deferred.delete(process);
  }

  /** Runs events until `isDone` returns true or the time reaches `untilUs`. Rejects if an event throws. */
  run(untilUs: number, isDone: () => boolean = () => false): Promise<void> {
    return new Promise((resolve, reject) => {
      let ended = false;
      const step = (): void => {
        if (ended) return;
        try {
          if (!isDone() && this.#runNext(untilUs)) return;
          ended = true;
          resolve();
        } catch (error) {
          ended = true;
          reject(error);
        }
      };
      const runBatch = (size: number): void => {
        for (let i = 0; i < size; i++) setImmediate(step);
        setImmediate(() => {
          if (!ended) runBatch(Math.min(2 * size, IMMEDIATES_PER_BATCH.max));
        });
      };
      runBatch(IMMEDIATES_PER_BATCH.min);
    });
  }

  /** Runs the next event. Returns false if none is due by `untilUs`. */
  #runNext(untilUs: number): boolean {
    for (;;) {
      const key = this.#queue.firstKey;
      // Deferred end-of-instant events in the queue are older than those in `#endings`, so they run first.
      const isEnding = this.#ended < this.#endings.length && key > endKey(this.#nowUs);
      const atUs = isEnding ? this.#nowUs : Math.floor(key / 2);
      if (atUs > untilUs) {
        this.#nowUs = Math.max(this.#nowUs, untilUs);
        return false;
      }
      const event = isEnding ? this.#takeEnding() : this.#queue.take();
      const { callback, process } = event;
      if (callback === undefined || process?.alive === false || (!isEnding && event.key !== key)) continue;
      if (process !== undefined && process.frozenUntilUs > atUs) {
        this.#defer(event, process, isEnding || key === endKey(atUs));
        continue;
      }
      this.#advanceTo(atUs);
      this.#executed++;
      callback();
      return true;
    }
  }

  #push(key: number, event: QueuedEvent): void {
    event.key = key;
    this.#queue.push(key, event);
  }

  #defer(event: QueuedEvent, process: Process, isEnding: boolean): void {
    const thenUs = process.frozenUntilUs;
    let held = this.#deferred.get(process);
    if (held === undefined || held.untilUs < this.#nowUs) {
      held = { untilUs: thenUs, events: [] };
      this.#deferred.set(process, held);
    }
    held.untilUs = Math.max(held.untilUs, thenUs);
    held.events.push(event);
    this.#push(isEnding ? endKey(thenUs) : keyOf(thenUs), event);
  }

  #takeEnding(): QueuedEvent {
    const event = this.#endings[this.#ended++];
    if (event === undefined) throw new RangeError('no end-of-instant event is left');
    if (this.#ended === this.#endings.length) {
      this.#endings = [];
      this.#ended = 0;
    }
    return event;
  }

  #advanceTo(atUs: number): void {
    if (atUs > this.#nowUs) {
      this.#nowUs = atUs;
      this.#inInstant = 0;
    } else if (++this.#inInstant > EVENTS_PER_INSTANT_MAX) {
      throw new Error(`simulated time is stuck at ${atUs} µs`);
    }
  }
}

/** Returns the queue key of a regular event. It sorts before the `endKey` of the same instant. */
function keyOf(atUs: number): number {
  return 2 * atUs;
}

function endKey(atUs: number): number {
  return 2 * atUs + 1;
}
