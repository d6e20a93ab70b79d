import type { CommandRow } from '../../../commands/command.js';
import { pendingCommands } from './xack-xpending.js';
import { entryCommands } from './xadd-xrange-xtrim.js';
import { idempotencyCommands } from './xcfgset-xidmprecord.js';
import { claimingCommands } from './xclaim-xautoclaim.js';
import { deletingCommands } from './xdelex-xackdel.js';
import { groupCommands } from './xgroup.js';
import { streamInfoCommands } from './xinfo.js';
import { releasingCommands } from './xnack.js';
import { readingCommands } from './xread-xreadgroup.js';

/** All stream commands. */
export const streamCommands: readonly CommandRow[] = [
  ...entryCommands,
  ...readingCommands,
  ...groupCommands,
  ...pendingCommands,
  ...claimingCommands,
  ...deletingCommands,
  ...releasingCommands,
  ...idempotencyCommands,
  ...streamInfoCommands,
];
