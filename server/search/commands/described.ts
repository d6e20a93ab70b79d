/** The metadata of the `FT.*` commands, which Redis's own table lacks. */

import type { CommandRow } from '../../commands/command.js';
import { argumentsOf } from '../../protocol/catalog/redis-commands.js';

interface Description extends Required<Pick<CommandRow, 'name' | 'arity' | 'summary' | 'complexity' | 'run'>> {
  readonly access: 'read' | 'create' | 'drop';
  /** In the notation of `redis-table.ts`. */
  readonly syntax?: string;
}

const ACCESS = {
  read: { flags: ['readonly'], categories: ['@read', '@slow'] },
  create: { flags: ['write', 'denyoom'], categories: ['@write', '@slow'] },
  drop: { flags: ['write'], categories: ['@write', '@slow', '@dangerous'] },
} as const;

/** Transactions and scripts lock the keys that they use, which a search cannot name. */
export function described({ access, syntax, ...own }: Description): CommandRow {
  const { flags, categories } = ACCESS[access];
  return {
    ...own,
    flags: [...flags, 'noscript', 'no_multi'],
    categories: [...categories, '@search'],
    since: '8.0.0',
    group: 'search',
    ...(syntax !== undefined && { arguments: argumentsOf(syntax) }),
  };
}
