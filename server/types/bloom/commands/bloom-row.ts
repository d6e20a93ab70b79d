/** What the definitions of all `BF.*` commands share. Redis's own table lacks them. */
import type { CommandRow } from '../../../commands/command.js';
import type { KeyFunction } from '../../../datatypes/key-type.js';
import { PAGES } from '../../../datatypes/needed-elements.js';
import { argumentsOf } from '../../../protocol/catalog/redis-commands.js';

export const NOT_FOUND = 'ERR not found';

interface Description
  extends Pick<CommandRow, 'name' | 'summary' | 'isBounded'>,
    Pick<KeyFunction, 'onlyAdds' | 'wrongType'> {
  readonly arity: number;
  readonly complexity: string;
  readonly isWrite: boolean;
  readonly isFast: boolean;
  /** The arguments after the key, in the notation of `redis-table.ts`. */
  readonly syntax: string;
}

export function described({
  isWrite,
  isFast,
  syntax,
  ...own
}: Description): Omit<CommandRow, 'run'> & Omit<KeyFunction, 'type' | 'run'> {
  return {
    ...own,
    needs: PAGES,
    flags: [
      ...(isWrite ? (['write', 'denyoom'] as const) : (['readonly'] as const)),
      ...(isFast ? ['fast' as const] : []),
    ],
    keys: { first: 1, last: 1, step: 1, flags: isWrite ? ['RW', 'access', 'update'] : ['RO', 'access'] },
    categories: [isWrite ? '@write' : '@read', isFast ? '@fast' : '@slow', '@bloom'],
    since: '8.0.0',
    group: 'bf',
    arguments: argumentsOf(`key:key ${syntax}`),
  };
}
