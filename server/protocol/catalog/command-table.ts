/** HOT PATH: `find` allocates nothing. */

import type { LatencyRecorder } from '../../../cluster/ports/latency.js';
import { UNPAUSED_ARGUMENTS_MAX } from '../resp/limits.js';
import type { DescribedCommand } from './described-command.js';
import { ACQUIRE, hasNxOption, type OrderClass, orderClassOf } from './order-class.js';
import { type ScriptTraits, scriptTraitsOf } from './script-traits.js';

/** A command's latency histogram, which monitoring/ provides. "Current" is the interval being recorded. */
interface CommandLatencies extends LatencyRecorder {
  readonly hasCurrent: boolean;
  forEachCurrent(visit: (us: number, count: number) => void): void;
}

const UPPER_A = 65;
const UPPER_Z = 90;
const TO_LOWER = 32;
/** Maximum length of a command name. */
export const NAME_BYTES_MAX = 64;
/** A small integer, which V8 compares faster than `Infinity`. */
const ANY_ARGUMENTS = 2 ** 30 - 1;

/** Whether the arguments can be keys, elements, channels or scripts, of which an application may have any number. */
function namesData({ group, keys, name }: DescribedCommand): boolean {
  return keys !== undefined || group === 'pubsub' || name === 'exists' || name.startsWith('getkeys');
}

/** A command or subcommand of a running server, with its call statistics. */
export class Command<Run = unknown> {
  readonly row: DescribedCommand<Run>;
  /** `get`, or `client|list`. */
  readonly fullName: string;
  readonly subcommands: NameIndex<Command<Run>> | undefined;
  /** A limit on the number of arguments, including the command name, besides `proto-max-multibulk-len`. */
  readonly argumentsMax: number;
  /** Undefined for a command without keys. */
  readonly orderClass: OrderClass | undefined;
  readonly scriptTraits: ScriptTraits<Run>;
  /** Copied from `row`, because rows have many object shapes, which makes property access slow in V8. */
  readonly #arity: number;
  /** Number of calls to the handler. */
  calls = 0;
  /** Total time until the replies were complete, in µs. */
  totalUs = 0;
  /** Number of calls that returned an error. */
  failedCalls = 0;
  /** Number of calls rejected before the handler ran, as for a wrong argument count. */
  rejectedCalls = 0;
  /** Number of calls that entered the slow log, with their total and longest time in µs. */
  readonly slow = { count: 0, totalUs: 0, maxUs: 0 };
  /** The latency histogram. Undefined before the first call. */
  recording: CommandLatencies | undefined = undefined;

  constructor(row: DescribedCommand<Run>, container?: DescribedCommand) {
    this.row = row;
    this.#arity = row.arity;
    this.orderClass = orderClassOf(row);
    this.scriptTraits = scriptTraitsOf(row, container);
    this.fullName = container === undefined ? row.name : `${container.name}|${row.name}`;
    this.argumentsMax = namesData(row) ? ANY_ARGUMENTS : UNPAUSED_ARGUMENTS_MAX;
    this.subcommands =
      row.subcommands && new NameIndex(row.subcommands.map((subcommand) => new Command(subcommand, row)));
  }

  orderClassFor(args: readonly Buffer[]): OrderClass | undefined {
    return this.fullName === 'set' && hasNxOption(args) ? ACQUIRE : this.orderClass;
  }

  countSlow(us: number): void {
    const { slow } = this;
    slow.count++;
    slow.totalUs += us;
    slow.maxUs = Math.max(slow.maxUs, us);
  }

  resetCounts(): void {
    this.calls = 0;
    this.totalUs = 0;
    this.failedCalls = 0;
    this.rejectedCalls = 0;
    Object.assign(this.slow, { count: 0, totalUs: 0, maxUs: 0 });
  }

  /** Whether this number of arguments, including the name, is allowed. */
  matchesArity(argumentCount: number): boolean {
    const arity = this.#arity;
    return arity >= 0 ? argumentCount === arity : argumentCount >= -arity;
  }
}

/** Finds items by name, in upper or lower case, directly from the bytes of a request. */
export class NameIndex<T extends { readonly row: { readonly name: string } }> {
  readonly all: readonly T[];
  readonly #slots: readonly (T | undefined)[];
  readonly #names: readonly (Buffer | undefined)[];

