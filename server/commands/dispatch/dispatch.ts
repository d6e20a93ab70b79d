/** HOT PATH: every command is dispatched here. */

import type { Session } from '../../../cluster/routing/session.js';
import { RateLimitedLog } from '../../../cluster/wire/rate-limited-log.js';
import type { Login } from '../../acl/login.js';
import { READ_ONLY } from '../../migration/from-redis/following.js';
import type { KeySampler } from '../../monitoring/cluster/key-sampler.js';
import type { CommandTimings } from '../../monitoring/node/command-timings.js';
import type { WriteBackpressure } from '../../net/admission/write-backpressure.js';
import type { ClientConnection, RequestHandler } from '../../net/connection/connection.js';
import type { Caller } from '../../net/connection/job-context.js';
import { TRANSACTION_BYTES_MAX, TRANSACTION_REQUESTS_MAX } from '../../net/connection/limits.js';
import type { ReplySlot } from '../../net/connection/reply-queue.js';
import type { Tracker } from '../../net/connection/tracker.js';
import type { QueuedRequests } from '../../net/connection/transaction.js';
import type { Command, CommandTable } from '../../protocol/catalog/command-table.js';
import { ACQUIRE } from '../../protocol/catalog/order-class.js';
import { hasFullOrder } from '../barriers/full-order.js';
import { accessError } from '../checks/access-check.js';
import { homeRefusal } from '../checks/home-check.js';
import { unconfirmedPatternError } from '../checks/pattern-check.js';
import { isWrite, WRITING_SCRIPTS } from '../checks/writes.js';
import type { Call, Handler } from '../command.js';
import { wrongArity } from '../command-error.js';
import { failureText } from '../errors.js';
import { expectWorkFor } from '../large-job.js';
import { joinsBacklog, joinsOthers } from '../ordering/command-group.js';
import { tryAsTransaction } from '../ordering/implicit-transaction.js';
import { type Start, startInOrder } from '../ordering/ordering.js';
import { declaresNoWrites } from '../scripting/eval-script.js';
import type { Server } from '../server.js';
import { explainMissingCommand } from '../unsupported-features.js';
import { mayCheckKey, refuseByKey } from './refused-commands.js';

/** In the unknown-command error, Redis truncates the command name, and the combined arguments, to this length. */
const QUOTED_BYTES_MAX = 128;

/** Command names that reveal an HTTP request: the POST method or the `Host:` header. */
const HTTP_WORD = /^(?:post|host:)$/i;

/** The commands that a subscribed RESP2 client may send. Other replies could be mistaken for pub/sub messages. */
const SUBSCRIBER_COMMANDS = [
  ...['subscribe', 'psubscribe', 'ssubscribe', 'unsubscribe', 'punsubscribe', 'sunsubscribe'],
  ...['ping', 'quit', 'reset'],
];

/** Commands that run immediately inside `MULTI` instead of being queued. */
const UNQUEUED_COMMANDS = ['exec', 'discard', 'multi', 'watch', 'quit', 'reset'];

const ONLY_FOR_SUBSCRIBERS =
  "ERR Can't execute '%s': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context";
const OUT_OF_MEMORY = "OOM command not allowed when used memory > 'maxmemory'.";
const TOO_MANY_IN_FLIGHT = failureText({
  code: 'Overloaded',
  reason: 'the replicas do not keep up with the writes',
});

/** Error prefix for a rejected `EXEC`, which also discards the transaction. */
const ABORTED = 'EXECABORT Transaction discarded because of: ';

type RunnableCommand = Command<Handler>;

/** A call that may still be queued for `EXEC`, which takes over its arguments. */
interface Request extends Call {
  readonly args: Buffer[];
}

/** Looks up, validates and runs the command of each request. */
export class Dispatcher implements RequestHandler {
  readonly times: CommandTimings;
  readonly #server: Server;
  readonly #commands: CommandTable<Handler>;
  readonly #quietLog: RateLimitedLog;
  readonly #sampler: KeySampler;

  constructor(server: Server, commands: CommandTable<Handler>) {
    this.times = server.times;
    this.#server = server;
    this.#commands = commands;
    this.#sampler = server.insight.hotKeys.sampler;
    this.#quietLog = new RateLimitedLog(server.clock, server.log);
  }

  openSession(): Session {
    return this.#server.node.openSession();
  }

  openLogin(): Login {
    return this.#server.access.createLogin();
  }

  rejectionFor(remoteAddress: string | undefined): string | undefined {
    return this.#server.access.protectedModeError(remoteAddress);
  }

