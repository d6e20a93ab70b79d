import type { CommandRow } from '../../../commands/command.js';
import { fieldExpiryCommands } from './hexpire-httl.js';
import { fieldOptionCommands } from './hgetex-hsetex-hgetdel.js';
import { hashNumberCommands } from './hincrby.js';
import { randomFieldCommands } from './hrandfield.js';
import { fieldCommands } from './hset-hget-hdel.js';

/** All hash commands. */
export const hashCommands: readonly CommandRow[] = [
  ...fieldCommands,
  ...hashNumberCommands,
  ...randomFieldCommands,
  ...fieldExpiryCommands,
  ...fieldOptionCommands,
];
