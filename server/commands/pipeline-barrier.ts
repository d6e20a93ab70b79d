import { retainCall } from './blocking.js';
import { catching, type Handler } from './command.js';

/**
 * Makes a handler wait for the client's earlier commands. Used for commands that change the client's identity or
 * permissions, because earlier pipelined commands, such as a transaction, may not have started and must run with the
 * old ones.
 */
export function withBarrier(run: Handler): Handler {
  return (call) => {
    const kept = retainCall(call);
    kept.connection.requests.runExclusive(kept.slot, () => catching(run)(kept));
  };
}
