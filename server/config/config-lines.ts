import { splitInline } from '../protocol/resp/inline-command.js';
import { bytesOf, encodingError, textLines } from './text-lines.js';

/** An unparsed option and its source. */
export interface GivenOption {
  readonly name: string;
  /** The option's arguments as latin1 (one character per byte). */
  readonly words: readonly string[];
  /** Where the option was set, for error messages: `cart.conf line 3`, `--port` or `CARTWHEEL_PORT`. */
  readonly source: string;
}

/** An invalid configuration. The message is shown to the operator. */
export class ConfigError extends Error {
  override readonly name = 'ConfigError';
}

/** Parses redis.conf syntax: one `name value …` per line, with `#` starting a comment line. Throws ConfigError. */
export function readConfigLines(content: string, fileName: string): GivenOption[] {
  const error = encodingError(content);
  if (error !== undefined) throw new ConfigError(`can't use the file '${fileName}': ${error}`);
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

/** Splits a line with the quoting rules of inline commands, as Redis does. Throws a ConfigError that names `source`. */
export function splitWords(line: string, source: string): string[] {
  const words = splitInline(Buffer.from(line, 'latin1'), 0, line.length);
  if (words === undefined) throw new ConfigError(`unbalanced quotes (${source})`);
  return words.map((word) => word.toString('latin1'));
}

const ENVIRONMENT_PREFIX = 'CARTWHEEL_';

/** Reads `CARTWHEEL_REQUEST_TIMEOUT_MS=500` as `request-timeout-ms 500`. */
export function readEnvironment(environment: Readonly<Record<string, string | undefined>>): GivenOption[] {
  const given: GivenOption[] = [];
  for (const [variable, value] of Object.entries(environment)) {
    if (value === undefined || !variable.startsWith(ENVIRONMENT_PREFIX) || isServiceVariable(variable, value)) continue;
    const name = variable.slice(ENVIRONMENT_PREFIX.length).toLowerCase().replaceAll('_', '-');
    given.push({ name, words: [bytesOf(value)], source: variable });
  }
  return given;
}

/** Whether Kubernetes has injected the variable for a Service whose name begins with `cartwheel`. */
function isServiceVariable(variable: string, value: string): boolean {
  // Only the value tells the `CARTWHEEL_PORT` of a Service from the option.
  if (variable.endsWith('_PORT') && /^(?:tcp|udp|sctp):\/\//.test(value)) return true;
  return /_(?:SERVICE_HOST|SERVICE_PORT(?:_\w+)?|PORT_\d+_(?:TCP|UDP|SCTP)(?:_PROTO|_PORT|_ADDR)?)$/.test(variable);
}
