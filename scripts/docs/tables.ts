import { familyTable } from '../../server/commands/families.js';
import { commandRows } from '../../server/commands/table.js';
import { optionTable } from '../../server/config/option-table.js';
import { redisOptionTable } from '../../server/config/redis-options.js';
import { replaceSection } from './markers.js';

/** The table generators of each documentation page, keyed by the name in the table's markers. */
export const PAGES: Readonly<Record<string, Readonly<Record<string, () => string>>>> = {
  'server/docs/commands.md': { families: () => familyTable(commandRows) },
  'server/docs/options.md': { options: optionTable },
  'server/docs/coming-from-redis.md': { 'redis-options': redisOptionTable },
};

/** Returns the page text with its tables regenerated. Throws if a table's markers are missing. */
export function withTables(page: string, text: string): string {
  return Object.entries(PAGES[page] ?? {}).reduce((sum, [name, table]) => replaceSection(sum, name, table()), text);
}
