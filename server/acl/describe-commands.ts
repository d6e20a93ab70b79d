import { CATEGORIES, type Category } from '../protocol/catalog/categories.js';
import type { KnownCommand } from '../protocol/catalog/known-commands.js';
import type { CommandRights } from './command-rights.js';

/**
 * The rules that give these rights, found as Redis 7.0 finds them: `+@all` or `-@all`, then the categories
 * that fit best, then single commands for the remaining differences.
 */
export function describeCommands(rights: CommandRights): string {
  const { catalogue } = rights;
  const takesAway = rights.startFromAll;
  const rebuilt = rights.copy();
  rebuilt.setAll(takesAway);
  const rules = [takesAway ? '+@all' : '-@all'];
  const left = rights.copy();
  const untried = new Set<Category>(CATEGORIES);
  for (;;) {
    const best = bestCategory(left, untried, takesAway);
    if (best === undefined) break;
    rules.push(`${takesAway ? '-' : '+'}@${best}`);
    rebuilt.setCategory(best, !takesAway);
    // What this category explains no longer counts for the others.
    left.setCategory(best, takesAway);
    untried.delete(best);
  }
  rules.push(...arrayRules(rights, rebuilt));
  for (const command of catalogue.all) rules.push(...singleRules(rights, rebuilt, command));
  return rules.join(' ');
}

/** Redis 7.0 has no arrays. So their category is only named where all its commands are alike, and some would have to be named. */
function arrayRules(wanted: CommandRights, rebuilt: CommandRights): string[] {
  const commands = wanted.catalogue.all.filter(({ categories }) => categories.has('array'));
  const isAllowed = commands.some((command) => wanted.allows(command));
  const fits = (rights: CommandRights): boolean => commands.every((command) => rights.allows(command) === isAllowed);
  if (!fits(wanted) || fits(rebuilt)) return [];
  rebuilt.setCategory('array', isAllowed);
  return [`${isAllowed ? '+' : '-'}@array`];
}

/** The category with the fewest wrong commands, if it has more right ones. */
function bestCategory(left: CommandRights, untried: ReadonlySet<Category>, takesAway: boolean): Category | undefined {
  let best: Category | undefined;
  let fewestWrong = Number.POSITIVE_INFINITY;
  let mostRight = 0;
  for (const category of untried) {
    const { allowed, denied } = countOf(left, category);
    const right = takesAway ? denied : allowed;
    const wrong = takesAway ? allowed : denied;
    if (right <= wrong || wrong > fewestWrong || (wrong === fewestWrong && right <= mostRight)) continue;
    best = category;
    fewestWrong = wrong;
    mostRight = right;
  }
  return best;
}

function countOf(rights: CommandRights, category: Category): { allowed: number; denied: number } {
  let allowed = 0;
  let denied = 0;
  for (const command of rights.catalogue.all) {
    // Commands that only we have do not count, so that a user is described as in Redis.
    if (!command.isOfRedis || !command.categories.has(category)) continue;
    if (rights.allows(command)) allowed++;
    else denied++;
  }
  return { allowed, denied };
}

function singleRules(wanted: CommandRights, rebuilt: CommandRights, command: KnownCommand): string[] {
  const rules: string[] = [];
  const isAllowed = wanted.allows(command);
  if (isAllowed !== rebuilt.allows(command)) {
    rules.push(`${isAllowed ? '+' : '-'}${command.fullName}`);
    rebuilt.set(command, isAllowed);
  }
  if (isAllowed) return rules;
  return [...rules, ...wanted.firstArgumentsOf(command).map((argument) => `+${command.fullName}|${argument}`)];
}
