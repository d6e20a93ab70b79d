/** The command line of redis-server: `[file] [--name word …]… [-]`. */
import { optionRow } from './config.js';
import { STANDARD_INPUT } from './config-files.js';
import { ConfigError, type GivenOption, splitWords } from './config-lines.js';
import { canonicalName } from './option-aliases.js';
import { redisOption } from './redis-options.js';
import { bytesOf } from './text-lines.js';

export interface CommandLine {
  readonly file: string | undefined;
  /** Whether standard input has further lines of configuration. */
  readonly readsInput: boolean;
  readonly options: readonly GivenOption[];
}

/** `--name`, `--name=value`, or a whole line of redis.conf in one argument: `--name word …`. */
const OPTION = /^--([^=\s]*)(?:=([\s\S]*)|([\s\S]*))$/;

/** Throws ConfigError. */
export function readCommandLine(argv: readonly string[]): CommandLine {
  const options: { name: string; words: string[]; source: string }[] = [];
  let file: string | undefined;
  let readsInput = false;
  for (const [at, argument] of argv.entries()) {
    const last = options.at(-1);
    // As in Redis, `--save` alone means `--save ""`.
    const awaitsValue = last?.words.length === 0 && last.name !== 'save';
    const [, written, value, line] = OPTION.exec(bytesOf(argument)) ?? [];
    const name = written?.toLowerCase();
    if (argument === STANDARD_INPUT && (at === 0 || at === argv.length - 1) && !awaitsValue) readsInput = true;
    // A value may begin with `--`. If it names an option, the value is more likely an empty shell variable.
    else if (name !== undefined && (!awaitsValue || isOption(name))) {
      const source = `--${name}`;
      options.push({ name, words: value === undefined ? splitWords(line, source) : [value], source });
    } else if (last !== undefined) last.words.push(bytesOf(argument));
    else if (at === 0) file = argument;
    else throw new ConfigError(`unexpected argument '${argument}': options are written --name value`);
  }
  return { file, readsInput, options };
}

function isOption(name: string): boolean {
  return name === 'include' || (optionRow(canonicalName(name)) ?? redisOption(canonicalName(name))) !== undefined;
}
