/** HOT PATH: every command passes here. */

import type { Session } from '../../cluster/routing/session.js';
import { QuietLog } from '../../cluster/wire/quiet-log.js';
import type { Login } from '../acl/login.js';
import type { Denial } from '../acl/permission.js';
import { READ_ONLY } from '../migration/from-redis/following.js';
import type { KeySampler } from '../monitoring/cluster/key-sampler.js';
import type { AnswerTimes } from '../monitoring/node/answer-times.js';
import type { ClientConnection, RequestHandler } from '../net/connection/connection.js';
import { TRANSACTION_BYTES_MAX, TRANSACTION_REQUESTS_MAX } from '../net/connection/limits.js';
import type { ReplySlot } from '../net/connection/reply-line.js';
import type { QueuedRequests } from '../net/connection/transaction.js';
import type { Tracker } from '../notifications/tracking/tracker.js';
import type { Command, CommandTable } from '../protocol/catalog/command-table.js';
import type { Call, Handler } from './command.js';
import { wrongArity } from './command-error.js';
import { failureText } from './errors.js';
import type { Server } from './server.js';
import { ranAsStep } from './strict-step.js';

/** Redis cuts the name of an unknown command, and its arguments together, at this length. */
const QUOTED_BYTES_MAX = 128;

/** How HTTP requests with a body begin. `Host:` is in their head. */
const HTTP_WORD = /^(?:post|host:)$/i;

/** What a client of RESP2 may send while it has subscribed to something: its other replies could be taken for messages. */
const FOR_SUBSCRIBERS = [
  ...['subscribe', 'psubscribe', 'ssubscribe', 'unsubscribe', 'punsubscribe', 'sunsubscribe'],
  ...['ping', 'quit', 'reset'],
];

/** Commands that run at once in a transaction, instead of being queued. */
const RUN_AT_ONCE = ['exec', 'discard', 'multi', 'watch', 'quit', 'reset'];

const ONLY_FOR_SUBSCRIBERS =
  "ERR Can't execute '%s': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context";
const OUT_OF_MEMORY = "OOM command not allowed when used memory > 'maxmemory'.";
const TOO_MUCH_UNDER_WAY = failureText({
  code: 'Overloaded',
  reason: 'the replicas do not keep up with the writes',
});

/** If `EXEC` is refused, the transaction ends, and the error begins so. */
const ABORTED = 'EXECABORT Transaction discarded because of: ';
const LATE_REASONS = {
  command: 'no permission to execute the command or subcommand',
  key: 'no permission to touch the specified keys',
  channel: 'no permission to access one of the channels used as arguments',
} as const;
const LOGIN_NEEDED = 'NOAUTH Authentication required.';

type RunnableCommand = Command<Handler>;

/** Finds the command of a request, checks it, and runs it. */
export class Dispatcher implements RequestHandler {
  readonly times: AnswerTimes;
  readonly #server: Server;
  readonly #commands: CommandTable<Handler>;
  readonly #quietLog: QuietLog;
  readonly #sampler: KeySampler;

  constructor(server: Server, commands: CommandTable<Handler>) {
    this.times = server.times;
    this.#server = server;
    this.#commands = commands;
    this.#sampler = server.insight.hotKeys.sampler;
    this.#quietLog = new QuietLog(server.clock, server.log);
  }

  openSession(): Session {
    return this.#server.node.openSession();
  }

  openLogin(): Login {
    return this.#server.access.open();
  }

  doorFault(remoteAddress: string | undefined): string | undefined {
    return this.#server.access.doorFault(remoteAddress);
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
    if (!command.takes(args.length)) {
      this.#reject(connection, slot, wrongArity(command.fullName), command);
      return;
    }
    if (args.length > command.argumentsMax) {
      const name = command.fullName.replace('|', ' ').toUpperCase();
      this.#reject(connection, slot, `ERR ${name} takes at most ${command.argumentsMax - 1} arguments`, command);
      return;
    }
    if (!this.#refuses(connection, command, args, slot)) this.#admit(connection, command, args, slot);
  }

  // Code with closures is in functions of its own: V8 keeps the arguments of a function with closures on the heap, for
  // each request.

  /** Goes on with a request that its user may make. */
  #admit(connection: ClientConnection, command: RunnableCommand, args: Buffer[], slot: ReplySlot): void {
    if (connection.subscriptions !== undefined && refusesSubscriber(connection, command)) {
      this.#reject(connection, slot, ONLY_FOR_SUBSCRIBERS.replace('%s', command.fullName), command);
      return;
    }
    // While the cluster follows a server, only who copies that one writes.
    if (connection.follows !== this.#server.following.id && isWrite(command)) {
      this.#reject(connection, slot, READ_ONLY, command);
      return;
    }
    const { pause } = this.#server;
    // What EXEC runs goes on: a pause that is among it begins behind it.
    if (pause.isOn && connection.executing === 0 && pause.concerns(connection, mayWrite(connection, command))) {
      this.#pause(connection, command, args, slot);
    } else {
      this.#proceed(connection, command, args, slot);
    }
  }

