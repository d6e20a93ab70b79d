import { failureText } from '../commands/errors.js';
import type { Server } from '../commands/server.js';

/** Handles SIGHUP: reloads the TLS files and the ACL file, and logs the result. */
export function reloadFiles(server: Server): void {
  const { config, log, security } = server;
  if (security.isUsed) security.reload('SIGHUP');
  if (config.aclfile !== '') void reloadUsers(server);
  else if (!security.isUsed) log.info({}, 'SIGHUP is ignored: without TLS or an ACL file there is nothing to reload');
}

async function reloadUsers({ access, log }: Server): Promise<void> {
  // A signal that is meant for certificates must not undo changes made with `ACL SETUSER`.
  if (!access.users.hasFileChanged()) return log.info({}, 'SIGHUP: the ACL file is unchanged');
  const outcome = await access.reload();
  if (outcome === undefined) log.info({}, 'SIGHUP: the ACL file is reloaded');
  else if (typeof outcome === 'string')
    // The parser's message can quote a password from the file.
    log.error(
      {},
      'SIGHUP: the ACL file is unreadable or invalid, so the users are unchanged; ACL LOAD shows the error',
    );
  else log.error({ reason: failureText(outcome) }, 'SIGHUP: the users of the ACL file could not be replicated');
}
