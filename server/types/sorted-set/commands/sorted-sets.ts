import type { CommandRow } from '../../../commands/command.js';
import { zsetMultiPopCommands } from './bzpop-zmpop.js';
import { zaddCommands } from './zadd-zincrby-zrem.js';
import { zpopCommands } from './zpopmin-zpopmax.js';
import { randomMemberCommands } from './zrandmember.js';
import { rangeCommands } from './zrange-zcount-zremrange.js';
import { rangeStoreCommands } from './zrangestore.js';
import { memberCommands } from './zscore-zrank-zscan.js';
import { combiningCommands } from './zunion-zinter-zdiff.js';

/** All sorted set commands. */
export const sortedSetCommands: readonly CommandRow[] = [
  ...zaddCommands,
  ...memberCommands,
  ...rangeCommands,
  ...rangeStoreCommands,
  ...zpopCommands,
  ...zsetMultiPopCommands,
  ...randomMemberCommands,
  ...combiningCommands,
];
