/**
 * A key with its siblings merged. The type of a large collection has no value, so a command cannot decode its header
 * in place of its elements.
 */

import type { DataType, KeyState } from '../../cluster/collections/data-type.js';
import { keyStateOf } from '../../cluster/collections/key-state.js';
import { NO_DOTS, RollbackLog } from '../../cluster/collections/rollback-log.js';
import type { Address } from '../../cluster/ring/address.js';
import type { ObjectBytes } from '../../cluster/versioning/codec.js';
import { type CollectionType, collectionTypeOf } from '../../cluster/versioning/collection.js';
import { highestCounter } from '../../cluster/versioning/encoded.js';
import { keyExpiryMs } from '../../cluster/versioning/key-expiry.js';
import { COLLECTION, LARGE } from '../../cluster/versioning/kinds.js';
import type { StoredValue } from '../datatypes/rdb/stored-value.js';
import type { Server } from './server.js';

export type MergedKey = CompleteKey | LargeKey;

/** A missing key, a string, or a collection with its elements. */
export interface CompleteKey {
  readonly isLarge: false;
  /** Undefined if the key is missing. */
  readonly type: CollectionType | 'string' | undefined;
  readonly held: KeyState;
  /** Unix time of the last write, in µs. */
  readonly writtenUs: number;
}

/** A collection whose elements must be requested from its leader. */
export interface LargeKey {
  readonly isLarge: true;
  readonly type: CollectionType;
  readonly expiryMs: number;
  /** Whether it hides a concurrent value of another type. */
  readonly hasSiblings: boolean;
  /** `collection` is encoded as a single row. */
  withElements(collection: Buffer): CompleteKey;
}

/** The value that a plain read returns. */
export interface VisibleValue extends StoredValue {
  /** Unix time of the write, in µs. */
  readonly writtenUs: number;
  /** Total element count, if `value` is only a sample of a large collection. */
  readonly count?: number;
}

/** A `CompleteKey` shares memory with `object`. */
export function mergedKey(server: Server, address: Address, object: ObjectBytes | undefined, nowMs: number): MergedKey {
  const held = keyStateOf(server.node, address, object ?? null, nowMs);
  const writtenUs = object === undefined ? 0 : highestCounter(object);
  const { newest } = held;
  if (newest?.kind !== LARGE) return completeKey(held, writtenUs);
  return {
    isLarge: true,
    type: collectionTypeOf(newest.value),
    expiryMs: newest.expiryMs,
    hasSiblings: held.siblings.length > 0,
    withElements: (value) =>
      completeKey({ ...held, newest: { ...newest, kind: COLLECTION, value }, siblings: [] }, writtenUs),
  };
}

export function missingKey(server: Server, address: Address, nowMs: number): CompleteKey {
  return completeKey(keyStateOf(server.node, address, null, nowMs), 0);
}

function completeKey(held: KeyState, writtenUs: number): CompleteKey {
  const { newest } = held;
  const type = newest && (newest.kind === COLLECTION ? collectionTypeOf(newest.value) : 'string');
  return { isLarge: false, type, held, writtenUs };
}

/** Decodes a key for reading. Returns undefined if it holds another type. */
export function decodeAs<T>({ held }: CompleteKey, type: DataType<T>): T | undefined {
  return type.open(held, new RollbackLog(NO_DOTS));
}

/** Returns undefined if the key is missing. */
export function visibleValueOf({ held: { newest }, writtenUs }: CompleteKey): VisibleValue | undefined {
  return newest && { value: newest.value, isCollection: newest.kind === COLLECTION, writtenUs };
}

/** Returns the key's expiry as Unix time in ms, or 0 for none. */
export function expiryOf(key: MergedKey): number {
  if (key.isLarge) return key.expiryMs;
  return key.held.newest === undefined ? 0 : keyExpiryMs(key.held.newest);
}
