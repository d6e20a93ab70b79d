/** HOT PATH (`putPlain`). String writes and their replies, shared by `SET` and its variants. */

import type { Failure } from '../../../cluster/failure.js';
import type { Address } from '../../../cluster/ring/address.js';
import type { SetUpdate } from '../../../cluster/updates/set.js';
import type { Update } from '../../../cluster/updates/update.js';
import type { Written } from '../../../cluster/versioning/codec.js';
import { decodeObject, type ObjectBytes } from '../../../cluster/versioning/codec.js';
import { contextAfterPut, type VersionVector } from '../../../cluster/versioning/object.js';
import { type Expiring, NO_EXPIRY } from '../../../cluster/versioning/ttl.js';
import type { ReplySlot } from '../../net/connection/reply-queue.js';
import { beginOwnWrite } from '../../notifications/tracking/own-write.js';
import type { Call } from '../command.js';
import { fail } from '../command-error.js';
import { replyIfFailed, respondWith } from '../errors.js';
import { OK, respond } from '../reply.js';
import type { Server } from '../server.js';
import { keepsSiblings } from '../visible-sibling.js';
import type { SetArguments } from './set-arguments.js';

const BAD_CONTEXT = 'BADCONTEXT the context token is from another cluster, is for another key, or was modified';
export const EMPTY_CONTEXT: VersionVector = new Map();

/**
 * Returns the context for a put without a token. In a keyspace with siblings it is empty, so the put supersedes
 * nothing. Otherwise it is undefined, which supersedes all versions the coordinator has seen.
 */
export function contextOfPlainPut(server: Server, address: Address): VersionVector | undefined {
  return keepsSiblings(server, address) ? EMPTY_CONTEXT : undefined;
}

/**
 * A plain `SET key value` supersedes the versions that the coordinator has seen, or adds a sibling if the keyspace has
 * `reconcile=siblings`.
 */
export function putPlain(call: Call, address: Address, written: Written): void {
  const { server, slot, job } = call;
  const context = contextOfPlainPut(server, address);
  job.keys.put(address, context, written, { server, slot, ended: ownWriteOf(call, address, written) }, replyOk);
}

interface PendingPut {
  readonly server: Server;
  readonly slot: ReplySlot;
  readonly ended: ReturnType<typeof ownWriteOf>;
}

/** Returns undefined unless the client has `NOLOOP`. The versions of a transaction are not final before it commits. */
function ownWriteOf({ server, connection, job }: Call, { key }: Address, written: Pick<Written, 'value' | 'expiryMs'>) {
  const { tracker } = connection;
  if (tracker?.options.isNoLoop !== true || job.isNested) return undefined;
  return beginOwnWrite(server.node.tracking, tracker, key, written);
}

function replyOk({ server, slot, ended }: PendingPut, failure: Failure | undefined, object?: ObjectBytes): void {
  ended?.(failure === undefined ? object : undefined);
  if (replyIfFailed(server, slot, failure)) return;
  slot.out.ok();
  slot.complete();
}

/** `SET` with options. `context` is the version vector from the client's token, if any. */
export function setWithOptions(
  call: Call,
  address: Address,
  value: Buffer,
  { condition, get: returnsPrevious, keepTtl, expiry: { expiryMs, ttlMs } }: Omit<SetArguments, 'token'>,
  context: VersionVector | undefined,
): void {
  const { server, slot, job } = call;
  if (condition === 'always' && !returnsPrevious && !keepTtl) {
    const written: Written = { tombstone: false, expiryMs, ttlMs, value };
    if (context === undefined) putPlain(call, address, written);
    else {
      job.keys.put(address, context, written, undefined, (_state, failure, object) =>
        respondWith(call, failure, () => tokenAfter(server, address, context, object)),
      );
    }
    return;
  }
  const change: Update = {
    kind: 'set',
    condition,
    keepExpiry: keepTtl,
    expiryMs,
    ttlMs,
    value,
    context: context ?? contextOfPlainPut(server, address),
    returnsPrevious,
  };
  const ended = ownWriteOf(call, address, { value, expiryMs });
  job.keys.modify(address, change, undefined, (_state, failure, applied, previous, object) => {
    ended?.(failure === undefined && applied ? object : undefined);
    if (replyIfFailed(server, slot, failure)) return;
    if (returnsPrevious) server.statistics.countLookup(previous !== undefined);
    if (returnsPrevious) respond(slot, previous);
    else if (!applied) respond(slot, undefined);
    else respond(slot, context === undefined ? OK : tokenAfter(server, address, context, object));
  });
}

/** Issues the context token to return after a write that used `context` and produced `object`. */
function tokenAfter({ node }: Server, address: Address, context: VersionVector, object?: ObjectBytes): string {
  return node.tokens.issue(address, object === undefined ? context : contextAfterPut(context, decodeObject(object)));
}

/** Decodes a context token to its version vector, or fails with `BADCONTEXT`. */
export function contextOfToken({ node }: Server, address: Address, token: Buffer): VersionVector {
  return node.tokens.open(address, token) ?? fail(BAD_CONTEXT);
}

/** The update that writes a string only if the key is missing. */
export function setIfAbsent(
  server: Server,
  address: Address,
  value: Buffer,
  { expiryMs, ttlMs }: Expiring = NO_EXPIRY,
): SetUpdate {
  const context = contextOfPlainPut(server, address);
  return {
    kind: 'set',
    condition: 'absent',
    keepExpiry: false,
    expiryMs,
    ttlMs,
    value,
    context,
    returnsPrevious: false,
  };
}
