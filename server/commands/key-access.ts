/** Helpers that read and write entire keys, for multi-step commands (see `program.ts`). */

import { bytesOfText } from '../../cluster/bytes/short-bytes.js';
import type { DataType } from '../../cluster/collections/data-type.js';
import { TOO_MANY } from '../../cluster/collections/row-reader.js';
import type { Keys } from '../../cluster/executor/keys.js';
import type { Failure } from '../../cluster/failure.js';
import type { ReadDone } from '../../cluster/quorum/get.js';
import type { Address } from '../../cluster/ring/address.js';
import type { Update } from '../../cluster/updates/update.js';
import { WRONG_TYPE } from '../../cluster/updates/update-kind.js';
import type { ObjectBytes } from '../../cluster/versioning/codec.js';
import type { VersionVector } from '../../cluster/versioning/object.js';
import { type Expiring, NO_EXPIRY } from '../../cluster/versioning/ttl.js';
import { ALL_ELEMENTS, encodeRequest } from '../datatypes/key-function.js';
import { KEYS_PER_BATCH, LOCKED_KEYS_PER_BATCH } from '../net/connection/limits.js';
import { fail } from './command-error.js';
import { errorOf } from './errors.js';
import { isErrorReply, send } from './function-call.js';
import { type CompleteKey, decodeAs, type MergedKey, mergedKey, missingKey } from './merged-key.js';
import { type Steps, waitFor } from './program.js';
import type { Server } from './server.js';

export const DELETE: Update = { kind: 'delete', context: undefined };

/**
 * Maximum size of a collection read in a transaction, which must not block the node long enough for peers to consider
 * it down.
 */
const LOCKED_READ_BYTES_MAX = 16 * 1024 * 1024;
const TOO_LARGE: Failure = {
  code: 'Refused',
  reason: `a collection is longer than ${LOCKED_READ_BYTES_MAX} bytes, too long to be read in one step`,
};

/**
 * Reads the key's main row, which excludes the elements of a large collection. The bytes are valid until the program
 * yields.
 */
export function readRow(keys: Keys, address: Address): Steps<ObjectBytes | undefined> {
  return waitFor((done) => keys.get(address, undefined, (_state, failure, object) => done(failure, object)));
}

/**
 * Reads many rows in batches. `visit` returns whether to continue. It must not throw or keep the object after it
 * returns.
 */
export function* readRows(
  keys: Keys,
  addresses: readonly Address[],
  visit: (index: number, object: ObjectBytes | undefined) => boolean,
): Steps<void> {
  let continues = true;
  // A transaction is retried with any keys it had not locked, so one run should discover all that a script can pass.
  const size = keys.missing === undefined ? KEYS_PER_BATCH : LOCKED_KEYS_PER_BATCH;
  for (let from = 0; from < addresses.length && continues; from += size) {
    const batch = addresses.slice(from, from + size);
    yield* waitFor((done) => {
      let pending = batch.length;
      let failed: Failure | undefined;
      const arrived: ReadDone<number> = (index, failure, object) => {
        failed ??= failure;
        if (failure === undefined) continues = visit(index, object) && continues;
        if (--pending === 0) done(failed);
      };
      for (const [at, address] of batch.entries()) keys.get(address, from + at, arrived);
    });
    yield;
  }
}

/** See `Keys.put` for `context`. */
export function putString(
  keys: Keys,
  address: Address,
  context: VersionVector | undefined,
  value: Buffer,
  { expiryMs, ttlMs }: Expiring = NO_EXPIRY,
): Steps<void> {
  const written = { tombstone: false, expiryMs, ttlMs, value };
  return waitFor((done) => keys.put(address, context, written, undefined, (_state, failure) => done(failure)));
}

/** Returns whether the update took effect. */
export function update(keys: Keys, address: Address, change: Update): Steps<boolean> {
  return waitFor((done) =>
    keys.modify(address, change, undefined, (_state, failure, applied) => done(failure, applied)),
  );
}

/**
 * Reads a collection, which must have one of `types`. In a transaction this returns the live value, which the caller
 * must not modify, or use after writing to the key. See `Keys.openKey` for `names`.
 */
export function* readCollection<T>(
  server: Server,
  keys: Keys,
  address: Address,
  types: readonly DataType<T>[],
  names?: readonly string[],
): Steps<T> {
  const live = keys.openKey(address, names)?.live;
  if (live !== undefined) return types.some((type) => type === live.type) ? (live.value as T) : fail(WRONG_TYPE);
  const key = yield* readComplete(server, keys, address);
  for (const type of types) {
    const collection = decodeAs(key, type);
    if (collection !== undefined) return collection;
  }
  return fail(WRONG_TYPE);
}

/** Like `readRow`, with the siblings merged. */
export function* readMerged(server: Server, keys: Keys, address: Address): Steps<MergedKey> {
  return mergedKey(server, address, yield* readRow(keys, address), keys.nowMs());
}

/** Returns a copy of the key, with all elements even if it is a large collection. */
export function* readComplete(server: Server, keys: Keys, address: Address): Steps<CompleteKey> {
  const object = yield* readRow(keys, address);
  const key = mergedKey(server, address, object && Buffer.from(object), keys.nowMs());
  if (!key.isLarge) return key;
  const elements = yield* readElements(keys, address);
  return elements === undefined ? missingKey(server, address, keys.nowMs()) : key.withElements(elements);
}

/**
 * Returns the leader's response to `ALL_ELEMENTS`, or undefined if the large collection no longer exists. It must
 * directly follow the read of the header.
 */
export function* readElements(
  keys: Keys,
  address: Address,
  form?: 'dump' | `dump-${number}`,
): Steps<Buffer | undefined> {
  const isLocked = keys.missing !== undefined;
  const words = [
    ALL_ELEMENTS,
    `${isLocked ? LOCKED_READ_BYTES_MAX : Number.POSITIVE_INFINITY}`,
    ...(form ? [form] : []),
  ];
  const response = yield* inspect(keys, address, words.map(bytesOfText));
  if (isErrorReply(response)) throw errorOf(TOO_MANY);
  if (response.length > 0) return response;
  if (keys.openKey(address, []) !== undefined) throw errorOf(TOO_LARGE);
  // The key or all of its elements have expired, or it is not locked and was deleted after its header was read.
  return undefined;
}

/** Sends a request about a whole large collection to its leader. It must directly follow the read of the header. */
export function inspect(keys: Keys, address: Address, words: readonly Buffer[], isShared = true): Steps<Buffer> {
  return waitFor((done) => send(keys, address, encodeRequest(words, 2), { isContinuation: true, isShared }, done));
}
