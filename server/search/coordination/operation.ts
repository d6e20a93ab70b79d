/** Repeats the attempts of one search, with other replicas or after a pause, until one succeeds or the time is up. */

import type { Semaphore } from '../../../cluster/background/semaphore.js';
import type { Failure } from '../../../cluster/failure.js';
import type { Target } from '../../../cluster/placement/target.js';
import { sleep, type Timer } from '../../../cluster/ports/timers.js';
import type { NodeId } from '../../../cluster/ring/ring.js';
import type { IndexRegistry, RegisteredIndex } from '../registry/index-registry.js';
import { IndexChanged, SearchError } from '../search-error.js';
import { Attempt, type AttemptOwner, type AttemptParts } from './attempt.js';
import { ABANDONED, type Declined, RESTART, Setback } from './interruption.js';
import { PAUSE_MS, QUORUM_WAIT_US } from './limits.js';
import type { Plan, Shortfall } from './plan.js';
import type { Experience } from './planner.js';
import type { Task } from './task.js';

export interface OperationParts extends AttemptParts {
  readonly registry: IndexRegistry;
  /** An attempt holds a slot, but a pause does not. */
  readonly slots: Semaphore;
  newTask(isCancelled: () => boolean): Task;
}

export interface Goal {
  readonly index: RegisteredIndex;
  readonly timeoutMs: number;
  /** What the evaluation of one document costs. */
  readonly costPerDocument: number;
  isCancelled(): boolean;
}

const TIMED_OUT = 'Timeout limit was reached';
const CANCELLED: Failure = { code: 'Overloaded', reason: 'the search was cancelled' };

export class Operation implements AttemptOwner {
  patience = 1;
  hasSurveyed = false;
  repairs = 0;
  readonly #experience: Experience = { declined: new Map(), late: new Set() };
  /** Why nodes cannot answer, even after a pause. */
  readonly #errors = new Map<NodeId, string>();
  #task: Task | undefined;
  #timer: Timer | undefined;
  #isTimedOut = false;
  #pausedUs = Number.NEGATIVE_INFINITY;
  #failingSinceUs: number | undefined;

  constructor(
    private readonly parts: OperationParts,
    private readonly goal: Goal,
  ) {}

  /** `body` may run several times. */
  async run<T>(body: (attempt: Attempt) => Promise<T>): Promise<T | Failure | SearchError> {
    const { registry, slots, timers } = this.parts;
    try {
      for (let pauseMs: number = PAUSE_MS.min; ;) {
        try {
          return await slots.run(1, () => this.#attempt(body));
        } catch (error) {
          if (error instanceof SearchError) return error;
          if (error === ABANDONED) return CANCELLED;
          if (error === RESTART) continue;
          if (!(error instanceof Setback)) throw error;
          if (this.#persists(error.failure)) return error.failure;
        }
        this.parts.paths['waited for replicas']++;
        this.#pausedUs = this.parts.node.clock.monotonicUs();
        await sleep(timers, pauseMs);
        // The replicas may be declining because this node has missed a change of the definition.
        if (pauseMs < PAUSE_MS.max && 2 * pauseMs >= PAUSE_MS.max) void registry.sync();
        pauseMs = Math.min(2 * pauseMs, PAUSE_MS.max);
        this.#experience.declined.clear();
        this.#errors.clear();
      }
    } finally {
      this.#timer?.stop();
    }
  }

  /** Stops the time limit during `work`, and then starts it from the beginning. */
  async untimed<T>(work: () => Promise<T>): Promise<T> {
    this.#timer?.stop();
    const result = await work();
    this.#task?.check();
    this.#startTimer();
    return result;
  }

  /** Call once `Goal.isCancelled` is true. */
  stop(): void {
    this.#task?.end();
  }

  noteDeclined({ id }: Target, { shards, error }: Declined): void {
    const { declined } = this.#experience;
    const before = declined.get(id);
    // A node that declines again is avoided altogether, so that the attempts come to an end.
    declined.set(id, new Set(before === undefined ? shards : []));
    if (error !== '') this.#errors.set(id, error);
    this.parts.paths['replica declined']++;
  }

  noteLate(target: Target): boolean {
    this.#experience.late.add(target.id);
    if (this.replan()?.assignments.every((assignment) => assignment.target !== target) !== true) return false;
    this.patience *= 2;
    this.parts.paths['late replica replaced']++;
    return true;
  }

  replan(): Plan | undefined {
    const plan = this.#plan();
    return 'teams' in plan ? plan : undefined;
  }

  async #attempt<T>(body: (attempt: Attempt) => Promise<T>): Promise<T> {
    if (this.#isTimedOut) throw this.#timeoutError();
    if (this.#timer === undefined) this.#startTimer();
    const task = this.parts.newTask(this.goal.isCancelled);
    this.#task = task;
    try {
      return await task.guard(() => {
        const { index } = this.goal;
        if (this.parts.registry.get(index.definition.name)?.id !== index.id) throw new IndexChanged();
        const plan = this.#plan();
        if (!('teams' in plan)) throw this.#interruptionFor(plan);
        this.parts.paths['fallback consulted'] += Number(plan.hasFallbacks);
        this.parts.paths['evaluation spread'] += Number(this.#spreads);
        return body(new Attempt(this.parts, this, task, index, plan));
      });
    } finally {
      task.end();
    }
  }

  #startTimer(): void {
    this.#timer = this.parts.timers.after(this.goal.timeoutMs, () => {
      this.#isTimedOut = true;
      this.#task?.end(this.#timeoutError());
    });
  }

  #timeoutError(): SearchError {
    const isWaiting = this.parts.node.clock.monotonicUs() - this.#pausedUs < 2_000 * PAUSE_MS.max;
    return new SearchError(isWaiting ? `${TIMED_OUT} while replicas were building the index or busy` : TIMED_OUT);
  }

  get #spreads(): boolean {
    const { planner, thresholds } = this.parts;
    const { index, costPerDocument } = this.goal;
    return planner.documentsOf(index.definition) * costPerDocument >= thresholds.spreadCostMin;
  }

  #plan(): Plan | Shortfall {
    return this.parts.planner.plan(this.goal.index, this.#spreads, this.#experience);
  }

  #interruptionFor({ answered, needed, declining }: Shortfall): Error {
    if (declining.length === 0) return new Setback({ code: 'ReadQuorumNotMet', answered, needed });
    const errors = declining.flatMap(({ id }) => this.#errors.get(id) ?? []);
    const isHopeless = errors.length > 0 && answered + declining.length - errors.length < needed;
    return isHopeless ? new SearchError(errors[0]) : new Setback();
  }

  #persists(failure: Failure | undefined): failure is Failure {
    if (failure === undefined) return false;
    if (failure.code === 'Refused') return true;
    const nowUs = this.parts.node.clock.monotonicUs();
    this.#failingSinceUs ??= nowUs;
    return nowUs - this.#failingSinceUs >= QUORUM_WAIT_US;
  }
}
