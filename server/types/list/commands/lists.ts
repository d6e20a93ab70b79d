import type { CommandRow } from '../../../commands/command.js';
import { listMultiPopCommands } from './blpop-lmpop.js';
import { listMoveCommands } from './lmove.js';
import { pushAndPopCommands } from './lpush-lpop.js';
import { indexCommands } from './lrange-lset-lrem.js';

/** All list commands. */
export const listCommands: readonly CommandRow[] = [
  ...indexCommands,
  ...pushAndPopCommands,
  ...listMoveCommands,
  ...listMultiPopCommands,
];
