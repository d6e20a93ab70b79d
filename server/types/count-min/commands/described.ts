/** The metadata of the `CMS.*` commands, which Redis's own table lacks. */
import type { DescribedCommand } from '../../../protocol/catalog/described-command.js';
import { argumentsOf } from '../../../protocol/catalog/redis-commands.js';
import { family } from '../traits.js';

export const NO_SKETCH = 'CMS: key does not exist';

interface Description extends Pick<DescribedCommand, 'name' | 'arity' | 'summary' | 'complexity'> {
  readonly access: 'read' | 'write';
  readonly speed: 'fast' | 'slow';
  /** In the notation of `redis-table.ts`. */
  readonly syntax: string;
}

export function described({
  access,
  speed,
  syntax,
  ...own
}: Description): Omit<DescribedCommand, 'run' | 'subcommands'> {
  const isRead = access === 'read';
  return {
    ...own,
    flags: [
      ...(isRead ? (['readonly'] as const) : (['write', 'denyoom'] as const)),
      ...(speed === 'fast' ? [speed] : []),
    ],
    keys: { first: 1, last: 1, step: 1, flags: isRead ? ['RO', 'access'] : ['RW', 'access', 'update'] },
    categories: [`@${access}`, `@${speed}`, '@cms'],
    since: '8.0.0',
    group: family.group,
    arguments: argumentsOf(syntax),
  };
}
