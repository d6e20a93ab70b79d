/**
 * Instruments the commit path to report to the ledger which rows nodes send, accept and put. Does not change behaviour.
 */

import { BatchReplica } from '../../../cluster/quorum/batches/batch-replica.js';
import { BatchSender } from '../../../cluster/quorum/batches/batch-sender.js';
import { Patcher } from '../../../cluster/quorum/batches/patched-rows.js';
import type { RowPut } from '../../../cluster/quorum/row-put.js';
import type { FinalRow } from '../../../cluster/quorum/write-all.js';
import { WrittenObjects } from '../../../cluster/quorum/written-objects.js';

interface BatchWatcher {
  /** Not called for a retransmission. */
  sent(row: FinalRow): void;
  accepted(row: FinalRow): void;
  /** Called with the rows before an ordinary put writes to the local replica, and with an empty list afterwards. */
  putting(rows: readonly RowPut[]): void;
}

const WATCHERS = new WeakMap<object, BatchWatcher>();
const SENT = new WeakSet<object>();
/** The rows for which patches are sent. A witness must rebuild exactly these. */
const WHOLE_ROWS = new WeakMap<FinalRow, FinalRow>();

export function watchBatches(replica: object, watcher: BatchWatcher): void {
  WATCHERS.set(replica, watcher);
}

function watcherOf(part: BatchSender | BatchReplica | WrittenObjects): BatchWatcher | undefined {
  return WATCHERS.get(Reflect.get(part, 'node').replica);
}

const { patch } = Patcher.prototype;
Patcher.prototype.patch = function (rows) {
  const patched = patch.call(this, rows);
  for (const [at, row] of (patched ?? []).entries()) WHOLE_ROWS.set(row, rows[at]);
  return patched;
};

const { send } = BatchSender.prototype;
BatchSender.prototype.send = function (peers, content, ...rest) {
  if (!SENT.has(content)) for (const row of content.rows) watcherOf(this)?.sent(WHOLE_ROWS.get(row) ?? row);
  SENT.add(content);
  send.call(this, peers, content, ...rest);
};

const { refusal } = BatchReplica.prototype;
BatchReplica.prototype.refusal = function (leader, batch, checks) {
  const verdict = refusal.call(this, leader, batch, checks);
  if (verdict === undefined) for (const row of batch.rows) watcherOf(this)?.accepted(row);
  return verdict;
};

const { writeLocally } = WrittenObjects.prototype;
WrittenObjects.prototype.writeLocally = function (durability, waiter) {
  watcherOf(this)?.putting(Reflect.get(this, 'rows'));
  const answer = writeLocally.call(this, durability, waiter);
  watcherOf(this)?.putting([]);
  return answer;
};
