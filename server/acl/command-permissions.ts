import type { CommandCatalogue, KnownCommand } from '../protocol/catalog/known-commands.js';

/** The set of commands that an ACL selector allows. */
export class CommandPermissions {
  /** Whether all commands are allowed, including future ones. Cleared as soon as any command is revoked. */
  allowsAll = false;
  /** The rules in the order given, without those that a later rule for the same name has replaced. */
  #rules: readonly string[] = ['-@all'];
  readonly #allowed: Uint8Array;
  readonly #firstArguments = new Map<number, readonly string[]>();

  constructor(readonly catalogue: CommandCatalogue) {
    this.#allowed = new Uint8Array(catalogue.count);
  }

  /** Returns an independent copy. */
  copy(): CommandPermissions {
    const copy = new CommandPermissions(this.catalogue);
    copy.allowsAll = this.allowsAll;
    copy.#rules = this.#rules;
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
    this.#rules = [allowed ? '+@all' : '-@all'];
    this.#allowed.fill(allowed ? 1 : 0);
    this.#firstArguments.clear();
  }

  /** Allows or denies a command and all its subcommands. */
  set(command: KnownCommand, allowed: boolean): void {
    this.#addRule(command.fullName, allowed);
    this.#setWithSubcommands(command, allowed);
  }

  #setWithSubcommands(command: KnownCommand, allowed: boolean): void {
    this.#setOne(command, allowed);
    this.#firstArguments.delete(command.id);
    for (const subcommand of command.subcommands.values()) this.#setOne(subcommand, allowed);
  }

  /** Allows or denies all commands in a category, including their subcommands. */
  setCategory(category: string, allowed: boolean): void {
    this.#addRule(`@${category}`, allowed);
    for (const command of this.catalogue.all) {
      if (command.categories.has(category)) this.#setWithSubcommands(command, allowed);
    }
  }

  addFirstArgument(command: KnownCommand, argument: string): void {
    this.#addRule(`${command.fullName}|${argument.replace(/[A-Z]+/g, (letters) => letters.toLowerCase())}`, true);
    const before = this.firstArgumentsOf(command);
    if (before.some((known) => known.toLowerCase() === argument.toLowerCase())) return;
    this.#firstArguments.set(command.id, [...before, argument]);
  }

  describe(): string {
    return this.#rules.join(' ');
  }

  /** Lists what can be run. Different rules with the same effect give the same text. */
  describeEffect(): string {
    const effectOn = (command: KnownCommand): string =>
      this.allows(command) ? '+' : `-${this.firstArgumentsOf(command).join('|').toLowerCase()}`;
    return this.catalogue.all
      .filter(({ isImplemented }) => isImplemented)
      .map(effectOn)
      .join(' ');
  }

  #addRule(name: string, allowed: boolean): void {
    const others = this.#rules.filter((rule) => rule.slice(1) !== name && !rule.startsWith(`${name}|`, 1));
    this.#rules = [...others, `${allowed ? '+' : '-'}${name}`];
  }

  #setOne({ id }: KnownCommand, allowed: boolean): void {
    this.#allowed[id] = allowed ? 1 : 0;
    if (!allowed) this.allowsAll = false;
  }
}
