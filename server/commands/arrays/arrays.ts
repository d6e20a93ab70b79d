import type { CommandRow } from '../command.js';
import { arrayAggregateCommands } from './aggregate.js';
import { arrayCursorCommands } from './cursor.js';
import { arrayElementCommands } from './elements.js';
import { arrayGrepCommands } from './grep.js';
import { arrayInfoCommands } from './slices.js';

/** All commands on arrays. */
export const arrayCommands: readonly CommandRow[] = [
  ...arrayElementCommands,
  ...arrayCursorCommands,
  ...arrayGrepCommands,
  ...arrayAggregateCommands,
  ...arrayInfoCommands,
];
