import { resolve } from 'node:path';
import { readCommandLine } from './command-line.js';
import type { Config } from './config.js';
import { ALL_OPTIONS, checkSecret, completeConfig, optionRow } from './config.js';
import { type ConfigFiles, isOutside, readNamedFile, STANDARD_INPUT } from './config-files.js';
import type { GivenOption } from './config-lines.js';
import { ConfigError, readEnvironment } from './config-lines.js';
import { IncludedLines } from './included-lines.js';
import { nearestWord } from './nearest-word.js';
import { canonicalName } from './option-aliases.js';
import type { OptionType, ParseFailure } from './option-types.js';
import type { OptionRow } from './options.js';
import { propertyOf } from './options.js';
import { equivalentOptions } from './redis-equivalents.js';
import { REDIS_NAMES, type RedisOption, redisOption, withValue } from './redis-options.js';
import { storageError } from './storage.js';
import { decodeUtf8 } from './text-lines.js';

/** Where a configuration comes from. */
export interface ConfigSources {
  /** The command-line arguments, without the Node.js executable and script path. */
  readonly argv: readonly string[];
  readonly environment: Readonly<Record<string, string | undefined>>;
  readonly files: ConfigFiles;
}

/** First arguments that run a tool instead of the server. */
const SUBCOMMANDS = {
  '--help': 'help',
  '-h': 'help',
  '--version': 'version',
  '-v': 'version',
  status: 'status',
  import: 'import',
  export: 'export',
  follow: 'follow',
  verify: 'verify',
  restore: 'restore',
  backup: 'backup',
  link: 'link',
  pod: 'pod',
} as const;

/** Matches an argument that looks more like a subcommand than a file name. */
const PLAIN_WORD = /^-?[a-z]+$/i;

/** Returns the requested subcommand, or undefined to run the server. */
export function subcommandOf([first = '']: readonly string[]):
  | (typeof SUBCOMMANDS)[keyof typeof SUBCOMMANDS]
  | undefined {
  return Object.hasOwn(SUBCOMMANDS, first) ? SUBCOMMANDS[first as keyof typeof SUBCOMMANDS] : undefined;
}

/**
 * Merges the file, standard input, environment and command line, in increasing precedence, into a frozen
 * configuration. Throws a ConfigError that names the option, the bad value and the allowed values.
 */
export function loadConfig(sources: ConfigSources): Config {
  const { argv, environment, files } = sources;
  // A mistyped subcommand is reported instead of errors in its arguments.
  const { file } = readCommandLine(argv.slice(0, 1));
  const lines = new IncludedLines(files);
  const fromFile = file === undefined ? [] : lines.of(readConfigFile(files, file), file);
  const { readsInput, options } = readCommandLine(argv);
  const fromInput = readsInput
    ? lines.of(readNamedFile(files, STANDARD_INPUT, 'standard input'), 'standard input')
    : [];
  const values: Record<string, unknown> = {};
  const foreign: Record<string, string> = {};
  for (const option of [...fromFile, ...fromInput, ...lines.expand([...readEnvironment(environment), ...options])]) {
    const redisOnly = redisOption(canonicalName(option.name));
    if (redisOnly === undefined) applyOption(option, values);
    else applyRedisOption(option, redisOnly, foreign);
  }
  for (const option of equivalentOptions(foreign))
    if (values[propertyOf(option.name)] === undefined) applyOption(option, values);
  const config: Config = {
    ...withAbsolutePaths(completeConfig(values), files),
    configFile: file === undefined ? '' : resolve(file),
    foreign,
  };
  const complete = Object.freeze({ ...config, clusterSecret: secretOf(config, files) });
  checkSecret(complete);
  const conflict = storageError(complete);
  if (conflict !== undefined) throw new ConfigError(conflict);
  return complete;
}

/**
 * Resolves paths that depend on the working directory, so that `CONFIG REWRITE` writes them as absolute paths: `dir`
 * (as in Redis), the secret file, and files found outside `dir`.
 */
function withAbsolutePaths(config: Config, files: ConfigFiles): Config {
  const changed: Record<string, unknown> = {};
  const outsideDir: string[] = [];
  for (const { name, type } of ALL_OPTIONS) {
    const path: unknown = Reflect.get(config, propertyOf(name));
    if (type.namesFile !== true || typeof path !== 'string' || path === '') continue;
    if (!isOutside(files, config.dir, path)) continue;
    changed[propertyOf(name)] = resolve(path);
    outsideDir.push(`${name} ${resolve(path)}`);
  }
  const clusterSecretFile = config.clusterSecretFile && resolve(config.clusterSecretFile);
  return { ...config, ...changed, clusterSecretFile, outsideDir, dir: resolve(config.dir) };
}

