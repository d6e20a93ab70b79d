import { splitInline } from '../protocol/resp/inline-command.js';
import { bytesOf, textFault, textLines } from './text-lines.js';

/** One option as it was given, and where. */
export interface GivenOption {
  readonly name: string;
  /** One char a byte. */
  readonly words: readonly string[];
  /** For messages: `cart.conf line 3`, `--port`, `CARTWHEEL_PORT`. */
  readonly source: string;
}

/** A configuration that can't be used; the message is meant for the operator. */
export class ConfigError extends Error {
  override readonly name = 'ConfigError';
}

/** Reads the content of a file in the form of redis.conf: `name value …` a line, `#` begins a comment line. Throws ConfigError. */
export function readConfigLines(content: string, fileName: string): GivenOption[] {
  const fault = textFault(content);
  if (fault !== undefined) throw new ConfigError(`can't use the file '${fileName}': ${fault}`);
  return textLines(content).lines.flatMap((line, at) => {
    if (isComment(line)) return [];
    const source = `${fileName} line ${at + 1}`;
    const [name, ...words] = splitWords(line, source);
    return name === undefined ? [] : [{ name: name.toLowerCase(), words, source }];
  });
}

export function isComment(line: string): boolean {
  return /^[\t\v\f ]*#/.test(line);
}

/** Splits a line into words as Redis does, which reads its commands and its files alike. Throws ConfigError that names `source`. */
export function splitWords(line: string, source: string): string[] {
  const words = splitInline(Buffer.from(line, 'latin1'), 0, line.length);
  if (words === undefined) throw new ConfigError(`unbalanced quotes (${source})`);
  return words.map((word) => word.toString('latin1'));
}

/** The name of a file that a command line begins with. */
export function fileIn([first]: readonly string[]): string | undefined {
  return first?.startsWith('--') === false ? first : undefined;
}

/** Reads what follows it: `--name word …` or `--name=value`, where the words go on to the next `--`. Throws ConfigError. */
export function readArguments(argv: readonly string[]): GivenOption[] {
  const given: { name: string; words: string[]; source: string }[] = [];
  for (const argument of argv) {
    const last = given[given.length - 1];
    if (argument.startsWith('--')) {
      const [, name = '', value] = /^--([^=]*)(?:=([\s\S]*))?$/.exec(argument) ?? [];
      given.push({ name: name.toLowerCase(), words: value === undefined ? [] : [bytesOf(value)], source: `--${name}` });
    } else if (last === undefined) {
      throw new ConfigError(`unexpected argument '${argument}': options are written --name value`);
    } else {
      last.words.push(bytesOf(argument));
    }
  }
  return given;
}

const ENVIRONMENT_PREFIX = 'CARTWHEEL_';

/** Reads `CARTWHEEL_REQUEST_TIMEOUT_MS=500` as `request-timeout-ms 500`. */
export function readEnvironment(environment: Readonly<Record<string, string | undefined>>): GivenOption[] {
  const given: GivenOption[] = [];
  for (const [variable, value] of Object.entries(environment)) {
    if (value === undefined || !variable.startsWith(ENVIRONMENT_PREFIX)) continue;
    const name = variable.slice(ENVIRONMENT_PREFIX.length).toLowerCase().replaceAll('_', '-');
    given.push({ name, words: [bytesOf(value)], source: variable });
  }
  return given;
}
