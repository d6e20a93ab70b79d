import type { Category } from '../protocol/catalog/categories.js';
import type { CommandCatalogue, KnownCommand } from '../protocol/catalog/known-commands.js';

/** The set of commands that an ACL selector allows. */
export class CommandPermissions {
  /** Whether all commands are allowed, including future ones. Cleared as soon as any command is revoked. */
  allowsAll = false;
  /** Whether the rules begin with `+@all`, which also allows commands added in future versions. */
  startFromAll = false;
  /** Incremented on every change, to invalidate cached descriptions. */
  version = 0;
  readonly #allowed: Uint8Array;
  readonly #firstArguments = new Map<number, readonly string[]>();

  constructor(readonly catalogue: CommandCatalogue) {
    this.#allowed = new Uint8Array(catalogue.count);
  }

  /** Returns an independent copy. */
  copy(): CommandPermissions {
    const copy = new CommandPermissions(this.catalogue);
    copy.allowsAll = this.allowsAll;
    copy.startFromAll = this.startFromAll;
    copy.#allowed.set(this.#allowed);
    for (const [id, words] of this.#firstArguments) copy.#firstArguments.set(id, words);
    return copy;
  }

  allows({ id }: KnownCommand): boolean {
    return this.#allowed[id] === 1;
  }

  /** Returns the first arguments with which an otherwise denied command is allowed (`+command|argument`). */
  firstArgumentsOf({ id }: KnownCommand): readonly string[] {
    return this.#firstArguments.get(id) ?? [];
  }

  setAll(allowed: boolean): void {
    this.allowsAll = allowed;
    this.startFromAll = allowed;
    this.#allowed.fill(allowed ? 1 : 0);
    this.#firstArguments.clear();
    this.version++;
  }

  /** Allows or denies a command and all its subcommands. */
  set(command: KnownCommand, allowed: boolean): void {
    this.#setOne(command, allowed);
    this.#firstArguments.delete(command.id);
    for (const subcommand of command.subcommands.values()) this.#setOne(subcommand, allowed);
    this.version++;
  }

  /** Allows or denies all commands in a category, including their subcommands. */
  setCategory(category: Category, allowed: boolean): void {
    for (const command of this.catalogue.all) {
      if (command.categories.has(category)) this.set(command, allowed);
    }
  }

  addFirstArgument(command: KnownCommand, argument: string): void {
    const before = this.firstArgumentsOf(command);
    if (before.some((known) => known.toLowerCase() === argument.toLowerCase())) return;
    this.#firstArguments.set(command.id, [...before, argument]);
    this.version++;
  }

  #setOne({ id }: KnownCommand, allowed: boolean): void {
    this.#allowed[id] = allowed ? 1 : 0;
    if (!allowed) this.allowsAll = false;
  }
}
