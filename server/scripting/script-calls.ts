/** What a script asks for by `redis.call`: the same handlers as for clients, on the keys of the script's transaction. */
import type { Keys } from '../../cluster/executor/keys.js';
import { denialOf } from '../acl/permission.js';
import type { Command } from '../catalogue/command-table.js';
import { answersAtOnce } from '../catalogue/described-command.js';
import type { Handler } from '../commands/command.js';
import { READ_ONLY } from '../follow/following.js';
import type { ClientConnection } from '../net/connection.js';
import { ReplySlot } from '../net/reply-line.js';
import type { Outgoing } from '../net/transaction.js';
import type { ReplyBuffer } from '../resp/reply-buffer.js';
import type { Server } from '../server.js';
import type { Pace } from './pace.js';
import type { Look, ScriptHost, Stop } from './script-host.js';
import type { ScriptRecord } from './script-record.js';

/** What handlers say whose number of arguments depends on the others, and what a script is told instead. */
const WRONG_ARITY = '-ERR wrong number of arguments for ';
const WRONG_COUNT = 'ERR Wrong number of args calling Redis command from script';
const NOT_ALLOWED = 'ERR This Redis command is not allowed from script';
const REFUSALS = {
  command: "ERR The user executing the script can't run this command or subcommand",
  key: "ERR The user executing the script can't access at least one of the keys mentioned in the command arguments",
  channel: "ERR The user executing the script can't publish to the channel mentioned in the command",
} as const;
/** What is sent by them reaches others, as what is written does. */
const PUBLISHING: readonly string[] = ['publish', 'spublish'];
const LEVELS = ['debug', 'debug', 'info', 'warn'] as const;
const ERROR = 45; // -

/** What a script may do beside what its user may. */
export interface ScriptRights {
  readonly isReadonly: boolean;
  /** Also when the node is out of memory. */
  readonly writesAnyway: boolean;
  /** Takes the messages that it publishes. */
  readonly outbox: Outgoing[];
  /** Hears of the first keys of commands. */
  readonly uses: (key: Buffer) => void;
  readonly record: ScriptRecord;
}

/** What a command's row means for scripts. */
interface Traits {
  readonly isAllowed: boolean;
  readonly writes: boolean;
  readonly publishes: boolean;
  readonly needsMemory: boolean;
}

const TRAITS = new WeakMap<Command, Traits>();

export class ScriptCalls implements ScriptHost {
  readonly #server: Server;
  readonly #connection: ClientConnection;
  readonly #keys: Keys;
  readonly #rights: ScriptRights;
  readonly #pace: Pace;
  /** For one command after the other. */
  #slot: ReplySlot;
  /** The database that the script has selected. */
  #selected: number;
  #hasWritten = false;

  constructor(server: Server, connection: ClientConnection, keys: Keys, rights: ScriptRights, pace: Pace) {
    this.#server = server;
    this.#connection = connection;
    this.#keys = keys;
    this.#rights = rights;
    this.#pace = pace;
    this.#slot = slotFor(connection.replies.newBuffer());
    this.#selected = connection.selected;
  }

  call(args: Buffer[], resp: 2 | 3): Buffer | Stop {
    this.#pace.calls++;
    const command = this.#find(args);
    const refusal =
      command === undefined ? 'ERR Unknown Redis command called from script' : this.#refusal(command, args);
    if (command === undefined || refusal !== undefined) {
      this.#rights.record.rejected(command, refusal ?? '');
      return Buffer.from(`-${refusal}\r\n`, 'latin1');
    }
    this.#hasWritten ||= this.#traits(command, args).writes;
    const connection = this.#connection;
    const slot = this.#slot;
    const { out } = slot;
    out.resp = resp;
    slot.isComplete = false;
    const { session, selected, outbox } = connection;
    // Keys that the script does not name are read after this.
    if (connection.tracker !== undefined) this.#server.tracking.reads(connection, connection.tracker, args);
    connection.session = this.#keys;
    connection.outbox = this.#rights.outbox;
    if (args[1] !== undefined) this.#rights.uses(args[1]);
    connection.selected = this.#selected;
    if (this.#server.events.areOn) connection.session = this.#server.events.watched(connection, command);
    (command.row.run as Handler)({ server: this.#server, connection, args, slot });
    this.#selected = connection.selected;
    const db = connection.selected;
    connection.session = session;
    connection.selected = selected;
    connection.outbox = outbox;
    if (this.#keys.isStuck) {
      out.clear();
      return 'again';
    }
    if (!slot.isComplete) {
      // What it still writes is for nobody.
      this.#slot = slotFor(connection.replies.newBuffer());
      this.#server.log.error({ command: command.fullName }, 'a command did not answer a script at once');
      this.#rights.record.rejected(command, NOT_ALLOWED);
      return Buffer.from(`-${NOT_ALLOWED}\r\n`);
    }
    const reply = out.takeAll();
    this.#rights.record.ran(command, args, db, reply);
    const isWrongCount = reply[0] === ERROR && reply.toString('latin1', 0, WRONG_ARITY.length) === WRONG_ARITY;
    return isWrongCount ? Buffer.from(`-${WRONG_COUNT}\r\n`) : reply;
  }

  mayRun(args: readonly Buffer[]): boolean | undefined {
    const command = this.#find(args);
    if (command === undefined) return undefined;
    return denialOf(this.#connection.login.user, command, args) === undefined;
  }

  log(level: number, text: string): void {
    this.#server.log[LEVELS[level] ?? 'info']({ script: true }, text);
  }

  mustStop(look: Look): Stop | 'pause' | undefined {
    return this.#pace.next(look);
  }

  #traits(command: Command, args: readonly Buffer[]): Traits {
    const known = TRAITS.get(command);
    if (known !== undefined) return known;
    const { flags, name } = command.row;
    const container = this.#server.commands.find(args[0]);
    const traits = {
      isAllowed: [command, container].some((each) => each && answersAtOnce(each.row)),
      writes: flags.includes('write'),
      publishes: PUBLISHING.includes(name),
      needsMemory: flags.includes('denyoom'),
    };
    TRAITS.set(command, traits);
    return traits;
  }

  #find(args: readonly Buffer[]): Command | undefined {
    const [name, subcommandName] = args;
    const command = name && this.#server.commands.find(name);
    if (command?.subcommands === undefined || subcommandName === undefined) return command;
    return command.subcommands.find(subcommandName);
  }

  #refusal(command: Command, args: readonly Buffer[]): string | undefined {
    if (!command.takes(args.length)) return WRONG_COUNT;
    const { isAllowed, writes, publishes, needsMemory } = this.#traits(command, args);
    if (!isAllowed) return NOT_ALLOWED;
    if (this.#rights.isReadonly && (writes || publishes))
      return 'ERR Write commands are not allowed from read-only scripts.';
    if (writes && this.#connection.follows !== this.#server.following.id) return READ_ONLY;
    // As in Redis, a script that has written something goes on.
    const mayLackMemory = needsMemory && !this.#hasWritten && !this.#rights.writesAnyway;
    if (mayLackMemory && this.#server.node.evictor.isOutOfMemory) {
      return "OOM command not allowed when used memory > 'maxmemory'.";
    }
    const denial = this.#connection.login.isUnrestricted
      ? undefined
      : this.#server.access.denial(this.#connection, command, args, 'lua');
    if (denial === undefined) return undefined;
    return REFUSALS[denial.kind];
  }
}

function slotFor(out: ReplyBuffer): ReplySlot {
  return new ReplySlot({ out, isNext: () => true, newBuffer: () => out, complete: () => undefined });
}
