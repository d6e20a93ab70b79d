import { compileBytesGlob, compileExactGlob } from '../../cluster/bytes/glob.js';
import type { CommandCatalogue } from '../protocol/catalog/known-commands.js';
import { CommandPermissions } from './command-permissions.js';

/** A key pattern and the access it grants. */
export interface KeyPattern {
  /** A latin1 string, with one character per byte. */
  readonly pattern: string;
  readonly reads: boolean;
  readonly writes: boolean;
  readonly matches: (key: Buffer) => boolean;
}

/** An ACL selector: a set of allowed commands, keys and channels. Each user has a root selector and may have more. */
export class Selector {
  readonly commands: CommandPermissions;
  allKeys = false;
  keyPatterns: readonly KeyPattern[] = [];
  channels: readonly string[] = [];
  /** Cached glob matchers, with the `channels` array they were compiled from. */
  #channelMatchers:
    | { readonly channels: readonly string[]; readonly tests: readonly ((channel: string) => boolean)[] }
    | undefined;

  constructor(
    catalogue: CommandCatalogue,
    public allChannels: boolean,
    commands = new CommandPermissions(catalogue),
  ) {
    this.commands = commands;
  }

  /** Returns an independent copy. */
  copy(): Selector {
    const copy = new Selector(this.commands.catalogue, this.allChannels, this.commands.copy());
    copy.allKeys = this.allKeys;
    copy.keyPatterns = this.keyPatterns;
    copy.channels = this.channels;
    return copy;
  }

  get isUnrestricted(): boolean {
    return this.commands.allowsAll && this.allKeys && this.allChannels;
  }

  addKeyPattern(pattern: string, reads: boolean, writes: boolean): void {
    const at = this.keyPatterns.findIndex((known) => known.pattern === pattern);
    const before = this.keyPatterns[at];
    const added = {
      pattern,
      reads: reads || before?.reads === true,
      writes: writes || before?.writes === true,
      matches: before?.matches ?? compileBytesGlob(pattern),
    };
    this.keyPatterns = before === undefined ? [...this.keyPatterns, added] : this.keyPatterns.with(at, added);
  }

  /** Whether the selector allows a channel or channel pattern. A pattern must equal a rule literally. */
  mayUseChannel(name: string, isPattern: boolean): boolean {
    const { channels } = this;
    if (this.allChannels || channels.includes(name)) return true;
    if (isPattern) return false;
    if (this.#channelMatchers?.channels !== channels)
      this.#channelMatchers = { channels, tests: channels.map(compileExactGlob) };
    return this.#channelMatchers.tests.some((matches) => matches(name));
  }

  /** Returns the rules in `ACL LIST` format. */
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
    return this.commands.describe();
  }
}