  #proceed(connection: ClientConnection, command: RunnableCommand, args: Buffer[], slot: ReplySlot): void {
    if (connection.transaction !== undefined && !runsAtOnce(command)) {
      this.#queue(connection, connection.transaction, command, args, slot);
      return;
    }
    if (connection.isMonitor && isAboutKeys(command)) {
      this.#reject(connection, slot, "ERR Replica can't interact with the keyspace", command);
      return;
    }
    this.#begin(connection, command, args, slot);
  }

  #pause(connection: ClientConnection, command: RunnableCommand, args: Buffer[], slot: ReplySlot): void {
    this.#server.pause.hold(connection, () => {
      if (connection.isClosed) slot.complete();
      // Checked again, as in Redis: the user may have lost the right meanwhile.
      else if (!this.#refuses(connection, command, args, slot)) this.#proceed(connection, command, args, slot);
    });
  }

  /** Runs the command. A write may have to wait until the node has passed on others. */
  #begin(connection: ClientConnection, command: RunnableCommand, args: Buffer[], slot: ReplySlot): void {
    // If the client has gone, only the writes of its transaction are still done.
    if (connection.hasGone && command.row.flags.includes('readonly')) {
      slot.complete();
      return;
    }
    if (this.#server.node.evictor.isOutOfMemory && takesMemory(connection, command)) {
      this.#reject(connection, slot, OUT_OF_MEMORY, command);
    } else if (
      this.#server.waitingWrites.areOn &&
      command.row.flags.includes('write') &&
      // What a transaction writes is written at its end.
      connection.session === connection.own
    ) {
      this.#awaitRoom(connection, command, args, slot);
    } else {
      this.#run(connection, command, args, slot);
    }
  }

  #awaitRoom(connection: ClientConnection, command: RunnableCommand, args: Buffer[], slot: ReplySlot): void {
    const isOfTransaction = connection.executing > 0;
    this.#server.waitingWrites.hold(
      connection,
      () => {
        if (connection.isClosed && !isOfTransaction) slot.complete();
        else this.#run(connection, command, args, slot);
      },
      () => this.#reject(connection, slot, TOO_MUCH_UNDER_WAY, command),
    );
  }

  #run(connection: ClientConnection, command: RunnableCommand, args: Buffer[], slot: ReplySlot): void {
    const server = this.#server;
    server.statistics.commandsProcessed++;
    command.calls++;
    if (this.#sampler.isOn) this.#sampler.note(command.row, args, connection);
    slot.command = command;
    slot.args = args;
    const call: Call = { server, connection, args, slot };
    const { isShown } = command.row;
    if (server.monitors.isOn && isShown === 'first') server.monitors.feed(connection, command, args);
    if (server.events.areOn) this.#runWatched(connection, command, call);
    else if (connection.tracker === undefined) handle(command, call);
    else this.#runTracking(connection, connection.tracker, command, call);
    if (server.monitors.isOn && isShown === undefined) server.monitors.feed(connection, command, args);
  }

  /** Runs a command of whose events others may hear. If they do not keep up, it waits as `PUBLISH` does. */
  #runWatched(connection: ClientConnection, command: RunnableCommand, call: Call): void {
    const { session, requests } = connection;
    const { events, node } = this.#server;
    if (node.messages.isFull && !requests.isAlone && mayWrite(connection, command)) {
      const run = (): void => this.#runWatched(connection, command, call);
      requests.runAlone(call.slot, () => node.messages.whenRoom(run));
      return;
    }
    const watched = events.watched(connection, command);
    connection.session = watched;
    if (connection.tracker === undefined) handle(command, call);
    else this.#runTracking(connection, connection.tracker, command, call);
    // Others than those that are watched may have begun a transaction.
    if (watched !== session) connection.session = session;
  }

  #runTracking(connection: ClientConnection, tracker: Tracker, command: RunnableCommand, call: Call): void {
    this.#server.tracking.run(connection, tracker, command, call.args, () => handle(command, call));
  }

  /** Keeps a command of a transaction until `EXEC`. */
  #queue(
    connection: ClientConnection,
    transaction: QueuedRequests,
    command: RunnableCommand,
    args: Buffer[],
    slot: ReplySlot,
  ): void {
    if (command.row.flags.includes('no_multi')) {
      this.#reject(connection, slot, 'ERR Command not allowed inside a transaction', command);
    } else if (transaction.add(args)) {
      if (mayWrite(connection, command)) transaction.writes = true;
      if (takesMemory(connection, command)) transaction.takesMemory = true;
      slot.out.simple('QUEUED');
      slot.complete();
    } else {
      this.#reject(
        connection,
        slot,
        `ERR a transaction has room for ${TRANSACTION_REQUESTS_MAX} commands and ${TRANSACTION_BYTES_MAX} bytes`,
      );
    }
  }

  /** Answers with an error, and returns true, if the user may not make the request. */
  #refuses(connection: ClientConnection, command: RunnableCommand, args: Buffer[], slot: ReplySlot): boolean {
    if (connection.login.isUnrestricted) return false;
    const refusal = this.#refusal(connection, command, args);
    if (refusal === undefined) return false;
    this.#reject(connection, slot, refusal, command);
    return true;
  }

  /** Why this client may not run this command. */
  #refusal(connection: ClientConnection, command: RunnableCommand, args: readonly Buffer[]): string | undefined {
    if (connection.login.isStranger && !command.row.flags.includes('no_auth')) return LOGIN_NEEDED;
    const denial = this.#server.access.denial(connection, command, args);
    return connection.executing > 0 ? lateRefusalOf(denial) : refusalOf(command, denial);
  }

  /**
   * Closes the connection of a web browser, as Redis does. Else a web page could make its reader's browser send
   * commands to this port by POST.
   */
  #refuseBrowser(connection: ClientConnection): void {
    this.#quietLog.warn(
      connection.address.slice(0, connection.address.lastIndexOf(':')),
      { address: connection.address },
      'closed a connection that speaks HTTP: this may be an attack by a web page',
    );
    connection.close('it speaks HTTP');
  }

  /** Answers a request that reached no handler. The text may quote the client's bytes, with one character for each. */
  #reject(connection: ClientConnection, slot: ReplySlot, reason: string, command?: Command): void {
    if (command !== undefined) command.rejectedCalls++;
    const text = command?.fullName === 'exec' ? `${ABORTED}${reason.replace(/^ERR /, '')}` : reason;
    if (command?.fullName === 'exec') connection.endTransaction();
    else if (connection.transaction !== undefined) connection.transaction.isDoomed = true;
    else connection.tracker?.commandBegins('');
    this.#server.statistics.countError(text);
    slot.out.error(text, 'latin1');
    slot.complete();
    connection.context.share.note(this.#server.clock.monotonicUs());
  }
}

