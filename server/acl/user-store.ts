import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import type { Config } from '../config/config.js';
import { ConfigError, splitWords } from '../config/config-lines.js';
import { replaceFile } from '../config/replace-file.js';
import type { Settings } from '../config/settings.js';
import type { CommandTable } from '../protocol/catalog/command-table.js';
import { CommandCatalogue } from '../protocol/catalog/known-commands.js';
import { printAclFile, readAclFile } from './acl-file.js';
import { hasSpaces, RULE_FAULTS, type RuleFault } from './selector-rules.js';
import { User } from './user.js';
import { applyUserRule, mergeSelectors, withoutPassword } from './user-rules.js';

/** The user of connections that have not logged in. */
export const DEFAULT_USER = 'default';
const BOTH =
  'Configuring Redis with users defined in redis.conf and at the same setting an ACL file path is invalid. This setup is very likely to lead to configuration errors and security holes, please define either an ACL file or declare users directly in your redis.conf, but not both.';
/** Rules that say by which password a user logs in. */
const OF_PASSWORDS = /^(?:[>#]|nopass$|resetpass$)/i;
/** Only the owner may read the file, because hashes of weak passwords can be guessed. */
const FILE_MODE = 0o600;

interface RefusedRule {
  readonly rule: string;
  readonly fault: RuleFault;
}

/** The users of this node. Names have one char a byte. */
export class UserStore {
  readonly catalogue: CommandCatalogue;
  /** Always the same object, even if its rules change. */
  readonly default: User;
  readonly #settings: Settings;
  readonly #users = new Map<string, User>();
  readonly #listeners: (() => void)[] = [];
  /** The option as it was last applied. */
  #requirepass: string;

  /** Reads the users of the configuration, or of the ACL file. Throws `ConfigError`. */
  constructor(settings: Settings, commands: CommandTable) {
    const { config } = settings;
    this.catalogue = new CommandCatalogue(commands);
    this.#settings = settings;
    this.default = this.#create(DEFAULT_USER);
    this.#users.set(DEFAULT_USER, this.default);
    this.#applyOwn(this.default, ['allkeys', 'allchannels', 'allcommands', 'on', 'nopass']);
    this.#requirepass = config.requirepass;
    this.#usePassword(config.requirepass);
    const lines = config.user.split('\n').filter((line) => line.trim() !== '');
    if (lines.length > 0 && config.aclfile !== '') throw new ConfigError(BOTH);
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

  /** A user who may do everything, and whom nobody can name. */
  unrestricted(): User {
    const user = this.#create('');
    this.#applyOwn(user, ['allkeys', 'allchannels', 'allcommands', 'on']);
    return user;
  }

  /** In the order of their names. */
  all(): User[] {
    return [...this.#users.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  /**
   * Each user with its rules, for a configuration file. The user `default` is left out if `requirepass` says the same: in both places, an
   * old password would stay good when somebody changes that option in the file.
   */
  declarations(): string[] {
    const plain = this.#create(DEFAULT_USER);
    this.#applyOwn(plain, ['allkeys', 'allchannels', 'allcommands', 'on', `>${this.#requirepass}`]);
    const isSaid = this.#requirepass !== '' && plain.describe() === this.default.describe();
    const users = isSaid ? this.all().filter((user) => user !== this.default) : this.all();
    return users.map((user) => `${user.name} ${user.describe()}`);
  }

  /** The rules of a user as bytes, with hashes for passwords. */
  textOf(name: string): Buffer | undefined {
    const user = this.#users.get(name);
    return user && Buffer.from(user.describe(), 'latin1');
  }

  /** All users, as `textOf` gives them. */
  texts(): Map<string, Buffer> {
    return new Map([...this.#users.values()].map((user) => [user.name, Buffer.from(user.describe(), 'latin1')]));
  }

  /** Makes the users those with these rules, as `textOf` gives them. Returns who was removed, and the names of the changed ones. */
  follow(texts: ReadonlyMap<string, Buffer>): { readonly removed: ReadonlySet<User>; readonly changed: string[] } {
    const changed = [...texts].filter(([name, text]) => !hasSpaces(name) && this.textOf(name)?.equals(text) !== true);
    for (const [name, text] of changed) {
      const user = this.#users.get(name) ?? this.#create(name);
      const next = this.#create(name);
      const merged = mergeSelectors(text.toString('latin1').split(' '));
      // What a node of a later version says may name a command that is not there, so nobody can run it here.
      if ('rules' in merged) for (const rule of merged.rules) applyUserRule(next, rule, false);
      user.become(next);
      this.#users.set(name, user);
    }
    const removed = new Set([...this.#users.values()].filter((user) => user !== this.default && !texts.has(user.name)));
    for (const { name } of removed) this.#users.delete(name);
    if (changed.length + removed.size > 0) this.#changed();
    return { removed, changed: changed.map(([name]) => name) };
  }

  /** Creates or changes a user. Applies all rules or none. Returns Redis's error, without its code, if that fails. */
  set(name: string, words: readonly string[]): string | undefined {
    const refusal = this.#set(name, words);
    if (refusal === undefined) this.#changed();
    if (refusal === undefined || typeof refusal === 'string') return refusal;
    return `Error in ACL SETUSER modifier '${refusal.rule}': ${RULE_FAULTS[refusal.fault]}`;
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

  /** Replaces all users by those of the ACL file. Returns the old ones, or the errors in the file. */
  load(): ReadonlySet<User> | string {
    const path = this.#config.aclfile;
    const content = readText(this.#file);
    if (content instanceof Error) return `Error loading ACLs, opening file '${path}': ${reasonOf(content)}`;
    const create = (name: string): User => this.#create(name);
    const users = readAclFile({ path, content, allChannels: this.#allChannels, create });
    if (typeof users === 'string') return users;
    const replaced = new Set([...this.#users.values()].filter((user) => user !== this.default));
    const newDefault = users.get(DEFAULT_USER) ?? this.#create(DEFAULT_USER);
    if (!users.has(DEFAULT_USER)) this.#applyOwn(newDefault, ['allkeys', 'allchannels', 'allcommands', 'on', 'nopass']);
    this.default.become(newDefault);
    this.#users.clear();
    for (const [name, user] of users) this.#users.set(name, user);
    this.#users.set(DEFAULT_USER, this.default);
    this.#changed();
    return replaced;
  }

  /** Writes the whole ACL file, or nothing. Throws if that fails. */
  save(): void {
    replaceFile(this.#file, Buffer.from(printAclFile(this.all()), 'latin1'), FILE_MODE);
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

  /** What is wrong with the name or the brackets, or with which rule. */
  #set(name: string, words: readonly string[]): string | RefusedRule | undefined {
    if (hasSpaces(name)) return "Usernames can't contain spaces or null characters";
    const merged = mergeSelectors(words);
    if ('unmatchedAt' in merged) {
      return `Unmatched parenthesis in acl selector starting at '${words[merged.unmatchedAt] ?? ''}'.`;
    }
    const user = this.#users.get(name) ?? this.#create(name);
    const changed = user.copy();
    for (const rule of merged.rules) {
      const fault = applyUserRule(changed, rule, this.#allChannels);
      if (fault !== undefined) return { rule, fault };
    }
    user.become(changed);
    this.#users.set(name, user);
    return undefined;
  }

  /** The `user` lines of the configuration. Errors go to a log, so they never contain a password. */
  #declare(lines: readonly string[]): void {
    const declared = new Set<string>();
    for (const line of lines) {
      const [name = '', ...words] = splitWords(line, 'user …');
      // The password of `requirepass` does not stay good beside those of a line.
      const rules =
        name === DEFAULT_USER && words.some((word) => OF_PASSWORDS.test(word)) ? ['resetpass', ...words] : words;
      const refusal = declared.has(name) ? RULE_FAULTS.duplicate : this.#set(name, rules);
      if (refusal !== undefined) throw new ConfigError(`Error in user declaration '${name}': ${reasonFor(refusal)}`);
      declared.add(name);
    }
  }

  #usePassword(password: string): void {
    this.#applyOwn(this.default, password === '' ? ['nopass'] : ['resetpass', `>${password}`]);
  }

  #applyOwn(user: User, rules: readonly string[]): void {
    for (const rule of rules) {
      const fault = applyUserRule(user, rule, true);
      if (fault !== undefined) throw new Error(`the rule ${rule} of our own is no good: ${fault}`);
    }
  }

  #changed(): void {
    for (const listener of this.#listeners) listener();
  }
}

function reasonFor(refusal: string | RefusedRule): string {
  return typeof refusal === 'string' ? refusal : `'${withoutPassword(refusal.rule)}': ${RULE_FAULTS[refusal.fault]}`;
}

function readText(path: string): string | Error {
  try {
    return readFileSync(path, 'latin1');
  } catch (error) {
    return error instanceof Error ? error : new Error(String(error));
  }
}

/** An error in the form of the C library: `ENOENT: no such file or directory, open …`. */
function reasonOf({ message }: Error): string {
  const reason = /^\w+: ([^,]*)/.exec(message)?.[1] ?? message;
  return reason.charAt(0).toUpperCase() + reason.slice(1);
}
