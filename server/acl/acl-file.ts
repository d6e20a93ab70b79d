import { encodingError, textLines } from '../config/text-lines.js';
import { hasSpaces, RULE_ERRORS } from './selector-rules.js';
import type { User } from './user.js';
import { applyUserRule, mergeSelectors } from './user-rules.js';

/** An ACL file to parse, with a factory for its users. */
export interface AclFileInput {
  readonly path: string;
  /** The file's contents, decoded as latin1. */
  readonly content: string;
  readonly allChannels: boolean;
  create(name: string): User;
}

const NOTHING_CHANGED = 'WARNING: ACL errors detected, no change to the previously active ACL rules was performed';

/** Parses an ACL file, with `user name rule …` on each line. Returns the users, or all errors in Redis's wording. */
export function readAclFile(input: AclFileInput): ReadonlyMap<string, User> | string {
  const unreadable = encodingError(input.content);
  if (unreadable !== undefined) return `${input.path}: ${unreadable}. ${NOTHING_CHANGED}`;
  const users = new Map<string, User>();
  let errors = '';
  for (const [at, raw] of textLines(input.content).lines.entries()) {
    const line = trim(raw);
    if (line !== '' && !line.startsWith('#')) errors += readLine(input, users, line, `${input.path}:${at + 1}`);
  }
  return errors === '' ? users : errors + NOTHING_CHANGED;
}

/** Reads one line. Returns its error, or '' if there is none. */
function readLine(input: AclFileInput, users: Map<string, User>, line: string, where: string): string {
  const [keyword, name, ...words] = line.split(' ');
  if (keyword !== 'user' || name === undefined) {
    return `${where} should start with user keyword followed by the username. `;
  }
  if (hasSpaces(name)) return `'${where}: username '${name}' contains invalid characters. `;
  if (users.has(name))
    return `WARNING: Duplicate user '${name}' found on line ${where.slice(where.lastIndexOf(':') + 1)}. `;
  const user = input.create(name);
  users.set(name, user);
  const merged = mergeSelectors(words);
  if ('unmatchedAt' in merged) return `${where}: Unmatched parenthesis in selector definition.`;
  let errors = '';
  let isSyntaxReported = false;
  for (const rule of merged.rules.map(trim)) {
    const error = applyUserRule(user, rule, input.allChannels);
    if (error === undefined) continue;
    // Report every unknown command by name, since command names are not secret. Report only the first of any other
    // errors.
    if (error === 'unknown') errors += `${where}: Error in applying operation '${rule}': ${RULE_ERRORS[error]}. `;
    else if (!isSyntaxReported) {
      errors += `${where}: ${RULE_ERRORS[error]}. `;
      isSyntaxReported = true;
    }
  }
  return errors;
}

/** Serializes users in the ACL file format. */
export function printAclFile(users: Iterable<User>): string {
  let text = '';
  for (const user of users) text += `user ${user.name} ${user.describe()}\n`;
  return text;
}

function trim(text: string): string {
  return text.replace(/^[ \t\r\n]+|[ \t\r\n]+$/g, '');
}