function handle(command: RunnableCommand, call: Call): void {
  if (!call.server.node.strict.isOn || !ranAsStep(command, call)) command.row.run(call);
}

function refusesSubscriber({ resp, executing }: ClientConnection, { fullName }: Command): boolean {
  return resp === 2 && executing === 0 && !FOR_SUBSCRIBERS.includes(fullName);
}

function refusalOf({ fullName }: Command, denial: Denial | undefined): string | undefined {
  switch (denial?.kind) {
    case 'command':
      return `NOPERM this user has no permissions to run the '${fullName}' command`;
    case 'key':
      return 'NOPERM this user has no permissions to access one of the keys used as arguments';
    case 'channel':
      return 'NOPERM this user has no permissions to access one of the channels used as arguments';
    default:
      return undefined;
  }
}

/** The error for a queued command that its user was allowed to run when it was queued. */
function lateRefusalOf(denial: Denial | undefined): string | undefined {
  if (denial === undefined) return undefined;
  const reason = LATE_REASONS[denial.kind];
  return `NOPERM ACLs rules changed between the moment the transaction was accumulated and the EXEC call. This command is no longer allowed for the following reason: ${reason}`;
}

/** These count as writes, though their flags do not say so: scripts may write, and Redis tells its replicas of the others. */
const ALSO_WRITES = ['eval', 'evalsha', 'fcall', 'publish', 'spublish', 'pfcount'];

function isWrite({ row }: Command): boolean {
  return row.flags.includes('write');
}

/** Whether it counts as a write. */
function mayWrite({ transaction }: ClientConnection, command: Command): boolean {
  const { fullName } = command;
  return isWrite(command) || ALSO_WRITES.includes(fullName) || (transaction?.writes === true && fullName === 'exec');
}

/** Whether a full memory is a reason to refuse it. What `EXEC` has begun goes on: a part of it would be worse than nothing. */
function takesMemory({ transaction, executing }: ClientConnection, { fullName, row }: Command): boolean {
  if (fullName === 'exec') return transaction?.takesMemory === true;
  return executing === 0 && row.flags.includes('denyoom');
}

/** Whether a command is not queued in a transaction. */
function runsAtOnce({ fullName }: Command): boolean {
  return RUN_AT_ONCE.includes(fullName);
}

function isAboutKeys(command: Command): boolean {
  return command.row.flags.some((flag) => flag === 'write' || flag === 'readonly');
}

function unknownCommand(args: readonly Buffer[]): string {
  let quoted = '';
  for (let i = 1; i < args.length && quoted.length < QUOTED_BYTES_MAX; i++) {
    quoted += `'${excerpt(args[i], QUOTED_BYTES_MAX - quoted.length)}' `;
  }
  return `ERR unknown command '${excerpt(args[0], QUOTED_BYTES_MAX)}', with args beginning with: ${quoted}`;
}

function unknownSubcommand(container: Command, name: Buffer): string {
  const containerName = container.row.name.toUpperCase();
  return `ERR unknown subcommand '${excerpt(name, QUOTED_BYTES_MAX)}'. Try ${containerName} HELP.`;
}

function excerpt(argument: Buffer | undefined, bytesMax: number): string {
  return argument === undefined ? '' : argument.toString('latin1', 0, Math.min(argument.length, bytesMax));
}
