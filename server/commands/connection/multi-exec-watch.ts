/**
 * `MULTI`, `EXEC` and `WATCH`. Queued commands run atomically on locked keys (`cluster/executor/`). Their replies are
 * buffered until the writes have committed.
 */

import { runToCompletion } from '../../../cluster/collections/key-command.js';
import type { Keys } from '../../../cluster/executor/keys.js';
import type { Failure } from '../../../cluster/failure.js';
import type { Address } from '../../../cluster/ring/address.js';
import type { LateReply } from '../../net/connection/client-state.js';
import { Caller } from '../../net/connection/job-context.js';
import {
  REQUESTS_PER_TICK,
  UNBATCHED_KEYS_MAX,
  WATCHED_BYTES_MAX,
  WATCHED_KEYS_MAX,
} from '../../net/connection/limits.js';
import { ReplySlot } from '../../net/connection/reply-queue.js';
import { type Outgoing, QueuedRequests, type WatchedKey } from '../../net/connection/transaction.js';
import { repliesSynchronously } from '../../protocol/catalog/described-command.js';
import { ACQUIRE, RELEASE } from '../../protocol/catalog/order-class.js';
import type { ReplyBuffer } from '../../protocol/resp/reply-buffer.js';
import { checkKeys } from '../arguments/key-argument.js';
import { homeErrorOfRequest } from '../checks/home-check.js';
import { type Call, type CommandRow, type Handler, refuse } from '../command.js';
import { CommandError, fail } from '../command-error.js';
import { errorOf } from '../errors.js';
import { ForwardedJob, type Request } from '../forwarding/forwarded-job.js';
import type { JobResult } from '../forwarding/job-message.js';
import { ScriptRecord } from '../forwarding/script-record.js';
import { keysOf, type TransactionKeys } from '../forwarding/transaction-keys.js';
import { Gather } from '../gather.js';
import { firstChange, type KeySnapshot, snapshotKey } from '../key-state.js';
import { expectWorkFor, isLargeJob, transactLarge, UNLOCKED_MAX } from '../large-job.js';
import { insertLateReplies } from '../late-replies.js';
import { beginInOrder, isShortWatch } from '../ordering/ordering.js';
import { type Program, runProgram } from '../program.js';
import { afterLookups, outboxSender } from '../pubsub/publish.js';
import { OK, respond } from '../reply.js';
import { KeyListings } from '../scripting/key-listings.js';
import { NEEDS_NO_LOCKS } from '../scripting/script-barriers.js';
import type { Server } from '../server.js';

const WITHOUT_MULTI = 'ERR EXEC without MULTI';
const EXEC_ABORT = 'EXECABORT Transaction discarded because of previous errors.';
const NOT_ATOMIC: Failure = {
  code: 'Refused',
  reason: 'a transaction on strict keys can not have commands that name no key, such as FLUSHDB or KEYS',
};

const multi: Handler = ({ connection, slot }) => {
  if (connection.transaction !== undefined) fail('ERR MULTI calls can not be nested');
  connection.transaction = new QueuedRequests();
  respond(slot, OK);
};

const discard: Handler = ({ connection, slot }) => {
  if (connection.transaction === undefined) fail('ERR DISCARD without MULTI');
  connection.endTransaction();
  respond(slot, OK);
};

const exec: Handler = (call) => {
  const { server, connection, args, slot } = call;
  const { transaction, watched } = connection;
  const { command } = slot;
  /** Monitors see `EXEC` after the commands that it runs. */
  const show = (): void => {
    if (server.monitors.isOn && command !== undefined) server.monitors.feed(connection, command, args);
  };
  if (transaction === undefined || transaction.isAborted) {
    if (transaction !== undefined) connection.endTransaction();
    show();
    return refuse(server, slot, transaction === undefined ? WITHOUT_MULTI : EXEC_ABORT);
  }
  const { requests } = transaction;
  expectWorkFor(call, requests.length + watched.addresses.length);
  for (const request of requests) {
    const elsewhere = homeErrorOfRequest(server, request);
    if (elsewhere === undefined) continue;
    connection.endTransaction();
    fail(`EXECABORT Transaction discarded because of: ${elsewhere}`, 'latin1');
  }
  const endWatch = connection.submitTransaction();
  const { keys } = watched;
  const execReplies = connection.replies.newBuffer();
  execReplies.resp = slot.resp;
  // A subscriber gets the reply before the messages that it publishes.
  const isShort = connection.subscriptions === undefined && areShort(server, requests, watched.addresses.length);
  const begin = (finding = keysOf(server, call.job, requests, keys)): void => {
    const found = finding.next();
    if (found.done !== true) {
      server.timers.endOfTick(() => begin(finding));
      return;
    }
    runTransaction(call, execReplies, { requests, watched: keys }, found.value, (outcome) => {
      endWatch();
      show();
      if (outcome instanceof CommandError) return refuse(server, slot, outcome.text);
      if (outcome === 'changed') slot.out.nullArray();
      else {
        slot.out.array(requests.length);
        slot.out.append(execReplies);
      }
      execReplies.clear();
      slot.complete();
    });
  };
  slot.heldBackBytes = '+OK\r\n'.length + requests.length * '+QUEUED\r\n'.length;
  const addresses = (): Address[] => {
    const { wanted } = runToCompletion(keysOf(server, call.job, requests, keys));
    // An earlier `WATCH` may still be in flight, so `keys` may lack some.
    return [...wanted.map(({ address }) => address), ...watched.addresses];
  };
  if (isShort) beginInOrder(call, RELEASE, addresses, () => begin());
  else connection.requests.runExclusive(slot, () => begin());
};

