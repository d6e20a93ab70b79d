/** Reads and writes of whole keys, for programs. */

import { bytesOfText } from '../../cluster/bytes/short-bytes.js';
import type { DataType } from '../../cluster/collections/data-type.js';
import { ElementLog, NO_DOTS } from '../../cluster/collections/element-log.js';
import { keyHeld } from '../../cluster/collections/key-held.js';
import { TOO_MANY } from '../../cluster/collections/row-loader.js';
import type { Keys } from '../../cluster/executor/keys.js';
import type { Failure } from '../../cluster/failure.js';
import type { ReadDone } from '../../cluster/quorum/get.js';
import type { Address } from '../../cluster/ring/address.js';
import type { Change } from '../../cluster/updates/change.js';
import { WRONG_TYPE } from '../../cluster/updates/held.js';
import { decodeObject, encodeObject, type ObjectBytes } from '../../cluster/versioning/codec.js';
import { newestKind } from '../../cluster/versioning/encoded.js';
import { COLLECTION, LARGE } from '../../cluster/versioning/kinds.js';
import type { VersionVector } from '../../cluster/versioning/object.js';
import { ALL_ELEMENTS, encodeRequest } from '../datatypes/key-function.js';
import { KEYS_A_BATCH } from '../net/admission/limits.js';
import { fail } from './command-error.js';
import { errorOf } from './errors.js';
import { isErrorReply, send } from './function-call.js';
import { type Steps, waitFor } from './program.js';
import type { Server } from './server.js';

export const DELETE: Change = { kind: 'delete', context: undefined };

/** A transaction must not block its node until peers consider it down. */
const STEP_BYTES_MAX = 16 * 1024 * 1024;
const TOO_LONG: Failure = {
  code: 'Refused',
  reason: `a collection is longer than ${STEP_BYTES_MAX} bytes, too long to be read in one step`,
};

/** The key's own row, without the elements of a large collection. It is valid until the program yields. */
export function readRow(keys: Keys, address: Address): Steps<ObjectBytes | undefined> {
  return waitFor((done) => keys.get(address, undefined, (_state, failure, object) => done(failure, object)));
}

/** Reads many rows in batches. `visit` must not throw. It may use the object only during the call, and returns whether to go on. */
export function* readRows(
  keys: Keys,
  addresses: readonly Address[],
  visit: (index: number, object: ObjectBytes | undefined) => boolean,
): Steps<void> {
  let goesOn = true;
  // A transaction runs again with the keys that it has missed, so it should learn of all in one run.
  const size = keys.missing === undefined ? KEYS_A_BATCH : addresses.length;
  for (let from = 0; from < addresses.length && goesOn; from += size) {
    const batch = addresses.slice(from, from + size);
    yield* waitFor((done) => {
      let pending = batch.length;
      let failed: Failure | undefined;
      const arrived: ReadDone<number> = (index, failure, object) => {
        failed ??= failure;
        if (failure === undefined) goesOn = visit(index, object) && goesOn;
        if (--pending === 0) done(failed);
      };
      for (const [at, address] of batch.entries()) keys.get(address, from + at, arrived);
    });
    yield;
  }
}

/** `context`: as for `Keys.put`. */
export function putString(
  keys: Keys,
  address: Address,
  context: VersionVector | undefined,
  value: Buffer,
  expiryMs = 0,
): Steps<void> {
  const written = { tombstone: false, expiryMs, value };
  return waitFor((done) => keys.put(address, context, written, undefined, (_state, failure) => done(failure)));
}

/** Returns whether the update took effect. */
export function update(keys: Keys, address: Address, change: Change): Steps<boolean> {
  return waitFor((done) =>
    keys.modify(address, change, undefined, (_state, failure, applied) => done(failure, applied)),
  );
}

/** Decodes an object for reading. Undefined: it is of another type. */
export function opened<T>(
  server: Server,
  address: Address,
  object: ObjectBytes | undefined,
  type: DataType<T>,
): T | undefined {
  return type.open(keyHeld(server.node, address, object ?? null, server.clock.nowMs()), new ElementLog(NO_DOTS));
}

/**
 * The collection under a key, which must have one of `types`. In a transaction this is the live value: the caller must not change it, nor use it
 * after a write to the key. `names`: as for `Keys.openKey`.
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
  const object = yield* readWhole(keys, address);
  for (const type of types) {
    const collection = opened(server, address, object, type);
    if (collection !== undefined) return collection;
  }
  return fail(WRONG_TYPE);
}

/** A copy of the key's object. A large collection comes with all its elements, as if it had one row. */
export function* readWhole(keys: Keys, address: Address): Steps<ObjectBytes | undefined> {
  const { object, answer: value } = yield* readLarge(keys, address);
  if (object === undefined || value === undefined) return object && Buffer.from(object);
  const { clock, siblings } = decodeObject(object);
  return encodeObject({ clock, siblings: [{ ...siblings[0], kind: COLLECTION, value }] });
}

/** As `readRow`. For a large collection it adds the leader's answer to `ALL_ELEMENTS`. */
export function* readLarge(
  keys: Keys,
  address: Address,
  form?: 'dump' | `dump-${number}`,
): Steps<{ readonly object?: ObjectBytes; readonly answer?: Buffer }> {
  const object = yield* readRow(keys, address);
  if (object === undefined || newestKind(object) !== LARGE) return { object };
  const header = Buffer.from(object);
  const isLocked = keys.missing !== undefined;
  const words = [ALL_ELEMENTS, `${isLocked ? STEP_BYTES_MAX : Number.POSITIVE_INFINITY}`, ...(form ? [form] : [])];
  const answer = yield* inspect(keys, address, words.map(bytesOfText));
  if (isErrorReply(answer)) throw errorOf(TOO_MANY);
  if (answer.length > 0) return { object: header, answer };
  if (isLocked) throw errorOf(TOO_LONG);
  // Without a lock the key may have been deleted meanwhile.
  return {};
}

/** Sends a request about a whole large collection to its leader. It must directly follow the read of the header. */
export function inspect(keys: Keys, address: Address, words: readonly Buffer[], isShared = true): Steps<Buffer> {
  return waitFor((done) => send(keys, address, encodeRequest(words, 2), { isNext: true, isShared }, done));
}
