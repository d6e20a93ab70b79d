/** What a script has called, for `MONITOR` and `INFO`. It counts once the script has ended, because that may have begun anew. */
import type { FieldReader, FieldWriter } from '../../../cluster/bytes/byte-fields.js';
import { listOf, TEXT } from '../../../cluster/bytes/codecs.js';
import { LUA } from '../../monitoring/node/monitors.js';
import type { Command } from '../../protocol/catalog/command-table.js';
import type { ReplyBuffer } from '../../protocol/resp/reply-buffer.js';
import type { Server } from '../server.js';

const ERROR = '-'.charCodeAt(0);
const CR = '\r'.charCodeAt(0);
const ERRORS = listOf(TEXT);

export class ScriptRecord {
  #ran: Command[] = [];
  #failed: Command[] = [];
  #rejected: Command[] = [];
  #errors: string[] = [];
  /** For monitors. */
  #shown: (() => void)[] = [];

  constructor(private readonly server: Server) {}

  /** The script begins, for the first time or anew. */
  begin(): void {
    if (this.#ran.length + this.#errors.length === 0) return;
    this.#ran = [];
    this.#failed = [];
    this.#rejected = [];
    this.#errors = [];
    this.#shown = [];
  }

  /** A command did not run. Undefined: there is none of that name. */
  rejected(command: Command | undefined, error: string): void {
    if (command !== undefined) this.#rejected.push(command);
    this.#errors.push(error);
  }

  /** A command ran. `db`: the database after it. */
  ran(command: Command, args: readonly Buffer[], db: number, reply: Buffer): void {
    this.#ran.push(command);
    const error = errorIn(reply);
    if (error !== undefined) {
      this.#failed.push(command);
      this.#errors.push(error);
    }
    const { monitors } = this.server;
    if (monitors.isOn) this.#shown.push(() => monitors.feed({ selected: db, address: LUA }, command, args));
  }

  /** For the origin of a forwarded script, which calls `read`. */
  write(to: FieldWriter): void {
    for (const commands of [this.#ran, this.#failed, this.#rejected]) {
      to.u32(commands.length);
      for (const { fullName } of commands) to.text(fullName);
    }
    ERRORS.write(to, this.#errors);
  }

  read(from: FieldReader): void {
    const table = this.server.commands;
    for (const commands of [this.#ran, this.#failed, this.#rejected]) {
      for (let left = from.u32(); left > 0; left--) {
        const name = from.bytes();
        const command = table.find(name) ?? table.findFull(name.toString('latin1'));
        if (command !== undefined) commands.push(command);
      }
    }
    for (const error of ERRORS.read(from)) this.#errors.push(error);
  }

  /** The script has ended. `by`: the command that ran it. */
  ended(by: Command | undefined, reply: ReplyBuffer): void {
    const { statistics } = this.server;
    statistics.commandsProcessed += this.#ran.length;
    for (const command of this.#ran) command.calls++;
    for (const command of this.#failed) command.failedCalls++;
    for (const command of this.#rejected) command.rejectedCalls++;
    for (const error of this.#errors) statistics.countError(error);
    const error = errorIn(reply.first());
    if (error !== undefined) {
      if (by !== undefined) by.failedCalls++;
      // An error that a command has answered, and that has ended the script, is one.
      if (!this.#errors.some((known) => error.startsWith(known))) statistics.countError(error);
    }
    for (const show of this.#shown) show();
  }
}

/** The error that a reply is, without its type. */
function errorIn(reply: Buffer): string | undefined {
  return reply[0] === ERROR ? reply.toString('latin1', 1, reply.indexOf(CR)) : undefined;
}
