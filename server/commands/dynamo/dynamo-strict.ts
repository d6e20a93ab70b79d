/** `DYNAMO STRICT` (status of strict keyspaces) and `DYNAMO FENCE` (fencing tokens for locks). */

import { WRONG_TYPE } from '../../../cluster/updates/update-kind.js';
import { decodeObject } from '../../../cluster/versioning/codec.js';
import { foldSiblings } from '../../../cluster/versioning/folded.js';
import { COLLECTION, LARGE } from '../../../cluster/versioning/kinds.js';
import { isLive } from '../../../cluster/versioning/object.js';
import { keyAt } from '../arguments/key-argument.js';
import { keyword } from '../arguments/words.js';
import { type Call, refuse } from '../command.js';
import { fail, SYNTAX_ERROR } from '../command-error.js';
import { replyIfFailed } from '../errors.js';
import { strictFields } from '../info/info-strict.js';
import { binary, OK, respond } from '../reply.js';

export function strict({ server, slot, args }: Call): void {
  if (args.length === 2) {
    const { keyspaces, waitsFor } = server.node.strict.stats();
    const prefixes = keyspaces.map(({ prefix }) => binary(prefix));
    respond(slot, { prefixes, ...Object.fromEntries(strictFields(server)), waits_for: waitsFor });
  } else if (args.length === 3 && keyword(args[2]) === 'RESET') {
    void server.node.strict.reset().then((error) => {
      if (error !== undefined) return refuse(server, slot, `ERR ${error}`);
      respond(slot, OK);
    });
  } else {
    refuse(server, slot, SYNTAX_ERROR);
  }
}

/**
 * The fencing token is the counter of the key's last write. It only grows, because each leader issues counters above
 * any that a majority has seen.
 */
export function fence(call: Call): void {
  const { server, slot, job, args } = call;
  const address = keyAt(call, 2);
  if (!server.node.strict.covers(address)) fail('ERR the key is not in a strict keyspace');
  job.keys.get(address, Buffer.from(args[3]), (value, failure, object) => {
    if (replyIfFailed(server, slot, failure)) return;
    const nowMs = job.nowMs();
    const [held] = object === undefined ? [] : foldSiblings(decodeObject(object).siblings, nowMs);
    const exists = held !== undefined && isLive(held, nowMs);
    if (exists && (held.kind === COLLECTION || held.kind === LARGE)) return refuse(server, slot, WRONG_TYPE);
    respond(slot, exists && held.value.equals(value) ? held.dot.counter : undefined);
  });
}