/** These commands change connection state or read keys that they do not name. */
const EXCLUSIVE_COMMANDS: readonly string[] = ['select', 'sort', 'sort_ro'];

/**
 * Whether the transaction is small, completes synchronously and leaves connection state unchanged. It can then overlap
 * with the client's other requests, because per-key queues preserve their order.
 */
function areShort(server: Server, requests: readonly Buffer[][], watchedCount: number): boolean {
  // Monitors must see a client's commands in order.
  if (requests.length >= REQUESTS_PER_TICK || server.monitors.isOn) return false;
  let words = watchedCount;
  for (const args of requests) {
    const row = server.commands.resolve(args)?.row;
    if (row === undefined || EXCLUSIVE_COMMANDS.includes(row.name) || !repliesSynchronously(row)) return false;
    words += args.length;
  }
  return words <= UNBATCHED_KEYS_MAX;
}

interface Queued {
  readonly requests: readonly Buffer[][];
  readonly watched: readonly WatchedKey[];
}

type Outcome = 'done' | 'changed' | CommandError;

/** Runs the commands, unless a watched key has changed. */
function runTransaction(
  call: Call,
  execReplies: ReplyBuffer,
  { requests, watched }: Queued,
  { wanted, hasUnnamed }: TransactionKeys,
  done: (outcome: Outcome) => void,
): void {
  const { server, connection, job } = call;
  if (connection.tracker !== undefined) server.tracking.trackFetched(connection, connection.tracker, requests, wanted);
  let { selected } = job;
  let outcome: Outcome = 'done';
  const outbox: Outgoing[] = [];
  const late: LateReply[] = [];
  const send = outboxSender(call);
  const isLarge = isLargeJob(call, wanted);
  const resolved = (isLarge ? [] : requests).flatMap((args) => {
    const command = server.commands.resolve(args);
    return command === undefined ? [] : { command, args };
  });
  const forwarded = ForwardedJob.of(call, wanted, resolved, watched);
  const ended = (failure: Failure | undefined): void => {
    const result = failure === undefined ? forwarded?.result : undefined;
    if (result !== undefined) {
      send(result.outbox);
      done(collectReplies(call, resolved, result, execReplies));
      return;
    }
    send(failure === undefined && outcome === 'done' ? outbox : []);
    // A transaction with `SELECT` is exclusive, so no later request has run yet.
    if (selected !== job.selected) connection.select(selected);
    done(failure ? errorOf(failure) : outcome);
  };
  const replied = afterLookups(call, () => forwarded?.result?.outbox ?? outbox, ended);
  const finish = (failure?: Failure): void => {
    if (failure === NEEDS_NO_LOCKS) runUnlocked();
    else if (late.length === 0 || failure !== undefined) replied(failure);
    else void insertLateReplies(execReplies, late).then(() => replied());
  };
  const run = (keys: Keys, end: () => void): void => {
    // Discard earlier output: the transaction is rerun if it needs more keys.
    execReplies.clear();
    outbox.length = late.length = 0;
    selected = job.selected;
    const begin = (change: Outcome): void => {
      outcome = change;
      if (outcome !== 'done') {
        end();
        return;
      }
      const caller = new Caller(job.nested('transaction', keys, outbox));
      connection.execution = { caller, commandCount: requests.length, replies: execReplies, late };
      const logged = server.slowLog.addedCount;
      runAll(call, caller, execReplies, requests, () => {
        // As in Redis, slow commands are logged in place of their `EXEC`.
        if (server.slowLog.addedCount > logged) call.slot.skipsSlowLog = true;
        connection.execution = undefined;
        selected = caller.job.selected;
        end();
      });
    };
    if (watched.length === 0) begin('done');
    else runProgram<Outcome>(keys, () => firstChange(server, keys, watched), begin);
  };
  const runUnlocked = (): void => {
    // The listings of a locked run lack the writes that are now committed one by one.
    for (const request of requests) KeyListings.forget(request);
    if (wanted.some(({ address }) => server.node.strict.covers(address))) finish(NOT_ATOMIC);
    else run(connection.clusterSession, finish);
  };
  const mayRunUnlocked = requests.length <= UNLOCKED_MAX.commands;
  if (hasUnnamed) runUnlocked();
  else if (isLarge) transactLarge(call, { wanted, run, done: finish, mayRunUnlocked }, connection.clusterSession);
  else connection.clusterSession.transact(wanted, run, finish, false, forwarded);
}

