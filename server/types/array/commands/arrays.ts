import type { CommandRow } from '../../../commands/command.js';
import { arrayGrepCommands } from './argrep.js';
import { arrayInfoCommands } from './arinfo.js';
import { arrayCursorCommands } from './arinsert-arring.js';
import { arrayAggregateCommands } from './arop.js';
import { arrayElementCommands } from './arset-arget-ardel.js';

/** All array commands. */
export const arrayCommands: readonly CommandRow[] = [
  ...arrayElementCommands,
  ...arrayCursorCommands,
  ...arrayGrepCommands,
  ...arrayAggregateCommands,
  ...arrayInfoCommands,
];
