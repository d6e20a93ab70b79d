import type { CommandRow } from '../../../commands/command.js';
import { itemCommands } from './add-exists.js';
import { infoCommands } from './info-card.js';
import { chunkCommands } from './scandump-loadchunk.js';

export const bloomCommands: readonly CommandRow[] = [...itemCommands, ...infoCommands, ...chunkCommands];
