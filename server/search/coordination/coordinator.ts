/** Runs searches across the cluster, and answers the steps of other nodes' searches. `README.md` has the steps. */

import { Semaphore } from '../../../cluster/background/semaphore.js';
import type { Failure } from '../../../cluster/failure.js';
import type { ClusterNode } from '../../../cluster/node.js';
import type { Random } from '../../../cluster/ports/random.js';
import type { Timers } from '../../../cluster/ports/timers.js';
import type { LocalIndexes } from '../feed/local-indexes.js';
import type { WorkScheduler } from '../feed/work-scheduler.js';
import { QUEUED_SEARCHES_MAX } from '../limits.js';
import type { SearchRequest } from '../query/request.js';
import type { IndexRegistry, RegisteredIndex } from '../registry/index-registry.js';
import { SearchError } from '../search-error.js';
import type { Attempt } from './attempt.js';
import { newSearchCounters, newSearchPaths } from './counters.js';
import { type Counts, countDocuments, listDocuments } from './inventory.js';
import { areQuorumsChanging, QUORUMS_DIFFER } from './keyspace-changes.js';
import { ACTIVE_SEARCHES_MAX, DIMENSIONS_PER_COST, SEARCH_THRESHOLDS, type SearchThresholds } from './limits.js';
import { LocalSteps } from './local-steps.js';
import { MemoryBudget } from './memory-budget.js';
import { Operation, type OperationParts } from './operation.js';
import { Ownership } from './ownership.js';
import { PageSearch, type SearchResult } from './page.js';
import { Planner } from './planner.js';
import { Responder } from './responder.js';
import { Task } from './task.js';

export interface CoordinatorParts {
  readonly node: ClusterNode;
  readonly registry: IndexRegistry;
  readonly indexes: LocalIndexes;
  readonly scheduler: WorkScheduler;
  readonly timers: Timers;
  readonly random: Random;
  /** The server's time limit for a search. */
  timeoutMs(): number;
}

export interface Caller {
  /** True once the client has gone. */
  isCancelled(): boolean;
}

export interface SizedResult extends SearchResult {
  /** The memory that the search had reserved for it. */
  readonly bytes: number;
}

/** No method rejects. A `SearchError` is a limit that was reached, or `IndexChanged`. */
type Outcome<T> = Promise<T | Failure | SearchError>;

const OVERLOADED: Failure = { code: 'Overloaded', reason: 'too many searches are in progress' };

export class Coordinator {
  readonly counters = newSearchCounters();
  readonly paths = newSearchPaths();
  readonly thresholds: SearchThresholds = { ...SEARCH_THRESHOLDS };
  readonly memory = new MemoryBudget();
  readonly #parts: OperationParts;
  readonly #responder: Responder;
  readonly #operations = new Set<Operation>();
  readonly #timeoutMs: () => number;
  #isClosed = false;

  constructor({ node, registry, indexes, scheduler, timers, random, timeoutMs }: CoordinatorParts) {
    const { counters, paths, thresholds, memory } = this;
    const newTask = (isCancelled?: () => boolean): Task => new Task(scheduler, memory, isCancelled);
    const steps = new LocalSteps(node, indexes, new Ownership(node, random));
    const [planner, slots] = [new Planner(node), new Semaphore(ACTIVE_SEARCHES_MAX)];
    this.#parts = { node, registry, timers, steps, planner, slots, thresholds, counters, paths, newTask };
    this.#responder = new Responder(node.queries, { world: { timers, random }, registry, steps, thresholds, newTask });
    this.#timeoutMs = timeoutMs;
  }

  /** The searches that this node coordinates, and the steps that it runs for others. */
  get inProgress(): number {
    return this.#operations.size + this.#responder.jobCount;
  }

  /** Sees every write that was acknowledged before the call. A row has content only if the request returns some. */
  async search(index: RegisteredIndex, request: SearchRequest, caller: Caller): Outcome<SizedResult> {
    this.counters.searches++;
    const result = await this.#run(index, request, caller, async (attempt) => ({
      ...(await new PageSearch(attempt, request).run()),
      bytes: this.memory.heldBy(attempt.task),
    }));
    if (result instanceof SearchError || 'code' in result) this.counters.failures++;
    return result;
  }

  /** Counts exactly, in the whole cluster. */
  describe(index: RegisteredIndex, caller: Caller): Outcome<Counts> {
    return this.#run(index, undefined, caller, countDocuments);
  }

  /**
   * Passes the keys of all documents to `onKeys` in batches, until that returns false. If a replica fails, a key may
   * come twice. The time limit applies to each batch.
   */
  keys(index: RegisteredIndex, caller: Caller, onKeys: (keys: string[]) => Promise<boolean>): Outcome<undefined> {
    const done = new Set<number>();
    return this.#run(index, undefined, caller, (attempt, operation) =>
      listDocuments(attempt, done, (keys) => operation.untimed(() => onKeys(keys))),
    );
  }

  close(): void {
    this.#isClosed = true;
    this.#responder.close();
    for (const operation of this.#operations) operation.stop();
  }

  async #run<T>(
    index: RegisteredIndex,
    request: SearchRequest | undefined,
    caller: Caller,
    body: (attempt: Attempt, operation: Operation) => Promise<T>,
  ): Outcome<T> {
    if (this.#operations.size >= QUEUED_SEARCHES_MAX) return OVERLOADED;
    if (areQuorumsChanging(this.#parts.node, index)) return new SearchError(QUORUMS_DIFFER);
    const operation = new Operation(this.#parts, {
      index,
      timeoutMs: Math.min(this.#timeoutMs(), request?.timeoutMs ?? Number.POSITIVE_INFINITY),
      costPerDocument: request === undefined ? 0 : 1 + (request.nearest?.vector.length ?? 0) / DIMENSIONS_PER_COST,
      isCancelled: () => this.#isClosed || caller.isCancelled(),
    });
    this.#operations.add(operation);
    try {
      return await operation.run((attempt) => body(attempt, operation));
    } finally {
      this.#operations.delete(operation);
    }
  }
}
