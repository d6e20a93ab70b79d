/** Mutations for mutation testing. Each disables one rule of the commit protocol until the test ends. */

import type { ExecutionContext } from 'ava';
import { ReplicaSync } from '../../../cluster/collections/replica-sync.js';
import { CommitChecks } from '../../../cluster/executor/commit-checks.js';
import { BatchReplica } from '../../../cluster/quorum/batches/batch-replica.js';
import { BatchSender } from '../../../cluster/quorum/batches/batch-sender.js';
import { Completion } from '../../../cluster/quorum/batches/completion.js';
import { RECEIPT_MS } from '../../../cluster/quorum/batches/limits.js';
import { Receipts } from '../../../cluster/quorum/batches/receipts.js';
import { Tails } from '../../../cluster/quorum/batches/tails.js';
import { LeaderSelection } from '../../../cluster/quorum/eligibility/leader-selection.js';
import { Horizon } from '../../../cluster/quorum/horizon.js';
import { OpenRequests } from '../../../cluster/routing/open-requests.js';
import { LOG } from '../../../cluster/storage/cache/waiters.js';
import { Replica } from '../../../cluster/storage/replica/replica.js';
import { IGNORE_RESULT } from '../../../cluster/wire/ignore-result.js';
import { stubMethod } from '../fixtures/stub-method.js';

const { refusal } = BatchReplica.prototype;
const { send } = BatchSender.prototype;
const { begin, report } = Receipts.prototype;
const { reportOf } = OpenRequests.prototype;

export const MUTATIONS = {
  'the version check of written keys': (t) =>
    stubMethod(t, BatchReplica.prototype, 'refusal', function (this: BatchReplica, leader, batch) {
      return refusal.call(this, leader, batch, batch.reads);
    }),
  'the version check of read-only keys': (t) =>
    stubMethod(t, BatchReplica.prototype, 'refusal', function (this: BatchReplica, leader, batch, checks) {
      return refusal.call(
        this,
        leader,
        batch,
        checks.filter((key) => !batch.reads.includes(key)),
      );
    }),
  'the epoch check': (t) =>
    stubMethod(t, BatchReplica.prototype, 'refusal', function (this: BatchReplica, leader, batch, checks) {
      return refusal.call(this, leader, { ...batch, epoch: Number.POSITIVE_INFINITY }, checks);
    }),
  'the leader writing last': (t) =>
    stubMethod(t, BatchSender.prototype, 'send', function (this: BatchSender, peers, content, ...rest) {
      for (const { address, object } of content.rows) this.node.replica.merge(address, object, LOG, IGNORE_RESULT);
      send.call(this, peers, content, ...rest);
    }),
  receipts: (t) => stubMethod(t, Receipts.prototype, 'keep', () => undefined),
  'the fence at replicas': (t) => stubMethod(t, Receipts.prototype, 'isFenced', () => false),
  'the fence at the leader': (t) =>
    stubMethod(t, Receipts.prototype, 'begin', function (this: Receipts, request) {
      begin.call(this, request);
      return true;
    }),
  'reports from all members': (t) =>
    stubMethod(t, OpenRequests.prototype, 'reportOf', async function (this: OpenRequests, peer, ticket) {
      const outcome = await reportOf.call(this, peer, ticket);
      return peer !== ticket.leader && peer?.reachable() === false ? 'not run' : outcome;
    }),
  'the exclusion of new members as witnesses': (t) => stubMethod(t, CommitChecks.prototype, 'isWitness', () => true),
  'distrust of a restarted node': (t) =>
    stubMethod(t, Receipts.prototype, 'report', async function (this: Receipts, ...query) {
      const outcome = await report.apply(this, query);
      return outcome.kind === 'none' ? { ...outcome, knownMs: RECEIPT_MS } : outcome;
    }),
  'tail completion before a hand-over': (t) => stubMethod(t, Tails.prototype, 'settleFor', () => []),
  'distrust of a tail after a lost epoch': (t) => stubMethod(t, LeaderSelection.prototype, 'isInEpoch', () => true),
  'a new actor after an undecided batch': (t) => stubMethod(t, Replica.prototype, 'renewActor', () => undefined),
  'a new epoch after an undecided batch': (t) =>
    stubMethod(t, LeaderSelection.prototype, 'stepDown', LeaderSelection.prototype.writeRejected),
  'completion by a witness': (t) => stubMethod(t, Tails.prototype, 'complete', async () => false),
  'the fence of a batch': (t) => stubMethod(t, BatchReplica.prototype, 'isFenced', () => false),
  'the check for a restarted leader': (t) => stubMethod(t, LeaderSelection.prototype, 'termOf', () => 0),
  'the wait for a large record': (t) => stubMethod(t, Completion.prototype, 'whenSettled', async () => undefined),
  'the check for unreachable rows': (t) => {
    stubMethod(t, ReplicaSync.prototype, 'mayLackRows', () => false);
    stubMethod(t, Horizon.prototype, 'mayConflict', () => false);
  },
} satisfies Record<string, (t: ExecutionContext) => void>;