/** Validates and records the value of a Redis-only option. */
function applyRedisOption(
  { name, words, source }: GivenOption,
  option: RedisOption,
  foreign: Record<string, string>,
): void {
  const joined = words.join(' ');
  const value = option.type.hasWords === true ? joined.trim().replaceAll(/\s+/g, ' ') : joined;
  const parsed = withValue(option, value, foreign[option.name]);
  if (!parsed.ok) throw badValue({ name, words, source }, option.type, parsed, option.isSecret ? undefined : value);
  foreign[option.name] = parsed.value;
}

function applyOption(option: GivenOption, values: Record<string, unknown>): void {
  const row = optionRow(canonicalName(option.name));
  if (row === undefined) throw new ConfigError(unknownOption(option));
  const text = rejoin(option, row);
  if (row.type.applies?.(text) === false) return;
  const property = propertyOf(row.name);
  const before = values[property];
  const parsed = row.type.parse(text, before);
  if (!parsed.ok) throw badValue(option, row.type, parsed, row.secret === true ? undefined : text);
  values[property] = row.repeatable === true && before !== undefined ? `${before}\n${parsed.value}` : parsed.value;
}

/** `text` is the rejected value, or undefined if it is secret. */
function badValue(
  { name, source }: GivenOption,
  { bounds }: OptionType<unknown>,
  { reason, repeatsBounds }: ParseFailure,
  text: string | undefined,
): ConfigError {
  const shown = text === undefined ? '' : ` '${decodeUtf8(text)}'`;
  const more = repeatsBounds ? '' : `; ${reason}`;
  return new ConfigError(`bad value${shown} for option '${name}' (${source}): expected ${bounds}${more}`);
}

/** Joins an option's arguments into one string. Throws if a single-valued option has several. */
function rejoin(option: GivenOption, row: OptionRow): string {
  if (row.keepsQuoting === true)
    return option.words.length === 1 ? (option.words[0] ?? '') : option.words.map(quote).join(' ');
  if (row.repeatable === true && option.words.length > 0) return quoteFirst(option.words).replaceAll(';', '\n');
  if (option.words.length === 0) {
    throw new ConfigError(`option '${row.name}' (${option.source}) has no value: expected ${row.type.bounds}`);
  }
  const [only = '', unexpected] = option.words;
  if (unexpected !== undefined && row.type.hasWords !== true) {
    const shown = row.secret === true ? '' : ` '${decodeUtf8(unexpected)}'`;
    throw new ConfigError(`option '${row.name}' (${option.source}) takes one value; unexpected argument${shown}`);
  }
  return row.type.hasWords === true ? option.words.join(' ') : only;
}

/** Re-quotes a keyspace prefix that contains spaces or quotes, because the line is split again later. */
function quoteFirst([first = '', ...rest]: readonly string[]): string {
  const spaced = rest.length > 0 && /[\s"']/.test(first);
  return [spaced ? quote(first) : first, ...rest].join(' ');
}

/** Quotes a word so that it round-trips through `splitWords`. */
function quote(word: string): string {
  const escaped = word.replace(/["\\]/g, '\\$&').replaceAll('\n', '\\n');
  return /^[^\s"'\\]+$/.test(word) ? word : `"${escaped}"`;
}

function unknownOption({ name, source }: GivenOption): string {
  const nearest = nearestWord(name, [...ALL_OPTIONS.map((row) => row.name), ...REDIS_NAMES]);
  const hint = nearest === undefined ? '' : `; did you mean '${nearest}'?`;
  return `unknown option '${name}' (${source})${hint}`;
}

function secretOf({ clusterSecret, clusterSecretFile }: Config, files: ConfigFiles): string {
  if (clusterSecretFile === '') return decodeUtf8(clusterSecret);
  return decodeUtf8(readNamedFile(files, clusterSecretFile, 'cluster-secret-file')).trim();
}

/** Reads the config file. If that fails, the argument may be a mistyped subcommand, so the error suggests one. */
function readConfigFile(files: ConfigFiles, file: string): string {
  try {
    return readNamedFile(files, file, 'configuration file');
  } catch (error) {
    if (!(error instanceof ConfigError) || !PLAIN_WORD.test(file)) throw error;
    const nearest = nearestWord(file, [...Object.keys(SUBCOMMANDS), 'help', 'version']);
    const word = nearest === 'help' || nearest === 'version' ? `--${nearest}` : nearest;
    const hint = word === undefined ? 'see cartwheel --help' : `did you mean 'cartwheel ${word}'?`;
    throw new ConfigError(`'${file}' is neither a subcommand nor a readable file: ${hint} (${error.message})`);
  }
}