  dispatch(
    connection: ClientConnection,
    args: Buffer[],
    slot: ReplySlot = connection.replies.open(),
    caller: Caller = connection,
  ): void {
    const name = args[0];
    if (name === undefined) throw new Error('a request without arguments was dispatched');
    // A login waits for the client's earlier jobs, so it applies exactly to the commands that follow it.
    caller.job = caller.job.withUser(connection.login.user);
    const call: Request = { server: this.#server, connection, caller, job: caller.job, args, slot };
    let command = this.#commands.find(name);
    if (command === undefined) {
      if (HTTP_WORD.test(name.toString('latin1'))) this.#refuseBrowser(connection);
      if (mayCheckKey(call, this.#commands)) refuseByKey(call, unknownCommand(args));
      else this.#reject(call, unknownCommand(args));
      return;
    }
    const subcommandName = args[1];
    if (command.subcommands !== undefined && subcommandName !== undefined) {
      const subcommand = command.subcommands.find(subcommandName);
      if (subcommand === undefined) {
        this.#reject(call, unknownSubcommand(command, subcommandName), command);
        return;
      }
      command = subcommand;
    }
    if (caller === connection) connection.lastCommand = command.fullName;
    if (!command.matchesArity(args.length)) {
      this.#reject(call, wrongArity(command.fullName), command);
      return;
    }
    if (args.length > command.argumentsMax) {
      const name = command.fullName.replace('|', ' ').toUpperCase();
      this.#reject(call, `ERR ${name} takes at most ${command.argumentsMax - 1} arguments`, command);
      return;
    }
    if (!this.#rejectIfDenied(call, command)) this.#admit(call, command);
  }

  // Code that creates closures is kept in separate methods, because V8 would otherwise heap-allocate the captured
  // arguments on every request.

  /** Continues with a request that has passed the ACL check. */
  #admit(call: Request, command: RunnableCommand): void {
    const { connection, job } = call;
    if (connection.subscriptions !== undefined && refusesSubscriber(call, command)) {
      this.#reject(call, ONLY_FOR_SUBSCRIBERS.replace('%s', command.fullName), command);
      return;
    }
    // While the cluster replicates from another server, only the replication connections may write.
    if (connection.follows !== this.#server.following.id && isWrite(command)) {
      this.#reject(call, READ_ONLY, command);
      return;
    }
    const elsewhere = homeRefusal(this.#server, command.row, call.args);
    const misplaced = elsewhere
      ? failureText(elsewhere)
      : unconfirmedPatternError(this.#server, command.row, call.args);
    if (misplaced !== undefined) {
      this.#reject(call, misplaced, command);
      return;
    }
    const { pause } = this.#server;
    // Commands inside `EXEC` are never paused, so a `CLIENT PAUSE` within a transaction takes effect after it.
    if (pause.isOn && !job.isNested && pause.appliesTo(connection, mayWrite(call, command))) {
      this.#pause(call, command);
    } else {
      this.#proceed(call, command);
    }
  }

  #proceed(call: Request, command: RunnableCommand): void {
    const transaction = openTransaction(call);
    if (transaction !== undefined && !bypassesQueue(command)) {
      this.#queue(call, transaction, command);
      return;
    }
    // No pause applies to a monitor, so it must not write in any way.
    if (call.connection.isMonitor && (accessesKeys(command) || mayWrite(call, command))) {
      this.#reject(call, "ERR Replica can't interact with the keyspace", command);
      return;
    }
    this.#begin(call, command);
  }

  #pause(call: Request, command: RunnableCommand): void {
    const { pause } = this.#server;
    const wasWrite = mayWrite(call, command);
    pause.hold(call.connection, wasWrite, () => {
      if (call.connection.isClosed) call.slot.complete();
      // Its function may have been replaced by one that writes.
      else if (!wasWrite && pause.appliesTo(call.connection, true) && mayWrite(call, command))
        this.#pause(call, command);
      // Recheck the ACL, as Redis does: permissions may have changed during the pause.
      else if (!this.#rejectIfDenied(call, command)) this.#proceed(call, command);
    });
  }

  /** Runs the command. A write may first have to wait for in-flight writes to be replicated, or for memory. */
  #begin(call: Call, command: RunnableCommand, hasWaited = false): void {
    // Skip reads for a client that has gone. Only its writes still need to run.
    if (call.connection.discardsReplies && command.row.flags.includes('readonly')) {
      call.slot.complete();
      return;
    }
    const { node, waitingForMemory, waitingWrites } = this.#server;
    if (node.evictor.isOutOfMemory && takesMemory(call, command)) {
      this.#reject(call, OUT_OF_MEMORY, command);
    } else if (!hasWaited && waitingForMemory.isOn && waitsForMemory(call, command)) {
      this.#wait(waitingForMemory, call, command, () => this.#begin(call, command, true));
    } else if (waitingWrites.isOn && isWrite(command) && !call.job.holdsLocks) {
      // Writes inside a transaction don't wait here, because they are buffered until the commit.
      this.#wait(waitingWrites, call, command, () => this.#run(call, command));
    } else {
      this.#run(call, command);
    }
  }

  #wait(queue: WriteBackpressure, call: Call, command: RunnableCommand, proceed: () => void): void {
    const { connection, job, slot } = call;
    queue.hold(
      connection,
      () => (connection.isClosed && !job.isNested ? slot.complete() : proceed()),
      () => this.#reject(call, TOO_MANY_IN_FLIGHT, command),
    );
  }

  #run(call: Call, command: RunnableCommand): void {
    const { server, connection, args, slot } = call;
    if (server.monitors.isOn && this.#waitsForScripts(call, command)) return;
    server.statistics.commandsProcessed++;
    command.calls++;
    if (this.#sampler.isOn) this.#sampler.record(command.row, args, call.job);
    slot.command = command;
    slot.args = args;
    expectWorkFor(call, args.length);
    const { isShown } = command.row;
    if (server.monitors.isOn && isShown === 'first') server.monitors.feed(connection, command, args);
    if (call.job.isNested) this.#start(call, command);
    else if (!joinsOthers(call, command, runAlone)) startInOrder(call, command, this.#start);
    if (server.monitors.isOn && isShown === undefined) server.monitors.feed(connection, command, args);
  }

  /** Monitors see a script's commands when it ends, and must see the connection's next command after them. */
  #waitsForScripts(call: Call, command: RunnableCommand): boolean {
    const { requests } = call.connection;
    if (call.job.isNested || !requests.hasScripts || command.row.isShown === 'first') return false;
    requests.runPipeline();
    requests.order.hold(ACQUIRE, () => this.#run(call, command));
    return true;
  }

  readonly #start: Start = (call, command) => {
    const { tracker, clusterSession } = call.connection;
    if (clusterSession.hasBacklog && joinsBacklog(call, command)) return;
    if (this.#server.events.isOn) this.#runWithEvents(call, command);
    else if (tracker === undefined) handle(command, call);
    else this.#runTracking(call, tracker, command);
  };

  /**
   * Runs a command with keyspace notifications enabled. If pub/sub is backed up, a write waits for capacity, as
   * `PUBLISH` does.
   */
  #runWithEvents(call: Call, command: Command): void {
    const { connection } = call;
    const { requests, tracker } = connection;
    const { events, node } = this.#server;
    if (
      node.pubSub.isFull &&
      connection.replies.last === call.slot &&
      !requests.isExclusive &&
      mayWrite(call, command)
    ) {
      const run = (): void => this.#runWithEvents(call, command);
      requests.runExclusive(call.slot, () => node.pubSub.whenWritable(run));
      return;
    }
    const observed: Call = { ...call, job: events.observe(call.job, command) };
    if (tracker === undefined) handle(command, observed);
    else this.#runTracking(observed, tracker, command);
  }

  #runTracking(call: Call, tracker: Tracker, command: Command): void {
    this.#server.tracking.run(call.connection, tracker, command, call.args, () => handle(command, call));
  }

  /** Queues a command until `EXEC`. */
  #queue(call: Request, transaction: QueuedRequests, command: RunnableCommand): void {
    const { args, slot } = call;
    if (command.row.flags.includes('no_multi')) {
      this.#reject(call, 'ERR Command not allowed inside a transaction', command);
    } else if (command.row.hasValidForm?.(args) === false) {
      this.#reject(call, wrongArity(command.fullName), command);
    } else if (transaction.add(args)) {
      if (takesMemory(call, command)) transaction.mayGrowMemory = true;
      slot.out.simple('QUEUED');
      slot.complete();
    } else {
      this.#reject(
        call,
        `ERR a transaction is limited to ${TRANSACTION_REQUESTS_MAX} commands and ${TRANSACTION_BYTES_MAX} bytes`,
      );
    }
  }

