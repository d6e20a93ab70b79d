/**
 * Helpers for commands that make a single read or update of the key in their first argument. The `reply` callbacks may
 * throw a `CommandError`.
 */

import type { Address } from '../../cluster/ring/address.js';
import type { Update } from '../../cluster/updates/update.js';
import type { ObjectBytes } from '../../cluster/versioning/codec.js';
import { keyAt } from './arguments/key-argument.js';
import { type Call, refuse } from './command.js';
import { fail } from './command-error.js';
import { failureText, respondWith } from './errors.js';
import { runAtomically, waitFor } from './program.js';
import type { Reply } from './reply.js';
import { visibleString } from './visible-sibling.js';

type ObjectReply = (object: ObjectBytes | undefined, address: Address) => Reply;
type StringReply = (value: Buffer | undefined) => Reply;

/** Reads the key's main row and passes it to `reply`. The bytes are valid only during that call. */
export function readKey(call: Call, reply: ObjectReply): void {
  const address = keyAt(call, 1);
  call.job.keys.get(address, undefined, (_state, failure, object) =>
    respondWith(call, failure, () => reply(object, address)),
  );
}

/** Like `readKey`, for a reply that is usually far shorter than a long value. */
export function readPartOfKey(call: Call, reply: ObjectReply): void {
  const { server, job } = call;
  const address = keyAt(call, 1);
  if (server.longValues.isReadAtLeader(call.connection.clusterSession, job, address))
    readAtLeader(call, address, reply);
  else
    job.keys.get(address, undefined, (_state, failure, object) =>
      respondWith(call, failure, () => {
        const result = reply(object, address);
        server.longValues.noteRead(address, object, Buffer.isBuffer(result) ? result.length : 0);
        return result;
      }),
    );
}

/** The leader runs the command's handler. `reply` is called only if the job runs on this node after all. */
function readAtLeader(call: Call, address: Address, reply: ObjectReply): void {
  runAtomically(call, [address], function* (keys) {
    const object = yield* waitFor<ObjectBytes | undefined>((done) =>
      keys.get(address, undefined, (_state, failure, found) => done(failure, found)),
    );
    const result = reply(object, address);
    return Buffer.isBuffer(result) ? Buffer.from(result) : result;
  });
}

/**
 * Passes the key's visible string to `reply`. Set `isLookup` to false if the read is part of a write, so that it is not
 * counted as a keyspace hit or miss.
 */
export function readString(call: Call, reply: StringReply, isLookup = true): void {
  readKey(call, ofString(call, reply, isLookup));
}

/** Like `readString`, through `readPartOfKey`. */
export function readPartOfString(call: Call, reply: StringReply): void {
  readPartOfKey(call, ofString(call, reply, true));
}

function ofString({ server, job, slot }: Call, reply: StringReply, isLookup: boolean): ObjectReply {
  return (object, address) => {
    const value = visibleString(server, address, object, job.nowMs());
    if (isLookup) server.statistics.countLookup(value !== undefined);
    if (typeof value === 'string') fail(value);
    slot.readBytes = value?.length ?? 0;
    return reply(value);
  };
}

/**
 * Applies an update on the key's leader and passes the result to `reply` (see `ModifyDone`). `reword` rewrites the
 * error if the update is not applicable to the current value.
 */
export function updateKey(
  call: Call,
  change: Update,
  reply: (applied: boolean, response: Buffer | undefined) => Reply,
  reword?: (error: string) => string,
): void {
  call.job.keys.modify(keyAt(call, 1), change, undefined, (_state, failure, applied, response) => {
    if (reword && failure?.code === 'NotApplicable') refuse(call.server, call.slot, reword(failureText(failure)));
    else respondWith(call, failure, () => reply(applied, response));
  });
}

export function oneIfApplied(applied: boolean): number {
  return applied ? 1 : 0;
}

export function integerResponse(_applied: boolean, response: Buffer | undefined): number {
  return Number(response?.toString('latin1'));
}
