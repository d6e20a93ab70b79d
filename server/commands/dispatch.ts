/** HOT PATH: every command is dispatched here. */

import type { Session } from '../../cluster/routing/session.js';
import { RateLimitedLog } from '../../cluster/wire/rate-limited-log.js';
import type { Login } from '../acl/login.js';
import type { Denial } from '../acl/permission.js';
import { denialReason } from '../acl/permission.js';
import { READ_ONLY } from '../migration/from-redis/following.js';
import type { KeySampler } from '../monitoring/cluster/key-sampler.js';
import type { CommandTimings } from '../monitoring/node/command-timings.js';
import type { ClientConnection, RequestHandler } from '../net/connection/connection.js';
import { TRANSACTION_BYTES_MAX, TRANSACTION_REQUESTS_MAX } from '../net/connection/limits.js';
import type { ReplySlot } from '../net/connection/reply-queue.js';
import type { Tracker } from '../net/connection/tracker.js';
import type { QueuedRequests } from '../net/connection/transaction.js';
import type { Command, CommandTable } from '../protocol/catalog/command-table.js';
import type { Call, Handler } from './command.js';
import { wrongArity } from './command-error.js';
import { failureText } from './errors.js';
import { homeRefusal } from './home-check.js';
import type { Server } from './server.js';
import { tryAsTransaction } from './strict-transaction.js';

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
const EXEC_DENIAL_REASONS = {
  command: 'no permission to execute the command or subcommand',
  key: 'no permission to touch the specified keys',
  channel: 'no permission to access one of the channels used as arguments',
} as const;
const LOGIN_NEEDED = 'NOAUTH Authentication required.';

