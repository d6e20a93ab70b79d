import type { CommandRow } from '../../commands/command.js';
import { createAndList } from './create-list.js';
import { dropIndex } from './dropindex.js';

/** All `FT.*` commands. */
export const searchCommands: readonly CommandRow[] = [...createAndList, dropIndex];
