/** HOT PATH (`putPlain`). Puts of strings, as `SET` and similar commands answer them. */

import type { Failure } from '../../../cluster/failure.js';
import type { Address } from '../../../cluster/ring/address.js';
import type { Change } from '../../../cluster/updates/change.js';
import type { ObjectBytes } from '../../../cluster/version/codec.js';
import type { Written } from '../../../cluster/version/encoded.js';
import type { VersionVector } from '../../../cluster/version/object.js';
import type { ReplySlot } from '../../net/reply-line.js';
import type { Server } from '../../server.js';
import type { Call } from '../command.js';
import { refusesFailure } from '../errors.js';
import { keepsSiblings } from '../shown-sibling.js';
import { writeToken } from './context-reply.js';
import type { SetArguments } from './set-arguments.js';

export const BAD_CONTEXT = 'BADCONTEXT the context token is not of this cluster, not for this key, or was changed';
const NOTHING_SEEN: VersionVector = new Map();

/** What the reply to a write with a token needs. */
interface PendingWrite {
  readonly server: Server;
  readonly slot: ReplySlot;
  readonly address: Address;
  readonly context: VersionVector;
}

/**
 * What a put without a token replaces. Undefined: all that its coordinator has seen. In a keyspace with siblings:
 * nothing.
 */
export function contextOfPlainPut(server: Server, address: Address): VersionVector | undefined {
  return keepsSiblings(server, address) ? NOTHING_SEEN : undefined;
}

/** `SET key value` replaces what the coordinator has seen, or adds a sibling in a keyspace with siblings. */
export function putPlain({ server, slot, connection }: Call, address: Address, written: Written): void {
  const context = contextOfPlainPut(server, address);
  connection.session.put(address, context, written, { server, slot }, answerOk);
}

function answerOk({ server, slot }: { server: Server; slot: ReplySlot }, failure: Failure | undefined): void {
  if (refusesFailure(server, slot, failure)) return;
  slot.out.ok();
  slot.complete();
}

/** `SET key value …`. `context`: what the client's token has seen. */
export function setWithOptions(
  call: Call,
  address: Address,
  value: Buffer,
  { condition, get: answerPrevious, keepTtl, expiryMs }: Omit<SetArguments, 'token'>,
  context: VersionVector | undefined,
): void {
  const { server, slot, connection } = call;
  if (condition === 'always' && !answerPrevious && !keepTtl) {
    const written: Written = { tombstone: false, expiryMs, value };
    if (context === undefined) {
      putPlain(call, address, written);
      return;
    }
    const pending: PendingWrite = { server, slot, address, context };
    connection.session.put(address, context, written, pending, answerNewToken);
    return;
  }
  const change: Change = {
    kind: 'set',
    condition,
    keepExpiry: keepTtl,
    expiryMs,
    value,
    context: context ?? contextOfPlainPut(server, address),
    answersPrevious: answerPrevious,
  };
  connection.session.modify(address, change, undefined, (_state, failure, applied, previous, object) => {
    if (refusesFailure(server, slot, failure)) return;
    if (answerPrevious) server.statistics.countLookup(previous !== undefined);
    if (answerPrevious) writeBulkOrNull(slot, previous);
    else if (!applied) slot.out.nullBulk();
    else if (context !== undefined) writeToken(slot.out, server.node.tokens, address, context, object);
    else slot.out.ok();
    slot.complete();
  });
}

function answerNewToken(pending: PendingWrite, failure: Failure | undefined, object: ObjectBytes | undefined): void {
  const { server, slot, address, context } = pending;
  if (refusesFailure(server, slot, failure)) return;
  writeToken(slot.out, server.node.tokens, address, context, object);
  slot.complete();
}

export function writeBulkOrNull(slot: ReplySlot, value: Buffer | undefined): void {
  if (value === undefined) slot.out.nullBulk();
  else slot.out.bulk(value);
}