type RunnableCommand = Command<Handler>;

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

  dispatch(connection: ClientConnection, args: Buffer[], slot = connection.replies.open()): void {
    const name = args[0];
    if (name === undefined) throw new Error('a request without arguments was dispatched');
    let command = this.#commands.find(name);
    if (command === undefined) {
      if (HTTP_WORD.test(name.toString('latin1'))) this.#refuseBrowser(connection);
      this.#reject(connection, slot, unknownCommand(args));
      return;
    }
    const subcommandName = args[1];
    if (command.subcommands !== undefined && subcommandName !== undefined) {
      const subcommand = command.subcommands.find(subcommandName);
      if (subcommand === undefined) {
        this.#reject(connection, slot, unknownSubcommand(command, subcommandName), command);
        return;
      }
      command = subcommand;
    }
    if (connection.executing === 0) connection.lastCommand = command.fullName;
    if (!command.matchesArity(args.length)) {
      this.#reject(connection, slot, wrongArity(command.fullName), command);
      return;
    }
    if (args.length > command.argumentsMax) {
      const name = command.fullName.replace('|', ' ').toUpperCase();
      this.#reject(connection, slot, `ERR ${name} takes at most ${command.argumentsMax - 1} arguments`, command);
      return;
    }
    if (!this.#rejectIfDenied(connection, command, args, slot)) this.#admit(connection, command, args, slot);
  }

  // Code that creates closures is kept in separate methods, because V8 would otherwise heap-allocate the captured
  // arguments on every request.

  /** Continues with a request that has passed the ACL check. */
  #admit(connection: ClientConnection, command: RunnableCommand, args: Buffer[], slot: ReplySlot): void {
    if (connection.subscriptions !== undefined && refusesSubscriber(connection, command)) {
      this.#reject(connection, slot, ONLY_FOR_SUBSCRIBERS.replace('%s', command.fullName), command);
      return;
    }
    // While the cluster replicates from another server, only the replication connections may write.
    if (connection.follows !== this.#server.following.id && isWrite(command)) {
      this.#reject(connection, slot, READ_ONLY, command);
      return;
    }
    const elsewhere = homeRefusal(this.#server, command.row, args);
    if (elsewhere !== undefined) {
      this.#reject(connection, slot, failureText(elsewhere), command);
      return;
    }
    const { pause } = this.#server;
    // Commands inside `EXEC` are never paused, so a `CLIENT PAUSE` within a transaction takes effect after it.
    if (pause.isOn && connection.executing === 0 && pause.appliesTo(connection, mayWrite(connection, command))) {
      this.#pause(connection, command, args, slot);
    } else {
      this.#proceed(connection, command, args, slot);
    }
  }

  #proceed(connection: ClientConnection, command: RunnableCommand, args: Buffer[], slot: ReplySlot): void {
    if (connection.transaction !== undefined && !bypassesQueue(command)) {
      this.#queue(connection, connection.transaction, command, args, slot);
      return;
    }
    if (connection.isMonitor && accessesKeys(command)) {
      this.#reject(connection, slot, "ERR Replica can't interact with the keyspace", command);
      return;
    }
    this.#begin(connection, command, args, slot);
  }

  #pause(connection: ClientConnection, command: RunnableCommand, args: Buffer[], slot: ReplySlot): void {
    this.#server.pause.hold(connection, () => {
      if (connection.isClosed) slot.complete();
      // Recheck the ACL, as Redis does: permissions may have changed during the pause.
      else if (!this.#rejectIfDenied(connection, command, args, slot)) this.#proceed(connection, command, args, slot);
    });
  }

  /** Runs the command. A write may first have to wait for in-flight writes to be replicated. */
  #begin(connection: ClientConnection, command: RunnableCommand, args: Buffer[], slot: ReplySlot): void {
    // Skip reads for a disconnected client. Only the writes of its transaction still need to run.
    if (connection.isDisconnected && command.row.flags.includes('readonly')) {
      slot.complete();
      return;
    }
    if (this.#server.node.evictor.isOutOfMemory && takesMemory(connection, command)) {
      this.#reject(connection, slot, OUT_OF_MEMORY, command);
    } else if (
      this.#server.waitingWrites.isOn &&
      command.row.flags.includes('write') &&
      // Writes inside a transaction don't wait here, because they are buffered until the commit.
      connection.session === connection.clusterSession
    ) {
      this.#awaitCapacity(connection, command, args, slot);
    } else {
      this.#run(connection, command, args, slot);
    }
  }

  #awaitCapacity(connection: ClientConnection, command: RunnableCommand, args: Buffer[], slot: ReplySlot): void {
    const isInExec = connection.executing > 0;
    this.#server.waitingWrites.hold(
      connection,
      () => {
        if (connection.isClosed && !isInExec) slot.complete();
        else this.#run(connection, command, args, slot);
      },
      () => this.#reject(connection, slot, TOO_MANY_IN_FLIGHT, command),
    );
  }

  #run(connection: ClientConnection, command: RunnableCommand, args: Buffer[], slot: ReplySlot): void {
    const server = this.#server;
    server.statistics.commandsProcessed++;
    command.calls++;
    if (this.#sampler.isOn) this.#sampler.record(command.row, args, connection);
    slot.command = command;
    slot.args = args;
    const call: Call = { server, connection, args, slot };
    const { isShown } = command.row;
    if (server.monitors.isOn && isShown === 'first') server.monitors.feed(connection, command, args);
    if (server.events.isOn) this.#runWithEvents(connection, command, call);
    else if (connection.tracker === undefined) handle(command, call);
    else this.#runTracking(connection, connection.tracker, command, call);
    if (server.monitors.isOn && isShown === undefined) server.monitors.feed(connection, command, args);
  }

  /**
   * Runs a command with keyspace notifications enabled. If pub/sub is backed up, a write waits for capacity, as
   * `PUBLISH` does.
   */
  #runWithEvents(connection: ClientConnection, command: RunnableCommand, call: Call): void {
    const { session, requests } = connection;
    const { events, node } = this.#server;
    if (node.pubSub.isFull && !requests.isExclusive && mayWrite(connection, command)) {
      const run = (): void => this.#runWithEvents(connection, command, call);
      requests.runExclusive(call.slot, () => node.pubSub.whenWritable(run));
      return;
    }
    const watched = events.observe(connection, command);
    connection.session = watched;
    if (connection.tracker === undefined) handle(command, call);
    else this.#runTracking(connection, connection.tracker, command, call);
    // Restore the session only if it was wrapped. Otherwise the command may have replaced it by starting a transaction.
    if (watched !== session) connection.session = session;
  }

  #runTracking(connection: ClientConnection, tracker: Tracker, command: RunnableCommand, call: Call): void {
    this.#server.tracking.run(connection, tracker, command, call.args, () => handle(command, call));
  }

  /** Queues a command until `EXEC`. */
  #queue(
    connection: ClientConnection,
    transaction: QueuedRequests,
    command: RunnableCommand,
    args: Buffer[],
    slot: ReplySlot,
  ): void {
    if (command.row.flags.includes('no_multi')) {
      this.#reject(connection, slot, 'ERR Command not allowed inside a transaction', command);
    } else if (command.row.hasValidForm?.(args) === false) {
      this.#reject(connection, slot, wrongArity(command.fullName), command);
    } else if (transaction.add(args)) {
      if (mayWrite(connection, command)) transaction.writes = true;
      if (takesMemory(connection, command)) transaction.mayGrowMemory = true;
      slot.out.simple('QUEUED');
      slot.complete();
    } else {
      this.#reject(
        connection,
        slot,
        `ERR a transaction is limited to ${TRANSACTION_REQUESTS_MAX} commands and ${TRANSACTION_BYTES_MAX} bytes`,
      );
    }
  }

  /** Replies with an error and returns true if the user may not make the request. */
  #rejectIfDenied(connection: ClientConnection, command: RunnableCommand, args: Buffer[], slot: ReplySlot): boolean {
    if (connection.login.isUnrestricted) return false;
    const accessError = this.#accessError(connection, command, args);
    if (accessError === undefined) return false;
    this.#reject(connection, slot, accessError, command);
    return true;
  }

  /** Returns the NOAUTH or NOPERM error for the request, or undefined if it is allowed. */
  #accessError(connection: ClientConnection, command: RunnableCommand, args: readonly Buffer[]): string | undefined {
    if (connection.login.needsAuth && !command.row.flags.includes('no_auth')) return LOGIN_NEEDED;
    const denial = this.#server.access.denial(connection, command, args);
    return connection.executing > 0
      ? execDenialText(denial)
      : denial && `NOPERM ${denialReason(connection.login.user, command, denial)}`;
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
  #reject(connection: ClientConnection, slot: ReplySlot, reason: string, command?: Command): void {
    if (command !== undefined) command.rejectedCalls++;
    const text = command?.fullName === 'exec' ? `${ABORTED}${reason.replace(/^ERR /, '')}` : reason;
    if (command?.fullName === 'exec') connection.endTransaction();
    else if (connection.transaction !== undefined) connection.transaction.isAborted = true;
    else connection.tracker?.beginCommand('');
    this.#server.statistics.countError(text);
    slot.out.error(text, 'latin1');
    slot.complete();
    connection.context.scheduler.recordReply(this.#server.clock.monotonicUs());
  }
}

