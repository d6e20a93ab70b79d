/** Commands that are one read or one update of the key in their first argument. `reply` may throw a `CommandError`. */

import type { Address } from '../../cluster/ring/address.js';
import type { Change } from '../../cluster/updates/change.js';
import type { ObjectBytes } from '../../cluster/versioning/codec.js';
import { keyAt } from './arguments/key-argument.js';
import { type Call, refuse } from './command.js';
import { fail } from './command-error.js';
import { failureText, respondWith } from './errors.js';
import type { Reply } from './reply.js';
import { shownString } from './shown-sibling.js';

/** `reply` gets the key's own row, and may use it only during the call. */
export function readKey(call: Call, reply: (object: ObjectBytes | undefined, address: Address) => Reply): void {
  const address = keyAt(call, 1);
  call.connection.session.get(address, undefined, (_state, failure, object) =>
    respondWith(call, failure, () => reply(object, address)),
  );
}

/** `reply` gets the string that a plain read shows. With `isLookup` false the read is part of a write, and counts as no hit or miss. */
export function readString(call: Call, reply: (value: Buffer | undefined) => Reply, isLookup = true): void {
  const { server, slot } = call;
  readKey(call, (object, address) => {
    const value = shownString(server, address, object);
    if (isLookup) server.statistics.countLookup(value !== undefined);
    if (typeof value === 'string') fail(value);
    slot.readBytes = value?.length ?? 0;
    return reply(value);
  });
}

/** Applies an update at the key's leader. `reply` gets its result, as in `ModifyDone`. `reword` adapts the error if the value rejects the update. */
export function updateKey(
  call: Call,
  change: Change,
  reply: (applied: boolean, answer: Buffer | undefined) => Reply,
  reword?: (error: string) => string,
): void {
  call.connection.session.modify(keyAt(call, 1), change, undefined, (_state, failure, applied, answer) => {
    if (reword && failure?.code === 'NotApplicable') refuse(call.server, call.slot, reword(failureText(failure)));
    else respondWith(call, failure, () => reply(applied, answer));
  });
}

export function oneIfApplied(applied: boolean): number {
  return applied ? 1 : 0;
}

export function integerAnswer(_applied: boolean, answer: Buffer | undefined): number {
  return Number(answer?.toString('latin1'));
}
