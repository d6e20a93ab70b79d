import type { Keys } from '../../cluster/executor/keys.js';
import { keptCall } from './blocking.js';
import { type Call, catching, type Handler } from './command.js';

/**
 * For commands that change who the client is or what it may do. Those before them, such as a transaction, may not have begun yet, and run as
 * before.
 */
export function behindOthers(run: Handler): Handler {
  return (call) => {
    const kept = keptCall(call);
    beginAlone(kept, () => catching(run)(kept));
  };
}

/**
 * Calls `begin` when all earlier commands of the client are answered, and later ones wait. It asks by the session that the connection has now, which
 * may tell others of what it changes.
 */
export function beginAlone({ connection, slot }: Call, begin: () => void): void {
  const { session } = connection;
  connection.requests.runAlone(slot, () => askingBy(connection, session, begin));
}

/** Runs `begin` with that session: a command that has waited goes on with the one that it began with. */
export function askingBy(connection: Call['connection'], session: Keys, begin: () => void): void {
  const { session: now } = connection;
  connection.session = session;
  begin();
  connection.session = now;
}