  /** Replies with an error and returns true if the user may not make the request. */
  #rejectIfDenied(call: Call, command: RunnableCommand): boolean {
    const error = accessError(call, command);
    if (error !== undefined) this.#reject(call, error, command);
    return error !== undefined;
  }

  /**
   * Closes a connection that sends HTTP, as Redis does. Otherwise a web page could make a visitor's browser POST
   * commands to this port.
   */
  #refuseBrowser(connection: ClientConnection): void {
    this.#quietLog.warn(
      connection.address.slice(0, connection.address.lastIndexOf(':')),
      { address: connection.address },
      'closed a connection that speaks HTTP: this may be an attack by a web page',
    );
    connection.close('it speaks HTTP');
  }

  /**
   * Rejects a request before it reaches a handler. `reason` is sent as latin1, so it may quote raw bytes from the
   * client.
   */
  #reject(call: Call, reason: string, command?: Command): void {
    const { connection, slot } = call;
    const transaction = openTransaction(call);
    if (command !== undefined) command.rejectedCalls++;
    const text = command?.fullName === 'exec' ? `${ABORTED}${reason.replace(/^ERR /, '')}` : reason;
    if (command?.fullName === 'exec') connection.endTransaction();
    else if (transaction !== undefined) transaction.isAborted = true;
    else connection.tracker?.beginCommand('');
    this.#server.statistics.countError(text);
    slot.out.error(text, 'latin1');
    slot.complete();
    connection.context.scheduler.recordReply(this.#server.clock.monotonicUs());
  }
}

