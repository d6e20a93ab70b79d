import { CORE_CATEGORIES } from './categories.js';
import type { Command, CommandTable } from './command-table.js';
import type { DescribedCommand } from './described-command.js';
import { REDIS_NAMES, redisCategories } from './redis-commands.js';

/** A command that an ACL rule can name, including Redis commands that this server does not implement. */
export interface KnownCommand {
  /** The command's index in the bitmaps of ACL selectors. */
  readonly id: number;
  /** `get`, or `config|get`. */
  readonly fullName: string;
  readonly categories: ReadonlySet<string>;
  readonly isImplemented: boolean;
  readonly container: KnownCommand | undefined;
  /** Keyed by lowercase name. Empty unless this is a container command. */
  readonly subcommands: ReadonlyMap<string, KnownCommand>;
}

interface Entry extends KnownCommand {
  readonly subcommands: Map<string, KnownCommand>;
}

/** All commands that ACL rules can name, each container followed by its subcommands. */
export class CommandCatalogue {
  readonly all: readonly KnownCommand[];
  /** In lower case, without the `@`, and in the order of `ACL CAT`. */
  readonly categories: ReadonlySet<string>;
  readonly #byName = new Map<string, Entry>();
  readonly #ofCommand = new Map<Command, KnownCommand>();
  #count = 0;

  constructor(commands: CommandTable) {
    for (const command of commands.withSubcommands()) {
      this.#ofCommand.set(command, this.#add(command.fullName, categoriesOf(command.row), true));
    }
    for (const name of REDIS_NAMES) this.#add(name, new Set(redisCategories(name)), false);
    this.all = [...this.#byName.values()]
      .filter((entry) => entry.container === undefined)
      .flatMap((entry) => [entry, ...entry.subcommands.values()]);
    this.categories = new Set([...CORE_CATEGORIES, ...this.all.flatMap(({ categories }) => [...categories])]);
  }

  get count(): number {
    return this.#count;
  }

  /** Looks up a command by its case-insensitive full name, such as `config|get`. */
  find(fullName: string): KnownCommand | undefined {
    return this.#byName.get(fullName.toLowerCase());
  }

  of(command: Command): KnownCommand {
    const known = this.#ofCommand.get(command);
    if (known === undefined) throw new Error(`the catalogue has no ${command.fullName}`);
    return known;
  }

  #add(fullName: string, categories: ReadonlySet<string>, isImplemented: boolean): Entry {
    const before = this.#byName.get(fullName);
    if (before !== undefined) return before;
    const [containerName = '', name] = fullName.split('|');
    const container = name === undefined ? undefined : this.#byName.get(containerName);
    const entry = {
      id: this.#count++,
      fullName,
      categories,
      isImplemented,
      container,
      subcommands: new Map(),
    };
    this.#byName.set(fullName, entry);
    if (name !== undefined) container?.subcommands.set(name, entry);
    return entry;
  }
}

function categoriesOf({ categories }: DescribedCommand): ReadonlySet<string> {
  return new Set(categories.map((category) => category.slice(1)));
}
