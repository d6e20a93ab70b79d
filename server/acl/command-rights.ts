import type { Category } from '../protocol/catalog/categories.js';
import type { CommandCatalogue, KnownCommand } from '../protocol/catalog/known-commands.js';

/** Which commands may run. */
export class CommandRights {
  /** All commands, also future ones. False as soon as one command is taken away. */
  areAll = false;
  /** Whether the rules begin with `+@all`, so that commands of later versions are allowed. */
  startFromAll = false;
  /** How often the rights have changed. */
  changes = 0;
  readonly #allowed: Uint8Array;
  readonly #firstArguments = new Map<number, readonly string[]>();

  constructor(readonly catalogue: CommandCatalogue) {
    this.#allowed = new Uint8Array(catalogue.count);
  }

  /** A copy that can be changed by itself. */
  copy(): CommandRights {
    const copy = new CommandRights(this.catalogue);
    copy.areAll = this.areAll;
    copy.startFromAll = this.startFromAll;
    copy.#allowed.set(this.#allowed);
    for (const [id, words] of this.#firstArguments) copy.#firstArguments.set(id, words);
    return copy;
  }

  /** Whether the bit of a command is set. */
  allows({ id }: KnownCommand): boolean {
    return this.#allowed[id] === 1;
  }

  /** First arguments with which a command is allowed that is otherwise refused. */
  firstArgumentsOf({ id }: KnownCommand): readonly string[] {
    return this.#firstArguments.get(id) ?? [];
  }

  setAll(allowed: boolean): void {
    this.areAll = allowed;
    this.startFromAll = allowed;
    this.#allowed.fill(allowed ? 1 : 0);
    this.#firstArguments.clear();
    this.changes++;
  }

  /** Sets a command, and all subcommands of a container. */
  set(command: KnownCommand, allowed: boolean): void {
    this.#setOne(command, allowed);
    this.#firstArguments.delete(command.id);
    for (const subcommand of command.subcommands.values()) this.#setOne(subcommand, allowed);
    this.changes++;
  }

  /** Sets all commands of a category. A container brings its subcommands. */
  setCategory(category: Category, allowed: boolean): void {
    for (const command of this.catalogue.all) {
      if (command.categories.has(category)) this.set(command, allowed);
    }
  }

  addFirstArgument(command: KnownCommand, argument: string): void {
    const before = this.firstArgumentsOf(command);
    if (before.some((known) => known.toLowerCase() === argument.toLowerCase())) return;
    this.#firstArguments.set(command.id, [...before, argument]);
    this.changes++;
  }

  #setOne({ id }: KnownCommand, allowed: boolean): void {
    this.#allowed[id] = allowed ? 1 : 0;
    if (!allowed) this.areAll = false;
  }
}