function handle(command: RunnableCommand, call: Call): void {
  if (!call.server.node.strict.isOn || !tryAsTransaction(command, call)) command.row.run(call);
}

function refusesSubscriber({ resp, executing }: ClientConnection, { fullName }: Command): boolean {
  return resp === 2 && executing === 0 && !SUBSCRIBER_COMMANDS.includes(fullName);
}

/** Returns the error for a queued command whose permission was revoked before `EXEC`. */
function execDenialText(denial: Denial | undefined): string | undefined {
  if (denial === undefined) return undefined;
  const reason = EXEC_DENIAL_REASONS[denial.kind];
  return `NOPERM ACLs rules changed between the moment the transaction was accumulated and the EXEC call. This command is no longer allowed for the following reason: ${reason}`;
}

/**
 * Commands treated as writes although they lack the flag: scripts may write, and Redis propagates the others to its
 * replicas.
 */
const ALSO_WRITES = ['eval', 'evalsha', 'fcall', 'publish', 'spublish', 'pfcount'];

function isWrite({ row }: Command): boolean {
  return row.flags.includes('write');
}

function mayWrite({ transaction }: ClientConnection, command: Command): boolean {
  const { fullName } = command;
  return isWrite(command) || ALSO_WRITES.includes(fullName) || (transaction?.writes === true && fullName === 'exec');
}

/**
 * Whether the command is rejected when out of memory. Commands inside a running `EXEC` never are, to avoid a partial
 * transaction.
 */
function takesMemory({ transaction, executing }: ClientConnection, { fullName, row }: Command): boolean {
  if (fullName === 'exec') return transaction?.mayGrowMemory === true;
  return executing === 0 && row.flags.includes('denyoom');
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
  return `ERR unknown command '${excerpt(args[0], QUOTED_BYTES_MAX)}'${args.length > 1 ? `, with args beginning with: ${quoted}` : ''}`;
}

function unknownSubcommand(container: Command, name: Buffer): string {
  const containerName = container.row.name.toUpperCase();
  return `ERR unknown subcommand '${excerpt(name, QUOTED_BYTES_MAX)}'. Try ${containerName} HELP.`;
}

function excerpt(argument: Buffer | undefined, bytesMax: number): string {
  return argument === undefined ? '' : argument.toString('latin1', 0, Math.min(argument.length, bytesMax));
}
