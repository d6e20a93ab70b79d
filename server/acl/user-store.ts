import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import type { Config } from '../config/config.js';
import { isSpecialFile } from '../config/config-files.js';
import { ConfigError, splitWords } from '../config/config-lines.js';
import { replaceFile } from '../config/replace-file.js';
import type { Settings } from '../config/settings.js';
import type { CommandTable } from '../protocol/catalog/command-table.js';
import { CommandCatalogue } from '../protocol/catalog/known-commands.js';
import { printAclFile, readAclFile } from './acl-file.js';
import { hasSpaces, RULE_ERRORS, type RuleError } from './selector-rules.js';
import { User } from './user.js';
import { applyUserRule, mergeSelectors, withoutPassword } from './user-rules.js';

/** The user of connections that have not logged in. */
export const DEFAULT_USER = 'default';
const CONFLICTING_SOURCES =
  'Configuring Redis with users defined in redis.conf and at the same setting an ACL file path is invalid. This setup is very likely to lead to configuration errors and security holes, please define either an ACL file or declare users directly in your redis.conf, but not both.';
/** Matches rules that set a user's passwords. */
const PASSWORD_RULE = /^(?:[>#]|nopass$|resetpass$)/i;
/** Only the owner may read the file, because hashes of weak passwords can be guessed. */
const FILE_MODE = 0o600;

interface Replacement {
  readonly removed: ReadonlySet<User>;
  readonly changed: readonly string[];
}

interface RefusedRule {
  readonly rule: string;
  readonly error: RuleError;
}

/** This node's ACL users. Names are latin1, with one character per byte. */
export class UserStore {
  readonly catalogue: CommandCatalogue;
  /** Always the same object, even if its rules change. */
  readonly default: User;
  readonly #settings: Settings;
  readonly #users = new Map<string, User>();
  readonly #listeners: (() => void)[] = [];
  /** The last applied value of `requirepass`. */
  #requirepass: string;
  /** The content of the ACL file when it was last loaded or saved. */
  #fileContent: string | undefined;

  /** Loads the users from the configuration or the ACL file. Throws `ConfigError`. */
  constructor(settings: Settings, commands: CommandTable) {
    const { config } = settings;
    this.catalogue = new CommandCatalogue(commands);
    this.#settings = settings;
    this.default = this.#create(DEFAULT_USER);
    this.#users.set(DEFAULT_USER, this.default);
    this.#applyBuiltIn(this.default, ['allkeys', 'allchannels', 'allcommands', 'on', 'nopass']);
    this.#requirepass = config.requirepass;
    this.#usePassword(config.requirepass);
    const lines = config.user.split('\n').filter((line) => line.trim() !== '');
    if (lines.length > 0 && config.aclfile !== '') throw new ConfigError(CONFLICTING_SOURCES);
    this.#declare(lines);
    if (config.aclfile !== '') {
      const outcome = this.load();
      if (typeof outcome === 'string') throw new ConfigError(outcome);
    }
    settings.onChange(({ requirepass }) => {
      if (requirepass === this.#requirepass) return;
      this.#requirepass = requirepass;
      this.#usePassword(requirepass);
      this.#changed();
    });
  }

  /** Calls `listener` after each change. */
  onChange(listener: () => void): void {
    this.#listeners.push(listener);
  }

  find(name: string): User | undefined {
    return this.#users.get(name);
  }

  /** Creates an anonymous user with full access. It is not registered, so no client can log in as it. */
  unrestricted(): User {
    const user = this.#create('');
    this.#applyBuiltIn(user, ['allkeys', 'allchannels', 'allcommands', 'on']);
    return user;
  }

  /** Returns all users, sorted by name. */
  all(): User[] {
    return [...this.#users.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  /**
   * Returns each user with its rules, for the configuration file. Omits `default` if `requirepass` fully describes it.
   * Otherwise the old password would stay valid after an operator edits that option in the file.
   */
  declarations(): string[] {
    const plain = this.#create(DEFAULT_USER);
    this.#applyBuiltIn(plain, ['allkeys', 'allchannels', 'allcommands', 'on', `>${this.#requirepass}`]);
    const isImplied = this.#requirepass !== '' && plain.describe() === this.default.describe();
    const users = isImplied ? this.all().filter((user) => user !== this.default) : this.all();
    return users.map((user) => `${user.name} ${user.describe()}`);
  }

  /** Returns a user's rules as bytes, with hashed passwords, or undefined if the user does not exist. */
  serialize(name: string): Buffer | undefined {
    const user = this.#users.get(name);
    return user && Buffer.from(user.describe(), 'latin1');
  }

  serializeAll(): Map<string, Buffer> {
    return serialized([...this.#users.values()]);
  }

  /**
   * Replaces the users with the given serialized definitions. Returns the removed users and the names of the changed
   * ones.
   */
  replaceAll(texts: ReadonlyMap<string, Buffer>): Replacement {
    const users = [...texts].filter(([name]) => !hasSpaces(name)).map(([name, text]) => this.#parse(name, text));
    return this.#replaceUsers(users);
  }

  /** Whether two serialized definitions mean the same. Release 0.3.0 serialized rules in another form. */
  areEquivalent(a: Buffer, b: Buffer): boolean {
    return this.#parse('', a).describeEffect() === this.#parse('', b).describeEffect();
  }

  #parse(name: string, text: Buffer): User {
    const user = this.#create(name);
    const merged = mergeSelectors(text.toString('latin1').split(' '));
    // Ignore rule errors: a newer node may name a command that does not exist here, and so can't be run anyway.
    if ('rules' in merged) for (const rule of merged.rules) applyUserRule(user, rule, false);
    return user;
  }

  /** Updates existing users in place, because their connections refer to them. */
  #replaceUsers(users: readonly User[]): Replacement {
    const changed = users.filter((user) => this.#users.get(user.name)?.describe() !== user.describe());
    for (const user of changed) {
      const existing = this.#users.get(user.name);
      if (existing === undefined) this.#users.set(user.name, user);
      else existing.copyFrom(user);
    }
    const names = new Set(users.map(({ name }) => name));
    const removed = new Set([...this.#users.values()].filter((user) => user !== this.default && !names.has(user.name)));
    for (const { name } of removed) this.#users.delete(name);
    if (changed.length + removed.size > 0) this.#changed();
    return { removed, changed: changed.map(({ name }) => name) };
  }

  /**
   * Creates or updates a user, applying all rules or none. On failure, returns Redis's error text without the `ERR`
   * prefix.
   */
  set(name: string, words: readonly string[]): string | undefined {
    const refusal = this.#set(name, words);
    if (refusal === undefined) this.#changed();
    if (refusal === undefined || typeof refusal === 'string') return refusal;
    return `Error in ACL SETUSER modifier '${refusal.rule}': ${RULE_ERRORS[refusal.error]}`;
  }

  /** Removes these users, if they exist, and returns them. */
  delete(names: readonly string[]): ReadonlySet<User> {
    const removed = new Set<User>();
    for (const name of names) {
      const user = this.#users.get(name);
      if (user === undefined || user === this.default) continue;
      this.#users.delete(name);
      removed.add(user);
    }
    this.#changed();
    return removed;
  }

  /** Replaces all users by those of the ACL file. Returns what changed, or the errors in the file. */
  load(): Replacement | string {
    const path = this.#config.aclfile;
    const content = readText(this.#file);
    if (content instanceof Error) return `Error loading ACLs, opening file '${path}': ${reasonOf(content)}`;
    const users = this.#usersIn(content);
    if (typeof users === 'string') return users;
    this.#fileContent = content;
    return this.#replaceUsers(users);
  }

  /** Returns the serialized users of the ACL file without applying them, or undefined if there is no valid file. */
  peek(): Map<string, Buffer> | undefined {
    if (this.#config.aclfile === '' || isSpecialFile(this.#file)) return undefined;
    const content = readText(this.#file);
    if (content instanceof Error) return undefined;
    const users = this.#usersIn(content);
    return typeof users === 'string' ? undefined : serialized(users);
  }

  #usersIn(content: string): User[] | string {
    const path = this.#config.aclfile;
    const create = (name: string): User => this.#create(name);
    const users = readAclFile({ path, content, allChannels: this.#allChannels, create });
    if (typeof users === 'string') return users;
    const open = this.#create(DEFAULT_USER);
    this.#applyBuiltIn(open, ['allkeys', 'allchannels', 'allcommands', 'on', 'nopass']);
    return [...users.values(), ...(users.has(DEFAULT_USER) ? [] : [open])];
  }

  /** Replaces the ACL file atomically. Throws on failure. */
  save(): void {
    const content = printAclFile(this.all());
    replaceFile(this.#file, Buffer.from(content, 'latin1'), FILE_MODE);
    this.#fileContent = content;
  }

  /** Whether the ACL file was edited or has become unreadable since it was last loaded or saved. */
  hasFileChanged(): boolean {
    return readText(this.#file) !== this.#fileContent;
  }

  get #config(): Config {
    return this.#settings.config;
  }

  get #file(): string {
    return resolve(this.#config.dir, this.#config.aclfile);
  }

  get #allChannels(): boolean {
    return this.#config.aclPubsubDefault === 'allchannels';
  }

  #create(name: string): User {
    return new User(name, this.catalogue, this.#allChannels);
  }

  /**
   * Applies all rules or none. Returns a message for an invalid name or unmatched parenthesis, or else the first
   * invalid rule, if any.
   */
  #set(name: string, words: readonly string[]): string | RefusedRule | undefined {
    if (hasSpaces(name)) return "Usernames can't contain spaces or null characters";
    const merged = mergeSelectors(words);
    if ('unmatchedAt' in merged) {
      return `Unmatched parenthesis in acl selector starting at '${words[merged.unmatchedAt] ?? ''}'.`;
    }
    const user = this.#users.get(name) ?? this.#create(name);
    const changed = user.copy();
    for (const rule of merged.rules) {
      const error = applyUserRule(changed, rule, this.#allChannels);
      if (error !== undefined) return { rule, error };
    }
    user.copyFrom(changed);
    this.#users.set(name, user);
    return undefined;
  }

  /** Applies the configuration's `user` directives. Errors are logged, so they must never contain a password. */
  #declare(lines: readonly string[]): void {
    const declared = new Set<string>();
    for (const line of lines) {
      const [name = '', ...words] = splitWords(line, 'user …');
      // A password in the directive replaces `requirepass` instead of adding to it.
      const rules =
        name === DEFAULT_USER && words.some((word) => PASSWORD_RULE.test(word)) ? ['resetpass', ...words] : words;
      const refusal = declared.has(name) ? RULE_ERRORS.duplicate : this.#set(name, rules);
      if (refusal !== undefined) throw new ConfigError(`Error in user declaration '${name}': ${reasonFor(refusal)}`);
      declared.add(name);
    }
  }

  #usePassword(password: string): void {
    this.#applyBuiltIn(this.default, password === '' ? ['nopass'] : ['resetpass', `>${password}`]);
  }

  #applyBuiltIn(user: User, rules: readonly string[]): void {
    for (const rule of rules) {
      const error = applyUserRule(user, rule, true);
      if (error !== undefined) throw new Error(`invalid built-in rule ${rule}: ${error}`);
    }
  }

  #changed(): void {
    for (const listener of this.#listeners) listener();
  }
}

function serialized(users: readonly User[]): Map<string, Buffer> {
  return new Map(users.map((user) => [user.name, Buffer.from(user.describe(), 'latin1')]));
}

function reasonFor(refusal: string | RefusedRule): string {
  return typeof refusal === 'string' ? refusal : `'${withoutPassword(refusal.rule)}': ${RULE_ERRORS[refusal.error]}`;
}

function readText(path: string): string | Error {
  try {
    return readFileSync(path, 'latin1');
  } catch (error) {
    return error instanceof Error ? error : new Error(String(error));
  }
}

/** Extracts the strerror text from a Node error such as `ENOENT: no such file or directory, open …`. */
function reasonOf({ message }: Error): string {
  const reason = /^\w+: ([^,]*)/.exec(message)?.[1] ?? message;
  return reason.charAt(0).toUpperCase() + reason.slice(1);
}