function runAlone(call: Call, command: Command): void {
  const { events } = call.server;
  handle(command, events.isOn ? { ...call, job: events.observe(call.job, command) } : call);
}

function handle(admitted: Command, call: Call): void {
  const command = admitted as RunnableCommand;
  const mayNeedLocks = call.server.node.strict.isOn || hasFullOrder(call);
  if (!mayNeedLocks || !tryAsTransaction(command, call)) command.row.run(call);
}

/** The transaction that queues the command. A running `EXEC` ignores a `MULTI` that was pipelined after it. */
function openTransaction({ connection, job }: Call): QueuedRequests | undefined {
  return connection.transaction === undefined || job.isNested ? undefined : connection.transaction;
}

function refusesSubscriber({ connection, job }: Call, { fullName }: Command): boolean {
  return connection.resp === 2 && !job.isNested && !SUBSCRIBER_COMMANDS.includes(fullName);
}

/** Commands treated as writes although they lack the flag, because Redis propagates them to its replicas. */
const ALSO_WRITES = ['publish', 'spublish', 'pfcount'];

function mayWrite({ server, connection: { transaction }, args }: Call, command: Command): boolean {
  if (command.fullName !== 'exec') return requestMayWrite(server, command, args);
  // A function can be replaced by one that writes after its call was queued.
  return (transaction?.requests ?? []).some((request) => {
    const queued = server.commands.resolve(request);
    return queued !== undefined && requestMayWrite(server, queued, request);
  });
}

function requestMayWrite(server: Server, command: Command, args: readonly Buffer[]): boolean {
  const { fullName } = command;
  if (WRITING_SCRIPTS.includes(fullName)) return !declaresNoWrites(server, command, args);
  return isWrite(command) || ALSO_WRITES.includes(fullName);
}

/**
 * Whether the command is rejected when out of memory. Commands inside a running `EXEC` never are, to avoid a partial
 * transaction.
 */
function takesMemory({ connection, job }: Call, { fullName, row }: Command): boolean {
  if (fullName === 'exec') return connection.transaction?.mayGrowMemory === true;
  return !job.isNested && row.flags.includes('denyoom');
}

/** A script is rejected only at its first write, but it cannot wait there, because it holds its keys. */
function waitsForMemory(call: Call, command: Command): boolean {
  const runsOthers = command.fullName === 'exec' || WRITING_SCRIPTS.includes(command.fullName);
  if (runsOthers) return !call.job.isNested && mayWrite(call, command);
  return command.row.flags.includes('denyoom') && !call.job.holdsLocks;
}

function bypassesQueue({ fullName }: Command): boolean {
  return UNQUEUED_COMMANDS.includes(fullName);
}

function accessesKeys(command: Command): boolean {
  return command.row.flags.some((flag) => flag === 'write' || flag === 'readonly');
}

function unknownCommand(args: readonly Buffer[]): string {
  let quoted = '';
  for (let i = 1; i < args.length && quoted.length < QUOTED_BYTES_MAX; i++) {
    quoted += `'${excerpt(args[i], QUOTED_BYTES_MAX - quoted.length)}' `;
  }
  const name = excerpt(args[0], QUOTED_BYTES_MAX);
  const explanation = explainMissingCommand(name);
  // Clients detect a missing module by this error's usual start.
  if (explanation !== undefined) return `ERR unknown command '${name}': ${explanation}`;
  return `ERR unknown command '${name}'${args.length > 1 ? `, with args beginning with: ${quoted}` : ''}`;
}

function unknownSubcommand(container: Command, name: Buffer): string {
  const containerName = container.row.name.toUpperCase();
  return `ERR unknown subcommand '${excerpt(name, QUOTED_BYTES_MAX)}'. Try ${containerName} HELP.`;
}

function excerpt(argument: Buffer | undefined, bytesMax: number): string {
  return argument === undefined ? '' : argument.toString('latin1', 0, Math.min(argument.length, bytesMax));
}
