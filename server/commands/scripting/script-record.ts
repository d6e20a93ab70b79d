/**
 * Records a script's commands for `MONITOR` and `INFO`. They are reported only when the script ends, because it may be
 * rerun.
 */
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
  #monitorFeeds: (() => void)[] = [];

  constructor(private readonly server: Server) {}

  /** Resets the record before each run. */
  begin(): void {
    if (this.#ran.length + this.#errors.length === 0) return;
    this.#ran = [];
    this.#failed = [];
    this.#rejected = [];
    this.#errors = [];
    this.#monitorFeeds = [];
  }

  /** Records a rejected call. `command` is undefined if its name is unknown. */
  rejected(command: Command | undefined, error: string): void {
    if (command !== undefined) this.#rejected.push(command);
    this.#errors.push(error);
  }

  /** Records an executed command. `db` is the database selected after it ran. */
  ran(command: Command, args: readonly Buffer[], db: number, reply: Buffer): void {
    this.#ran.push(command);
    const error = errorIn(reply);
    if (error !== undefined) {
      this.#failed.push(command);
      this.#errors.push(error);
    }
    const { monitors } = this.server;
    if (monitors.isOn) this.#monitorFeeds.push(() => monitors.feed({ selected: db, address: LUA }, command, args));
  }

  /** Serialises the record for the origin node of a forwarded script. See `read`. */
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

  /** Updates statistics and feeds monitors when the script ends. `by` is the command that ran the script. */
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
      // Do not count a command's error twice if it also aborted the script.
      if (!this.#errors.some((known) => error.startsWith(known))) statistics.countError(error);
    }
    for (const show of this.#monitorFeeds) show();
  }
}

/** Returns the text of an error reply without the leading `-`, or undefined for other replies. */
function errorIn(reply: Buffer): string | undefined {
  return reply[0] === ERROR ? reply.toString('latin1', 1, reply.indexOf(CR)) : undefined;
}
