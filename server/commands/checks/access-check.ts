/** Checks a command against the permissions of its user. */

import { denialReason } from '../../acl/permission.js';
import type { Command } from '../../protocol/catalog/command-table.js';
import type { Call } from '../command.js';

const LOGIN_NEEDED = 'NOAUTH Authentication required.';
const REVOKED_BEFORE_EXEC =
  'NOPERM ACLs rules changed between the moment the transaction was accumulated and the EXEC call. This command is no longer allowed for the following reason: ';
const EXEC_DENIAL_REASONS = {
  command: 'no permission to execute the command or subcommand',
  key: 'no permission to touch the specified keys',
  channel: 'no permission to access one of the channels used as arguments',
} as const;

/** HOT PATH. Returns the `NOAUTH` or `NOPERM` error for the request, or undefined if it is allowed. Logs a denial. */
export function accessError({ server, connection, job, args }: Call, command: Command): string | undefined {
  const { login } = connection;
  if (login.isUnrestricted) return undefined;
  if (login.needsAuth && !command.row.flags.includes('no_auth')) return LOGIN_NEEDED;
  const denial = server.access.denial(connection, job.user, command, args);
  if (denial === undefined) return undefined;
  return job.isNested
    ? REVOKED_BEFORE_EXEC + EXEC_DENIAL_REASONS[denial.kind]
    : `NOPERM ${denialReason(job.user, command, denial)}`;
}
