/**
 * Parses the rules of `ACL SETUSER`, ACL files and `user` directives as Redis does. Strings are latin1, with one
 * character per byte.
 */
import { splitInline } from '../protocol/resp/inline-command.js';
import { hashPassword, isPasswordHash } from './password.js';
import { Selector } from './selector.js';
import type { RuleError } from './selector-rules.js';
import { applySelectorRule } from './selector-rules.js';
import type { User } from './user.js';

/** Joins the words of each parenthesized selector into a single rule. */
export function mergeSelectors(
  words: readonly string[],
): { readonly rules: string[] } | { readonly unmatchedAt: number } {
  const rules: string[] = [];
  let selectorStart = -1;
  let selector = '';
  for (const [at, word] of words.entries()) {
    if (selectorStart < 0 && word.startsWith('(') && !word.endsWith(')')) {
      selector = word;
      selectorStart = at;
    } else if (selectorStart >= 0) {
      selector += ` ${word}`;
      if (!word.endsWith(')')) continue;
      rules.push(selector);
      selectorStart = -1;
    } else {
      rules.push(word);
    }
  }
  return selectorStart < 0 ? { rules } : { unmatchedAt: selectorStart };
}

/**
 * Applies a rule to the user. Returns an error if the rule is invalid. `allChannels`: whether new selectors and reset
 * users may use all channels (`acl-pubsub-default`).
 */
export function applyUserRule(user: User, rule: string, allChannels: boolean): RuleError | undefined {
  if (rule === '') return undefined;
  switch (rule.charAt(0)) {
    case '>':
      return addPassword(user, hashPassword(Buffer.from(rule.slice(1), 'latin1')));
    case '#':
      return isPasswordHash(rule.slice(1)) ? addPassword(user, rule.slice(1)) : 'badHash';
    case '<':
      return removePassword(user, hashPassword(Buffer.from(rule.slice(1), 'latin1')));
    case '!':
      return isPasswordHash(rule.slice(1)) ? removePassword(user, rule.slice(1)) : 'badHash';
    case '(':
      return rule.endsWith(')') ? addSelector(user, rule, allChannels) : 'syntax';
    default:
      return applyWord(user, rule, allChannels);
  }
}

/** Redacts a rule for logging: a password rule is reduced to its first character. */
export function withoutPassword(rule: string): string {
  return /^[<>#!]/.test(rule) ? rule.charAt(0) : rule;
}

function applyWord(user: User, rule: string, allChannels: boolean): RuleError | undefined {
  const word = rule.toLowerCase();
  switch (word) {
    case 'on':
    case 'off':
      user.isEnabled = word === 'on';
      return undefined;
    case 'nopass':
    case 'resetpass':
      user.needsNoPassword = word === 'nopass';
      user.passwords = [];
      return undefined;
    case 'sanitize-payload':
    case 'skip-sanitize-payload':
      user.payloadCheck = word;
      return undefined;
    case 'clearselectors':
      user.selectors = [];
      return undefined;
    case 'reset':
      reset(user, allChannels);
      return undefined;
    default:
      return applySelectorRule(user.root, rule);
  }
}

function reset(user: User, allChannels: boolean): void {
  user.isEnabled = false;
  user.needsNoPassword = false;
  user.passwords = [];
  user.payloadCheck = 'sanitize-payload';
  user.root = new Selector(user.catalogue, allChannels);
  user.selectors = [];
}

function addPassword(user: User, hash: string): undefined {
  if (!user.passwords.includes(hash)) user.passwords = [...user.passwords, hash];
  user.needsNoPassword = false;
}

function removePassword(user: User, hash: string): RuleError | undefined {
  if (!user.passwords.includes(hash)) return 'noSuchPassword';
  user.passwords = user.passwords.filter((known) => known !== hash);
  return undefined;
}

/** Adds a selector written as `(rule …)`. As in Redis, unbalanced quotes yield an empty selector. */
function addSelector(user: User, text: string, allChannels: boolean): RuleError | undefined {
  const selector = new Selector(user.catalogue, allChannels);
  const inner = Buffer.from(text.slice(1, -1), 'latin1');
  for (const word of splitInline(inner, 0, inner.length) ?? []) {
    const error = applySelectorRule(selector, word.toString('latin1'));
    if (error !== undefined) return error;
  }
  user.selectors = [...user.selectors, selector];
  return undefined;
}
