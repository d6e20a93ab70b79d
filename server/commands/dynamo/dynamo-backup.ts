import { BACKUP_EVENTS } from '../../migration/backups/backup-times.js';
import { keyword } from '../arguments/words.js';
import type { Call } from '../command.js';
import { fail, SYNTAX_ERROR } from '../command-error.js';
import { replyAfterBroadcast } from '../errors.js';

/** `DYNAMO BACKUP STARTED | COMPLETED | RESET` */
export function backup(call: Call): void {
  const { backupTimes, clock } = call.server;
  const word = keyword(call.args[2]);
  const event = BACKUP_EVENTS.find((each) => each.toUpperCase() === word);
  if (event === undefined && word !== 'RESET') fail(SYNTAX_ERROR);
  replyAfterBroadcast(call, event === undefined ? backupTimes.reset() : backupTimes.record(event, clock.nowMs()));
}
