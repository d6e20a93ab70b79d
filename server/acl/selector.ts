import { compileExactGlob } from '../protocol/catalog/glob.js';
import type { CommandCatalogue } from '../protocol/catalog/known-commands.js';
import { CommandRights } from './command-rights.js';
import { describeCommands } from './describe-commands.js';

/** A pattern of keys, and what may be done with matching keys. */
export interface KeyPattern {
  /** One character for each byte. */
  readonly pattern: string;
  readonly reads: boolean;
  readonly writes: boolean;
  readonly matches: (key: string) => boolean;
}

/** Which commands may run, on which keys and channels. A user has one such root selector, and perhaps more. */
export class Selector {
  readonly commands: CommandRights;
  allKeys = false;
  keyPatterns: readonly KeyPattern[] = [];
  channels: readonly string[] = [];
  /** The rules of `commands`, and after which of its changes they were made. */
  #described = { changes: -1, rules: '' };
  /** Tests for `channels`, and for which of their lists they were made. */
  #heard:
    | { readonly channels: readonly string[]; readonly tests: readonly ((channel: string) => boolean)[] }
    | undefined;

  constructor(
    catalogue: CommandCatalogue,
    public allChannels: boolean,
    commands = new CommandRights(catalogue),
  ) {
    this.commands = commands;
  }

  /** A copy that can be changed by itself. */
  copy(): Selector {
    const copy = new Selector(this.commands.catalogue, this.allChannels, this.commands.copy());
    copy.allKeys = this.allKeys;
    copy.keyPatterns = this.keyPatterns;
    copy.channels = this.channels;
    return copy;
  }

  get isUnrestricted(): boolean {
    return this.commands.areAll && this.allKeys && this.allChannels;
  }

  addKeyPattern(pattern: string, reads: boolean, writes: boolean): void {
    const at = this.keyPatterns.findIndex((known) => known.pattern === pattern);
    const before = this.keyPatterns[at];
    const added = {
      pattern,
      reads: reads || before?.reads === true,
      writes: writes || before?.writes === true,
      matches: before?.matches ?? compileExactGlob(pattern),
    };
    this.keyPatterns = before === undefined ? [...this.keyPatterns, added] : this.keyPatterns.with(at, added);
  }

  /** Whether a channel may be used, or a pattern of channels. */
  mayUse(name: string, isPattern: boolean): boolean {
    const { channels } = this;
    if (this.allChannels || channels.includes(name)) return true;
    if (isPattern) return false;
    if (this.#heard?.channels !== channels) this.#heard = { channels, tests: channels.map(compileExactGlob) };
    return this.#heard.tests.some((matches) => matches(name));
  }

  /** As `ACL LIST` shows it. */
  describe(): string {
    const keys = this.allKeys ? '~*' : this.keyRules();
    const channels = this.allChannels ? '&*' : ['resetchannels', this.channelRules()].filter(Boolean).join(' ');
    return [keys, channels, this.commandRules()].filter(Boolean).join(' ');
  }

  keyRules(): string {
    if (this.allKeys) return '~*';
    return this.keyPatterns
      .map(({ pattern, reads, writes }) => (reads && writes ? `~${pattern}` : `%${reads ? 'R' : 'W'}~${pattern}`))
      .join(' ');
  }

  channelRules(): string {
    return this.allChannels ? '&*' : this.channels.map((channel) => `&${channel}`).join(' ');
  }

  commandRules(): string {
    const { changes } = this.commands;
    if (this.#described.changes !== changes) this.#described = { changes, rules: describeCommands(this.commands) };
    return this.#described.rules;
  }
}
