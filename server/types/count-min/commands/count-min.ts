import type { CommandRow } from '../../../commands/command.js';
import { countingCommands } from './incrby-query.js';
import { sizeCommands } from './init-info.js';
import { mergeCommand } from './merge.js';

/** All `CMS.*` commands. */
export const countMinCommands: readonly CommandRow[] = [...sizeCommands, ...countingCommands, mergeCommand];
