import { resolve } from 'node:path';
import type { Config } from './config.js';
import { ALL_OPTIONS, checkSecret, completeConfig, optionRow } from './config.js';
import { type ConfigFiles, isOutside, readNamedFile } from './config-files.js';
import type { GivenOption } from './config-lines.js';
import { ConfigError, fileIn, readArguments, readEnvironment } from './config-lines.js';
import { IncludedLines } from './included-lines.js';
import { nearestWord } from './nearest-word.js';
import { usualName } from './option-aliases.js';
import type { OptionType, Refused } from './option-types.js';
import type { OptionRow } from './options.js';
import { propertyOf } from './options.js';
import { REDIS_NAMES, type RedisOption, redisOption, withValue } from './redis-options.js';
import { standIns } from './stand-ins.js';
import { readable } from './text-lines.js';

/** Where a configuration comes from. */
export interface ConfigSources {
  /** The command line without node and the script. */
  readonly argv: readonly string[];
  readonly environment: Readonly<Record<string, string | undefined>>;
  readonly files: ConfigFiles;
}

/** What the first word of the command line asks for in place of a server. */
const WORDS = {
  '--help': 'help',
  '-h': 'help',
  '--version': 'version',
  '-v': 'version',
  status: 'status',
  import: 'import',
  export: 'export',
  follow: 'follow',
  verify: 'verify',
  restore: 'import',
  backup: 'backup',
} as const;

/** A word that is no option, and does not look like the name of a file. */
const PLAIN_WORD = /^-?[a-z]+$/i;

/** Undefined: a server is asked for. */
export function asksFor([first = '']: readonly string[]): (typeof WORDS)[keyof typeof WORDS] | undefined {
  return Object.hasOwn(WORDS, first) ? WORDS[first as keyof typeof WORDS] : undefined;
}

/**
 * Reads file, environment and command line, of which the later wins, into one frozen configuration. Throws ConfigError
 * whose message names the option, the value and what it may be.
 */
export function loadConfig(sources: ConfigSources): Config {
  const { argv, environment, files } = sources;
  const file = fileIn(argv);
  // First of all: a mistyped word explains whatever follows it.
  const content = file === undefined ? '' : readConfigFile(files, file);
  const given = readArguments(file === undefined ? argv : argv.slice(1));
  const fromFile = file === undefined ? [] : new IncludedLines(files).of(content, file);
  const values: Record<string, unknown> = {};
  const foreign: Record<string, string> = {};
  for (const option of [...fromFile, ...readEnvironment(environment), ...given]) {
    const ofRedis = redisOption(usualName(option.name));
    if (ofRedis === undefined) take(option, values);
    else note(option, ofRedis, foreign);
  }
  for (const option of standIns(foreign)) if (values[propertyOf(option.name)] === undefined) take(option, values);
  const config: Config = {
    ...withOutsideFiles(completeConfig(values), files),
    configFile: file === undefined ? '' : resolve(file),
    foreign,
  };
  const complete = Object.freeze({ ...config, clusterSecret: secretOf(config, files) });
  checkSecret(complete);
  return complete;
}

/**
 * What is looked for where the program was started is named in full from here on, so that `CONFIG REWRITE` writes it so: `dir`, as in
 * Redis, the file of the secret, and files that `dir` lacks.
 */
function withOutsideFiles(config: Config, files: ConfigFiles): Config {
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

/** Keeps what was given of an option that only Redis has. */
function note({ name, words, source }: GivenOption, option: RedisOption, foreign: Record<string, string>): void {
  const value = words.join(' ');
  const noted = withValue(option, value, foreign[option.name]);
  if (!noted.ok) throw badValue({ name, words, source }, option.type, noted, option.isSecret ? undefined : value);
  foreign[option.name] = noted.value;
}

function take(option: GivenOption, values: Record<string, unknown>): void {
  const row = optionRow(usualName(option.name));
  if (row === undefined) throw new ConfigError(unknownOption(option));
  const text = rejoin(option, row);
  if (row.type.concerns?.(text) === false) return;
  const property = propertyOf(row.name);
  const before = values[property];
  const parsed = row.type.parse(text, before);
  if (!parsed.ok) throw badValue(option, row.type, parsed, row.secret === true ? undefined : text);
  values[property] = row.repeatable === true && before !== undefined ? `${before}\n${parsed.value}` : parsed.value;
}

/** `text`: the value, where it may be shown. */
function badValue(
  { name, source }: GivenOption,
  { bounds }: OptionType<unknown>,
  { reason, saysBounds }: Refused,
  text: string | undefined,
): ConfigError {
  const shown = text === undefined ? '' : ` '${readable(text)}'`;
  const more = saysBounds ? '' : `; ${reason}`;
  return new ConfigError(`bad value${shown} for option '${name}' (${source}): expected ${bounds}${more}`);
}

/** The words of one option as one text. Only lists and `keyspace` lines have several. */
function rejoin(option: GivenOption, row: OptionRow): string {
  if (row.ofWords === true)
    return option.words.length === 1 ? (option.words[0] ?? '') : option.words.map(quote).join(' ');
  if (row.repeatable === true && option.words.length > 0) return quoteFirst(option.words).replaceAll(';', '\n');
  if (option.words.length === 0) {
    throw new ConfigError(`option '${row.name}' (${option.source}) has no value: expected ${row.type.bounds}`);
  }
  const [only = '', unexpected] = option.words;
  if (unexpected !== undefined && row.type.hasWords !== true) {
    const shown = row.secret === true ? '' : ` '${readable(unexpected)}'`;
    throw new ConfigError(`option '${row.name}' (${option.source}) takes one value; unexpected argument${shown}`);
  }
  return row.type.hasWords === true ? option.words.join(' ') : only;
}

/** A prefix with spaces came in quotes: it is read as words once more. */
function quoteFirst([first = '', ...rest]: readonly string[]): string {
  const spaced = rest.length > 0 && /[\s"']/.test(first);
  return [spaced ? quote(first) : first, ...rest].join(' ');
}

/** As `splitWords` reads it again. */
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
  if (clusterSecretFile === '') return readable(clusterSecret);
  return readable(readNamedFile(files, clusterSecretFile, 'cluster-secret-file')).trim();
}

/** A file that can't be read may be a mistyped word. */
function readConfigFile(files: ConfigFiles, file: string): string {
  try {
    return readNamedFile(files, file, 'configuration file');
  } catch (error) {
    if (!(error instanceof ConfigError) || !PLAIN_WORD.test(file)) throw error;
    const nearest = nearestWord(file, [...Object.keys(WORDS), 'help', 'version']);
    const word = nearest === 'help' || nearest === 'version' ? `--${nearest}` : nearest;
    const hint = word === undefined ? 'cartwheel --help tells what there is' : `did you mean 'cartwheel ${word}'?`;
    throw new ConfigError(`'${file}' is no word that cartwheel knows, nor a file: ${hint} (${error.message})`);
  }
}
