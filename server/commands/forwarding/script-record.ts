import { BYTES, type Codec, fieldsOf, listOf, TEXT, U16, type ValueOf } from '../../../cluster/bytes/codecs.js';
import { LUA } from '../../monitoring/node/monitors.js';
import type { Command } from '../../protocol/catalog/command-table.js';
import type { Server } from '../server.js';

const ERROR = '-'.charCodeAt(0);
const CR = '\r'.charCodeAt(0);
const NAMES = listOf(TEXT);
const SHOWN = listOf(fieldsOf({ db: U16, args: listOf(BYTES) }));

/** The record of a forwarded script, for its origin. */
export interface PortableRecord extends Readonly<Record<'ran' | 'failed' | 'rejected' | 'errors', readonly string[]>> {
  readonly shown: ValueOf<typeof SHOWN>;
}

export const RECORD: Codec<PortableRecord> = {
  write(to, { ran, failed, rejected, errors, shown }) {
    for (const names of [ran, failed, rejected, errors]) NAMES.write(to, names);
    SHOWN.write(to, shown);
  },
  read: (from) => ({
    ran: NAMES.read(from),
    failed: NAMES.read(from),
    rejected: NAMES.read(from),
    errors: NAMES.read(from),
    shown: SHOWN.read(from),
  }),
};

export class ScriptRecord {
  #ran: Command[] = [];
  #failed: Command[] = [];
  #rejected: Command[] = [];
  #errors: string[] = [];
  #shown: PortableRecord['shown'][number][] = [];
  /** The ACL denials of this run, and the most of any run. */
  #denials = 0;
  #denialsMax = 0;

  constructor(
    private readonly server: Server,
    private readonly isMonitored = server.monitors.isOn,
  ) {}

  /** Returns an empty record for a command that is not a script. */
  static from(server: Server, portable: PortableRecord | undefined): ScriptRecord {
    const record = new ScriptRecord(server);
    if (portable === undefined) return record;
    const commandsOf = (names: readonly string[]): Command[] =>
      names.map((name) => server.commands.named(name)).filter((command) => command !== undefined);
    record.#ran = commandsOf(portable.ran);
    record.#failed = commandsOf(portable.failed);
    record.#rejected = commandsOf(portable.rejected);
    record.#errors = [...portable.errors];
    record.#shown = [...portable.shown];
    return record;
  }

  /** Resets the record before each run. */
  begin(): void {
    this.#denials = 0;
    if (this.#ran.length + this.#errors.length === 0) return;
    this.#ran = [];
    this.#failed = [];
    this.#rejected = [];
    this.#errors = [];
    this.#shown = [];
  }

  /** Records an ACL denial. Returns false if it repeats one of an earlier run. */
  denied(): boolean {
    if (++this.#denials <= this.#denialsMax) return false;
    this.#denialsMax++;
    return true;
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
    if (this.isMonitored) this.#shown.push({ db, args });
  }

  toPortable(): PortableRecord {
    const [ran, failed, rejected] = [this.#ran, this.#failed, this.#rejected].map((commands) =>
      commands.map(({ fullName }) => fullName),
    );
    return { ran, failed, rejected, errors: this.#errors, shown: this.#shown };
  }

  /**
   * Updates statistics and feeds monitors when the script ends. `by` is the command that ran the script, and `reply`
   * the start of its reply.
   */
  ended(by: Command | undefined, reply: Buffer): void {
    const { commands, monitors, statistics } = this.server;
    statistics.commandsProcessed += this.#ran.length;
    for (const command of this.#ran) command.calls++;
    for (const command of this.#failed) command.failedCalls++;
    for (const command of this.#rejected) command.rejectedCalls++;
    for (const error of this.#errors) statistics.countError(error);
    const error = errorIn(reply);
    if (error !== undefined) {
      if (by !== undefined) by.failedCalls++;
      // Do not count a command's error twice if it also aborted the script.
      if (!this.#errors.some((known) => error.startsWith(known))) statistics.countError(error);
    }
    for (const { db, args } of this.#shown) {
      const command = commands.resolve(args);
      if (command !== undefined) monitors.feed({ selected: db, address: LUA }, command, args);
    }
  }
}

/** Returns the text of an error reply without the leading `-`, or undefined for other replies. */
function errorIn(reply: Buffer): string | undefined {
  return reply[0] === ERROR ? reply.toString('latin1', 1, reply.indexOf(CR)) : undefined;
}
