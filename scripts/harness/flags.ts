/** Command-line flags as a table, from which the parser, the types of the values and the help text follow. */
import { parseArgs } from 'node:util';

/** The command line is invalid. */
export class UsageError extends Error {}

interface Flag<T> {
  /** Stands for the value in the help text. Empty for a flag without a value. */
  readonly placeholder: string;
  readonly help: string;
  /** `texts` has one entry for each time that the flag was given. */
  read(texts: readonly string[], isQuick: boolean): T;
}

/** The row named `operands` receives the words that belong to no flag. */
export type Flags = Readonly<Record<string, Flag<unknown>>>;
export type Values<F extends Flags> = { readonly [Name in keyof F]: ReturnType<F[Name]['read']> };

export class ValueFlag<T> implements Flag<T | undefined> {
  /** `parse` throws if its text is invalid. */
  constructor(
    readonly placeholder: string,
    readonly help: string,
    readonly parse: (text: string) => T,
  ) {}

  read(texts: readonly string[]): T | undefined {
    return texts.map(this.parse).at(-1);
  }

  /** Gives the flag a default, and optionally another one for `--quick`. */
  or(usual: T, quick = usual): Flag<T> {
    const help = `${this.help} (${usual})`;
    return { ...this, help, read: (texts, isQuick) => this.read(texts) ?? (isQuick ? quick : usual) };
  }

  /** Takes several values, separated by commas. */
  list(): ValueFlag<readonly T[]> {
    return new ValueFlag(`${this.placeholder},…`, this.help, (value) => value.split(',').map(this.parse));
  }

  repeated(): Flag<readonly T[]> {
    return { placeholder: `${this.placeholder} …`, help: this.help, read: (texts) => texts.map(this.parse) };
  }
}

export function toggle(help: string): Flag<boolean> {
  return { placeholder: '', help, read: (texts) => texts.length > 0 };
}

export function text(placeholder: string, help: string): ValueFlag<string> {
  return new ValueFlag(placeholder, help, String);
}

export function decimal(help: string, min: number, max = Infinity, isValid = Number.isFinite): ValueFlag<number> {
  return new ValueFlag('N', help, (given) => {
    const value = Number(given);
    if (given.trim() !== '' && isValid(value) && value >= min && value <= max) return value;
    throw new UsageError(`expected ${min} ${max === Infinity ? 'or more' : `to ${max}`}, not '${given}'`);
  });
}

export function integer(help: string, min = 1, max = Infinity): ValueFlag<number> {
  return decimal(help, min, max, Number.isInteger);
}

export function oneOf<const T extends string | number>(help: string, choices: readonly T[]): ValueFlag<T> {
  return new ValueFlag('X', help, (given) => {
    const choice = choices.find((known) => `${known}` === given);
    if (choice === undefined) throw new UsageError(`expected one of ${choices.join()}, not '${given}'`);
    return choice;
  });
}

/** Defaults to all choices. */
export function someOf<T extends string>(help: string, choices: readonly T[]): Flag<readonly T[]> {
  return oneOf(help, choices).list().or(choices);
}

/** Throws `UsageError` if the arguments are invalid. */
export function readFlags<F extends Flags>(flags: F, args: readonly string[]): Values<F> {
  const { operands, ...named } = flags;
  const options = Object.fromEntries(
    Object.keys(named).map(
      (name) => [name, { type: flags[name].placeholder ? 'string' : 'boolean', multiple: true }] as const,
    ),
  );
  let prefix = '';
  try {
    const { values, positionals } = parseArgs({ args: [...args], options, allowPositionals: operands !== undefined });
    const entries = Object.entries(flags).map(([name, flag]) => {
      prefix = flag === operands ? '' : `--${name}: `;
      const texts = flag === operands ? positionals : [values[name] ?? []].flat().map(String);
      return [name, flag.read(texts, 'quick' in values)];
    });
    return Object.fromEntries(entries);
  } catch (error) {
    throw error instanceof Error ? new UsageError(prefix + error.message) : error;
  }
}

export function flagsHelp(flags: Flags): string {
  const labels = Object.entries(flags).map(([name, { placeholder }]) =>
    name === 'operands' ? `  ${placeholder}` : `  --${name} ${placeholder}`,
  );
  const indent = ' '.repeat(2 + Math.max(...labels.map(({ length }) => length)));
  return Object.values(flags)
    .map(({ help }, at) => labels[at].padEnd(indent.length) + help.replaceAll(/\n\s*/g, `\n${indent}`))
    .join('\n');
}
