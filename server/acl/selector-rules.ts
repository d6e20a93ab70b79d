/**
 * Parses the command, key and channel rules of `ACL SETUSER` as Redis does. Strings are latin1, with one character
 * per byte.
 */
import type { Selector } from './selector.js';

/** Rules that are a single fixed word. */
const KEYWORDS: Readonly<Record<string, (selector: Selector) => void>> = {
  allkeys: (selector) => setKeys(selector, true),
  '~*': (selector) => setKeys(selector, true),
  resetkeys: (selector) => setKeys(selector, false),
  allchannels: (selector) => setChannels(selector, true),
  '&*': (selector) => setChannels(selector, true),
  resetchannels: (selector) => setChannels(selector, false),
  allcommands: (selector) => selector.commands.setAll(true),
  '+@all': (selector) => selector.commands.setAll(true),
  nocommands: (selector) => selector.commands.setAll(false),
  '-@all': (selector) => selector.commands.setAll(false),
};

/** Applies a rule to the selector. Returns an error if the rule is invalid. */
export function applySelectorRule(selector: Selector, rule: string): RuleError | undefined {
  const word = rule.toLowerCase();
  if (Object.hasOwn(KEYWORDS, word)) {
    KEYWORDS[word]?.(selector);
    return undefined;
  }
  const isGrant = rule.startsWith('+');
  switch (rule.charAt(0)) {
    case '~':
    case '%':
      return addKeyPattern(selector, rule);
    case '&':
      return addChannel(selector, rule.slice(1));
    case '+':
    case '-':
      if (rule.charAt(1) === '@') return setCategory(selector, word.slice(2), isGrant);
      return isGrant ? grant(selector, rule.slice(1)) : setCommand(selector, rule.slice(1), false);
    default:
      return 'syntax';
  }
}

function setKeys(selector: Selector, all: boolean): void {
  selector.allKeys = all;
  selector.keyPatterns = [];
}

function setChannels(selector: Selector, all: boolean): void {
  selector.allChannels = all;
  selector.channels = [];
}

/** `~pattern` grants read and write access. `%R~`, `%W~` and `%RW~` specify the access explicitly. */
function addKeyPattern(selector: Selector, rule: string): RuleError | undefined {
  if (selector.allKeys) return 'afterAllKeys';
  const [, letters, pattern] = /^(?:~|%(r|w|rw|wr)(?:~|$))(.*)$/is.exec(rule) ?? [];
  if (pattern === undefined || hasSpaces(pattern)) return 'syntax';
  const reads = letters === undefined || /r/i.test(letters);
  const writes = letters === undefined || /w/i.test(letters);
  selector.addKeyPattern(pattern, reads, writes);
  return undefined;
}

function addChannel(selector: Selector, channel: string): RuleError | undefined {
  if (selector.allChannels) return 'afterAllChannels';
  if (hasSpaces(channel)) return 'syntax';
  if (!selector.channels.includes(channel)) selector.channels = [...selector.channels, channel];
  return undefined;
}

function setCategory(selector: Selector, name: string, allowed: boolean): RuleError | undefined {
  if (!selector.commands.catalogue.categories.has(name)) return 'unknown';
  selector.commands.setCategory(name, allowed);
  return undefined;
}

function setCommand(selector: Selector, name: string, allowed: boolean): RuleError | undefined {
  const command = selector.commands.catalogue.find(name);
  if (command === undefined) return 'unknown';
  selector.commands.set(command, allowed);
  return undefined;
}

/**
 * Allows `command`, `container|subcommand` or `command|argument`. The last form allows the command only with that first
 * argument.
 */
function grant(selector: Selector, name: string): RuleError | undefined {
  const bar = name.lastIndexOf('|');
  if (bar < 0) return setCommand(selector, name, true);
  const argument = name.slice(bar + 1);
  const command = selector.commands.catalogue.find(name.slice(0, bar));
  if (command === undefined) return 'unknown';
  if (command.container !== undefined) return 'inSubcommand';
  if (argument === '') return 'syntax';
  if (command.subcommands.size > 0) return setCommand(selector, name, true);
  selector.commands.addFirstArgument(command, argument);
  return undefined;
}

/** Whether the text contains NUL or whitespace, as defined by C's isspace. */
export function hasSpaces(text: string): boolean {
  return /[\t-\r \0]/.test(text);
}

/** Redis's error messages for invalid rules. */
export const RULE_ERRORS = {
  unknown: 'Unknown command or category name in ACL',
  syntax: 'Syntax error',
  afterAllKeys:
    "Adding a pattern after the * pattern (or the 'allkeys' flag) is not valid and does not have any effect. Try 'resetkeys' to start with an empty list of patterns",
  afterAllChannels:
    "Adding a pattern after the * pattern (or the 'allchannels' flag) is not valid and does not have any effect. Try 'resetchannels' to start with an empty list of channels",
  noSuchPassword: 'The password you are trying to remove from the user does not exist',
  badHash: 'The password hash must be exactly 64 characters and contain only lowercase hexadecimal characters',
  duplicate: 'Duplicate user found. A user can only be defined once in config files',
  inSubcommand: 'Allowing first-arg of a subcommand is not supported',
} as const;

export type RuleError = keyof typeof RULE_ERRORS;
