import type { CommandRow } from '../../commands/command.js';
import { createAndList } from './create-list.js';
import { dropIndex } from './dropindex.js';
import { infoCommand } from './info.js';
import { searchCommand } from './search.js';

/** All `FT.*` commands. */
export const searchCommands: readonly CommandRow[] = [...createAndList, dropIndex, searchCommand, infoCommand];
