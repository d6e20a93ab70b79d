import type { Keys } from '../../cluster/executor/keys.js';
import { retainCall } from './blocking.js';
import { type Call, catching, type Handler } from './command.js';

/**
 * Makes a handler wait for the client's earlier commands. Used for commands that change the client's identity or
 * permissions, because earlier pipelined commands, such as a transaction, may not have started and must run with the
 * old ones.
 */
export function withBarrier(run: Handler): Handler {
  return (call) => {
    const kept = retainCall(call);
    runExclusive(kept, () => catching(run)(kept));
  };
}

/**
 * Calls `begin` once the client's earlier commands have been answered, and holds back later ones. `begin` runs with the
 * connection's current session, which may be a wrapper that sends change notifications.
 */
export function runExclusive({ connection, slot }: Call, begin: () => void): void {
  const { session } = connection;
  connection.requests.runExclusive(slot, () => withSession(connection, session, begin));
}

/**
 * Runs `begin` with `session` temporarily set on the connection, so that a deferred command resumes with its original
 * session.
 */
export function withSession(connection: Call['connection'], session: Keys, begin: () => void): void {
  const { session: current } = connection;
  connection.session = session;
  begin();
  connection.session = current;
}
