/** Handling of options that exist only in Redis and Valkey. */
import { allNames } from './option-aliases.js';
import { bytes, type OptionType, type Parsed } from './option-types.js';
import { OPTION_ROWS } from './options.js';
import { type Effect, IMMUTABLE, OPTION_GROUPS, SECRET } from './redis-option-groups.js';
import { REDIS_VALUES } from './redis-values.js';

/** An option that only Redis has. */
export interface RedisOption {
  readonly name: string;
  readonly type: OptionType<unknown>;
  readonly defaultValue: string;
  /** Values that already match Cartwheel's behaviour. */
  readonly nativeValues: readonly string[];
  readonly explanation: string;
  readonly effect: Effect | undefined;
  readonly isMutable: boolean;
  readonly isSecret: boolean;
}

/** Configured values of Redis-only options, by name. Most have no effect. */
export type ForeignValues = Readonly<Record<string, string>>;

/** Options that may be repeated, with their values accumulating. */
const REPEATED: ReadonlySet<string> = new Set(['save', 'loadmodule', 'rename-command']);
/** Options that `CONFIG GET` does not report. */
const UNLISTED: ReadonlySet<string> = new Set(['loadmodule', 'rename-command']);
/** Matches options of the modules bundled with Redis, and any `module.option`. */
const MODULE_OPTION_NAME = /^(?:(?:search|ts|bf|cf)-[\w-]+|\w+\.[\w.-]+)$/;
const MODULE_OPTION: Omit<RedisOption, 'name'> = {
  type: bytes(4096),
  defaultValue: '',
  nativeValues: [],
  explanation: 'there are no modules',
  effect: undefined,
  isMutable: false,
  isSecret: false,
};

const REDIS_OPTIONS: readonly RedisOption[] = OPTION_GROUPS.flatMap(({ explanation, options, effect }) =>
  options.split(/\s+/).map((option) => {
    const [name = '', values] = option.split('=');
    const value = REDIS_VALUES.get(name);
    if (value === undefined) throw new Error(`no value type is defined for ${name}`);
    const nativeValues = values?.split('|') ?? [];
    const [only, another] = nativeValues;
    return {
      name,
      type: value.type,
      defaultValue: only === undefined || another !== undefined ? value.defaultValue : only,
      nativeValues,
      explanation,
      effect,
      isMutable: !IMMUTABLE.has(name),
      isSecret: SECRET.has(name),
    };
  }),
);
const OPTION_OF_NAME: ReadonlyMap<string, RedisOption> = new Map(REDIS_OPTIONS.map((option) => [option.name, option]));

/** All Redis-only option names, for "did you mean" hints. */
export const REDIS_NAMES: readonly string[] = REDIS_OPTIONS.flatMap(({ name }) => allNames(name));

/** Looks up a Redis-only option by its lower-case canonical name. */
export function redisOption(name: string): RedisOption | undefined {
  const isOfModule = MODULE_OPTION_NAME.test(name) && !OPTION_ROWS.some((row) => row.name === name);
  return OPTION_OF_NAME.get(name) ?? (isOfModule ? { name, ...MODULE_OPTION } : undefined);
}

/** Whether the value already matches Cartwheel's behaviour. */
export function isNativeValue({ nativeValues }: RedisOption, value: string): boolean {
  return nativeValues.includes(value.toLowerCase());
}

/** Applies `value` to the previous value and returns the result in `CONFIG GET` format. */
export function withValue(option: RedisOption, value: string, before = ''): Parsed<string> {
  const parsed = option.type.parse(value);
  // Accept out-of-range values, because the ranges differ between Redis versions.
  if (!parsed.ok) return parsed.reason.startsWith('argument must be between') ? { ok: true, value } : parsed;
  // As in Redis, repeated lines such as `save` accumulate, and an empty value clears them.
  const appends = REPEATED.has(option.name) && value !== '' && before !== '';
  return { ok: true, value: appends ? `${before} ${value}` : option.type.print(parsed.value) };
}

/** Redis-only options that `CONFIG GET` reports. */
export const LISTED_OPTIONS: readonly RedisOption[] = REDIS_OPTIONS.filter(({ name }) => !UNLISTED.has(name));

/** Returns the configured number for a Redis-only option, or its default. */
export function numericOption(given: ForeignValues, name: string): number {
  const number = Number.parseInt(given[name] ?? '', 10);
  return Number.isNaN(number) ? Number(OPTION_OF_NAME.get(name)?.defaultValue) : number;
}

/** Returns a log message listing the configured options that have no effect, or undefined if there are none. */
export function ignoredOptionsMessage(given: ForeignValues): string | undefined {
  const ignored = Object.entries(given).flatMap(([name, value]) => {
    const option = redisOption(name);
    return option === undefined || option.effect !== undefined || isNativeValue(option, value) ? [] : [option];
  });
  if (ignored.length === 0) return undefined;
  const parts = [...new Set(ignored.map(({ explanation }) => explanation))].map((explanation) => {
    const names = ignored.filter((option) => option.explanation === explanation).map(({ name }) => name);
    return `${names.join(', ')} (${explanation.replaceAll('`', '')})`;
  });
  return `options of Redis that have no effect here: ${parts.join('; ')}`;
}

/** Renders the Redis-only options as a Markdown table. */
export function redisOptionTable(): string {
  const lines = OPTION_GROUPS.map(({ explanation, effect }) => {
    const own = REDIS_OPTIONS.filter((option) => option.explanation === explanation);
    const names = own.flatMap(({ name, nativeValues }) => {
      const values = nativeValues.length === 0 ? '' : ` (${nativeValues.map(shown).join(', ')})`;
      return allNames(name).map((each) => `\`${each}\`${values}`);
    });
    return `| ${names.join(', ')} | ${effect ?? 'no effect'} | ${explanation} |`;
  });
  return ['| Redis options | effect of other values | explanation |', '|---|---|---|', ...lines, ''].join('\n');
}

function shown(value: string): string {
  return value === '' ? '""' : value;
}
