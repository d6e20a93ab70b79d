/**
 * `MULTI`, `EXEC` and `WATCH`. The commands run as one step, on keys that no other transaction or change has meanwhile
 * (`cluster/executor/`). Their replies are kept until it is certain that what they wrote has taken effect.
 */

import type { Keys } from '../../../cluster/executor/keys.js';
import type { Failure } from '../../../cluster/failure.js';
import { KEYS_AT_ONCE, REQUESTS_A_TURN } from '../../net/admission/limits.js';
import type { ClientConnection } from '../../net/connection/connection.js';
import { WATCHED_BYTES_MAX, WATCHED_KEYS_MAX } from '../../net/connection/limits.js';
import { ReplySlot } from '../../net/connection/reply-line.js';
import { type Outgoing, QueuedRequests, type WatchedKey, WatchedKeys } from '../../net/connection/transaction.js';
import { answersAtOnce } from '../../protocol/catalog/described-command.js';
import type { ReplyBuffer } from '../../protocol/resp/reply-buffer.js';
import { checkKeys } from '../arguments/key-argument.js';
import { type CommandRow, type Handler, refuse } from '../command.js';
import { CommandError, fail } from '../command-error.js';
import { errorOf } from '../errors.js';
import { Gather } from '../gather.js';
import { readRow } from '../key-access.js';
import { hasNewElements, isThere, type KeyMark, markKey, NOTHING, stateOf } from '../key-state.js';
import { type Program, runProgram, type Steps } from '../program.js';
import { sendAll } from '../pubsub/publishing.js';
import { OK, respond } from '../reply.js';
import type { Server } from '../server.js';
import { hasUnnamedKeys, keysOf } from './transaction-keys.js';

