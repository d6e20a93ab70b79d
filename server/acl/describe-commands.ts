import { CATEGORIES, type Category } from '../protocol/catalog/categories.js';
import type { KnownCommand } from '../protocol/catalog/known-commands.js';
import type { CommandPermissions } from './command-permissions.js';

/**
 * Converts permissions back to ACL rules with the algorithm of Redis 7.0: `+@all` or `-@all`, then the best-fitting
 * categories, then single commands for the remaining differences.
 */
export function describeCommands(permissions: CommandPermissions): string {
  const { catalogue } = permissions;
  const isSubtractive = permissions.startFromAll;
  const rebuilt = permissions.copy();
  rebuilt.setAll(isSubtractive);
  const rules = [isSubtractive ? '+@all' : '-@all'];
  const remaining = permissions.copy();
  const untried = new Set<Category>(CATEGORIES);
  for (;;) {
    const best = bestCategory(remaining, untried, isSubtractive);
    if (best === undefined) break;
    rules.push(`${isSubtractive ? '-' : '+'}@${best}`);
    rebuilt.setCategory(best, !isSubtractive);
    // Commands covered by this category no longer count towards other categories.
    remaining.setCategory(best, isSubtractive);
    untried.delete(best);
  }
  rules.push(...arrayRules(permissions, rebuilt));
  for (const command of catalogue.all) rules.push(...singleRules(permissions, rebuilt, command));
  return rules.join(' ');
}

/**
 * Redis 7.0 has no `@array` category. Emit it only if all array commands have the same permission and some would
 * otherwise need individual rules.
 */
function arrayRules(wanted: CommandPermissions, rebuilt: CommandPermissions): string[] {
  const commands = wanted.catalogue.all.filter(({ categories }) => categories.has('array'));
  const isAllowed = commands.some((command) => wanted.allows(command));
  const fits = (permissions: CommandPermissions): boolean =>
    commands.every((command) => permissions.allows(command) === isAllowed);
  if (!fits(wanted) || fits(rebuilt)) return [];
  rebuilt.setCategory('array', isAllowed);
  return [`${isAllowed ? '+' : '-'}@array`];
}

/**
 * Returns the category whose rule would set the fewest commands wrongly, among those that set most of their commands
 * correctly.
 */
function bestCategory(
  remaining: CommandPermissions,
  untried: ReadonlySet<Category>,
  isSubtractive: boolean,
): Category | undefined {
  let best: Category | undefined;
  let fewestWrong = Number.POSITIVE_INFINITY;
  let mostRight = 0;
  for (const category of untried) {
    const { allowed, denied } = countOf(remaining, category);
    const right = isSubtractive ? denied : allowed;
    const wrong = isSubtractive ? allowed : denied;
    if (right <= wrong || wrong > fewestWrong || (wrong === fewestWrong && right <= mostRight)) continue;
    best = category;
    fewestWrong = wrong;
    mostRight = right;
  }
  return best;
}

function countOf(permissions: CommandPermissions, category: Category): { allowed: number; denied: number } {
  let allowed = 0;
  let denied = 0;
  for (const command of permissions.catalogue.all) {
    // Ignore commands that Redis lacks, so that the description matches Redis's.
    if (!command.isInRedis || !command.categories.has(category)) continue;
    if (permissions.allows(command)) allowed++;
    else denied++;
  }
  return { allowed, denied };
}

function singleRules(wanted: CommandPermissions, rebuilt: CommandPermissions, command: KnownCommand): string[] {
  const rules: string[] = [];
  const isAllowed = wanted.allows(command);
  if (isAllowed !== rebuilt.allows(command)) {
    rules.push(`${isAllowed ? '+' : '-'}${command.fullName}`);
    rebuilt.set(command, isAllowed);
  }
  if (isAllowed) return rules;
  return [...rules, ...wanted.firstArgumentsOf(command).map((argument) => `+${command.fullName}|${argument}`)];
}
