import type { Executor } from '../executor/executor.js';
import type { LockTable } from '../executor/lock-table.js';
import type { Receipts } from '../quorum/batches/receipts.js';
import type { QuorumDependencies } from '../quorum/dependencies.js';
import type { Lateness } from '../wire/forward-stamp.js';
import type { LongAnswers } from './long-answers.js';
import type { OpenRequests } from './open-requests.js';

/** Times and identity for the requests that nodes forward to each other. */
export interface Forwarding {
  /** A random number of this process. */
  readonly process: number;
  /** How long after it was sent a request may still start at another node. */
  readonly withinMs: number;
  readonly lateness: Lateness;
}

/** What sends requests to the node that runs them, and serves those of other nodes. */
export interface RoutingDependencies {
  readonly quorum: QuorumDependencies;
  readonly executor: Executor;
  readonly table: LockTable;
  readonly forwarding: Forwarding;
  readonly longAnswers: LongAnswers;
  readonly receipts: Receipts;
  readonly openRequests: OpenRequests;
}