const WITHOUT_MULTI = 'ERR EXEC without MULTI';
const DOOMED = 'EXECABORT Transaction discarded because of previous errors.';
const NO_ONE_STEP: Failure = {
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

const exec: Handler = ({ server, connection, args, slot }) => {
  const { transaction, watched } = connection;
  const { command } = slot;
  /** Monitors see `EXEC` after the commands that it runs. */
  const show = (): void => {
    if (server.monitors.isOn && command !== undefined) server.monitors.feed(connection, command, args);
  };
  if (transaction !== undefined) connection.endTransaction();
  if (transaction === undefined || transaction.isDoomed) {
    show();
    return refuse(server, slot, transaction === undefined ? WITHOUT_MULTI : DOOMED);
  }
  const { requests } = transaction;
  const { keys } = watched;
  const answers = connection.replies.newBuffer();
  answers.resp = slot.resp;
  // A `WATCH` before it may not be answered yet.
  const isShort = watched.isComplete && areShort(server, requests);
  const begin = (): void => {
    runTransaction(server, connection, answers, { requests, watched: keys, isAlone: !isShort }, (outcome) => {
      show();
      if (outcome instanceof CommandError) return refuse(server, slot, outcome.text);
      if (outcome === 'changed') slot.out.nullArray();
      else {
        slot.out.array(requests.length);
        slot.out.append(answers);
      }
      answers.clear();
      slot.complete();
    });
  };
  slot.takesAlong = true;
  if (isShort) begin();
  else connection.requests.runAlone(slot, begin);
};

/** They change the connection, or read keys that they do not name. */
const LEFT_ALONE: readonly string[] = ['select', 'sort', 'sort_ro'];

/**
 * Whether the requests are few and answer at once, and leave the connection as it is. Then others may be under way beside them: the keys keep
 * the order of what the client has asked.
 */
function areShort(server: Server, requests: readonly Buffer[][]): boolean {
  // Monitors see the commands of a client in their order.
  if (requests.length >= REQUESTS_A_TURN || server.monitors.isOn) return false;
  let words = 0;
  for (const args of requests) {
    const row = server.commands.resolve(args)?.row;
    if (row === undefined || LEFT_ALONE.includes(row.name) || !answersAtOnce(row)) return false;
    words += args.length;
  }
  return words <= KEYS_AT_ONCE;
}

interface Queued {
  readonly requests: readonly Buffer[][];
  readonly watched: readonly WatchedKey[];
  /** Whether the client's later requests wait until this is answered. */
  readonly isAlone: boolean;
}

type Outcome = 'done' | 'changed' | CommandError;

/** Runs the commands, unless a watched key has changed. */
function runTransaction(
  server: Server,
  connection: ClientConnection,
  answers: ReplyBuffer,
  { requests, watched, isAlone }: Queued,
  done: (outcome: Outcome) => void,
): void {
  let outcome: Outcome = 'done';
  const outbox: Outgoing[] = [];
  const finish = (failure?: Failure): void => {
    if (failure === undefined && outcome === 'done') sendAll(server, outbox);
    done(failure ? errorOf(failure) : outcome);
  };
  const { selected } = connection;
  const run = (keys: Keys, end: () => void): void => {
    // It may run again, because it needs more keys.
    answers.clear();
    outbox.length = 0;
    const begin = (change: Outcome): void => {
      outcome = change;
      if (outcome !== 'done') {
        end();
        return;
      }
      const { selected: later, transaction } = connection;
      connection.selected = selected;
      connection.transaction = undefined;
      connection.session = keys;
      connection.executing = requests.length;
      connection.answers = answers;
      connection.outbox = outbox;
      const goesOn = (): boolean => keys.runsAlone();
      runAll(server, connection, answers, requests, goesOn, () => {
        connection.executing = 0;
        connection.answers = undefined;
        connection.outbox = undefined;
        connection.session = connection.own;
        // What the client has sent since.
        connection.transaction = transaction;
        if (!isAlone) connection.selected = later;
        end();
      });
    };
    if (watched.length === 0) begin('done');
    else runProgram<Outcome>(keys, () => firstChange(server, keys, watched), begin);
  };
  const wanted = keysOf(server, connection, requests, watched);
  if (!hasUnnamedKeys(server, requests)) connection.own.transact(wanted, run, finish);
  else if (wanted.some(({ address }) => server.node.strict.covers(address))) finish(NO_ONE_STEP);
  else run(connection.own, finish);
}

/**
 * Runs the requests one after the other, and collects their replies in `answers`. `done` is called when the last one is answered, or if
 * `goesOn` says, after so many that others should have their turn, that this has come to its end.
 */
function runAll(
  { clock }: Server,
  connection: ClientConnection,
  answers: ReplyBuffer,
  requests: readonly Buffer[][],
  goesOn: () => boolean,
  done: () => void,
): void {
  const { replies } = connection;
  const slot = new ReplySlot({
    out: answers,
    isNext: () => true,
    newBuffer: () => answers,
    complete: (answered) => replies.measure(answered),
  });
  let next = 0;
  const goOn = (): void => {
    for (let step = 0; step < REQUESTS_A_TURN; step++) {
      const request = requests[next++];
      if (request === undefined) {
        done();
        return;
      }
      slot.open(clock.monotonicUs(), answers.resp, false, 0);
      connection.dispatch(request, slot);
      if (slot.isComplete) continue;
      slot.whenComplete = goOn;
      return;
    }
    if (goesOn()) setImmediate(goOn);
    else done();
  };
  goOn();
}

const watch: Handler = (call) => {
  const { server, connection, args } = call;
  if (connection.transaction !== undefined) fail('ERR WATCH inside MULTI is not allowed');
  checkKeys(call, 1);
  const { db, selected: number, session, watched } = connection;
  if (!watched.expect(args.slice(1))) {
    fail(`ERR a client may watch ${WATCHED_KEYS_MAX} keys of ${WATCHED_BYTES_MAX} bytes at a time`);
  }
  const gather = new Gather<WatchedKey>(call, args.length - 1, (keys) => {
    for (const key of keys) if (key !== undefined) watched.keys.push(key);
    return OK;
  });
  gather.ask((index) => {
    const address = session.addressOf(db, args[index + 1]);
    const program: Program<KeyMark> = (keys) => markKey(server, keys, address);
    runProgram(session, program, (mark) => {
      if (mark instanceof CommandError) gather.arrived(index, mark.failure, undefined);
      else gather.arrived(index, undefined, { number, address, ...mark });
    });
  });
};

const unwatch: Handler = ({ connection, slot }) => {
  connection.watched = new WatchedKeys();
  respond(slot, OK);
};

/** Whether a watched key has changed. */
function* firstChange(server: Server, keys: Keys, watched: readonly WatchedKey[]): Steps<Outcome> {
  for (const { number, address, state, moment } of watched) {
    const dbNow = keys.storedDatabase(number);
    const object = yield* readRow(keys, address.in(dbNow));
    const now = stateOf(server, address, object);
    // A key that was missing and still is has not changed, even if a swap or a forgotten deletion gives it another
    // state.
    const isNothing = (dbNow !== address.db || now === NOTHING) && !isThere(now) && !isThere(state);
    if (now !== state && !isNothing) return 'changed';
    if (hasNewElements(keys, address.in(dbNow), object, { state, moment })) return 'changed';
  }
  return 'done';
}

/** Commands that gather others. */
export const transactionCommands: readonly CommandRow[] = [
  { name: 'multi', summary: 'Begin to queue commands, which EXEC runs as one step', run: multi },
  {
    name: 'exec',
    complexity: 'Depends on commands in the transaction',
    summary: 'Run the queued commands as one step',
    isShown: 'by itself',
    run: exec,
  },
  {
    name: 'discard',
    complexity: 'O(N), when N is the number of queued commands',
    summary: 'Forget the commands queued since MULTI',
    run: discard,
  },
  {
    name: 'watch',
    complexity: 'O(1) for every key.',
    summary: 'Make EXEC run nothing if one of the keys has changed',
    run: watch,
  },
  { name: 'unwatch', summary: 'Forget the watched keys', run: unwatch },
];
