import type { Executor } from '../executor/executor.js';
import type { LockTable } from '../executor/lock-table.js';
import type { Receipts } from '../quorum/batches/receipts.js';
import type { QuorumDependencies } from '../quorum/dependencies.js';
import type { DeadlineTracker } from '../wire/forward-stamp.js';
import type { Features } from '../wire/versions.js';
import type { DeferredReplies } from './deferred-replies.js';
import type { OpenRequests } from './open-requests.js';
import type { PopGate } from './pop-gate.js';
import type { PutReceipts } from './put-receipts.js';
import type { ReadBatcher } from './read-batcher.js';

/** Deadline settings and sender identity for forwarded requests. */
export interface Forwarding {
  /** A random id for this process. */
  readonly process: number;
  /** How long after it was sent a request may still start at another node. */
  readonly withinMs: number;
  readonly lateness: DeadlineTracker;
}

/** The parts of a node needed to forward requests and to serve forwarded ones. */
export interface RoutingDependencies {
  readonly quorum: QuorumDependencies;
  readonly features: Features;
  readonly executor: Executor;
  readonly popGate: PopGate;
  readonly table: LockTable;
  readonly forwarding: Forwarding;
  readonly deferredReplies: DeferredReplies;
  readonly readBatcher: ReadBatcher;
  readonly receipts: Receipts;
  readonly putReceipts: PutReceipts;
  readonly openRequests: OpenRequests;
}
