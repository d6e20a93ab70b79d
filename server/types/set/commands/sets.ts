import type { CommandRow } from '../../../commands/command.js';
import { memberCommands } from './sadd-srem-smembers.js';
import { combinationCommands } from './sinter-sunion-sdiff.js';
import { setMoveCommands } from './smove.js';
import { setRandomCommands } from './spop-srandmember.js';

/** All set commands. */
export const setCommands: readonly CommandRow[] = [
  ...memberCommands,
  ...setRandomCommands,
  ...setMoveCommands,
  ...combinationCommands,
];
