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
import type { Reply } from './reply.js';
import { visibleString } from './visible-sibling.js';

/** Reads the key's main row and passes it to `reply`. The bytes are valid only during that call. */
export function readKey(call: Call, reply: (object: ObjectBytes | undefined, address: Address) => Reply): void {
  const address = keyAt(call, 1);
  call.job.keys.get(address, undefined, (_state, failure, object) =>
    respondWith(call, failure, () => reply(object, address)),
  );
}

/**
 * Passes the key's visible string to `reply`. Set `isLookup` to false if the read is part of a write, so that it is not
 * counted as a keyspace hit or miss.
 */
export function readString(call: Call, reply: (value: Buffer | undefined) => Reply, isLookup = true): void {
  const { server, job, slot } = call;
  readKey(call, (object, address) => {
    const value = visibleString(server, address, object, job.nowMs());
    if (isLookup) server.statistics.countLookup(value !== undefined);
    if (typeof value === 'string') fail(value);
    slot.readBytes = value?.length ?? 0;
    return reply(value);
  });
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
