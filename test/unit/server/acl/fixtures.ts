import { User } from '../../../../server/acl/user.js';
import { applyUserRule, mergeSelectors } from '../../../../server/acl/user-rules.js';
import { commandRows } from '../../../../server/commands/table.js';
import { CommandTable } from '../../../../server/protocol/catalog/command-table.js';
import { CommandCatalogue } from '../../../../server/protocol/catalog/known-commands.js';

export const commands = new CommandTable(commandRows);
export const catalogue = new CommandCatalogue(commands);

/** Creates a user from ACL rules. Throws if a rule is invalid. */
export function userOf(...words: readonly string[]): User {
  const user = new User('u', catalogue, false);
  const merged = mergeSelectors(words);
  if ('unmatchedAt' in merged) throw new Error(`unmatched bracket at ${merged.unmatchedAt}`);
  for (const rule of merged.rules) {
    const error = applyUserRule(user, rule, false);
    if (error !== undefined) throw new Error(`${rule}: ${error}`);
  }
  return user;
}
