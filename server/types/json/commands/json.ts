/** The commands of RedisJSON. */

import type { CommandRow } from '../../../commands/command.js';
import { jsonContainerCommands } from './containers.js';
import { jsonReadCommands } from './get-mget-type.js';
import { jsonMset } from './mset.js';
import { jsonScalarCommands } from './scalars.js';
import { jsonWriteCommands } from './set-merge-del.js';

export const jsonCommands: readonly CommandRow[] = [
  ...jsonWriteCommands,
  jsonMset,
  ...jsonReadCommands,
  ...jsonScalarCommands,
  ...jsonContainerCommands,
];
