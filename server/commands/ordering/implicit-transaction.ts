/**
 * Some commands make several requests: one per key, or one per page of a large value. On strict keys, and with
 * `command-order full`, they run as an implicit transaction, as if wrapped in `MULTI`.
 * Write commands not listed here are already atomic.
 */

import type { TransactionBody } from '../../../cluster/executor/keys.js';
import { STRICT_KEYS_MAX } from '../../../cluster/executor/limits.js';
import type { WantedKey } from '../../../cluster/executor/locked-key.js';
import type { Failure } from '../../../cluster/failure.js';
import { ReplySlot } from '../../net/connection/reply-queue.js';
import type { Command } from '../../protocol/catalog/command-table.js';
import { keyPositions, repliesSynchronously } from '../../protocol/catalog/described-command.js';
import { hasFullOrder, locksInFullOrder } from '../barriers/full-order.js';
import type { Call, Handler } from '../command.js';
import { replyIfFailed } from '../errors.js';
import { isLargeJob, transactLarge } from '../large-job.js';
import { retainCall } from '../retain-call.js';

const MULTI_REQUEST_WRITES: readonly string[] = ['mset', 'del', 'unlink', 'sort'];
/** These are flagged as writes, but only read unless they have a destination key. */
const OPTIONAL_WRITES: readonly string[] = ['georadius', 'georadiusbymember'];

/**
 * Runs the command as a transaction if its keys or its connection require it. Returns false if the caller should run it
 * normally.
 */
export function tryAsTransaction(command: Command<Handler>, call: Call): boolean {
  const wanted = isMultiRequest(command, call) && !call.job.holdsLocks ? keysToLock(command, call) : undefined;
  if (wanted !== undefined) runAsTransaction(command, isLargeJob(call, wanted) ? call : retainCall(call), wanted);
  return wanted !== undefined;
}

function isMultiRequest({ row }: Command, { args }: Call): boolean {
  const { flags, name } = row;
  if (flags.includes('blocking') || flags.includes('stale') || !repliesSynchronously(row)) return false;
  if (OPTIONAL_WRITES.includes(name)) return keyPositions(row, args)?.length === 1;
  return flags.includes('readonly') || MULTI_REQUEST_WRITES.includes(name);
}

/** Strict keys cannot share a transaction with others, and a strict `GET` needs none. */
function keysToLock(command: Command, call: Call): WantedKey[] | undefined {
  const { row } = command;
  const { server, job, args } = call;
  if (row.name === 'get' && !hasFullOrder(call)) return undefined;
  const wanted = (keyPositions(row, args) ?? []).map((at) => ({ address: job.addressOf(args[at]), reads: true }));
  const strictCount = wanted.filter(({ address }) => server.node.strict.covers(address)).length;
  if (strictCount === 0)
    return wanted.length > 0 && hasFullOrder(call) && locksInFullOrder(command) ? wanted : undefined;
  return strictCount === wanted.length && strictCount <= STRICT_KEYS_MAX && row.name !== 'get' ? wanted : undefined;
}

function runAsTransaction(command: Command<Handler>, call: Call, wanted: readonly WantedKey[]): void {
  const { server, connection, job, slot } = call;
  const reply = connection.replies.newBuffer();
  reply.resp = slot.resp;
  const run: TransactionBody = (within, end) => {
    reply.clear();
    const inner = new ReplySlot({ out: reply, isNext: () => true, newBuffer: () => reply, complete: () => end() });
    inner.open(slot.startedUs, reply.resp, false, 0);
    inner.command = command;
    command.row.run({ ...call, job: job.nested('transaction', within, job.outbox), slot: inner });
  };
  const done = (failure: Failure | undefined): void => {
    if (!replyIfFailed(server, slot, failure)) {
      slot.out.append(reply);
      slot.complete();
    }
    reply.clear();
  };
  if (isLargeJob(call, wanted)) transactLarge(call, { wanted, run, done, mayRunUnlocked: false });
  else job.keys.transact(wanted, run, done);
}
