/**
 * A change whose result the lead of its key has no room for. It runs as a transaction on that key: so the lead keeps the key's line until other
 * replicas have the result. If another node just ran it, the lead could begin the next change meanwhile, and one of the two would be lost.
 */

import { commandsOf, encodeAnswers } from '../changes/command.js';
import type { Coordination } from '../coordination.js';
import type { Keys } from '../keys.js';
import { bareReply, type ForwardedReply, type Modification } from './forwarded.js';

/** `keys`: of a session that has asked for nothing else. */
export function changeAsTransaction(
  { hybridClock }: Coordination,
  keys: Keys,
  { address, change }: Modification,
  done: (reply: ForwardedReply) => void,
): void {
  const requests = commandsOf(change);
  const answers: Buffer[] = [];
  let reply = bareReply(undefined);
  const run = (within: Keys, end: () => void): void => {
    if (requests === undefined) {
      within.modify(address, change, undefined, (_state, failure, applied, previous, object) => {
        reply = { failure, applied, previous, object };
        end();
      });
      return;
    }
    reply = bareReply(undefined);
    let missing = requests.length;
    for (const [at, request] of requests.entries()) {
      within.command(address, request, (failure, answer) => {
        if (answer === undefined) reply = bareReply(failure);
        else answers[at] = answer;
        if (--missing === 0) end();
      });
    }
  };
  keys.transact([{ address, reads: true }], run, (failure) => {
    if (failure !== undefined) done(bareReply(failure));
    else if (requests === undefined || reply.failure !== undefined) done(reply);
    else done({ ...reply, previous: encodeAnswers(hybridClock.last, answers) });
  });
}