  /** `renames` maps an item's name to the name it is looked up by. An empty name hides the item. */
  constructor(all: readonly T[], renames: ReadonlyMap<string, string> = new Map()) {
    this.all = all;
    // Keep the hash table at most a quarter full, so that the first probe nearly always hits.
    const size = 2 ** Math.ceil(Math.log2(Math.max(2, all.length * 4)));
    const slots: (T | undefined)[] = new Array<T | undefined>(size).fill(undefined);
    const names: (Buffer | undefined)[] = new Array<Buffer | undefined>(size).fill(undefined);
    for (const item of all) {
      const name = Buffer.from(renames.get(item.row.name) ?? item.row.name, 'latin1');
      if (name.length === 0) continue;
      if (name.length > NAME_BYTES_MAX) throw new Error(`the name ${name} is too long`);
      let at = hash(name) & (size - 1);
      while (names[at] !== undefined) {
        if (names[at]?.equals(name)) throw new Error(`duplicate command name ${name}`);
        at = (at + 1) & (size - 1);
      }
      slots[at] = item;
      names[at] = name;
    }
    this.#slots = slots;
    this.#names = names;
  }

  find(name: Buffer): T | undefined {
    if (name.length > NAME_BYTES_MAX) return undefined;
    const mask = this.#slots.length - 1;
    for (let at = hash(name) & mask; ; at = (at + 1) & mask) {
      const known = this.#names[at];
      if (known === undefined) return undefined;
      if (sameName(name, known)) return this.#slots[at];
    }
  }
}

function lower(byte: number): number {
  return byte >= UPPER_A && byte <= UPPER_Z ? byte + TO_LOWER : byte;
}

/**
 * Hashes only three letters and the length, which distinguish nearly all command names. `sameName` does the full
 * comparison.
 */
function hash(name: Buffer): number {
  const { length } = name;
  if (length === 0) return 0;
  const first = (name[0] ?? 0) | TO_LOWER;
  const middle = (name[length >> 1] ?? 0) | TO_LOWER;
  const last = (name[length - 1] ?? 0) | TO_LOWER;
  return Math.imul(first | (middle << 8) | (last << 16) | (length << 24), 0x9e3779b1) >>> 20;
}

function sameName(name: Buffer, known: Buffer): boolean {
  if (name.length !== known.length) return false;
  for (let i = 0; i < name.length; i++) {
    const byte = name[i];
    if (byte !== known[i] && lower(byte ?? 0) !== known[i]) return false;
  }
  return true;
}

function subcommandOf<Run>(command: Command<Run> | undefined, args: readonly Buffer[]): Command<Run> | undefined {
  return command?.subcommands === undefined || args.length < 2 ? command : command.subcommands.find(args[1]);
}

/** All commands of a server. */
export class CommandTable<Run = unknown> {
  /** The top-level commands that are not disabled. */
  readonly enabled: readonly Command<Run>[];
  readonly #named = new Map<string, Command<Run>>();
  readonly #index: NameIndex<Command<Run>>;
  #originals: NameIndex<Command<Run>> | undefined;

  /** `renames` maps original command names to new ones. An empty name disables the command. */
  constructor(rows: readonly DescribedCommand<Run>[], renames?: ReadonlyMap<string, string>) {
    this.#index = new NameIndex(
      rows.map((row) => new Command(row)),
      renames,
    );
    this.enabled = this.all.filter(({ fullName }) => renames?.get(fullName) !== '');
  }

  /** Looks up a top-level command, ignoring case. */
  find(name: Buffer): Command<Run> | undefined {
    return this.#index.find(name);
  }

  /** The command of a request, or its subcommand if it names one. */
  resolve(args: readonly Buffer[]): Command<Run> | undefined {
    return subcommandOf(args.length === 0 ? undefined : this.find(args[0]), args);
  }

  /** Like `resolve`, but ignores `rename-command`. For the server's own requests. */
  resolveOriginal(args: readonly Buffer[]): Command<Run> | undefined {
    this.#originals ??= new NameIndex(this.all);
    return subcommandOf(this.#originals.find(args[0]), args);
  }

  /** HOT PATH. Like `findFull`, for a name that another node's table has given. */
  named(fullName: string): Command<Run> | undefined {
    const command = this.#named.get(fullName) ?? this.findFull(fullName);
    if (command?.fullName === fullName) this.#named.set(fullName, command);
    return command;
  }

  /** Looks up a command by its case-insensitive full name, such as `get` or `client|list`. */
  findFull(fullName: string): Command<Run> | undefined {
    const [name = '', subcommand, ...rest] = fullName.split('|');
    const command = this.#index.find(Buffer.from(name));
    if (subcommand === undefined) return command;
    return rest.length > 0 ? undefined : command?.subcommands?.find(Buffer.from(subcommand));
  }

  /** The top-level commands. */
  get all(): readonly Command<Run>[] {
    return this.#index.all;
  }

  /** Commands, each followed by its subcommands. */
  *withSubcommands(commands = this.all): Generator<Command<Run>> {
    for (const command of commands) {
      yield command;
      if (command.subcommands !== undefined) yield* command.subcommands.all;
    }
  }
}
