import type { Config } from './config.js';
import { ALL_OPTIONS, HIDDEN, optionRow, shownValue } from './config.js';
import { allNames, canonicalName } from './option-aliases.js';
import { propertyOf } from './options.js';
import { isNativeValue, LISTED_OPTIONS, type RedisOption, redisOption } from './redis-options.js';
import { storageError } from './storage.js';

/** Why a `CONFIG SET` was rejected. */
export interface SettingError {
  /** The offending option name. */
  readonly name: string;
  /** Undefined if the option does not exist. */
  readonly reason?: string;
}

/**
 * Validates a change of the options `names` (lower case) to their values in `next`. Returns an error message, or
 * undefined to allow it.
 */
export type SettingGuard = (next: Config, names: readonly string[]) => string | undefined;

/** The configuration of a running server, as changed by `CONFIG SET`. */
export class Settings {
  #config: Config;
  readonly #guards: SettingGuard[] = [storageError];
  readonly #listeners: ((config: Config) => void)[] = [];

  constructor(config: Config) {
    this.#config = config;
  }

  /** The current options. Each change replaces this frozen object. */
  get config(): Config {
    return this.#config;
  }

  /** Calls `listener` after each change. */
  onChange(listener: (config: Config) => void): void {
    this.#listeners.push(listener);
  }

  /** Registers a check that runs before each change. A guard that rejects a change must have no side effects. */
  addGuard(guard: SettingGuard): void {
    this.#guards.push(guard);
  }

  /** Returns the name and display value of each matching option, for `CONFIG GET`. */
  shown(matches: (name: string) => boolean): (readonly [name: string, value: string])[] {
    const named = (canonical: string, getValue: () => string): [string, string][] => {
      const names = allNames(canonical).filter(matches);
      return names.length === 0 ? [] : names.map((name) => [name, getValue()]);
    };
    const { foreign } = this.#config;
    return [
      ...ALL_OPTIONS.flatMap((row) => named(row.name, () => shownValue(this.#config, row))),
      ...LISTED_OPTIONS.flatMap(({ name, defaultValue, isSecret }) =>
        named(name, () => (isSecret && foreign[name] ? HIDDEN : (foreign[name] ?? defaultValue))),
      ),
    ];
  }

  /** Applies all changes atomically, or applies none and returns the error. */
  change(pairs: readonly (readonly [name: string, value: string])[]): SettingError | undefined {
    const changed: Record<string, unknown> = {};
    const foreign: Record<string, string> = { ...this.#config.foreign };
    const seen = new Set<string>();
    for (const [name] of pairs) if (!isKnown(canonicalName(name.toLowerCase()))) return { name };
    for (const [name, text] of pairs) {
      const known = canonicalName(name.toLowerCase());
      const row = optionRow(known);
      const redisOnly = redisOption(known);
      if (row?.mutable !== true && redisOnly?.isMutable !== true) return { name, reason: "can't set immutable config" };
      if (seen.has(known)) return { name, reason: 'duplicate parameter' };
      seen.add(known);
      if (isStartupOnly(redisOnly) && !isNativeValue(redisOnly, text)) return { name, reason: redisOnly.explanation };
      if (redisOnly !== undefined) {
        const parsed = redisOnly.type.parse(text);
        if (!parsed.ok) return { name, reason: parsed.reason };
        foreign[known] = redisOnly.type.print(parsed.value);
      }
      if (row === undefined || row.type.applies?.(text) === false) continue;
      const parsed = row.type.parse(text, Reflect.get(this.#config, propertyOf(row.name)));
      if (!parsed.ok) return { name, reason: parsed.reason };
      changed[propertyOf(row.name)] = parsed.value;
    }
    const next = Object.freeze({ ...this.#config, ...changed, foreign });
    const names = pairs.map(([name]) => canonicalName(name.toLowerCase()));
    for (const guard of this.#guards) {
      const reason = guard(next, names);
      if (reason !== undefined) return { name: pairs[0]?.[0] ?? '', reason };
    }
    this.#config = next;
    for (const listener of this.#listeners) listener(this.#config);
    return undefined;
  }
}

function isStartupOnly(option: RedisOption | undefined): option is RedisOption {
  return option?.effect === 'applied at startup';
}

function isKnown(name: string): boolean {
  return optionRow(name) !== undefined || redisOption(name) !== undefined;
}
