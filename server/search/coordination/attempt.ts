/** One attempt of a search, with one choice of replicas. Sends the steps, and ends the attempt if a replica fails. */

import type { ClusterNode } from '../../../cluster/node.js';
import type { Target } from '../../../cluster/placement/target.js';
import type { Timers } from '../../../cluster/ports/timers.js';
import { queryOrRelay } from '../../../cluster/quorum/eligibility/relay.js';
import type { Peer } from '../../../cluster/wire/peer.js';
import type { SearchRequest } from '../query/request.js';
import type { RegisteredIndex } from '../registry/index-registry.js';
import type { SearchCounters, SearchPaths } from './counters.js';
import { Declined, RESTART } from './interruption.js';
import { BACKLOG_MS, type SearchThresholds } from './limits.js';
import type { LocalSteps, Step } from './local-steps.js';
import type { BodyOf, HeadOf, ResultOf, Selection, StepName } from './messages.js';
import type { Plan } from './plan.js';
import { lateMs, type Planner } from './planner.js';
import { runRemoteStep, type Send } from './remote-step.js';
import type { Task } from './task.js';

/** What all attempts of a node share. */
export interface AttemptParts {
  readonly node: ClusterNode;
  readonly timers: Timers;
  readonly steps: LocalSteps;
  readonly planner: Planner;
  readonly thresholds: SearchThresholds;
  readonly counters: SearchCounters;
  readonly paths: SearchPaths;
}

/** The search to which an attempt belongs. */
export interface AttemptOwner {
  /** Multiplies the times after which a node is late. */
  readonly patience: number;
  hasSurveyed: boolean;
  /** The attempts that have only repaired differences. Each doubles their limit, since reads do not repair all. */
  repairs: number;
  noteDeclined(target: Target, declined: Declined): void;
  /** Returns whether the next attempt can do without the node. */
  noteLate(target: Target): boolean;
  replan(): Plan | undefined;
}

export class Attempt {
  readonly #opened = new Map<Target, Pick<HeadOf<'open'>, 'token' | 'mark'>>();
  /** No write that was acknowledged before the attempt has a higher counter. */
  #writtenUpTo = 0;
  #removedUpTo = 0;

  constructor(
    readonly parts: AttemptParts,
    readonly owner: AttemptOwner,
    readonly task: Task,
    readonly index: RegisteredIndex,
    readonly plan: Plan,
  ) {}

  /** Runs a step on several nodes at once. `isValid` checks that a result fits the step's body. */
  async round<N extends StepName>(
    name: N,
    request: SearchRequest | undefined,
    bodies: ReadonlyMap<Target, BodyOf<N>>,
    isValid: (result: ResultOf<N>, body: BodyOf<N>) => boolean = () => true,
  ): Promise<Map<Target, ResultOf<N>>> {
    this.task.check();
    this.parts.counters.rounds++;
    const calls = Array.from(bodies, async ([target, body]): Promise<[Target, ResultOf<N>]> => {
      try {
        const token = this.#opened.get(target)?.token ?? 0;
        const result = await this.#run(target, { name, index: this.index, request, token, body });
        if (!isValid(result, body)) throw new Declined();
        return [target, result];
      } catch (error) {
        if (!(error instanceof Declined)) throw error;
        this.task.check();
        this.owner.noteDeclined(target, error);
        throw RESTART;
      }
    });
    const results = await Promise.all(calls);
    this.task.check();
    return new Map(results);
  }

  /** Later steps refer to the token and the mark that the node has given first. */
  noteOpened(target: Target, { token, mark, writtenUpTo, removedUpTo }: HeadOf<'open'>): void {
    this.#writtenUpTo = Math.max(this.#writtenUpTo, writtenUpTo);
    this.#opened.set(target, { token, mark });
    this.noteRemovals(removedUpTo);
  }

  /** Call for each result that is compared, because a removal makes a replica agree with one that never had the key. */
  noteRemovals(upTo: number): void {
    this.#removedUpTo = Math.max(this.#removedUpTo, upTo);
  }

  selectionOf(target: Target, evaluated: readonly number[], excluded: readonly string[]): Selection {
    const removedUpTo = Math.min(this.#removedUpTo, this.#writtenUpTo);
    return { evaluated, excluded, since: this.#opened.get(target)?.mark ?? 0, removedUpTo };
  }

  /** The bodies of a step for the evaluators. */
  forEvaluators<Rest>(excluded: readonly string[], rest: Rest): Map<Target, Selection & Rest> {
    const evaluators = this.plan.assignments.filter(({ evaluated }) => evaluated.length > 0);
    return new Map(
      evaluators.map(({ target, evaluated }) => [
        target,
        { ...this.selectionOf(target, evaluated, excluded), ...rest },
      ]),
    );
  }

  #run<N extends StepName>(target: Target, step: Step<N>): Promise<ResultOf<N>> {
    const { peer } = target;
    const { steps, paths } = this.parts;
    const result =
      peer === undefined
        ? steps.run(this.task, step)
        : runRemoteStep(this.task, this.#sender(target, peer), step, paths);
    const mayBeReplaced = step.name === 'open' && this.plan.assignments.length > 1;
    return mayBeReplaced ? this.#watch(target, BACKLOG_MS, result) : result;
  }

  #sender(target: Target, peer: Peer): Send {
    const { node, paths } = this.parts;
    return (kind, body) => {
      paths['step relayed'] += Number(!peer.reachable());
      return this.#watch(target, lateMs(peer), queryOrRelay(node.leaders, peer, kind, body));
    };
  }

  /** Begins again without the node if it takes too long and others can replace it. Otherwise the wait goes on. */
  async #watch<T>(target: Target, ms: number, awaited: Promise<T>): Promise<T> {
    const { timers } = this.parts;
    let isWaiting = true;
    const replace = (): void => {
      if (isWaiting && !this.task.hasEnded() && this.owner.noteLate(target)) this.task.end(RESTART);
    };
    // After a stall of this node, the response may be waiting in the socket.
    const timer = timers.after(ms * this.owner.patience, () => timers.endOfTick(replace));
    try {
      return await awaited;
    } finally {
      isWaiting = false;
      timer.stop();
    }
  }
}