/**
 * Takes the replies of a transaction that has run at its leader, and accounts for its commands as the dispatcher would.
 */
function collectReplies(
  { server, connection, job }: Call,
  requests: readonly Request[],
  { replies }: JobResult,
  execReplies: ReplyBuffer,
): Outcome {
  const { insight, monitors, statistics } = server;
  execReplies.clear();
  for (const [at, { reply, record }] of replies.entries()) {
    const { command, args } = requests[at];
    statistics.commandsProcessed++;
    command.calls++;
    if (insight.hotKeys.sampler.isOn) insight.hotKeys.sampler.record(command.row, args, job);
    if (monitors.isOn) monitors.feed(connection, command, args);
    ScriptRecord.from(server, record).ended(command, reply);
    execReplies.raw(reply);
  }
  return replies.length === 0 ? 'changed' : 'done';
}

/**
 * Runs the requests sequentially, buffers their replies, then calls `done`. Yields to the event loop after each batch,
 * or stops there if the transaction must be rerun in a batch of its own.
 */
function runAll(
  { server: { clock, timers }, connection }: Call,
  caller: Caller,
  execReplies: ReplyBuffer,
  requests: readonly Buffer[][],
  done: () => void,
): void {
  const { replies } = connection;
  const slot = new ReplySlot({
    out: execReplies,
    isNext: () => true,
    newBuffer: () => execReplies,
    complete: (answered) => replies.measure(answered),
  });
  let next = 0;
  const resume = (): void => {
    for (let step = 0; step < REQUESTS_PER_TICK; step++) {
      const request = requests[next++];
      if (request === undefined) {
        done();
        return;
      }
      slot.open(clock.monotonicUs(), execReplies.resp, false, 0);
      connection.dispatch(request, slot, caller);
      if (slot.isComplete) continue;
      slot.onComplete = resume;
      return;
    }
    if (caller.job.keys.requireOwnBatch()) timers.endOfTick(resume);
    else done();
  };
  resume();
}

const watch: Handler = (call) => {
  const { server, connection, job, args } = call;
  if (connection.transaction !== undefined) fail('ERR WATCH inside MULTI is not allowed');
  checkKeys(call, 1);
  const { watched } = connection;
  const { db, selected: number } = job;
  const addresses = args.slice(1).map((key) => job.keys.addressOf(db, key));
  if (!watched.reserve(addresses)) {
    fail(`ERR a client may watch at most ${WATCHED_KEYS_MAX} keys, totalling at most ${WATCHED_BYTES_MAX} bytes`);
  }
  if (!connection.isDisconnected)
    for (const address of addresses) watched.holds.push(server.node.holdTombstone(address));
  const { holdLapses } = server.node;
  const gather = new Gather<WatchedKey>(call, args.length - 1, (keys) => {
    for (const key of keys) if (key !== undefined) watched.keys.push(key);
    return OK;
  });
  const read = (index: number): void => {
    const address = addresses[index];
    const program: Program<KeySnapshot> = (keys) => snapshotKey(server, keys, address);
    runProgram(job.keys, program, (mark) => {
      if (mark instanceof CommandError) gather.arrived(index, mark.failure, undefined);
      else gather.arrived(index, undefined, { number, address, holdLapses, ...mark });
    });
  };
  if (isShortWatch(call))
    beginInOrder(
      call,
      ACQUIRE,
      () => addresses,
      () => gather.send(read),
    );
  else gather.send(read);
};

const unwatch: Handler = ({ connection, slot }) => {
  connection.unwatch();
  respond(slot, OK);
};

export const transactionCommands: readonly CommandRow[] = [
  { name: 'multi', summary: 'Start queuing commands for EXEC to run atomically', run: multi },
  {
    name: 'exec',
    complexity: 'That of the queued commands, plus acquiring their keys',
    summary: 'Run the queued commands atomically',
    isShown: 'by itself',
    run: exec,
  },
  {
    name: 'discard',
    complexity: 'O(K) for K watched keys',
    summary: 'Discard the commands queued since MULTI',
    run: discard,
  },
  {
    name: 'watch',
    complexity: 'O(K) for K keys',
    summary: 'Abort the next EXEC if any of the given keys changes',
    run: watch,
  },
  { name: 'unwatch', summary: 'Forget the watched keys', run: unwatch },
];
